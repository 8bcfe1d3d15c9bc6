// Braid, Apache-2.0.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "model/ids.hpp"

namespace braid::cluster {

/// Where Kafka's clients find a node.
struct KafkaEndpoints {
  NodeId node;
  std::string plain{}, tls{};  ///< "host:port"; empty: it has no such port
  /// The same for those of `listeners.more` that are advertised, by their names. Older nodes drop it.
  std::map<std::string, std::string> more{};

  bool listens() const { return !plain.empty() || !tls.empty() || !more.empty(); }
  /// By the name that `all_listeners` gives it.
  std::string_view of(const std::string& listener) const;
  /// So all clients of that node find this one.
  bool has_listeners_of(const KafkaEndpoints& other) const;
  friend bool operator==(const KafkaEndpoints&, const KafkaEndpoints&) = default;
};

}  // namespace braid::cluster
