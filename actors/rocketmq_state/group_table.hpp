// Braid, Apache-2.0.
//
// The members of consumer and producer groups. They are only in memory: a session keeps its members in their groups by
// watching, and adds them again when a shard has moved. A consumer group's configuration is stored under its key.
#pragma once

#include <map>

#include "actors/log/pools.hpp"
#include "actors/rocketmq_state/replies.hpp"

namespace braid::rocketmq {

class GroupTable {
 public:
  GroupTable(ext::Shard& shard, SharedCommits& commits, const LogServices& services);

  void take(const std::string& key, Join request, const Respond& respond);
  void take(const std::string& key, const Watch& request, const Respond& respond);
  void take(const std::string& key, const Leave& request, const Respond& respond);
  void take(const std::string& key, const Describe& request, const Respond& respond);
  void take(const std::string& key, const List& request, const Respond& respond);
  void take(const std::string& key, const Configure& request, const Respond& respond);
  void take(const std::string& key, const AnnounceResets& request, const Respond& respond);

  bool has_members(const std::string& key) const { return groups_.contains(key); }
  /// Gives the check to one of the group's members. Returns false if that member is busy.
  bool offer_check(const std::string& key, TransactionCheck check);

 private:
  struct Entry {
    PoolCharge charge;
    Member member = {};
    std::int64_t watched_ms = 0;
    News news = {};
    Respond watcher = {};  ///< It is set while a watch waits.
  };
  using Group = std::map<std::int64_t, Entry>;  ///< By token.

  std::int64_t now_ms() const { return shard_.now_us() / 1000; }
  std::optional<GroupConfig> find_config(const std::string& key) const;
  void answer_watch(const std::string& key, Entry& entry) const;
  void announce_change(const std::string& key, Group& group) const;
  void remove(const std::string& key, std::int64_t token);
  void count(Entry& entry, std::size_t bytes);
  void tick();

  ext::Shard& shard_;
  SharedCommits& commits_;
  const LogServices& services_;
  const std::int64_t started_ms_;
  std::map<std::string, Group, std::less<>> groups_;
  bool is_ticking_ = false;
};

}  // namespace braid::rocketmq
