// Braid, Apache-2.0.
#include "connect/redis/presets.hpp"

#include "connect/database/server_options.hpp"
#include "connect/redis/sink.hpp"

namespace braid::connect::redis {
namespace {

database::Complaint check_options(const Options& options) {
  const std::string& into = options.text("into");
  if (!options.below("fields").empty()) {
    if (into != "stream" && into != "hash") return {{"into", "only a stream and a hash have `fields`"}};
    if (!options.text("value").empty()) return {{"value", "give either `value` or `fields`"}};
  }
  if (options.number("max_length") > 0 && into != "stream" && into != "list")
    return {{"max_length", "applies only to a stream or a list"}};
  if (options.number("ttl") > 0 && into == "channel")
    return {{"ttl", "does not apply to a channel, which stores nothing"}};
  return database::check_tls_options(options);
}

}  // namespace
}  // namespace braid::connect::redis

namespace braid::connect {

std::vector<Preset> redis_presets() {
  using Kind = Option::Kind;
  constexpr std::int64_t kTenYearsMs = 315'360'000'000;
  static const std::vector<Option> options = database::around_tls_options(
      {{"url", Kind::text, "", "A URL in place of the next five options: `redis://`, or `rediss://` for TLS."},
       {"host", Kind::text, "localhost", "The server's host."},
       {"port", Kind::integer, "6379", "The server's port.", {}, 1, 65535},
       {"database", Kind::integer, "0", "The database number."},
       {"user", Kind::text, "", "The Redis ACL user. Empty: the default user."},
       {"password", Kind::secret, "", "The user's password."}},
      {{"tls.key", Kind::text, "", "The client certificate's key file."},
       {"into", Kind::choice, "stream", "The data type, written by XADD, RPUSH, HSET, SET, SADD or PUBLISH.",
        "stream list hash string set channel"},
       {"key", Kind::pattern, "${topic}", "The key or channel."},
       {"value", Kind::pattern, "",
        "The value. Empty: the payload. A stream stores it in the field `value`, and a hash stores its fields."},
       {"fields.*", Kind::pattern, "", "A field of a stream entry or hash."},
       {"max_length", Kind::integer, "0",
        "The maximum length of a stream or list; the newest entries stay. 0: unlimited."},
       {"ttl", Kind::duration, "0s", "The key expires this long after its last message. 0: never.", {}, 0, kTenYearsMs},
       {"positions", Kind::text, "",
        "The prefix of keys that store offsets together with the messages, so that each is written once."}});
  static const Driver driver{.family = "Redis",
                             .about = "streams, lists, hashes, strings, sets, channels",
                             .options = options,
                             .open_sink = redis::open_sink,
                             .check = redis::check_options,
                             .check_node = redis::require_library,
                             .url_schemes = "redis rediss valkey valkeys"};
  using Tried = Preset::Tried;
  return {
      {"redis", "Redis streams, lists, hashes or channels", &driver, {}, {}, Tried::itself, "Redis 7.0"},
      {"valkey",
       "Valkey streams, lists, hashes or channels",
       &driver,
       {},
       {},
       Tried::itself,
       "Valkey 9 (long suite), Redis 7.0"},
      {"dragonfly", "Dragonfly streams, lists, hashes or channels", &driver, {}, {}, Tried::stand_in, "Redis 7.0"},
  };
}

}  // namespace braid::connect
