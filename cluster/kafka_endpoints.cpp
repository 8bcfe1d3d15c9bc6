// Braid, Apache-2.0.
#include "cluster/kafka_endpoints.hpp"

#include <algorithm>

namespace braid::cluster {

std::string_view KafkaEndpoints::of(const std::string& listener) const {
  if (listener == "kafka") return plain;
  if (listener == "kafka_tls") return tls;
  return more.contains(listener) ? more.at(listener) : std::string_view();
}

bool KafkaEndpoints::has_listeners_of(const KafkaEndpoints& other) const {
  return plain.empty() <= other.plain.empty() && tls.empty() <= other.tls.empty() &&
         std::ranges::all_of(other.more, [this](const auto& it) { return more.contains(it.first); });
}

}  // namespace braid::cluster
