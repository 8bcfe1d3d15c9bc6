// Braid, Apache-2.0.
#include "actors/streams/server.hpp"

#include <map>

#include "actors/log/pools.hpp"
#include "actors/streams/writers.hpp"
#include "model/portion.hpp"
#include "runtime/log.hpp"

namespace braid::streams {
namespace {

constexpr std::uint32_t kFollowBytes = 256 << 10;
constexpr std::size_t kRecordsOfStep = 1000, kSweptOfTick = 2000, kMaxWritesForSweep = 10'000;
constexpr std::int64_t kTickMs = 500, kUnloadAfterMs = 3'600'000, kKeepRecentMs = 2000;
/// An index that was too large is not loaded again for this long.
constexpr std::int64_t kRetryLoadMs = 60'000;

class PartitionStreams;

/// The indexes of one loop.
struct Indexes {
  LogServices& services;
  std::map<PartitionId, PartitionStreams*> loaded = {};
  std::map<PartitionId, std::int64_t> too_large_until_ms = {};
};

/// Follows one partition at its leader, and keeps the index of its streams. It ends with the leader's term.
class PartitionStreams final : public Pinned<WakeTarget::base> {
 public:
  PartitionStreams(caf::actor_config& config, Loop& loop, std::shared_ptr<Indexes> all, PartitionId partition,
                   ShardId shard, const Topic& topic)
      : Pinned(config, loop),
        all_(std::move(all)),
        services_(all_->services),
        partition_(partition),
        shard_(shard),
        tenure_(services_.tenure_of(shard)),
        used_ms_(loop.now_ms()),
        memory_(services_.budget, true),
        charge_(services_, SharedPool::stream_index_bytes, topic.name),
        readers_(*this, services_, partition, *index_,
                 [this](const std::string& key) {
                   writers_.add({{partition_, key, Action::touch}});
                 }),
        writers_(*this, services_, partition, readers_, {[this] { return !charge_.fits(0, 90); }, [this] { end(); }}) {}

  const char* name() const override { return "partition-streams"; }

  void read(Readers::Read read) {
    used_ms_ = loop().now_ms();
    if (read.request.wait_ms > 0) live_until_ms_ = used_ms_ + read.request.wait_ms + kKeepRecentMs;
    readers_.add(std::move(read));
  }
  void write(Writers::Write write) {
    used_ms_ = loop().now_ms();
    writers_.add(std::move(write));
  }
  bool is_outdated() const { return services_.tenure_of(shard_) != tenure_; }
  /// The actor is forgotten at once, because `quit` takes effect only after the present handler.
  void end() {
    if (std::exchange(has_ended_, true)) return;
    all_->loaded.erase(partition_);
    quit();
  }

 protected:
  behavior_type make_behavior() override {
    timer_ = after(kTickMs, [this] { tick(); });
    follow();
    return {[this](const Wake&) { follow(); }};
  }

  void on_exit() override {
    if (!has_ended_) all_->loaded.erase(partition_);
    readers_.stop();
    writers_.stop();
    services_.own_partitions.tell(this, partition_, Unpark{id()});
    timer_ = {};
    read_ = {};
    walker_.reset();
    count_memory(0, 0);
    memory_.set(0);
    // Freeing a million streams would stall the loop.
    if (index_->size() > kRecordsOfStep && has_ended_) loop().offload([index = index_] { *index = Index({}); }, [] {});
    Pinned::on_exit();
  }

 private:
  void tick() {
    const std::int64_t now_ms = loop().now_ms();
    if (is_outdated() || (now_ms - used_ms_ > kUnloadAfterMs && readers_.size() + writers_.size() == 0)) return end();
    if (now_ms - followed_ms_ > kKeepRecentMs) readers_.pages().clear_recent();
    if (!is_loaded_) {
      // The callers ask again. A write that stayed here might be stored long after its client has given up.
      readers_.stop();
      writers_.stop();
    }
    if (is_loaded_ && writers_.size() < kMaxWritesForSweep)
      for (std::string& key : index_->sweep(services_.expiry_clock.now().value, portion(kSweptOfTick)))
        writers_.add({{partition_, std::move(key), Action::expire}});
    // The answer also tells where the log starts now.
    follow();
    timer_ = after(kTickMs, [this] { tick(); });
  }

