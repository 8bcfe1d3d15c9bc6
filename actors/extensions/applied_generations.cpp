// Braid, Apache-2.0.
#include "actors/extensions/applied_generations.hpp"

#include "actors/hooks/hooks.hpp"
#include "actors/log/calls/fields.hpp"

namespace braid::calls {

BRAID_CALL_FIELDS(FindApplied, &S::extension);
BRAID_CALL_FIELDS(AppliedFound, &S::generation);

}  // namespace braid::calls

namespace braid {

void serve_applied_generations(LogServices& services) {
  services.call_handlers[static_cast<std::size_t>(calls::Kind::find_applied)] =
      [&services](const calls::Caller&, const cluster::CallBody& body, const calls::Respond& respond) {
        const auto request = calls::decode<calls::FindApplied>(body);
        if (!request) return false;
        // A node on which the extension does not run has nothing to apply.
        calls::AppliedFound found{INT64_MAX};
        for (const auto& each : Hooks::of(services).extensions())
          if (each->name == request->extension && !each->is_disabled && !each->is_stopped())
            found.generation = each->applied_generation;
        respond(Errc::none, calls::encode(found));
        return true;
      };
}

void await_applied_generation(PinnedBase& self, LogServices& services, const std::string& extension,
                              std::int64_t generation, std::int64_t deadline_ms,
                              const std::function<void(bool)>& done) {
  constexpr std::int64_t kAskAgainMs = 10;
  constexpr calls::Patience kOnce{500, 0};
  struct Round {
    std::size_t missing = 1;
    bool is_applied = true;
  };
  const auto round = std::make_shared<Round>();
  const auto take = [=, &self, &services](bool is_applied) {
    round->is_applied &= is_applied;
    if (--round->missing != 0) return;
    if (round->is_applied || services.loop.now_ms() >= deadline_ms) return done(round->is_applied);
    services.loop.after(kAskAgainMs, self.guard([=, &self, &services] {
      await_applied_generation(self, services, extension, generation, deadline_ms, done);
    }));
  };
  const auto membership = services.cluster_interest.membership();
  for (const leases::Incarnation each : membership ? membership->all.unfenced() : std::vector<leases::Incarnation>()) {
    if (each.node.value == services.settings.node_id) continue;
    ++round->missing;
    calls::call(&self, services, {ShardId{0}, std::nullopt, each.node}, calls::FindApplied{extension}, kOnce,
                [take, generation](const auto& found) { take(found && found->generation >= generation); });
  }
  take(true);
}

}  // namespace braid
