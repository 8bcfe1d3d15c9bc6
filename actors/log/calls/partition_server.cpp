// Braid, Apache-2.0.
#include "actors/log/calls/partition_server.hpp"

#include <cassert>

#include "actors/log/calls/partition_calls.hpp"
#include "actors/log/cold_logs.hpp"
#include "persistence/journal/shard_log.hpp"

namespace braid::calls {
namespace {

/// The caller has checked that the partition exists, so this node's catalog is behind if it does not know it.
bool is_worth_resending(Errc error) {
  return error == Errc::not_leader || error == Errc::unknown_outcome || error == Errc::shutting_down ||
         error == Errc::unknown_partition;
}

/// Parks at partitions on behalf of callers. A partition keeps one parked read for each actor, so there is one of
/// these for readers of committed records, and one for the others.
class RecordWatcher final : public Pinned<WakeTarget::base> {
 public:
  RecordWatcher(caf::actor_config& config, Loop& loop, LogServices& services)
      : Pinned(config, loop), services_(services) {}
  const char* name() const override { return "record-watcher"; }

  void watch(const Caller& caller, const AwaitRecords& request, const Responder<AwaitRecords>& responder) {
    const PartitionId partition = caller.partition;
    watches_[partition].insert_or_assign({caller.sender, caller.id}, Watch{responder, loop().now_ms()});
    const ReadBatches read{.from = request.from,
                           .max_bytes = 1,
                           .park = WakeTarget(this),
                           .token = partition.value,
                           .committed_only = request.committed_only};
    services_.led_partitions.request(this, partition, read, [this, partition](const BatchesRead& found) {
      if (!found.parked) answer_all(partition, found.error);
    });
    sweep_later();
  }

 protected:
  behavior_type make_behavior() override {
    return {[this](const Wake& wake) { answer_all(PartitionId{wake.token}, Errc::none); }};
  }

 private:
  /// A caller that still waits resends more often than this.
  static constexpr std::int64_t kWatchLastsMs = 15'000;
  struct Watch {
    Responder<AwaitRecords> responder;
    std::int64_t since_ms = 0;
  };

  void answer_all(PartitionId partition, Errc error) {
    const auto all = watches_.extract(partition);
    if (!all) return;
    for (const auto& [call, watch] : all.mapped())
      is_worth_resending(error) ? watch.responder.refuse(error) : watch.responder.reply({});
  }

  void sweep_later() {
    if (watches_.empty() || sweep_.running()) return;
    sweep_ = after(kWatchLastsMs, [this] {
      const auto is_stale = [this](const auto& each) {
        return loop().now_ms() - each.second.since_ms >= kWatchLastsMs;
      };
      for (auto at = watches_.begin(); at != watches_.end();) {
        std::erase_if(at->second, is_stale);
        if (at->second.empty()) services_.led_partitions.tell(this, at->first, Unpark{id()});
        at = at->second.empty() ? watches_.erase(at) : std::next(at);
      }
      sweep_later();
    });
  }

  LogServices& services_;
  std::map<PartitionId, std::map<std::pair<std::uint64_t, std::uint64_t>, Watch>> watches_;
  Timer sweep_;
};

class PartitionServer final : public Pinned<WakeTarget::base> {
 public:
  PartitionServer(caf::actor_config& config, Loop& loop, LogServices& services, std::array<WakeTarget, 2> watchers)
      : Pinned(config, loop), services_(services), watchers_(std::move(watchers)) {}
  const char* name() const override { return "partition-server"; }

 protected:
  behavior_type make_behavior() override {
    serve<AppendBatch>(this, services_, std::bind_front(&PartitionServer::append, this));
    serve<MeasureCommitted>(this, services_, std::bind_front(&PartitionServer::measure, this));
    serve<AwaitRecords>(this, services_, [this](const Caller& caller, AwaitRecords& request, const auto& responder) {
      auto* watcher =
          static_cast<RecordWatcher*>(caf::actor_cast<caf::abstract_actor*>(watchers_[request.committed_only]));
      watcher->enter([&] { watcher->watch(caller, request, responder); });
    });
    pass_on<PublishCommitted>();
    pass_on<ReadBatches>();
    pass_on<FindOffset>();
    pass_on<FindEpochEnd>();
    pass_on<DeleteRecords>();
    pass_on<DescribeLog>();
    pass_on<DescribeProducers>();
    return {[](const Wake&) {}};
  }

 private:
  static constexpr std::int64_t kReadNamesAgainMs = 1000;

  /// How far the names of QoS 2 messages of a shard are known.
  struct Names {
    std::uint32_t tenure = 0;
    LeaderEpoch sender_epoch{-1};
    bool are_known = false;
    std::vector<std::function<void(bool)>> waiting = {};
  };

  template <class Request>
  void pass_on() {
    serve<Request>(
        this, services_, [this](const Caller& caller, Request& request, const Responder<Request>& responder) {
          services_.led_partitions.request(this, caller.partition, std::move(request), [responder](const auto& reply) {
            is_worth_resending(reply.error) ? responder.refuse(reply.error) : responder.reply(reply);
          });
        });
  }

