// Braid, Apache-2.0.
#include "actors/log/calls/call.hpp"

#include <cstdlib>

#include "actors/log/calls/shard_calls.hpp"

namespace braid::calls {

bool encodes_local_calls() {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread changes the environment.
  static const bool is_on = std::getenv("BRAID_TEST_ENCODE_CALLS") != nullptr;
  return is_on;
}

void send_call(PinnedBase* self, LogServices& services, CallShard call,
               std::function<bool(const ShardAnswered&)> take) {
  const auto shared = std::make_shared<decltype(take)>(std::move(take));
  const PartitionHost& host = services.hosts[services.loop_of(call.target.shard)];
  ask(
      self->caf_actor(), host, std::move(call),
      [shared, &services](const ShardAnswered& answer) {
        if (!(*shared)(answer)) disconnect_for_malformed_call(services, answer.from);
      },
      [shared](const caf::error&) { (*shared)({Errc::unknown_outcome}); });
}

}  // namespace braid::calls
