// Braid, Apache-2.0.
//
// Transactional messages whose outcome is not known. Each is an entry of the shard's state. A commit deletes the entry
// and appends the message in one transaction, so it is stored once however often the producer says so.
#pragma once

#include <map>
#include <set>

#include "actors/log/pools.hpp"
#include "actors/log/services.hpp"
#include "actors/rocketmq_state/group_table.hpp"

namespace braid::rocketmq {

class HalfMessages {
 public:
  HalfMessages(ext::Shard& shard, SharedCommits& commits, GroupTable& groups, const LogServices& services);

  void take(const std::string& group, const Prepare& request, const Respond& respond);
  void take(const std::string& group, const EndTransaction& request, const Respond& respond);

 private:
  enum class Outcome : std::uint8_t { committed, rolled_back, abandoned };
  struct Entry {
    std::string group;
    std::int64_t id = 0, first_due_ms = 0, due_ms = 0;
    std::size_t bytes = 0;
    std::int32_t checks = 0;
  };

  void add(const std::string& key, Entry entry);
  void forget(const std::string& key);
  void end(const std::string& key, Outcome outcome, const ext::Done& done);
  void append(ext::Transaction& transaction, const HalfMessage& message) const;
  void check_due();
  /// Returns how long the message waits for its next turn.
  std::int64_t check(const std::string& key, Entry& entry);

  ext::Shard& shard_;
  SharedCommits& commits_;
  GroupTable& groups_;
  const LogServices& services_;
  std::map<std::string, Entry> entries_;  ///< By their keys in the state, including those that are being stored.
  std::set<std::pair<std::int64_t, std::string>> due_;
  std::map<std::string, std::size_t> bytes_of_users_;
  std::map<std::string, PoolCharge> charges_;  ///< By the keys of the entries.
  bool is_checking_ = false;
  const std::shared_ptr<ext::Metric> waiting_, checks_;
  std::array<std::shared_ptr<ext::Metric>, 3> outcomes_;
};

}  // namespace braid::rocketmq
