// Braid, Apache-2.0.
#include "actors/vhosts/stream_reader.hpp"

#include <algorithm>
#include <cstdint>
#include <vector>

#include "actors/log/partition/follower.hpp"
#include "actors/vhosts/interval.hpp"
#include "actors/vhosts/traffic/reader_limits.hpp"
#include "model/fifo.hpp"
#include "model/portion.hpp"
#include "model/record_batch.hpp"
#include "runtime/pinned.hpp"
#include "runtime/rounds.hpp"

namespace braid::amqp {

namespace {

constexpr std::uint32_t kReadBytes = 256u << 10;
constexpr std::int64_t kStreamRetryMs = 1000, kStreamRoomMs = 100, kStreamLookMs = 2000;
constexpr std::size_t kRequestsPerTurn = 500;

class StreamReaderActor : public Pinned<StreamReader::base> {
 public:
  StreamReaderActor(caf::actor_config& config, Loop& own_loop, LogServices& services, StreamConsumer consumer)
      : Pinned(config, own_loop),
        services_(services),
        consumer_(std::move(consumer)),
        credit_(consumer_.credit),
        kept_(services.budget),
        remains_(services.budget) {}
  const char* name() const override { return "amqp-stream-reader"; }
  void on_exit() override {
    for (const Source& source : sources_)
      if (source.parked || source.reading) services_.partitions.tell(this, source.partition, Unpark{id()});
    // It is destroyed when nobody owes it an answer any more.
    remains_.set(reading_sources() * kStreamPartitionBytes);
    sources_.clear();
    demonitor(consumer_.session.address());  // or the session would keep this one's memory as long as it lives
    consumer_.grant = nullptr;
    consumer_.session = nullptr;  // it may still hold this one, and then neither would ever be freed
    Pinned::on_exit();
  }

 protected:
  behavior_type make_behavior() override {
    set_down_handler([this](const caf::down_msg&) { quit(); });
    monitor(consumer_.session);
    begin_all();
    return {
        [this](const AwaitStream&) -> caf::result<StreamBegun> {
          if (has_begun()) return StreamBegun{};
          begun_ = Promise<StreamBegun>(this);
          return begun_.later();
        },
        [this](const GrantCredit& grant) {
          credit_ += grant.messages;
          is_draining_ |= grant.drain;
          pump();
        },
        [this](const StopStream&) { stop(); },
        [this](const Wake& wake) {
          if (wake.token >= sources_.size()) return;
          change(wake.token).parked = false;
          pump();
        },
    };
  }

 private:
  struct Source {
    PartitionId partition;
    Offset next{-1};            ///< -1: not known yet
    StreamOffset::From from{};  ///< where it begins
    Offset end_before{-1};      ///< of the search for a timestamp: where it begins if that finds nothing
    bool reading = false, parked = false, failed = false;
    Fifo<MessageRun> ready = {};
    /// What `recount` has last seen of it.
    bool is_changed = false, is_awaited = false, is_at_end = false, is_in_ready = false, is_in_unread = false;
  };

  /// There may be a hundred thousand sources, so the totals and lists below follow those that have changed.
  Source& change(std::size_t index) {
    if (!std::exchange(sources_[index].is_changed, true)) changed_.push_back(index);
    return sources_[index];
  }

  void recount() {
    const auto count = [](std::size_t& total, bool& counted, bool now) {
      total += std::size_t{now} - std::size_t{std::exchange(counted, now)};
    };
    while (!changed_.empty()) {
      const std::size_t index = changed_.pop_front();
      Source& source = sources_[index];
      source.is_changed = false;
      // The end moves, so a consumer that begins there waits for a partition that fails. Other places stay the same.
      const bool begins_at_end = source.from == StreamOffset::From::next || source.from == StreamOffset::From::last;
      count(awaited_, source.is_awaited, source.next.value < 0 && !source.failed && (source.reading || begins_at_end));
      count(at_end_, source.is_at_end, source.parked || source.failed);
      if (!source.ready.empty() && !std::exchange(source.is_in_ready, true)) ready_.push_back(index);
      if (can_be_read(source) && !std::exchange(source.is_in_unread, true)) unread_.push_back(index);
    }
  }

