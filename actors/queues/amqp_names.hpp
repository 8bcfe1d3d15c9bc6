// Braid, Apache-2.0.
//
// The name under which a queue's host knows an AMQP queue.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace braid::amqp {

inline constexpr std::string_view kHostNamePrefix = "amqp:";

inline std::string host_name(std::string_view vhost, std::string_view queue) {
  std::string name(kHostNamePrefix);
  name += vhost;
  name += '\0';
  name += queue;
  return name;
}

struct QueueName {
  std::string_view vhost, queue;
};

inline std::optional<QueueName> parse_host_name(std::string_view name) {
  const auto end = name.find('\0');
  if (!name.starts_with(kHostNamePrefix) || end == std::string_view::npos) return std::nullopt;
  return QueueName{name.substr(kHostNamePrefix.size(), end - kHostNamePrefix.size()), name.substr(end + 1)};
}

}  // namespace braid::amqp
