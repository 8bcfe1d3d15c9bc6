// Braid, Apache-2.0.
//
// How the archive's threads reach the loops. The keeper, a check and a restore are long rows of steps that each wait
// for a store or a loop, so they are written as that, and a step that fails ends the whole.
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

/// Runs `work` in the tier of that loop, when it is loaded, and waits until it calls what it is given. `work` owns
/// what it touches: when the node stops nobody waits any more.
void ask_tier(Archive& archive, std::size_t loop, std::function<void(Tier&, Tier::Then)> work);

/// The same for what it knows at once.
template <class Look>
auto look_at_tier(Archive& archive, std::size_t loop, Look look) {
  const auto seen = std::make_shared<decltype(look(std::declval<Tier&>()))>();
  ask_tier(archive, loop, [seen, look](Tier& tier, const Tier::Then& done) { *seen = look(tier), done(); });
  return std::move(*seen);
}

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

/// On all loops, and durably.
void set_hold(Archive& archive, Hold hold, bool is_on);

/// Where that partition's tier is; nothing when the topic is gone.
std::optional<std::size_t> find_loop_of(Archive& archive, const objects::ObjectName& name);

}  // namespace braid::tier
