// Braid, Apache-2.0.
#include "actors/vhosts/definitions/replica.hpp"

#include "runtime/pinned.hpp"

namespace braid::amqp {

namespace {

/// Changes that a turn applies, in bindings: others cost about as much as one.
constexpr std::uint32_t kChangesPerTurn = 2 * Vhost::bindings_at_once;

std::uint32_t cost_of(const DefinitionChange& change) {
  return std::holds_alternative<TrimBindings>(change.what) ? Vhost::bindings_at_once : 1;
}

/// One batch at a time comes from the definitions actor, so what is applied in parts stays in order.
class Replica : public Pinned<DefinitionReplica::base> {
 public:
  Replica(caf::actor_config& config, Loop& loop, VhostDirectory& directory, std::function<bool()> is_superseded)
      : Pinned(config, loop), directory_(directory), is_superseded_(std::move(is_superseded)) {}
  const char* name() const override { return "amqp-replica"; }

 protected:
  behavior_type make_behavior() override {
    return {[this](const DefinitionsChanged& changed) {
      Promise<DefinitionsSeen> promise(this);
      const auto later = promise.later();
      apply(changed, 0, std::make_shared<Promise<DefinitionsSeen>>(std::move(promise)));
      return later;
    }};
  }

 private:
  /// Refusals were seen where the change was decided; here they are the same.
  void apply(const DefinitionsChanged& changed, std::size_t next,
             const std::shared_ptr<Promise<DefinitionsSeen>>& seen) {
    if (is_superseded_ && is_superseded_()) return seen->deliver({});
    const auto& changes = *changed.changes;
    for (std::uint32_t cost = 0; next < changes.size() && cost < kChangesPerTurn; ++next) {
      cost += cost_of(changes[next]);
      directory_.apply(changes[next]);
    }
    if (next == changes.size()) return seen->deliver({});
    loop().post(guard([this, changed, next, seen] { apply(changed, next, seen); }));
  }

  VhostDirectory& directory_;
  const std::function<bool()> is_superseded_;
};

}  // namespace

DefinitionReplica spawn_definition_replica(Loop& loop, VhostDirectory& directory, std::function<bool()> is_superseded) {
  return spawn_on<Replica>(loop, directory, std::move(is_superseded));
}

}  // namespace braid::amqp