  void measure(const Caller& caller, const MeasureCommitted& request, const Responder<MeasureCommitted>& responder) {
    if (!services_.has_partitions_of(caller.shard)) return responder.refuse(Errc::not_leader);
    // Until the manifests are read, a tiered log would seem to begin where its local part does.
    if (services_.cold && !services_.cold->is_loaded(caller.shard)) return responder.refuse(Errc::not_leader);
    const ShardLog& logs = services_.log_of(caller.shard);
    CommittedMeasured measured;
    for (const PartitionId partition : request.partitions) {
      const LogState log = logs.state(partition);
      const Offset start = services_.cold ? services_.cold->log_start(partition, log.log_start) : log.log_start;
      measured.logs.push_back({start, std::max(logs.committed_end(partition), log.log_start), log.bytes});
    }
    responder.reply(measured);
  }

  void append(const Caller& caller, AppendBatch& request, const Responder<AppendBatch>& responder) {
    // A node whose disk is low is about to lose the shard. A single node makes its publishers wait instead.
    if (services_.disk_space->low() && !request.internal && services_.is_replicated())
      return responder.refuse(Errc::storage_failed);
    request.batch = Bytes::copy(request.batch.view());  // The partition writes into it.
    request.publish_flags = request.publish_flags.compact();
    if (!request.once.again) return store(caller.partition, std::move(request), responder);
    when_names_are_known(caller, [this, caller, request, responder](bool are_known) {
      are_known ? store(caller.partition, request, responder) : responder.refuse(Errc::not_leader);
    });
  }

  void store(PartitionId partition, AppendBatch request, const Responder<AppendBatch>& responder) {
    services_.led_partitions.request(this, partition, std::move(request), [responder](const Appended& appended) {
      if (is_worth_resending(appended.error) || appended.error == Errc::overloaded ||
          appended.error == Errc::storage_failed)
        return responder.refuse(appended.error);
      responder.reply(appended);
    });
  }

  /// Makes the partition know all names that were sent to earlier leaders.
  void when_names_are_known(const Caller& caller, std::function<void(bool)> then) {
    const ShardId shard = caller.shard;
    std::shared_ptr<Names>& kept = names_[shard];
    if (!kept || kept->tenure != services_.tenure_of(shard) || kept->sender_epoch != caller.epoch)
      kept = std::make_shared<Names>(Names{services_.tenure_of(shard), caller.epoch});
    const std::shared_ptr<Names> names = kept;
    if (names->are_known) return then(true);
    names->waiting.push_back(std::move(then));
    if (names->waiting.size() > 1) return;
    // The answer comes after the partition has taken every earlier append.
    services_.led_partitions.request(this, caller.partition, DescribeLog{}, [=, this](const LogDescription& log) {
      if (log.error != Errc::none) return finish(*names, false);
      ShardLog& logs = services_.log_of(shard);
      const auto later =
          guard([this](const std::function<void()>& again) { loop().after(kReadNamesAgainMs, guard(again)); });
      services_.publish_names.load(
          logs, services_.expiry_clock.now(), later, guard([=, this, &logs](std::vector<std::uint64_t> found) {
            await_commit(shard, names, logs.state(PublishNames::log_in(logs)).end, std::move(found));
          }));
    });
  }

  /// A name counts only when its message is committed.
  void await_commit(ShardId shard, const std::shared_ptr<Names>& names, Offset end, std::vector<std::uint64_t> found) {
    const auto is_lost = [=, this] { return names->tenure != services_.tenure_of(shard) || !services_.serves(shard); };
    const auto is_committed = [&logs = services_.log_of(shard), end] {
      return logs.committed_end(PublishNames::log_in(logs)) >= end;
    };
    if (is_lost()) return finish(*names, false);
    if (!found.empty() && !is_committed())
      return wait_until(
          [=] { return is_lost() || is_committed(); },
          [=, this, found = std::move(found)]() mutable { await_commit(shard, names, end, std::move(found)); });
    assert(!names->are_known && !names->waiting.empty() && "the names are read once for each tenure and sender epoch");
    services_.publish_names.know(found, services_.expiry_clock.now());
    finish(*names, true);
  }

  static void finish(Names& names, bool are_known) {
    names.are_known = are_known;
    for (const auto& then : std::exchange(names.waiting, {})) then(are_known);
  }

  LogServices& services_;
  const std::array<WakeTarget, 2> watchers_;  ///< By `committed_only`.
  std::map<ShardId, std::shared_ptr<Names>> names_;
};

}  // namespace

std::vector<caf::actor> spawn_partition_server(LogServices& services) {
  const std::array<WakeTarget, 2> watchers{spawn_on<RecordWatcher>(services.loop, services),
                                           spawn_on<RecordWatcher>(services.loop, services)};
  return {caf::actor_cast<caf::actor>(watchers[0]), caf::actor_cast<caf::actor>(watchers[1]),
          caf::actor_cast<caf::actor>(spawn_on<PartitionServer>(services.loop, services, watchers))};
}

}  // namespace braid::calls
