// Braid, Apache-2.0.
//
// Where the clients of one loop come in. It has that loop's accounts, takes each claim through the throttle and the
// verifier's steps, and tells open connections when what they may has changed. Sessions see it through their Caller.
#pragma once

#include <deque>
#include <map>

#include "actors/door/keeper.hpp"
#include "runtime/waiting_threads.hpp"
#include "security/login/throttle.hpp"
#include "security/login/verifier.hpp"

namespace braid {

class Caller;

/// What the doors of all loops share.
struct Gatehouse {
  explicit Gatehouse(const Settings& settings);
  /// On the first loop. Other settings make another verifier, which remembers no password and no session.
  void follow(const SecuritySettings& settings);

  std::atomic<std::shared_ptr<security::Verifier>> verifier;
  security::Throttle throttle;
  AccountKeeper keeper;
  AuditWriter audit_writer;
  WaitingThreads waiting_threads{8};
};

/// A log-in under way. It is given up when its caller lets go of it, but counts once its password was looked at.
struct LoginAttempt {
  security::Claim claim;
  security::AddressRange from;
  std::string_view protocol;
  std::function<void(const security::Verdict&)> done;  ///< on the loop, at once or later

  security::Throttle::Keys keys = {};
  std::int64_t waited_ms = 0;
  std::optional<security::Verdict> verdict = {};
  std::string foreign_hash = {};        ///< that the verdict's keys replace
  security::AccountsRef accounts = {};  ///< that the verdict goes by
};

class Door {
 public:
  Door(LoopServices& services, Gatehouse& house, security::AccountsRef accounts)
      : services_(services),
        house_(house),
        accounts_(std::move(accounts)),
        audit_(services, house.audit_writer),
        terms_(terms_in_force()) {}

  LoopServices& services() const { return services_; }
  Gatehouse& house() const { return house_; }
  Audit& audit() { return audit_; }
  const security::AccountsRef& accounts() const { return accounts_; }
  /// Grows with each change of them.
  std::uint64_t version() const { return version_; }
  void put_in_force(security::AccountsRef accounts);

  bool needs_login() const { return terms_.needs_login; }
  /// Whether clients that need not log in are still subject to some deny.
  bool limits_anonymous() const { return !terms_.is_off && accounts_->denies_anonymous(); }
  /// When it has changed who has to log in, all connections end, and come through the door again.
  void follow_settings();

  void verify(const std::shared_ptr<LoginAttempt>& attempt);

  /// Has the caller look at its rights behind every change, until it is forgotten.
  std::uint64_t watch(Caller& caller) { return watched_.emplace(++last_watch_, &caller).first->first; }
  void forget(std::uint64_t watch) { watched_.erase(watch); }

 private:
  using Attempt = std::shared_ptr<LoginAttempt>;
  using Step = void (Door::*)(const Attempt&);
  struct Terms {
    bool needs_login, allows_anonymous, is_off;
    friend bool operator==(const Terms&, const Terms&) = default;
  };
  Terms terms_in_force() const;

  security::Verifier::Question question_of(LoginAttempt& attempt) const;
  /// True when it has to wait, and takes `step` again then.
  bool is_throttled(const Attempt& attempt, Step step);
  void take_later(const Attempt& attempt, std::int64_t delay_ms, Step step);
  void recall(const Attempt& attempt);
  void recall_session(const Attempt& attempt);
  void compute_next();
  /// False when no extension may be asked about it.
  bool ask_extensions(const Attempt& attempt);
  void consult(const Attempt& attempt);
  void judge(const Attempt& attempt);
  void count_given_up(const Attempt& trace);
  void store_keys(const Attempt& attempt);
  void answer(const Attempt& attempt);
  void tell_watched(std::uint64_t from);

  LoopServices& services_;
  Gatehouse& house_;
  security::AccountsRef accounts_;
  std::uint64_t version_ = 1;
  Audit audit_;
  Terms terms_;
  std::deque<std::weak_ptr<LoginAttempt>> to_compute_;
  bool computing_ = false;
  std::map<std::uint64_t, Caller*> watched_;
  std::uint64_t last_watch_ = 0;
  bool telling_due_ = false;
};

}  // namespace braid
