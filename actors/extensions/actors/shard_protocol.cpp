// Braid, Apache-2.0.
#include "actors/extensions/actors/shard_protocol.hpp"

#include <utility>

#include "actors/access/extension_calls.hpp"
#include "actors/extensions/instance.hpp"
#include "model/murmur2.hpp"

namespace braid {

/// It is Kafka's partitioner, so that the records of a topic with a multiple of partitions need not be forwarded.
std::size_t shard_of_key(std::string_view key, std::size_t shards) {
  return static_cast<std::size_t>(partition_for_key(key, static_cast<std::int32_t>(shards)).value);
}

ext::Status deadline_passed() {
  return {ext::Status::Code::unknown, "there was no answer before the deadline"};
}

ext::Status status_of_call(const std::optional<ext::Response>& response) {
  using Code = ext::Status::Code;
  if (!response) return {Code::unavailable, "the actor's shard does not run now"};
  if (response->status == actor_response::kCommitted) return {};
  return {response->status == actor_response::kMailboxFull ? Code::unavailable
          : response->status < 500                         ? Code::invalid
                                                           : Code::unknown,
          response->body};
}

void ask_actor_shard(ExtensionInstance& instance, std::size_t shard, ext::Request request,
                     const std::function<void(const std::optional<ext::Response>&)>& done) {
  const std::function<void(const std::optional<ext::Response>&)> guarded = instance.guard(done);
  ask_extension_shard(instance.services, instance.extension, shard, std::move(request),
                      [&home = instance.loop(), guarded](std::optional<ext::Response> response) {
                        home.post([guarded, response = std::move(response)] { guarded(response); });
                      });
}

}  // namespace braid
