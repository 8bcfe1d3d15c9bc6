// Braid, Apache-2.0.
//
// What a connector and its tasks stand on: their shard, the keys of its state that are theirs, their figures and log.
#pragma once

#include <deque>
#include <mutex>
#include <set>

#include "connect/runtime/worker.hpp"

namespace braid::connect {

/// What all shards of a node share.
class NodeShare {
 public:
  /// 0: an eighth of the broker's budget.
  explicit NodeShare(std::uint64_t memory_bytes) : memory_bytes_(memory_bytes) {}
  Turn take_turn(const std::string& connector);
  /// What one task may hold.
  std::size_t bytes_of_task(const ext::Broker& broker) const;

  std::atomic<std::size_t> tasks = 0;

 private:
  const std::uint64_t memory_bytes_;
  std::mutex mutex_;
  std::map<std::string, std::vector<std::weak_ptr<void>>> turns_;
};

/// For what may go before a callback that it has given away is called.
class Mortal {
 protected:
  template <class Callback>
  auto alive(Callback callback) const {
    return [life = std::weak_ptr(life_), callback = std::move(callback)](auto&&... given) {
      if (!life.expired()) callback(std::forward<decltype(given)>(given)...);
    };
  }

 private:
  const std::shared_ptr<bool> life_ = std::make_shared<bool>();
};

/// A partition that a connector reads.
struct Input {
  ext::TopicInfo topic;
  std::int32_t partition = 0;
  bool is_by_names = false;  ///< only records under `from.names` are meant
  bool is_replay = false;    ///< of its own dead letters, up to `until`
  std::int64_t until = INT64_MAX;
};

class Ground {
 public:
  Ground(ext::Shard& its_shard, NodeShare& its_node, std::string its_name);

  ext::Shard& shard;
  ext::BuiltInBroker& broker;
  NodeShare& node;
  const std::string name;

  /// In the shard's state: "NAME/what".
  std::string key(std::string_view what) const { return name + '/' + std::string(what); }
  std::optional<std::string> stored(std::string_view what) const;
  /// Those of its keys that begin so.
  std::vector<std::string> keys(std::string_view start) const;
  /// A topic that was made again under its name has none.
  std::optional<std::int64_t> offset(std::string_view kind, const Input& input) const;
  void put_offset(ext::Transaction& transaction, std::string_view kind, const Input& input, std::int64_t offset) const;
  /// The last record before a position. Where its offset has another time now, the log has lost its end since.
  struct Landmark {
    std::int64_t offset = 0, time_ms = 0;
  };
  /// None if the position was moved without it: by a reset, or by a node of an earlier version.
  std::optional<Landmark> landmark(const Input& input, std::int64_t position) const;
  void put_landmark(ext::Transaction& transaction, const Input& input, std::int64_t position,
                    const std::optional<Landmark>& landmark) const;
  /// Of batches that have been on their way to a target that `repeats_exactly`.
  std::set<std::int64_t> ends(const Input& input) const;
  void put_ends(ext::Transaction& transaction, const Input& input, const std::set<std::int64_t>& offsets) const;
  static constexpr std::string_view kSettings = "settings", kWanted = "wanted";
  static constexpr std::string_view kPosition = "position/", kReplayed = "replayed/", kReplayUntil = "until/";
  /// A connector without it was stored before version 0.1.0, and has yet to get its time zone.
  static constexpr std::string_view kCurrentDefaults = "defaults";
  /// Before the number of refused messages that directly precede a position.
  static constexpr std::string_view kRefused = "refused/";
  /// Before a topic to which a route has led some of `from.names`.
  static constexpr std::string_view kStoring = "storing/";
  static std::string_view kind_of(const Input& input) { return input.is_replay ? kReplayed : kPosition; }

  struct Line {
    std::uint64_t number;
    std::int64_t time_ms;
    bool is_warning;
    std::string text;
    std::size_t public_bytes = 0;  ///< The detail begins here.
  };
  /// `detail` may quote a message, so it is kept from the broker's log and from everybody but administrators.
  void say(std::string text, bool is_warning = false, const std::string& detail = {});
  /// It was deleted: the next one of its name begins with no figures and no log.
  void forget();
  const std::deque<Line>& lines() const { return lines_; }

  const std::shared_ptr<ext::Metric> messages, bytes, filtered, dead_letters, failures, missed, lag, failing;
  const std::shared_ptr<ext::Metric> gaps, ignored_values, overflowed_values, expiring;
  /// Something has happened that bears on `lag` or `failing`.
  std::function<void()> stirred;
  /// A task has reported an error.
  std::function<void()> erred;

  /// Logs and counts what a driver has reported, and keeps it for `notes`.
  void take_notices(Notices notices);
  /// Its tasks start again, and will repeat what still holds.
  void forget_warnings();
  std::vector<std::string> notes() const;

 private:
  std::deque<Line> lines_;  ///< the last ones
  Notices noticed_;         ///< Of its gaps, only the last.
};

}  // namespace braid::connect
