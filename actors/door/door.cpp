// Braid, Apache-2.0.
#include "actors/door/door.hpp"

#include "actors/door/caller.hpp"
#include "actors/door/console_sessions.hpp"
#include "actors/hooks/hooks.hpp"
#include "config/check.hpp"
#include "model/usage/ledger.hpp"
#include "runtime/log.hpp"

namespace braid {

namespace {

using security::Claim;
using security::Verdict;

/// A loop has one thread of the pool for passwords at most, as for handshakes: the pool reads the journals.
constexpr std::size_t kComputedAtOnce = 8, kLookedAtOnce = 256;
constexpr std::int64_t kLongestWaitMs = 5000;
/// Those that wait for the throttle do not all come back in one turn.
constexpr std::uint64_t kSpreadMs = 100;
/// Changes within this time cost open connections one look.
constexpr std::int64_t kTellAfterMs = 100;
constexpr std::size_t kToldAtOnce = 100;

/// What is left of an attempt when its client has gone.
std::shared_ptr<LoginAttempt> trace_of(const LoginAttempt& attempt) {
  return std::make_shared<LoginAttempt>(LoginAttempt{
      {attempt.claim.by, attempt.claim.user}, attempt.from, attempt.protocol, [](const Verdict&) {}, attempt.keys});
}

}  // namespace

Gatehouse::Gatehouse(const Settings& settings)
    : verifier(std::make_shared<security::Verifier>(settings.security)),
      throttle(settings.security.failed_login_delay_ms) {}

void Gatehouse::follow(const SecuritySettings& settings) {
  if (verifier.load()->settings() == settings) return;
  verifier = std::make_shared<security::Verifier>(settings);
  throttle.set_longest(settings.failed_login_delay_ms);
  if (keeper) tell_from_outside(keeper, RefreshKeys{});
}

Door::Terms Door::terms_in_force() const {
  const Settings& settings = services_.settings;
  const bool needed = braid::needs_login(settings);
  return {needed, !needed || settings.security.allow_anonymous,
          settings.security.authentication == Authentication::off};
}

void Door::follow_settings() {
  if (const Terms now = terms_in_force(); std::exchange(terms_, now) == now) return;
  services_.sessions.end_all();
  if (house_.keeper) tell_from_outside(house_.keeper, RememberLogin{});
}

// -- log-in -----------------------------------------------------------------------------------------------------------

void Door::verify(const Attempt& attempt) {
  const Claim& claim = attempt->claim;
  // Beside a token a whole fleet may send one name, and one bad token must not hold up the others.
  const bool guessable = !security::looks_like_jwt(claim.secret) || !services_.settings.security.takes_tokens();
  attempt->keys = house_.throttle.keys_of(guessable ? claim.user : "", attempt->from);
  recall(attempt);
}

security::Verifier::Question Door::question_of(LoginAttempt& attempt) const {
  if (const auto* user = accounts_->find_user(attempt.claim.user)) attempt.foreign_hash = user->password.foreign_hash;
  attempt.accounts = accounts_;
  return {attempt.claim, accounts_, services_.loop.wall_clock().value};
}

void Door::take_later(const Attempt& attempt, std::int64_t delay_ms, Step step) {
  services_.loop.after(delay_ms, [this, weak = std::weak_ptr(attempt), step] {
    if (const Attempt still = weak.lock()) (this->*step)(still);
  });
}

bool Door::is_throttled(const Attempt& attempt, Step step) {
  std::int64_t wait_ms = house_.throttle.wait_ms(attempt->keys, services_.loop.now_ms());
  if (wait_ms == 0) return false;
  wait_ms += static_cast<std::int64_t>(services_.loop.random() % kSpreadMs);
  if (std::exchange(attempt->waited_ms, attempt->waited_ms + wait_ms) >= kLongestWaitMs) {
    attempt->verdict = {Verdict::Is::unavailable, "too many wrong passwords for that user, or from that address"};
    step = &Door::answer;
  }
  take_later(attempt, wait_ms, step);
  return true;
}

void Door::recall(const Attempt& attempt) {
  if (is_throttled(attempt, &Door::recall)) return;
  if (attempt->claim.by == Claim::By::session) return recall_session(attempt);
  // That no answer comes at once says "wrong" as well. So a stranger's password waits in line, remembered or not.
  if (attempt->claim.by != Claim::By::password || house_.throttle.is_familiar(attempt->keys))
    attempt->verdict = house_.verifier.load()->recall(question_of(*attempt));
  if (attempt->verdict) return judge(attempt);
  house_.throttle.doubt(attempt->keys);
  to_compute_.push_back(attempt);
  if (!computing_) compute_next();
}

void Door::recall_session(const Attempt& attempt) {
  security::Verifier::Question question = question_of(*attempt);
  const auto cookie = SessionCookie::parse(question.claim.secret);
  if (cookie) question.claim.secret = cookie->secret;
  if (!cookie || cookie->node.value == services_.settings.node_id) {
    attempt->verdict = house_.verifier.load()->recall(question);
    return judge(attempt);
  }
  ask_session_node(static_cast<LogServices&>(services_), cookie->node, {cookie->secret},
                   [this, weak = std::weak_ptr(attempt)](Verdict verdict) {
                     const Attempt still = weak.lock();
                     if (!still) return;
                     still->verdict = std::move(verdict);
                     judge(still);
                   });
}

void Door::compute_next() {
  struct Job {
    std::weak_ptr<LoginAttempt> attempt;
    Attempt trace;
    security::Verifier::Question question;
    std::optional<Verdict> verdict = {};
  };
  computing_ = !to_compute_.empty();
  if (!computing_) return;
  const auto jobs = std::make_shared<std::vector<Job>>();
  for (std::size_t i = 0; i < kLookedAtOnce && jobs->size() < kComputedAtOnce && !to_compute_.empty(); ++i) {
    // Who came with a thousand guesses at once has lost his places by now.
    if (const Attempt next = to_compute_.front().lock(); next && !is_throttled(next, &Door::recall))
      jobs->push_back({next, trace_of(*next), question_of(*next)});
    to_compute_.pop_front();
  }
  services_.loop.offload(
      [jobs, verifier = house_.verifier.load()] {
        for (Job& job : *jobs) job.verdict = verifier->compute(job.question);
      },
      [this, jobs] {
        compute_next();
        for (Job& job : *jobs)
          if (const Attempt attempt = job.attempt.lock()) {
            attempt->verdict = std::move(job.verdict);
            if (!ask_extensions(attempt)) attempt->verdict ? judge(attempt) : consult(attempt);
          } else if (!job.verdict || job.verdict->is != Verdict::Is::accepted) {
            count_given_up(job.trace);
          }
      });
}

bool Door::ask_extensions(const Attempt& attempt) {
  const Claim& claim = attempt->claim;
  if (!services_.hooks || services_.hooks->sources.empty() || claim.by != Claim::By::password ||
      (attempt->verdict && attempt->verdict->is != Verdict::Is::refused))
    return false;
  if (const security::User* user = accounts_->find_user(claim.user); user && user->password.is_set()) return false;
  const auto answered = [this, weak = std::weak_ptr(attempt),
                         trace = trace_of(*attempt)](const std::optional<ext::Identity>& known) {
    const Attempt still = weak.lock();
    if (!still) return known ? void() : count_given_up(trace);
    if (known)
      still->verdict =
          security::vouched({still->claim.user, known->tenant, {known->roles.begin(), known->roles.end()}}, *accounts_);
    still->verdict ? judge(still) : consult(still);
  };
  services_.hooks->authenticate({std::string(attempt->protocol), claim.user, claim.secret, attempt->from.text()},
                                answered);
  return true;
}

void Door::consult(const Attempt& attempt) {
  house_.waiting_threads.run([this, verifier = house_.verifier.load(), &home = services_.loop,
                              weak = std::weak_ptr(attempt), trace = trace_of(*attempt),
                              question = question_of(*attempt)] {
    const auto present_ms = [&home] { return home.wall_clock().value; };
    home.post([this, weak, trace, verdict = weak.expired() ? Verdict() : verifier->consult(question, present_ms)] {
      const Attempt still = weak.lock();
      if (!still && verdict.is != Verdict::Is::accepted) count_given_up(trace);
      if (!still) return;
      still->verdict = verdict;
      judge(still);
    });
  });
}

void Door::count_given_up(const Attempt& trace) {
  house_.throttle.failed(trace->keys, services_.loop.now_ms());
  trace->verdict = {Verdict::Is::refused, "the client did not wait for the answer"};
  answer(trace);
}

void Door::judge(const Attempt& attempt) {
  if (is_throttled(attempt, &Door::judge)) return;
  Verdict& verdict = *attempt->verdict;
  if (verdict.principal.name == "guest" && !attempt->from.is_loopback())
    verdict = {Verdict::Is::refused, "the user guest may connect only from this machine"};
  if (verdict.is == Verdict::Is::refused)
    return take_later(attempt, house_.throttle.failed(attempt->keys, services_.loop.now_ms()), &Door::answer);
  if (verdict.is == Verdict::Is::accepted) house_.throttle.succeeded(attempt->keys);
  verdict.keys ? store_keys(attempt) : answer(attempt);
}

/// Before the answer, so that SCRAM works from then on. If they cannot be stored the next log-in tries again.
void Door::store_keys(const Attempt& attempt) {
  const auto replace = [name = attempt->claim.user, hash = attempt->foreign_hash,
                        keys = *attempt->verdict->keys](security::Accounts& accounts) -> Outcome<std::string> {
    const security::User* known = accounts.find_user(name);
    if (!known || known->password.foreign_hash != hash) return ok;
    security::User user = *known;
    user.password = keys;
    user.keeps_connections = true;
    return accounts.put_user(name, std::move(user));
  };
  const AuditEvent by{attempt->claim.user,           attempt->from.text(), attempt->protocol, {}, {},
                      "an imported hash became keys"};
  tell_from_outside(house_.keeper, ChangeAccounts{by, replace, &services_.loop,
                                                  [this, weak = std::weak_ptr(attempt)](Errc, const std::string&) {
                                                    if (const Attempt still = weak.lock()) answer(still);
                                                  }});
}

void Door::answer(const Attempt& attempt) {
  // A verdict may have waited for seconds, and the password may be another by now.
  if (attempt->verdict->is == Verdict::Is::accepted && attempt->accounts != accounts_) {
    const std::string subject = security::user_subject(attempt->verdict->principal.name);
    if (attempt->accounts->find(subject) != accounts_->find(subject)) {
      attempt->verdict.reset();
      return recall(attempt);
    }
  }
  const Verdict& verdict = *attempt->verdict;
  LoopMetrics& metrics = services_.metrics;
  ++(verdict.is == Verdict::Is::accepted  ? metrics.logins_accepted
     : verdict.is == Verdict::Is::refused ? metrics.logins_refused
                                          : metrics.logins_unavailable);
  if (verdict.is == Verdict::Is::unavailable && verdict.why.starts_with("security."))
    BRAID_LOG_LIMITED(warning, "access", {}, "an authentication source is unavailable, so its users cannot log in: {}",
                      verdict.why);
  // Some clients have a token where the name belongs.
  const std::string& name = attempt->claim.user;
  const bool shown = security::is_valid_name(name) && !security::looks_like_jwt(name) && !name.starts_with("braid.");
  if (verdict.is != Verdict::Is::accepted)
    audit_.note({shown ? name : "", attempt->from.text(), attempt->protocol, "login_refused", "log in", verdict.why});
  attempt->done(verdict);
}

// -- changes ----------------------------------------------------------------------------------------------------------

void Door::put_in_force(security::AccountsRef accounts) {
  const bool was_open = !needs_login() && !limits_anonymous();
  if (services_.loop.index().value == 0)
    accounts->each_change(*accounts_, [this](const std::string&, const auto&, const security::Account& is) {
      if (is.user && !is.user->tenant.empty()) services_.usage->add_tenant(is.user->tenant);
    });
  accounts_ = std::move(accounts);
  ++version_;
  // A client without limits never looks at ACLs, so it has to connect again. Whoever has made the change gets the
  // answer first.
  constexpr std::int64_t time_to_answer_ms = 500;
  if (was_open && limits_anonymous())
    services_.loop.after(time_to_answer_ms,
                         [this, last = services_.sessions.newest()] { services_.sessions.end_up_to(last); });
  if (watched_.empty() || std::exchange(telling_due_, true)) return;
  services_.loop.after(kTellAfterMs, [this] {
    telling_due_ = false;
    tell_watched(0);
  });
}

void Door::tell_watched(std::uint64_t from) {
  for (std::size_t told = 0; told < kToldAtOnce; ++told) {
    const auto next = watched_.lower_bound(from);  // anew: who is told may leave
    if (next == watched_.end()) return;
    from = next->first + 1;
    next->second->look_again();
  }
  services_.loop.post([this, from] { tell_watched(from); });
}

}  // namespace braid
