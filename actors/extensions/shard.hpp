// Braid, Apache-2.0.
//
// What one shard of an extension keeps. Its values and its positions are records in a partition of a compacted topic of
// the broker's, and it writes them as a transactional producer of Kafka would, with what it appends elsewhere. So there
// is no second way to commit: replicas, recovery after a crash and the fencing of an earlier instance are those of
// actors/transactions/. Memory has only what is committed; when that is in doubt the instance starts anew.
#pragma once

#include <list>

#include "actors/extensions/instance.hpp"
#include "actors/extensions/partition_handler.hpp"
#include "actors/extensions/transaction_client.hpp"

namespace braid {

/// The first letter of the key of a record there.
inline constexpr char kOfValue = 'v', kOfPosition = 'p';

/// What the broker's own extensions can do in a transaction beyond the public interface.
class BatchTransaction : public ext::Transaction {
 public:
  static BatchTransaction& of(ext::Transaction& transaction) { return static_cast<BatchTransaction&>(transaction); }

  /// Appends a finished batch. The caller has checked its records, the topic's schemas and the writer's rights.
  virtual void append_batch(const TopicRef& topic, std::int32_t partition, Bytes batch) = 0;

 protected:
  ~BatchTransaction() = default;
};

/// Part of its instance, in whose context all of it runs.
class ShardState {
 public:
  explicit ShardState(ExtensionInstance& instance);
  ~ShardState();

  /// Ends what an earlier instance has left open, and reads what is committed.
  void recover(std::function<void()> done);
  const ext::Shard::State& values() const { return values_; }
  std::int64_t position(std::string_view topic, std::int32_t partition) const;

  using Fill = std::function<void(ext::Transaction&)>;
  void commit(Fill fill, ext::Done done);
  /// It gets a name for the partition, which differs for a topic that is created again.
  using MakeHandler = std::function<std::unique_ptr<PartitionHandler>(const std::string& partition_name)>;
  void follow(std::string topic, MakeHandler make_handler);

 private:
  class Draft;
  struct Followed {
    std::string topic;
    MakeHandler make_handler;
    std::map<std::int32_t, std::unique_ptr<PartitionHandler>> handlers = {};
    std::map<std::int32_t, TopicId> partitions = {};  ///< that are being read, and of which topic of that name
  };
  using Records = std::shared_ptr<const ExtensionAgent::RecordsRead>;

  // shard.cpp
  void fence_predecessor(const std::function<void()>& done);
  void read_state(Offset from, const std::function<void()>& done);
  /// With the letter of its kind.
  void apply(std::string_view key, std::optional<std::string_view> value);
  /// A topic that is made again under its name is read from its beginning.
  std::string position_key(std::string_view topic, std::int32_t partition) const;
  void commit_next();
  void check_schemas(const std::shared_ptr<Draft>& draft);
  void write(const std::shared_ptr<Draft>& draft);
  void end_transaction(const std::shared_ptr<Draft>& draft);
  void conclude(const ext::Status& status);
  void give_up(std::string_view why);

  // shard_follow.cpp
  void find_partitions(Followed& followed);
  void resume_following(Followed& followed, std::int32_t partition, PartitionId log);
  void read_next(Followed& followed, std::int32_t partition, Offset from);
  void work_through(Followed& followed, const Records& read, std::size_t first);
  void try_again(Followed& followed, std::int32_t partition, const ext::Status& status);

  ExtensionInstance& it_;
  const TopicRef topic_;
  const std::int32_t partition_;
  TransactionClient coordinator_{it_};
  TransactionalProducer producer_;
  ext::Shard::State values_, positions_;
  BudgetShare memory_;
  std::deque<std::pair<Fill, ext::Done>> commits_;  ///< the first is under way
  std::list<Followed> followed_;
  bool has_given_up_ = false;
};

}  // namespace braid
