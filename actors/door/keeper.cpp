// Braid, Apache-2.0.
#include "actors/door/keeper.hpp"

#include <deque>

#include "actors/core/work_elsewhere.hpp"
#include "actors/door/door.hpp"
#include "actors/door/follower.hpp"
#include "actors/hooks/hooks.hpp"
#include "actors/log/services.hpp"
#include "runtime/log.hpp"
#include "runtime/pinned.hpp"
#include "runtime/rounds.hpp"
#include "security/revocation.hpp"
#include "security/stored_accounts.hpp"
#include "security/tenant_accounts.hpp"

namespace braid {

namespace {

using security::Accounts;

/// Changes that share a sync, and that may wait for one.
constexpr std::size_t kEditsAtOnce = 64, kMostEditsWaiting = 10'000, kMostRestrictedEdits = 8;
constexpr std::int64_t kRememberAgainMs = 1000;

bool loses_last_administrator(const Accounts& before, const Accounts& after) {
  bool touches_one = false;
  after.each_change(before, [&](const std::string&, const security::Account& was, const security::Account&) {
    touches_one = touches_one || (was.user && was.user->administers_all());
  });
  return touches_one && !after.has_administrator();
}

struct EditBatch {
  security::AccountsRef before;
  std::shared_ptr<Accounts> after;
  std::vector<ChangeAccounts> changes;
  std::vector<std::pair<Errc, std::string>> errors;  ///< by change
  bool adds_rule = false;
  AlterDefinitions stored;
  AuditRecords audit;

  void apply(bool needs_administrator, bool has_external_users, Timestamp now) {
    after = std::make_shared<Accounts>(*before);
    for (ChangeAccounts& change : changes) {
      Accounts tried = *after;
      Outcome<std::string> done = change.edit(tried);
      if (done) security::revoke_replaced_credentials(*after, tried);
      if (done && needs_administrator && loses_last_administrator(*after, tried))
        done = Unexpected{"the last administrator cannot be removed; create another one first"};
      Errc error = done ? Errc::none : Errc::invalid_setting;
      if (done && !change.tenant.empty() &&
          !(done = security::check_change_by_tenant(*after, tried, change.tenant, has_external_users)))
        error = Errc::not_allowed;
      errors.emplace_back(error, done ? std::string() : done.error());
      if (!done) continue;
      change.by.event = "changed";
      for (security::StoredChange& each : changes_between(*after, tried)) {
        adds_rule |= each.value && each.key.starts_with("rule:");
        change.by.what = std::move(each.sentence);
        if (!change.by.what.empty()) audit.add(change.by, 1, now);
      }
      *after = std::move(tried);
    }
    stored = accounts_command(*before, *after);
  }
};

class Keeper : public Pinned<AccountKeeper::base> {
 public:
  Keeper(caf::actor_config& config, Loop& loop, LogServices& services, Door& door)
      : Pinned(config, loop), services_(services), door_(door), house_(door.house()) {}
  const char* name() const override { return "account-keeper"; }

 protected:
  behavior_type make_behavior() override {
    refresh_keys();
    remember_login();
    return {[this](ChangeAccounts& change) {
              if (waiting_.size() >= kMostEditsWaiting ||
                  (change.is_restricted && waiting_of(change) >= kMostRestrictedEdits))
                return answer(change, Errc::overloaded, "too many changes are pending; try again later");
              waiting_.push_back(std::move(change));
              if (!batch_) begin_batch();
            },
            [this](const RefreshKeys&) { refresh_keys(); }, [this](const RememberLogin&) { remember_login(); }};
  }

 private:
  void remember_login() {
    if (!door_.needs_login() || door_.accounts()->has_required_login) return;
    const auto edit = [](Accounts& accounts) -> Outcome<std::string> {
      accounts.has_required_login = true;
      return ok;
    };
    const auto retry = guard([this](Errc error, const std::string&) {
      if (error != Errc::none) next_remembering_ = after(kRememberAgainMs, [this] { remember_login(); });
    });
    waiting_.push_back({{}, edit, &loop(), retry});
    if (!batch_) begin_batch();
  }

  static void answer(ChangeAccounts& change, Errc error, std::string reason) {
    change.loop->post(
        [done = std::exchange(change.done, nullptr), error, reason = std::move(reason)] { done(error, reason); });
  }

