// Braid, Apache-2.0.
#include "persistence/journal/shard_log.hpp"

#include <utility>

namespace braid {
namespace {

class SoleReplica final : public ShardLog {
 public:
  SoleReplica(ShardId shard, Journal& journal) : shard_(shard), journal_(journal) {}

  ShardId shard() const override { return shard_; }
  void create(PartitionId partition) override { journal_.create(partition, shard_); }
  bool knows(PartitionId partition) const override { return journal_.knows(partition); }
  LogState state(PartitionId partition) const override { return journal_.state(partition); }
  Offset committed_end(PartitionId partition) const override { return journal_.answered_end(partition); }

  Errc append(AppendRequest request, AppendDone done) override {
    request.shard = shard_;
    return journal_.append(std::move(request), std::move(done));
  }
  void read(ReadRequest request, std::function<void(ReadResult)> done) override {
    journal_.read(request, std::move(done));
  }
  void batch_for_timestamp(PartitionId partition, Offset from, Timestamp at,
                           std::function<void(Errc, std::optional<Offset>)> done) override {
    journal_.batch_for_timestamp(partition, from, at, std::move(done));
  }
  std::optional<Offset> batch_of_max_timestamp(PartitionId partition) const override {
    return journal_.batch_of_max_timestamp(partition);
  }
  Errc set_log_start(PartitionId partition, Offset offset, AppendDone done) override {
    return journal_.set_log_start(partition, offset, std::move(done));
  }
  Errc set_log_starts(std::span<const LogStart> starts, AppendDone done) override {
    return journal_.set_log_starts(starts, std::move(done));
  }
  Errc drop(PartitionId partition, AppendDone done) override { return journal_.drop(partition, std::move(done)); }
  ProducerStates& producers(PartitionId partition) override { return journal_.producers(partition); }
  TransactionIndex* transactions(PartitionId partition) override { return journal_.transactions(partition); }

 private:
  const ShardId shard_;
  Journal& journal_;
};

}  // namespace

std::unique_ptr<ShardLog> open_sole_replica(ShardId shard, Journal& journal) {
  return std::make_unique<SoleReplica>(shard, journal);
}

}  // namespace braid
