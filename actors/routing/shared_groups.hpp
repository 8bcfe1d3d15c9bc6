// Braid, Apache-2.0.
//
// Shared subscriptions, section 4.8.2: the subscribers of "$share/group/filter" take turns, each message goes to one of
// them. All members of a shared subscription are known to one router, whatever loops they are on, so that turns are
// exact and nobody has to agree with anybody; routers share the groups out by name (`share_loop`).
//
// A member that is connected and keeps up goes before one that does not, and that one before one that is away. A plain
// class: how its members fare is asked of the owner.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/routing/subscription_index.hpp"

namespace braid::routing {

/// The loop whose router has the members of a "$share/..." filter.
std::size_t share_loop(std::string_view shared_filter, std::size_t loops);

/// How ready a member is, best first.
enum class Standing : std::uint8_t { ready, farther, busy, absent, unfit };

/// Where the search for a member begins, and where the next one does.
struct Turn {
  std::optional<std::uint64_t> from = {};  ///< any number; nothing: where the last one has left it
  bool stays = false;                      ///< with who is chosen
};

class SharedGroups {
 public:
  /// In the index a group is a subscriber with this bit.
  static constexpr std::uint32_t group_bit = 1u << 31;

  /// The number of a group is a hash of its name that never changes (FNV-1a), and never 0: messages that wait for a
  /// member bear it, and outlive the process.
  static std::uint64_t number_of(std::string_view shared_filter) {
    std::uint64_t hash = 0xcbf29ce484222325;
    for (const char byte : shared_filter) hash = (hash ^ static_cast<unsigned char>(byte)) * 0x100000001b3;
    return hash | 1;
  }
  static std::size_t loop_of(std::uint64_t number, std::size_t loops) {
    return static_cast<std::size_t>((number >> 32) % loops);
  }

  struct Joined {
    std::uint32_t group = 0;
    bool existed = false;  ///< the member's options were replaced
    bool first = false;    ///< the group is new
  };
  Joined join(std::string_view shared_filter, const Posting& member);
  struct Left {
    std::uint32_t group = 0;
    bool existed = false;
    bool last = false;  ///< the group is gone
  };
  Left leave(std::string_view shared_filter, std::uint32_t subscriber);

  std::uint64_t number(std::uint32_t group) const { return groups_[group].number; }
  const std::string& name(std::uint32_t group) const { return *groups_[group].name; }
  std::optional<std::uint32_t> find(std::uint64_t number) const;

  /// The member whose turn it is among those of the best standing; null when all are unfit.
  /// `standing(const Posting&)` says how one fares.
  template <class StandingOf>
  const Posting* choose(std::uint32_t group, StandingOf standing, Turn turn = {}) {
    Group& one = groups_[group];
    const auto members = members_.view(one.members);
    const std::size_t count = members.size();
    std::size_t best = count;
    Standing best_standing = Standing::unfit;
    if (turn.from) one.turn = *turn.from % count;
    for (std::size_t i = 0, at = one.turn; i < count && best_standing != Standing::ready; ++i, ++at) {
      if (at >= count) at = 0;
      const Standing his = standing(members[at]);
      if (his >= best_standing) continue;
      best = at;
      best_standing = his;
    }
    if (best == count) return nullptr;
    one.turn = turn.stays ? best : best + 1 < count ? best + 1 : 0;
    return &members[best];
  }
  /// Whether `fits(const Posting&)` holds for any member.
  template <class Fits>
  bool any(std::uint32_t group, Fits fits) const {
    return std::ranges::any_of(members_.view(groups_[group].members), fits);
  }
  /// Calls `visit(std::string_view shared_filter, std::span<const Posting> members)` for each group.
  template <class Visit>
  void each(Visit visit) const {
    for (const auto& [name, group] : names_) visit(name, members_.view(groups_[group].members));
  }
  std::size_t size() const { return names_.size(); }

 private:
  struct Group {
    std::uint64_t number = 0;
    const std::string* name = nullptr;  ///< its key in names_
    std::size_t turn = 0;
    PostingLists::List members = PostingLists::empty;
  };
  // Trees, since a hash table moves all that it has whenever it grows.
  std::map<std::string, std::uint32_t> names_;
  std::map<std::uint64_t, std::uint32_t> numbers_;
  PostingLists members_;
  std::vector<Group> groups_;
  std::vector<std::uint32_t> free_;
};

inline std::size_t share_loop(std::string_view shared_filter, std::size_t loops) {
  return SharedGroups::loop_of(SharedGroups::number_of(shared_filter), loops);
}

}  // namespace braid::routing