  static bool can_be_read(const Source& source) {
    return !source.reading && !source.parked && !source.failed && source.ready.empty() && source.next.value >= 0;
  }

  /// The reads of connections that have gone are among what it may have to wait for.
  void begin_all() {
    if (services_.budget.holds_back(services_.budget.limit_bytes())) {
      look_timer_ = after(kStreamRoomMs, [this] { begin_all(); });
      return;
    }
    for (const PartitionPlacement& placement : consumer_.topic->partitions)
      sources_.push_back({placement.id, Offset{-1}, consumer_.begin.from});
    begin_some();
  }

  void begin_some() {
    if (unwanted_answers_ > 0) return;
    for (std::size_t left = portion(kRequestsPerTurn); left > 0 && has_sources_to_begin(); --left)
      begin(begun_sources_++);
    if (has_sources_to_begin()) return loop().post(guard([this] { begin_some(); }));
    if (has_begun()) begun_.deliver({});
    follow_topic();
  }

  /// All that a new partition has came after the consumer. It looks for them, since who listens to the directory stays
  /// there for ever.
  void follow_topic() {
    const TopicRef topic = services_.directory.find(consumer_.topic->id);
    while (topic && sources_.size() < topic->partitions.size()) {
      sources_.push_back({topic->partitions[sources_.size()].id, Offset(0)});
      remains_.set(remains_.bytes() + kStreamPartitionBytes);
      pump_source(sources_.size() - 1);
    }
    look_timer_ = after(until_next_round(loop(), kStreamLookMs), [this] { follow_topic(); });
  }

  /// It ends with the last answer that it waits for: by that its session knows what is unfinished (reader_limits.hpp).
  void stop() {
    begun_.deliver({});
    unwanted_answers_ = reading_sources();
    if (unwanted_answers_ == 0) return quit();
    retry_timer_.cancel();
    look_timer_.cancel();
    for (Source& source : sources_) source.ready.clear();
    ready_bytes_ = 0;
    count_kept();
    remains_.set(sources_.size() * kStreamPartitionBytes);
  }

  /// What a source has waited for is there. False: it was stopped meanwhile.
  bool take_answer(std::size_t index) {
    change(index).reading = false;
    if (unwanted_answers_ == 0) return true;
    if (--unwanted_answers_ == 0) quit();
    return false;
  }

  std::size_t reading_sources() const {
    return static_cast<std::size_t>(std::ranges::count_if(sources_, &Source::reading));
  }

  void begin(std::size_t index) {
    using From = StreamOffset::From;
    Source& source = change(index);
    if (source.from == From::offset) {
      source.next = Offset(consumer_.begin.value);
      return pump_source(index);
    }
    FindOffset request;
    request.timestamp = source.from == From::first     ? kEarliestTimestamp
                        : source.end_before.value >= 0 ? consumer_.begin.value
                                                       : kLatestTimestamp;
    source.reading = true;
    services_.partitions.request(this, source.partition, request, [this, index](const OffsetFound& found) {
      if (!take_answer(index)) return;
      begin_at(index, found);
      if (has_begun()) begun_.deliver({});
    });
  }

  void begin_at(std::size_t index, const OffsetFound& found) {
    using From = StreamOffset::From;
    Source& source = sources_[index];
    if (found.error != Errc::none) return take_error(index, found.error);
    const std::int64_t at =
        (found.offset.value < 0 ? source.end_before : std::min(found.offset, found.last_stable)).value;
    if (source.from == From::timestamp && source.end_before.value < 0) {
      source.end_before = Offset(at);
      return begin(index);
    }
    // The last batch holds the last record.
    source.next = Offset(source.from == From::last ? std::max<std::int64_t>(at - 1, 0) : at);
    pump();
  }