  void follow() {
    if (std::exchange(is_following_, true)) {
      was_woken_ = true;
      return;
    }
    was_woken_ = false;
    follow_partition(*this, services_, partition_, {.from = next_, .max_bytes = kFollowBytes, .park = WakeTarget(this)},
                     {.reach = FollowTerms::Reach::this_node, .reports_gaps = false, .wants_notes = true},
                     [this](PlainRead read) { take(std::move(read)); });
  }

  void take(PlainRead read) {
    if (read.error == Errc::storage_failed) {
      is_following_ = false;
      return;
    }
    if (is_outdated() || (read.error != Errc::none && read.gap == 0)) return end();
    if (read.error != Errc::damaged) index_->set_log_start(read.log_start.value);
    if (read.error == Errc::none && !history_end_) history_end_ = read.high_watermark;
    if (!read.batches.empty()) followed_ms_ = loop().now_ms();
    read_ = std::move(read);
    next_batch_ = 0;
    apply_some();
  }

  void apply_some() {
    const std::int64_t now_ms = loop().wall_clock().value;
    RecordView record;
    for (std::size_t left = portion(kRecordsOfStep); left > 0; --left) {
      if (walker_ && walker_->next(record)) {
        if (!walker_->header().is_control()) {
          apply(record, now_ms, walker_->header().producer_epoch == kEpochOfStreams);
        } else if (record.key == kNoteRecordKey) {
          record.key = std::exchange(record.value, std::nullopt);
          apply(record, now_ms, true);
        }
        continue;
      }
      if (next_batch_ == read_.batches.size()) return finish_read();
      const PlainBatch& batch = read_.batches[next_batch_++];
      if (is_loaded_ && loop().now_ms() < live_until_ms_) readers_.pages().add_recent(batch);
      walker_ = batch.walk();
    }
    loop().post(guard([this] { apply_some(); }));
  }

  void apply(const RecordView& record, std::int64_t now_ms, bool is_own) {
    const auto released = index_->apply(record, now_ms, !is_loaded_, is_own);
    if (!is_loaded_ || !record.key) return;
    readers_.wake(*record.key);
    if (released) unpin(*released);
  }

