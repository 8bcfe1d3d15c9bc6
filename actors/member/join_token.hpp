// Braid, Apache-2.0.
//
// All that a new node needs, in one word: which cluster, where, and a key that its nodes take for a while.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace braid::member {

struct JoinToken {
  std::string cluster_id;
  std::vector<std::string> nodes;  ///< "host:port"
  std::string id, secret;          ///< of the `cluster::Invitation`

  /// Safe in a shell, in YAML and in a URL.
  std::string text() const;
  static std::optional<JoinToken> parse(std::string_view text);
};

}  // namespace braid::member
