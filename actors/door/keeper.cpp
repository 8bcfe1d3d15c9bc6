// Braid, Apache-2.0.
#include "actors/door/keeper.hpp"

#include <deque>

#include "actors/door/door.hpp"
#include "actors/log/services.hpp"
#include "runtime/log.hpp"
#include "runtime/pinned.hpp"
#include "security/stored_accounts.hpp"

namespace braid {

namespace {

using security::Accounts;

/// Changes that share a sync, and that may wait for one.
constexpr std::size_t kEditsAtOnce = 64, kMostEditsWaiting = 10'000;

DefinitionEdit catalog_edit(const security::StoredChange& change) {
  return {DefinitionKind::account, Bytes::copy(change.key),
          change.value ? std::optional(Bytes::copy(*change.value)) : std::nullopt};
}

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
  std::vector<std::string> errors;  ///< by change; empty: none
  AlterDefinitions stored;
  AuditRecords audit;

  void apply(bool needs_administrator, Timestamp now) {
    after = std::make_shared<Accounts>(*before);
    for (ChangeAccounts& change : changes) {
      Accounts tried = *after;
      Outcome<std::string> done = std::exchange(change.edit, nullptr)(tried);
      if (done && needs_administrator && loses_last_administrator(*after, tried))
        done = Unexpected{"the last administrator stays; make another one first"};
      errors.push_back(done ? std::string() : done.error());
      if (!done) continue;
      change.by.event = "changed";
      for (security::StoredChange& each : changes_between(*after, tried)) {
        stored.edits.push_back(catalog_edit(each));
        change.by.what = std::move(each.sentence);
        if (!change.by.what.empty()) audit.add(change.by, 1, now);
      }
      *after = std::move(tried);
    }
  }
};

class Keeper : public Pinned<AccountKeeper::base> {
 public:
  Keeper(caf::actor_config& config, Loop& loop, LogServices& services, std::vector<Door*> doors)
      : Pinned(config, loop), services_(services), doors_(std::move(doors)), house_(doors_.front()->house()) {}
  const char* name() const override { return "account-keeper"; }

 protected:
  behavior_type make_behavior() override {
    if (!services_.settings.security.jwt.keys.empty()) refresh_keys();
    return {[this](const ChangeAccounts& change) {
      if (waiting_.size() >= kMostEditsWaiting) return answer(change, Errc::overloaded, "too many changes wait");
      waiting_.push_back(change);
      if (!batch_) begin_batch();
    }};
  }

 private:
  static void answer(const ChangeAccounts& change, Errc error, std::string reason) {
    change.loop->post([done = change.done, error, reason = std::move(reason)] { done(error, reason); });
  }

  void begin_batch() {
    batch_ = std::make_shared<EditBatch>();
    batch_->before = doors_.front()->accounts();
    for (; !waiting_.empty() && batch_->changes.size() < kEditsAtOnce; waiting_.pop_front())
      batch_->changes.push_back(std::move(waiting_.front()));
    loop().offload(
        [batch = batch_, needed = house_.needs_login, now = loop().wall_clock()] {
          try {
            batch->apply(needed, now);
          } catch (const std::bad_alloc&) {
            batch->after.reset();
          }
        },
        guard([this] { store(); }));
  }

  void store() {
    if (!batch_->after) return finish_batch(Errc::overloaded, "no memory");
    if (batch_->stored.edits.empty()) return finish_batch(Errc::none, {});
    ask(
        this, services_.catalog, std::move(batch_->stored),
        [this](const DefinitionsAltered& altered) {
          altered.error == Errc::none ? put_in_force() : finish_batch(altered.error, altered.reason);
        },
        [this](const caf::error&) { finish_batch(Errc::shutting_down, "the broker stops"); });
  }

  void put_in_force() {
    send(house_.audit_writer, WriteAudit{batch_->audit.finish()});
    doors_missing_ = doors_.size();
    const auto one_less = guard([this] {
      if (--doors_missing_ == 0) finish_batch(Errc::none, {});
    });
    for (Door* door : doors_)
      door->services().loop.post([door, accounts = batch_->after, &home = loop(), one_less] {
        door->put_in_force(accounts);
        home.post(one_less);
      });
  }

  void finish_batch(Errc error, const std::string& reason) {
    for (std::size_t i = 0; i < batch_->changes.size(); ++i)
      if (error == Errc::none && !batch_->errors[i].empty())
        answer(batch_->changes[i], Errc::invalid_setting, batch_->errors[i]);
      else
        answer(batch_->changes[i], error, reason);
    // Many accounts take their time to fall.
    loop().offload([old = std::move(batch_->before)]() mutable { old.reset(); }, [] {});
    batch_.reset();
    if (!waiting_.empty()) begin_batch();
  }

  void refresh_keys() {
    const auto again = guard([this] {
      next_refresh_ = after(services_.settings.security.jwt.refresh_interval_ms, [this] { refresh_keys(); });
    });
    house_.waiting_threads.run([&verifier = house_.verifier, &home = loop(), again] {
      if (const auto read = verifier.refresh_keys(); !read)
        log::error("access", "{}; the keys of before stay in use, if there were any", read.error());
      home.post(again);
    });
  }

  LogServices& services_;
  const std::vector<Door*> doors_;
  Gatehouse& house_;
  std::deque<ChangeAccounts> waiting_;
  std::shared_ptr<EditBatch> batch_;  ///< under way
  std::size_t doors_missing_ = 0;
  Timer next_refresh_;
};

}  // namespace

AccountKeeper spawn_account_keeper(LogServices& services, std::vector<Door*> doors) {
  return spawn_on<Keeper>(services.loop, services, std::move(doors));
}

Result<Accounts, std::string> take_accounts(std::vector<Definition>& definitions) {
  const auto is_account = [](const Definition& each) { return each.kind == DefinitionKind::account; };
  Accounts accounts;
  for (const Definition& each : definitions)
    if (const auto restored = is_account(each) ? restore(accounts, each.key.view(), each.value.view()) : ok; !restored)
      return Unexpected{"the catalog has a user or a rule that this version cannot read: " + restored.error()};
  std::erase_if(definitions, is_account);
  return accounts;
}

Outcome<std::string> store_accounts(CatalogStore& catalog, const Accounts& before, const Accounts& after) {
  AlterDefinitions command;
  for (const security::StoredChange& change : changes_between(before, after))
    command.edits.push_back(catalog_edit(change));
  if (const auto applied = catalog.apply(std::vector{encode(command)}); !applied)
    return Unexpected{applied.error().what};
  return ok;
}

}  // namespace braid
