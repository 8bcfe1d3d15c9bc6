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
    return {{"max_length", "it is for a stream or a list"}};
  if (options.number("ttl") > 0 && into == "channel") return {{"ttl", "a channel keeps nothing"}};
  return database::check_tls_options(options);
}

}  // namespace
}  // namespace braid::connect::redis

namespace braid::connect {

std::vector<Preset> redis_presets() {
  using Kind = Option::Kind;
  constexpr std::int64_t kTenYearsMs = 315'360'000'000;
  static const std::vector<Option> options = database::around_tls_options(
      {{"host", Kind::text, "localhost", "the server"},
       {"port", Kind::integer, "6379", "its port", {}, 1, 65535},
       {"database", Kind::integer, "0", "its number"},
       {"user", Kind::text, "", "of its ACL; else the default one"},
       {"password", Kind::secret, "", "the user's"}},
      {{"tls.key", Kind::text, "", "the file of its key"},
       {"into", Kind::choice, "stream", "by XADD, RPUSH, HSET, SET, SADD or PUBLISH",
        "stream list hash string set channel"},
       {"key", Kind::pattern, "${topic}", "the key, or the channel"},
       {"value", Kind::pattern, "", "else the payload; a stream has it in the field `value`, a hash gets its fields"},
       {"fields.*", Kind::pattern, "", "a field of a stream's entry, or of a hash"},
       {"max_length", Kind::integer, "0", "a stream or list keeps the newest so many; 0: all"},
       {"ttl", Kind::duration, "0s", "the key ends that long after its last message; 0: never", {}, 0, kTenYearsMs},
       {"positions", Kind::text, "", "the start of keys that keep offsets with the messages: each is written once"}});
  static const Driver driver{"Redis", "streams, lists, hashes, strings, sets, channels",
                             options, redis::open_sink,
                             nullptr, redis::check_options};
  using Tried = Preset::Tried;
  return {
      {"redis", "Streams, lists, hashes or channels of Redis", &driver, {}, {}, Tried::itself, "Redis 7.0"},
      {"valkey", "The same in Valkey", &driver, {}, {}, Tried::itself, "Valkey 9 (long suite), Redis 7.0"},
      {"dragonfly", "The same in Dragonfly", &driver, {}, {}, Tried::stand_in, "Redis 7.0"},
  };
}

}  // namespace braid::connect