  /// The changes of all users of a tenant count together, since its administrator can create more users.
  std::size_t waiting_of(const ChangeAccounts& change) const {
    const auto tenant_of = [this](const ChangeAccounts& it) {
      const security::User* user = door_.accounts()->find_user(it.by.user);
      return user ? std::string_view(user->tenant) : std::string_view(it.tenant);
    };
    const std::string_view tenant = tenant_of(change);
    return static_cast<std::size_t>(std::ranges::count_if(waiting_, [&](const ChangeAccounts& each) {
      return each.is_restricted && (tenant.empty() ? each.by.user == change.by.user : tenant_of(each) == tenant);
    }));
  }

  bool has_external_users() const {
    const Settings& settings = services_.settings;
    return !settings.tls.client_ca.empty() || !settings.tls.psk_file.empty() || settings.security.takes_tokens() ||
           !settings.security.sources.http_url.empty() || !settings.security.sources.ldap_url.empty() ||
           (services_.hooks && !services_.hooks->sources.empty());
  }

  void begin_batch() {
    batch_ = std::make_shared<EditBatch>();
    batch_->before = door_.accounts();
    for (; !waiting_.empty() && batch_->changes.size() < kEditsAtOnce; waiting_.pop_front())
      batch_->changes.push_back(std::move(waiting_.front()));
    work_elsewhere(
        this,
        [batch = batch_, needed = door_.needs_login(), external = has_external_users(), now = loop().wall_clock()] {
          batch->apply(needed, external, now);
        },
        [this] { store(); },
        [this] {
          batch_->after.reset();
          store();
        });
  }

  void store() {
    if (!batch_->after) return finish_batch(Errc::overloaded, "no memory");
    if (batch_->stored.edits.empty()) return finish_batch(Errc::none, {});
    ask(
        this, services_.catalog, std::move(batch_->stored),
        [this](const DefinitionsAltered& altered) {
          if (altered.error == Errc::overloaded && door_.accounts()->revision != batch_->before->revision)
            return begin_again();
          if (altered.error == Errc::none || altered.error == Errc::unknown_outcome)
            send(house_.audit_writer, WriteAudit{batch_->audit.finish()});
          finish_batch(altered.error, altered.reason);
        },
        [this](const caf::error&) { finish_batch(Errc::shutting_down, "the broker is stopping"); });
  }

  /// Another node was quicker. One of all gets on each time.
  void begin_again() {
    for (auto& changes = batch_->changes; !changes.empty(); changes.pop_back())
      waiting_.push_front(std::move(changes.back()));
    begin_batch();
  }

  void finish_batch(Errc error, const std::string& reason) {
    if (error == Errc::none && batch_->adds_rule && services_.settings.security.authentication == Authentication::off)
      log::warning("access", "an ACL was created, but no ACL is enforced while security.authentication is off");
    for (std::size_t i = 0; i < batch_->changes.size(); ++i)
      if (error == Errc::none)
        answer(batch_->changes[i], batch_->errors[i].first, batch_->errors[i].second);
      else
        answer(batch_->changes[i], error, reason);
    // Many accounts, and the file that an edit has read them from, take their time to fall.
    loop().offload([old = std::move(batch_)] { *old = {}; }, [] {});
    if (!waiting_.empty()) begin_batch();
  }

  void refresh_keys() {
    if (!services_.settings.security.takes_tokens()) return;
    const auto again = guard([this] {
      next_refresh_ = after(until_next_round(loop(), services_.settings.security.jwt.refresh_interval_ms),
                            [this] { refresh_keys(); });
    });
    house_.waiting_threads.run([verifier = house_.verifier.load(), &home = loop(), again] {
      if (const auto read = verifier->refresh_keys(); !read)
        log::error("access", "{}; the previous keys, if any, stay in use", read.error());
      home.post(again);
    });
  }

  LogServices& services_;
  Door& door_;
  Gatehouse& house_;
  std::deque<ChangeAccounts> waiting_;
  std::shared_ptr<EditBatch> batch_;  ///< under way
  Timer next_refresh_, next_remembering_;
};

}  // namespace

AccountKeeper spawn_account_keeper(LogServices& services, Door& door) {
  return spawn_on<Keeper>(services.loop, services, door);
}

}  // namespace braid
