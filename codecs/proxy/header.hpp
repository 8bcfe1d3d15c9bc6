// Braid, Apache-2.0.
//
// The header of HAProxy's PROXY protocol, by which a proxy says whose connection it passes on: a line of text in
// version 1, binary in version 2. What version 2 may have behind the addresses is passed over.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace braid::proxy {

/// Version 2 could have 64 KiB; proxies send some dozen bytes, with certificates' names some hundred.
inline constexpr std::size_t kMostHeaderBytes = 2048;

struct Endpoint {
  std::string ip;  ///< in its shortest form; IPv4 also where it came within IPv6
  std::uint16_t port = 0;
};

struct Header {
  enum class Status : std::uint8_t { whole, need_more, malformed };
  Status status = Status::need_more;
  std::size_t bytes = 0;
  /// Both or neither. Without them the connection is the proxy's own, or one that it knows no addresses of.
  std::optional<Endpoint> source = {}, destination = {};
};

/// Of the first bytes of a connection.
Header read_header(std::string_view received);

}  // namespace braid::proxy
