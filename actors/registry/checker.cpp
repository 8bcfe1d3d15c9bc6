// Braid, Apache-2.0.
#include "actors/registry/checker.hpp"

namespace braid {

SchemaChecker::SchemaChecker(caf::actor_config& config, Loop& loop, LogServices& services, SchemaRegistry registry,
                             RegistryChanges changes)
    : Pinned(config, loop),
      services_(services),
      registry_(std::move(registry)),
      changes_(std::move(changes)),
      known_memory_(std::in_place, services.budget, true),
      moving_memory_(std::in_place, services.budget) {
  services_.schemas = this;
  services_.dead_letters = &dead_letters_.emplace(*this, services, std::bind_front(&SchemaChecker::soon, this));
}

SchemaChecker::behavior_type SchemaChecker::make_behavior() {
  follow_topics();
  return {[](const CheckerWork& work) { work.run(); }};
}

void SchemaChecker::on_exit() {
  if (!asking_.empty()) Hooks::of(services_).set_own_check([](ext::Message&) { return ext::Verdict::refuse; });
  services_.schemas = nullptr;
  fetching_.clear();
  line_ = {};
  siftings_.clear();
  services_.dead_letters = nullptr;
  dead_letters_.reset();
  known_memory_.reset();
  moving_memory_.reset();
  Pinned::on_exit();
}

void SchemaChecker::soon(std::function<void()> work) {
  tell_from_outside(CheckerActor(this), CheckerWork{std::move(work)});
}

caf::actor spawn_schema_checker(LogServices& services, SchemaRegistry registry, RegistryChanges changes) {
  return caf::actor_cast<caf::actor>(
      spawn_on<SchemaChecker>(services.loop, services, std::move(registry), std::move(changes)));
}

}  // namespace braid
