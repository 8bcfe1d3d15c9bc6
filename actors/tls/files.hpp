// Braid, Apache-2.0.
//
// From the names in the settings to what is in the files. This blocks: before the loops run, or beside them.
#pragma once

#include <memory>
#include <string>

#include "codecs/tls/context.hpp"
#include "config/settings.hpp"
#include "model/result.hpp"

namespace braid::tls {

struct LoadedFiles {
  Credentials credentials;
  std::shared_ptr<const Context> context;
};

/// `setting` is what an error calls the file.
Result<PemFile, std::string> read_pem(const std::string& setting, const std::string& path);

/// Of `cluster.tls`. Not set when the cluster makes its own certificates.
TlsSettings node_certificate_files(const Settings& settings);

/// `known` itself when the files say the same as then. Their content is compared, not their times: links are swapped
/// and times copied. The error is a sentence that names setting and file.
Result<std::shared_ptr<const LoadedFiles>, std::string> load_files(const TlsSettings& settings,
                                                                   std::shared_ptr<const LoadedFiles> known = nullptr);

}  // namespace braid::tls
