// Braid, Apache-2.0.
//
// Keeps LogServices::health. One actor per loop says every second that the loop turns, whether its journals write, and
// which damage has left them.
#pragma once

#include "actors/log/health/damage_register.hpp"
#include "runtime/spelling.hpp"

namespace braid {

struct LogServices;

/// Takes note of what an operator accepts: answered when that is stored.
struct AcceptDamage {};
struct DamageAccepted {
  std::size_t damages = 0;
  bool stored = true;  ///< else the same damage is an alarm again after a restart
};
using HealthWatchActor = Interface<Answers<AcceptDamage, DamageAccepted>>;
HealthWatchActor spawn_health_watch(LogServices& services);

/// For who finds that records cannot be read: a line in the log and an entry in the register, once for each damage.
/// Says whose records they were, and what their loss means to clients.
void report_damage(LogServices& services, ShardId shard, const DamagedRange& range);
/// The same for what a copy from another node lacks. The log looks whole there, so this stays until it is accepted.
void report_loss(LogServices& services, const DamagedRange& range);

}  // namespace braid

BRAID_MESSAGE(braid::AcceptDamage)
BRAID_MESSAGE(braid::DamageAccepted)