  /// If the call is lost, a deleted source stays until retention ends it.
  void unpin(const Source& source) {
    constexpr calls::Patience kUnpinPatience{60'000};
    const TopicRef topic = services_.directory.find(source.topic);
    const PartitionPlacement* const place = topic ? topic->partition(PartitionIndex{source.partition}) : nullptr;
    if (!place) return;
    calls::call(this, services_, {place->shard},
                WriteStream{.partition = place->id, .key = source.key, .action = Action::unpin, .pin = source.pin},
                kUnpinPatience, [](const auto&) {});
  }

  void finish_read() {
    next_ = read_.next;
    const bool is_at_end = std::exchange(read_, {}).is_at_end;
    walker_.reset();
    is_following_ = false;
    const bool has_grown = index_->memory_bytes() > counted_bytes_;
    count_memory(index_->memory_bytes(), index_->size());
    memory_.set(counted_bytes_ + readers_.pages().recent_bytes());
    // An index that is being loaded gives way before one that is in use.
    if (has_grown && !charge_.fits(0, is_loaded_ ? 110 : 100)) return give_up();
    if (!is_loaded_ && history_end_ && next_ >= *history_end_) {
      is_loaded_ = true;
      readers_.start();
    }
    if (is_loaded_) writers_.note_indexed(next_);
    if (!is_at_end || was_woken_) follow();
  }

  void count_memory(std::uint64_t bytes, std::uint64_t streams) {
    const std::uint64_t added = bytes - std::exchange(counted_bytes_, bytes);
    charge_.set(bytes);
    services_.metrics.stream_index_bytes += added;
    services_.metrics.streams_indexed += streams - std::exchange(counted_streams_, streams);
  }

  void give_up() {
    const auto place = services_.directory.find_partition(partition_);
    BRAID_LOG_LIMITED(warning, "partition", {{"topic", place ? place->topic->name : std::string()}},
                      "the index of this topic's streams does not fit into streams.max_index_size, or into its "
                      "tenant's share of that");
    all_->too_large_until_ms[partition_] = loop().now_ms() + kRetryLoadMs;
    end();
  }

  const std::shared_ptr<Indexes> all_;
  LogServices& services_;
  const PartitionId partition_;
  const ShardId shard_;
  const std::uint32_t tenure_;
  std::int64_t used_ms_, followed_ms_ = 0, live_until_ms_ = 0;
  BudgetShare memory_;
  PoolCharge charge_;
  std::uint64_t counted_bytes_ = 0, counted_streams_ = 0;
  const std::shared_ptr<Index> index_ = std::make_shared<Index>(compaction::HashSeed{loop().random(), loop().random()});
  Readers readers_;
  Writers writers_;
  Timer timer_;

  Offset next_{0};                     ///< The index has all records before this offset.
  std::optional<Offset> history_end_;  ///< The index is loaded when it has reached this offset.
  PlainRead read_;                     ///< It is being applied.
  std::size_t next_batch_ = 0;
  std::optional<BatchWalker> walker_;
  bool is_following_ = false, was_woken_ = false, is_loaded_ = false, has_ended_ = false;
};

/// Returns null, and answers the call, if the partition's streams are not served here now.
template <class Request>
PartitionStreams* open_partition(const std::shared_ptr<Indexes>& all, ShardId shard, const Request& request,
                                 const calls::Responder<Request>& responder) {
  LogServices& services = all->services;
  const auto place = services.directory.find_partition(request.partition);
  // The caller may know of a new topic before this node does.
  if (!place || services.find_shard(request.partition) != shard || !services.has(shard) || !services.serves(shard) ||
      services.lacks_lease())
    return responder.refuse(Errc::not_leader), nullptr;
  if (place->topic->internal || request.key.empty() || request.key.size() > kMaxKeyBytes)
    return responder.reply({Status::not_found}), nullptr;
  if (const auto found = all->loaded.find(request.partition); found != all->loaded.end()) {
    PartitionStreams* const present = found->second;
    if (!present->is_outdated()) return present;
    present->enter([present] { present->end(); });
  }
  std::erase_if(all->too_large_until_ms, [&](const auto& each) { return each.second <= services.loop.now_ms(); });
  if (all->too_large_until_ms.contains(request.partition)) return responder.reply({Status::index_full}), nullptr;
  const auto handle = spawn_on<PartitionStreams>(services.loop, all, request.partition, shard, *place->topic);
  return all->loaded[request.partition] = static_cast<PartitionStreams*>(caf::actor_cast<caf::abstract_actor*>(handle));
}

template <class Request, class Handle>
void serve_calls(const std::shared_ptr<Indexes>& all, Handle handle) {
  all->services.call_handlers[static_cast<std::size_t>(calls::CallOf<Request>::kind)] =
      [all, handle](const calls::Caller& caller, const cluster::CallBody& body, calls::Respond respond) {
        auto request = calls::decode<Request>(body);
        if (!request) return false;
        calls::Responder<Request> responder(std::move(respond));
        if (PartitionStreams* const streams = open_partition(all, caller.shard, *request, responder))
          streams->enter([&] { handle(*streams, std::move(*request), std::move(responder)); });
        return true;
      };
}

}  // namespace

void serve_streams(LogServices& services) {
  const auto all = std::make_shared<Indexes>(Indexes{services});
  serve_calls<ReadStream>(all,
                          [](PartitionStreams& streams, ReadStream request, calls::Responder<ReadStream> responder) {
                            streams.read({std::move(request), std::move(responder)});
                          });
  serve_calls<WriteStream>(all,
                           [](PartitionStreams& streams, WriteStream request, calls::Responder<WriteStream> responder) {
                             streams.write({std::move(request), std::move(responder)});
                           });
}

}  // namespace braid::streams
