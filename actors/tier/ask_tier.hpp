// Braid, Apache-2.0.
//
// How the archive's threads reach the loops and the leaders of shards. The keeper, a check and a restore are long rows
// of steps that each wait for a store or a loop, so they are written as that, and a step that fails ends the whole.
#pragma once

#include <stdexcept>

#include "actors/tier/tier.hpp"

namespace braid::tier {

/// A sentence. Caught where the thread took the work.
struct StepFailed : std::runtime_error {
  using runtime_error::runtime_error;
};

template <class T>
T needed(StoreResult<T> result, const std::string& store) {
  if (!result) throw StepFailed("the object store '" + store + "': " + result.error().text);
  return std::move(*result);
}

/// Runs `work` in the tier of that loop, and waits until it calls what it is given. `work` owns
/// what it touches: when the node stops nobody waits any more.
void ask_tier(Archive& archive, std::size_t loop, std::function<void(Tier&, Tier::Then)> work);

/// The same for what it knows at once.
template <class Look>
auto look_at_tier(Archive& archive, std::size_t loop, Look look) {
  const auto seen = std::make_shared<decltype(look(std::declval<Tier&>()))>();
  ask_tier(archive, loop, [seen, look](Tier& tier, const Tier::Then& done) { *seen = look(tier), done(); });
  return std::move(*seen);
}

std::int64_t now_ms_of(Archive& archive);

/// Sends all requests at once, each to the leader of its shard, and returns the replies in their order.
std::vector<TierReply> call_shards(Archive& archive, std::vector<std::pair<ShardId, TierRequest>> requests);

template <class Request>
std::vector<typename Request::Reply> ask_shards(Archive& archive, const std::vector<ShardId>& shards,
                                                const Request& request) {
  std::vector<std::pair<ShardId, TierRequest>> requests;
  for (const ShardId shard : shards) requests.emplace_back(shard, TierRequest{request});
  std::vector<typename Request::Reply> replies;
  for (TierReply& each : call_shards(archive, std::move(requests))) {
    auto* const reply = std::get_if<typename Request::Reply>(&each.reply);
    if (!reply) throw StepFailed("another node has sent the wrong kind of reply");
    replies.push_back(std::move(*reply));
  }
  return replies;
}

template <class Request>
typename Request::Reply ask_shard(Archive& archive, ShardId shard, const Request& request) {
  return std::move(ask_shards(archive, {shard}, request).front());
}

std::vector<ShardId> all_shards(const Archive& archive);

/// A question to the actor that `whom(Tier&)` names.
template <class Reply, class Whom, class Request>
Reply ask_actor(Archive& archive, Whom whom, Request request) {
  const auto reply = std::make_shared<std::optional<Reply>>();
  ask_tier(archive, 0, [=](Tier& tier, const Tier::Then& done) {
    ask(
        &tier, whom(tier), request, [reply, done](const Reply& got) { *reply = got, done(); },
        [done](const caf::error&) { done(); });
  });
  if (!*reply) throw StepFailed("the node is stopping");
  return std::move(**reply);
}

/// Nothing when the pack is damaged, or gone by now.
std::optional<std::vector<Extent>> fetch_pack_table(Archive& archive, const std::string& store,
                                                    const objects::PackName& name, std::uint64_t bytes);

/// For the whole cluster, and durably.
void set_hold(Archive& archive, Hold hold, bool is_on);

/// Returns nothing if the topic is gone.
std::optional<ShardId> find_shard_of(Archive& archive, const objects::ObjectName& name);

}  // namespace braid::tier
