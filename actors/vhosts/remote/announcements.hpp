// Braid, Apache-2.0.
//
// Collects what nodes say about the shards that they have opened, so that a proxy attaches all of these at once.
#pragma once

#include <map>

#include "actors/vhosts/remote/shard_requests.hpp"

namespace braid::amqp {

class Announcements {
 public:
  struct Announcement {
    ShardId shard;
    calls::ChannelEnds from;
    ShardOpened opened;
  };

  bool empty() const { return all_.empty(); }
  void add(Announcement announcement) { all_.push_back(announcement); }

  /// Returns for each shard the one with the highest epoch, among those whose channel is still open.
  std::map<ShardId, Announcement> take_newest(const std::function<bool(const calls::ChannelEnds&)>& is_open) {
    std::map<ShardId, Announcement> newest;
    for (const Announcement& each : std::exchange(all_, {})) {
      if (!is_open(each.from)) continue;
      Announcement& known = newest.try_emplace(each.shard, each).first->second;
      if (known.opened.epoch <= each.opened.epoch) known = each;
    }
    return newest;
  }

 private:
  std::vector<Announcement> all_;
};

}  // namespace braid::amqp
