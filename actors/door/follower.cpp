// Braid, Apache-2.0.
#include "actors/door/follower.hpp"

#include <deque>

#include "actors/door/door.hpp"
#include "runtime/log.hpp"
#include "runtime/pinned.hpp"
#include "runtime/post_ahead.hpp"
#include "security/stored_accounts.hpp"

namespace braid {
namespace {

class AccountFollower : public Pinned<DirectoryActor::base> {
 public:
  AccountFollower(caf::actor_config& config, Loop& loop, std::vector<Door*> doors, std::function<void()> before_change)
      : Pinned(config, loop), doors_(std::move(doors)), before_change_(std::move(before_change)) {}
  const char* name() const override { return "account-follower"; }

 protected:
  behavior_type make_behavior() override {
    resume_ahead(loop(), typeid(*this));
    return {[this](const CatalogChanged& message) -> caf::result<CatalogChangeSeen> {
      if (message.change->accounts.empty()) return CatalogChangeSeen{};
      before_change_();
      news_.push_back({message.change, Promise<CatalogChangeSeen>(this)});
      if (news_.size() == 1) read_next();
      return news_.back().seen.later();
    }};
  }
  void failed_to_allocate() override { give_up("not enough memory for users and ACLs"); }

 private:
  struct News {
    std::shared_ptr<const CatalogChange> change;
    Promise<CatalogChangeSeen> seen;
  };

  void read_next() {
    const auto accounts = std::make_shared<security::Accounts>(*doors_.front()->accounts());
    const auto read = std::make_shared<Outcome<std::string>>(ok);
    loop().offload([accounts, read, change = news_.front().change] { *read = follow_accounts(*accounts, *change); },
                   guard([this, accounts, read] { *read ? tell_doors(accounts) : give_up(read->error()); }));
  }

  void tell_doors(const security::AccountsRef& accounts) {
    former_ = doors_.front()->accounts();
    doors_missing_ = doors_.size();
    const auto one_less = guard([this] {
      if (--doors_missing_ != 0) return;
      // Many accounts take their time to fall.
      loop().offload([old = std::move(former_)]() mutable { old.reset(); }, [] {});
      news_.front().seen.deliver({});
      news_.pop_front();
      if (!news_.empty()) read_next();
    });
    for (Door* door : doors_)
      post_ahead(door->services().loop, [door, accounts, &home = loop(), one_less] {
        door->put_in_force(accounts);
        post_ahead(home, one_less);
      });
  }

  void give_up(const std::string& why) {
    log::error("access", "{}", why);
    quit(caf::make_error(caf::sec::runtime_error));
  }

  const std::vector<Door*> doors_;
  const std::function<void()> before_change_;
  std::deque<News> news_;
  security::AccountsRef former_;
  std::size_t doors_missing_ = 0;
};

DefinitionEdit account_edit(std::string_view key, const std::optional<std::string>& value) {
  return {DefinitionKind::account, Bytes::copy(key), value ? std::optional(Bytes::copy(*value)) : std::nullopt};
}

}  // namespace

DirectoryActor spawn_account_follower(std::vector<Door*> doors, std::function<void()> before_change) {
  Loop& loop = doors.front()->services().loop;
  return spawn_on<AccountFollower>(loop, std::move(doors), std::move(before_change));
}

Outcome<std::string> follow_accounts(security::Accounts& accounts, const CatalogChange& change) try {
  if (change.is_whole) accounts = {};
  for (const DefinitionChange& each : change.accounts)
    if (const auto restored = restore(accounts, each.key.view(), each.value.view(), each.is_gone); !restored)
      return Unexpected{"the catalog has a user or an ACL that this version cannot read: " + restored.error()};
  return ok;
} catch (const std::bad_alloc&) {
  return Unexpected{"no memory"};
}

AlterDefinitions accounts_command(const security::Accounts& before, const security::Accounts& after) {
  AlterDefinitions command;
  for (const auto& change : changes_between(before, after))
    command.edits.push_back(account_edit(change.key, change.value));
  if (command.edits.empty()) return command;
  command.edits.push_back(account_edit(security::kRevisionKey, security::random_word()));
  command.expected = {
      account_edit(security::kRevisionKey, before.revision.empty() ? std::nullopt : std::optional(before.revision))};
  return command;
}

}  // namespace braid