  bool has_sources_to_begin() const { return begun_sources_ < consumer_.topic->partitions.size(); }

  bool has_begun() {
    recount();
    return !has_sources_to_begin() && awaited_ == 0;
  }

  void take_error(std::size_t index, Errc error) {
    if (error != Errc::unknown_partition && error != Errc::unknown_topic) return retry(index);
    // The loop of one that was just added may hear of it later than this one.
    if (index >= consumer_.topic->partitions.size() && services_.directory.find(consumer_.topic->id))
      return retry(index);
    failed_ += !std::exchange(change(index).failed, true);
    if (failed_ < sources_.size()) return;
    begun_.deliver({});
    send(consumer_.session, ConsumerCancelled{QueueId(0), consumer_.consumer});
    quit();
  }

  void retry(std::size_t index) {
    // Until then it is not read, whatever else happens.
    if (sources_[index].next.value >= 0) sources_[index].is_in_unread = true;
    retries_.push_back(index);
    if (!retry_timer_.running()) retry_timer_ = after(kStreamRetryMs, [this] { retry_some(retries_.size()); });
  }

  void retry_some(std::size_t due) {
    for (std::size_t left = portion(kRequestsPerTurn); left > 0 && due > 0; --left, --due) {
      const std::size_t index = retries_.pop_front();
      change(index).is_in_unread = false;
      if (sources_[index].next.value < 0) begin(index);
    }
    if (!retries_.empty())
      retry_timer_ = after(due > 0 ? 1 : kStreamRetryMs, [this, due] { retry_some(due > 0 ? due : retries_.size()); });
    pump();
  }

  /// Hands out what is there, in turns, and reads on where there is credit and nothing.
  void pump() {
    if (unwanted_answers_ > 0) return;
    recount();
    DeliverMessages out;
    out.consumer = consumer_.consumer;
    while (credit_ > 0 && !ready_.empty()) {
      const std::size_t index = ready_.pop_front();
      Source& source = change(index);
      source.is_in_ready = false;
      if (!source.ready.empty()) take(source, out);
      recount();
    }
    if (is_draining_ && at_end_ == sources_.size()) out.unused = std::exchange(credit_, 0);
    is_draining_ &= credit_ > 0;
    if (out.messages > 0 || out.unused > 0) send(consumer_.session, std::move(out));
    count_kept();
    read_some();
  }

  void read_some() {
    if (is_read_due_) return;
    for (std::size_t left = portion(kRequestsPerTurn); credit_ > 0 && !unread_.empty(); --left) {
      if (left == 0) {
        is_read_due_ = true;
        return loop().post(guard([this] {
          is_read_due_ = false;
          pump();
        }));
      }
      const std::size_t index = unread_.pop_front();
      sources_[index].is_in_unread = false;
      pump_source(index);
    }
  }

  /// What is there for a consumer without credit. When memory is short it is read again once there is credit.
  void count_kept() {
    kept_.set(this, ready_bytes_, [this] {
      for (std::size_t index = 0; index < sources_.size(); ++index) {
        if (sources_[index].reading || sources_[index].ready.empty()) continue;
        Source& source = change(index);
        // Compaction leaves gaps, which `first` does not count.
        RecordView record;
        source.next = RunWalker(source.ready.front()).next(record) ? record.offset : source.ready.front().first;
        while (!source.ready.empty()) ready_bytes_ -= source.ready.pop_front().records.size();
      }
      count_kept();
    });
  }

