// Braid, Apache-2.0.
#include "actors/admin/upkeep/write_pause.hpp"

#include "actors/admin/upkeep/backup_agent.hpp"
#include "persistence/journal/backup_support.hpp"

namespace braid {

void WritePause::include(Services& services) {
  AdminAgent& agent = spawn_backup_agent(services);
  const std::lock_guard lock(mutex_);
  if (is_over_) return agent.later([&agent] { agent.quit(); });
  for (Journal* paused : services.journals) journal::pause_writes(*paused);
  resumptions_.emplace_back(&services.loop, agent.guard([&agent] {
    for (Journal* paused : agent.services.journals) journal::resume_writes(*paused);
    agent.quit();
  }));
  services.loop.after(kLongestMs, [pause = shared_from_this()] { pause->end(); });
}

bool WritePause::is_over() const {
  const std::lock_guard lock(mutex_);
  return is_over_;
}

void WritePause::end() {
  const std::lock_guard lock(mutex_);
  is_over_ = true;
  for (auto& [loop, resume] : std::exchange(resumptions_, {})) loop->post(std::move(resume));
}

}  // namespace braid
