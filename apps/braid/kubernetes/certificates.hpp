// Braid, Apache-2.0.
//
// The certificates that the operator issues for a cluster that has no Secret of its own. Everything is in PEM form.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace braid::cli::kubernetes {

struct KeyPair {
  std::string certificate, key;
};

/// Makes a certificate authority. With the `key` of an earlier one, both certificates verify what either has signed.
KeyPair issue_authority(const std::string& common_name, const std::string& key, std::int64_t lifetime_s);
KeyPair issue_server_certificate(const KeyPair& authority, const std::vector<std::string>& dns_names,
                                 std::int64_t lifetime_s);
/// Returns 0 for a certificate that has expired or cannot be read.
std::int64_t seconds_left(const std::string& certificate);

}  // namespace braid::cli::kubernetes