  void take(Source& source, DeliverMessages& out) {
    MessageRun& front = source.ready.front();
    MessageRun part = front;
    if (front.count > credit_) {
      RunWalker walker(front);
      RecordView record;
      for (std::uint32_t i = 0; i < credit_; ++i) walker.next(record);
      MessageRun rest = walker.rest(credit_);
      part.count = credit_;
      part.records = front.records.slice(0, front.records.size() - rest.records.size());
      front = std::move(rest);
    } else {
      source.ready.pop_front();
    }
    credit_ -= part.count;
    ready_bytes_ -= part.records.size();
    out.messages += part.count;
    out.bytes += part.records.size();
    out.runs.push_back(std::move(part));
  }

  void pump_source(std::size_t index) {
    Source& source = change(index);
    if (credit_ == 0 || !can_be_read(source)) return;
    source.reading = true;
    const ReadBatches request{
        .from = source.next, .max_bytes = kReadBytes, .park = WakeTarget(StreamReader(this)), .token = index};
    follow_partition(*this, services_, source.partition, request, {consumer_.grant()},
                     [this, index](const PlainRead& read) { have(index, read); });
  }

  void have(std::size_t index, const PlainRead& read) {
    Source& source = sources_[index];
    source.parked = read.is_parked;
    if (!take_answer(index)) return;
    const Offset from = std::exchange(source.next, read.next);
    // A consumer that asks for an offset beyond the end begins at the end.
    if (read.gap != 0 || read.error == Errc::offset_out_of_range) return pump_source(index);
    if (read.error != Errc::none) return take_error(index, read.error);
    for (const PlainBatch& batch : read.batches) {
      MessageRun run;
      run.records = batch.records;
      run.batch_offset = batch.header.base_offset;
      run.batch_timestamp = batch.header.base_timestamp;
      run.first = std::max(from, batch.header.base_offset);
      run.count = static_cast<std::uint32_t>(batch.header.record_count);
      source.ready.push_back(std::move(run));
    }
    ready_bytes_ += read.bytes;
    if (!source.parked || is_draining_) pump();
  }

  LogServices& services_;
  StreamConsumer consumer_;
  std::uint32_t credit_;
  bool is_draining_ = false;
  std::vector<Source> sources_;
  /// These are indexes of sources. `ready_` takes turns, or a small prefetch would all be the first partition's.
  Fifo<std::size_t> changed_, ready_, unread_, retries_;
  std::size_t begun_sources_ = 0, awaited_ = 0, at_end_ = 0, failed_ = 0;
  std::uint64_t ready_bytes_ = 0;
  bool is_read_due_ = false;
  Promise<StreamBegun> begun_;
  Timer retry_timer_;
  Timer look_timer_;                  ///< for room to begin, then for new partitions
  std::size_t unwanted_answers_ = 0;  ///< that it waits for since it was stopped
  KeptMemory kept_;
  BudgetShare remains_;  ///< what its session does not count: added partitions, and all once it is stopped
};

}  // namespace

StreamReader spawn_stream_reader(LogServices& services, StreamConsumer consumer) {
  return spawn_on<StreamReaderActor>(services.loop, services, std::move(consumer));
}

std::optional<StreamOffset> parse_stream_offset(const FieldValue& value, Timestamp now) {
  using From = StreamOffset::From;
  if (value.type() == FieldType::timestamp) {
    const std::int64_t seconds = value.as_integer();  // unsigned on the wire
    return StreamOffset{From::timestamp, seconds < 0 || seconds > INT64_MAX / 1000 ? INT64_MAX : seconds * 1000};
  }
  if (value.is_integer()) {
    if (value.as_integer() < 0) return {};
    return StreamOffset{From::offset, value.as_integer()};
  }
  if (!value.is_text()) return {};
  const std::string_view text = value.as_text();
  if (text == "first") return StreamOffset{From::first};
  if (text == "last") return StreamOffset{From::last};
  if (text == "next") return StreamOffset{From::next};
  const auto back_ms = parse_interval_ms(text);
  if (!back_ms) return {};
  if (*back_ms > now.value) return StreamOffset{From::first};
  return StreamOffset{From::timestamp, now.value - *back_ms};
}

}  // namespace braid::amqp
