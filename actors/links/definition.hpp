// Braid, Apache-2.0.
//
// What an operator says about a link. The admin API, the command line and `braid apply` all use its JSON form.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "codecs/link/frames.hpp"
#include "config/address.hpp"
#include "config/json.hpp"
#include "model/result.hpp"

namespace braid::links {

inline constexpr std::int64_t kMinKeepAliveMs = 200, kMaxKeepAliveMs = 3'600'000, kMinBytesPerSecond = 100;

struct Url {
  bool is_encrypted = false;
  HostPort address;
  std::string authority;  ///< The host and the port as they were written.
  std::string path;       ///< It is empty, or begins with a slash and does not end with one.
};

/// Reads `http://HOST[:PORT][/PATH]`, or the same with `https`.
std::optional<Url> parse_url(std::string_view text);

struct Definition {
  std::string name;
  std::vector<Url> to;  ///< They are tried in turn.
  std::optional<HostPort> proxy;
  std::string proxy_user, proxy_password;
  std::string site, user, password;
  std::string ca, certificate, key;  ///< These are PEM texts.
  std::vector<Flow> push, pull;
  std::vector<std::string> live;
  std::int64_t bytes_per_second = 0, keep_alive_ms = 15'000, max_lag_ms = 300'000;
  bool latest_first = false, free_forwarded = false, is_paused = false;
  bool starts_at_latest = false, carries_retained = true;
  /// It is no field. What the sources had before this time is history. A link of version 0.1.0 has 0.
  std::int64_t defined_ms = 0;
};

struct InvalidField {
  std::string field, reason;
};

Result<Definition, InvalidField> read_definition(const Json& given);

/// Returns why a link cannot carry live messages under this filter, or nothing if it can.
std::string_view live_pattern_problem(std::string_view pattern);

}  // namespace braid::links
