// Braid, Apache-2.0.
//
// The administrators that a start owes the catalog: the first one, and whom `braid user reset` has asked for. A member
// follows the accounts for them only while its node waits.
#pragma once

#include "actors/door/follower.hpp"
#include "actors/member/member.hpp"

namespace braid::member {

class FirstAccounts {
 public:
  /// The error is a sentence.
  Outcome<std::string> follow(const CatalogChange& change, MemberOptions& options) {
    if (auto read = follow_accounts(accounts_, change); !read) return read;
    for (auto* wanted : {&options.reset, &first_})
      if (*wanted && (*wanted)->is_in(accounts_)) options.made_administrator(*std::exchange(*wanted, std::nullopt));
    return ok;
  }

  std::optional<Bytes> owed_command(const MemberOptions& options, const Settings& in_force) {
    if (options.duty != cluster::Duty::waiting) return std::nullopt;
    if (options.reset) return options.reset->command(accounts_).value_or({});
    if (!first_) first_ = Administrator::first(in_force, accounts_);
    if (first_ && !accounts_.has_administrator()) return first_->command(accounts_).value_or({});
    return std::nullopt;
  }

 private:
  security::Accounts accounts_;
  std::optional<Administrator> first_;  ///< the same in each round: any may be the one that counts
};

}  // namespace braid::member
