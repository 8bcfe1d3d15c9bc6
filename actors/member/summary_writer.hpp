// Braid, Apache-2.0.
//
// Keeps the catalog's summaries at least as wide as the interest of the shards that this node serves. It widens them
// at once, and narrows them now and then.
#pragma once

#include <optional>
#include <string>

#include "actors/log/interest/own_interest.hpp"
#include "actors/member/node_leases.hpp"

namespace braid::member {

class SummaryWriter {
 public:
  SummaryWriter(const MemberParts& member, const interest::OwnInterest& own) : member_(member), own_(own) {}

  /// Returns whether the summaries have changed.
  bool follow_facts();
  const interest::StoredSummaries& stored() const { return stored_; }

  void note_added(const interest::OwnedFilter& filter);
  void note_opened() { may_be_too_narrow_ = true; }
  /// Returns the newest version of the node's interest that the catalog covers, and will go on covering.
  std::uint64_t look();

 private:
  struct Proposal {
    std::string text;
    std::uint64_t version = 0;
    bool narrows = false;
    std::int64_t repeat_at_ms = INT64_MIN;
  };

  void consider_proposal();

  const MemberParts& member_;
  const interest::OwnInterest& own_;
  std::string text_;
  interest::StoredSummaries stored_;
  /// It may be committed until the fact changes.
  std::optional<Proposal> proposal_;
  bool may_be_too_narrow_ = true;
  std::uint64_t covered_version_ = 0;
  std::int64_t narrow_at_ms_ = INT64_MIN;
};

}  // namespace braid::member
