// Braid, Apache-2.0.
//
// The chain of certificates that the broker sends: completing it, and finding what clients would reject in it.
#pragma once

#include <string>
#include <vector>

#include "codecs/tls/types.hpp"
#include "model/result.hpp"

namespace braid::tls {

/// Returns the file's text with the missing intermediate certificates from `authorities` appended.
Result<PemFile, std::string> with_intermediates(const PemFile& certificate, const PemFile& authorities);

struct ChainFault {
  bool is_certain = false;  ///< Otherwise it depends on which authorities the clients trust.
  std::string text;
};

/// It reads the system's trusted authorities, so it blocks.
std::vector<ChainFault> find_chain_faults(const Credentials& credentials);

}  // namespace braid::tls
