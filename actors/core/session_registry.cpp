// Braid, Apache-2.0.
#include "actors/core/session_registry.hpp"

namespace braid {

SessionRegistry::SessionRegistry() = default;
SessionRegistry::~SessionRegistry() = default;

void SessionRegistry::add(caf::actor_id id, Entry entry) {
  sessions_.emplace(id, std::move(entry));
}

void SessionRegistry::remove(caf::actor_id id) {
  sessions_.erase(id);
  if (sessions_.empty() && emptied_) std::exchange(emptied_, nullptr)();
}

void SessionRegistry::drain(std::function<void()> done) {
  if (sessions_.empty()) return done();
  emptied_ = std::move(done);
  end_all();
}

caf::actor_id SessionRegistry::newest() const {
  return sessions_.empty() ? 0 : sessions_.rbegin()->first;
}

void SessionRegistry::end_up_to(caf::actor_id last) {
  for (const auto& [id, entry] : sessions_)
    if (id <= last) caf::anon_send(entry.session, DrainSession{});
}

}  // namespace braid
