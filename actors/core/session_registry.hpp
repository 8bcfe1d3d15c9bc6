// Braid, Apache-2.0.
//
// The living sessions of one loop, so that an ordered end can ask each of them to finish: answer what it has taken,
// tell the client if the protocol has a word for it, and close. Operators see its clients through it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "runtime/drain_session.hpp"

namespace braid {

using DrainTarget = caf::typed_actor<caf::reacts_to<DrainSession>>;

class ConnectedClient;

class SessionRegistry {
 public:
  struct Entry {
    DrainTarget session;
    ConnectedClient* client = nullptr;  ///< null: a session of the admin port
    std::int64_t since_ms = 0;          ///< wall clock
    bool is_admin = false;              ///< It is a session of the admin port.
  };
  SessionRegistry();
  ~SessionRegistry();

  void add(caf::actor_id id, Entry entry);
  /// The oldest first.
  const std::map<caf::actor_id, Entry>& all() const { return sessions_; }
  /// In the session's on_exit.
  void remove(caf::actor_id id);
  std::size_t size() const { return sessions_.size(); }
  /// Asks all to finish; `done` when the last has gone.
  void drain(std::function<void()> done);
  void end_all() { end_up_to(newest()); }
  caf::actor_id newest() const;
  /// Asks that session and all older ones to finish.
  void end_up_to(caf::actor_id last);

 private:
  std::map<caf::actor_id, Entry> sessions_;
  std::function<void()> emptied_;
};

}  // namespace braid
