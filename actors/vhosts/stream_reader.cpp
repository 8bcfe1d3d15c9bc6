// Braid, Apache-2.0.
#include "actors/vhosts/stream_reader.hpp"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <vector>

#include "actors/core/damaged_batch.hpp"
#include "actors/core/inflation.hpp"
#include "actors/vhosts/interval.hpp"
#include "actors/vhosts/traffic/reader_limits.hpp"
#include "model/record_batch.hpp"
#include "runtime/pinned.hpp"
#include "runtime/rounds.hpp"

namespace braid::amqp {

namespace {

constexpr std::uint32_t kReadBytes = 256u << 10;
/// One read may inflate to gigabytes. Its batches behind so much are read again when it is their turn.
constexpr std::size_t kEnoughOpenedBytes = 2u << 20;
constexpr std::int64_t kStreamRetryMs = 1000, kStreamRoomMs = 100, kStreamLookMs = 2000;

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
    consumer_.session = nullptr;             // it may still hold this one, and then neither would ever be freed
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
          sources_[wake.token].parked = false;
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
    std::deque<std::pair<BatchHeader, Bytes>> unopened = {};  ///< no bytes: it was aborted
    std::size_t opened_bytes = 0;                             ///< of the same read
    std::deque<MessageRun> ready = {};
  };

  /// The reads of connections that have gone are among what it may have to wait for.
  void begin_all() {
    if (services_.budget.holds_back(services_.budget.limit_bytes())) {
      look_timer_ = after(kStreamRoomMs, [this] { begin_all(); });
      return;
    }
    for (const PartitionPlacement& placement : consumer_.topic->partitions)
      sources_.push_back({placement.id, Offset{-1}, consumer_.begin.from});
    for (std::size_t i = 0; i < sources_.size(); ++i) begin(i);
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
    retries_.clear();
    look_timer_.cancel();
    for (Source& source : sources_) source.ready.clear();
    count_kept();
    remains_.set(sources_.size() * kStreamPartitionBytes);
  }

  /// What a source has waited for is there. False: it was stopped meanwhile.
  bool take_answer(std::size_t index) {
    sources_[index].reading = false;
    if (unwanted_answers_ == 0) return true;
    if (--unwanted_answers_ == 0) quit();
    return false;
  }

  std::size_t reading_sources() const {
    return static_cast<std::size_t>(std::ranges::count_if(sources_, &Source::reading));
  }

  void begin(std::size_t index) {
    using From = StreamOffset::From;
    Source& source = sources_[index];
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

  /// The end moves, so who begins there waits for a partition that fails. The other places are the same when it
  /// answers.
  bool has_begun() const {
    return !sources_.empty() && std::ranges::none_of(sources_, [](const Source& source) {
      const bool is_at_end = source.from == StreamOffset::From::next || source.from == StreamOffset::From::last;
      return source.next.value < 0 && !source.failed && (source.reading || is_at_end);
    });
  }

  void take_error(std::size_t index, Errc error) {
    if (error != Errc::unknown_partition && error != Errc::unknown_topic) return retry(index);
    // The loop of one that was just added may hear of it later than this one.
    if (index >= consumer_.topic->partitions.size() && services_.directory.find(consumer_.topic->id))
      return retry(index);
    sources_[index].failed = true;
    if (!std::ranges::all_of(sources_, &Source::failed)) return;
    begun_.deliver({});
    send(consumer_.session, ConsumerCancelled{QueueId(0), consumer_.consumer});
    quit();
  }

  void retry(std::size_t index) {
    retries_.push_back(after(kStreamRetryMs, [this, index] {
      if (sources_[index].next.value < 0)
        begin(index);
      else
        pump();
    }));
    std::erase_if(retries_, [](const Timer& timer) { return !timer.running(); });
  }

  /// Hands out what is there, in turns, and reads on where there is credit and nothing.
  void pump() {
    if (unwanted_answers_ > 0) return;
    DeliverMessages out;
    out.consumer = consumer_.consumer;
    for (std::size_t empty = 0; empty < sources_.size() && credit_ > 0;) {
      Source& source = sources_[turn_++ % sources_.size()];
      empty = source.ready.empty() ? empty + 1 : 0;
      if (empty == 0) take(source, out);
    }
    const auto is_at_end = [](const Source& source) { return source.parked || source.failed; };
    if (is_draining_ && std::all_of(sources_.begin(), sources_.end(), is_at_end))
      out.unused = std::exchange(credit_, 0);
    is_draining_ &= credit_ > 0;
    if (out.messages > 0 || out.unused > 0) send(consumer_.session, std::move(out));
    count_kept();
    for (std::size_t i = 0; i < sources_.size(); ++i) pump_source(i);
  }

  /// What is there for a consumer without credit. When memory is short it is read again once there is credit.
  void count_kept() {
    std::uint64_t bytes = 0;
    for (const Source& source : sources_)
      for (const MessageRun& run : source.ready) bytes += run.records.size();
    kept_.set(this, bytes, [this] {
      for (Source& source : sources_) {
        if (source.reading || source.ready.empty()) continue;
        // Compaction leaves gaps, which `first` does not count.
        RecordView record;
        source.next = RunWalker(source.ready.front()).next(record) ? record.offset : source.ready.front().first;
        source.ready.clear();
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
    out.messages += part.count;
    out.bytes += part.records.size();
    out.runs.push_back(std::move(part));
  }

  void pump_source(std::size_t index) {
    Source& source = sources_[index];
    if (credit_ == 0 || source.reading || source.parked || source.failed || !source.ready.empty() ||
        source.next.value < 0)
      return;
    source.reading = true;
    ReadBatches request;
    request.from = source.next;
    request.max_bytes = kReadBytes;
    request.park = WakeTarget(StreamReader(this));
    request.token = index;
    request.committed_only = true;
    services_.partitions.request(this, source.partition, request,
                                 [this, index](const BatchesRead& read) { have(index, read); });
  }

  void have(std::size_t index, const BatchesRead& read) {
    Source& source = sources_[index];
    source.parked = read.parked;
    if (!take_answer(index)) return;
    if (read.error == Errc::offset_out_of_range) {
      // Before what is kept: from there; behind the end: from there, once it is.
      source.next = source.next < read.log_start ? read.log_start : read.last_stable;
      return pump_source(index);
    }
    if (read.error == Errc::damaged && read.readable_from > source.next) {  // which the node's health reports
      source.next = read.readable_from;
      return pump_source(index);
    }
    if (read.error != Errc::none) return take_error(index, read.error);
    source.opened_bytes = 0;
    for (const Bytes& bytes : read.batches)
      for (BatchSequence batches(bytes); batches.next();)
        source.unopened.emplace_back(batches.header(),
                                     is_aborted(read.aborted, batches.header()) ? Bytes() : batches.batch());
    open(index);
  }

  /// One batch after the other; what is not small is inflated on another thread.
  void open(std::size_t index) {
    Source& source = sources_[index];
    std::size_t here_bytes = inflated_here_bytes;
    while (!source.unopened.empty() && source.opened_bytes < kEnoughOpenedBytes) {
      const auto [header, batch] = std::move(source.unopened.front());
      source.unopened.pop_front();
      const Offset from = std::exchange(source.next, header.next_offset());
      if (batch.empty() || header.is_control() || header.record_count == 0) continue;
      auto records = batch_records(batch, header, here_bytes);
      if (!records && records.error() == BatchError::inflates_too_large) {
        source.reading = true;
        const TopicRef of_now = services_.directory.find(consumer_.topic->id);  // its limit may have been raised
        inflate_elsewhere(this, batch, header,
                          max_inflated_bytes((of_now ? of_now : consumer_.topic)->settings, services_.budget),
                          [this, index, from, header = header](Result<Bytes, BatchError> inflated) {
                            if (!take_answer(index)) return;
                            add(sources_[index], from, header, std::move(inflated));
                            open(index);
                          });
        return;
      }
      if (records && header.compression() != Compression::none) here_bytes -= records->size();
      add(source, from, header, std::move(records));
    }
    source.unopened.clear();
    if (!source.parked || is_draining_) pump();
  }

  void add(Source& source, Offset from, const BatchHeader& header, Result<Bytes, BatchError> records) {
    if (!records) {
      report_damaged_batch(consumer_.topic->name, header.base_offset, "consumers", to_string(records.error()));
      return;
    }
    source.opened_bytes += records->size();
    MessageRun run;
    run.records = std::move(*records);
    run.batch_offset = header.base_offset;
    run.batch_timestamp = header.base_timestamp;
    run.first = header.base_offset;
    run.count = static_cast<std::uint32_t>(header.record_count);
    if (from > header.base_offset) {
      // The consumer begins inside of the batch.
      RunWalker walker(run);
      RecordView record;
      std::uint32_t before = 0;
      for (RunWalker ahead(run); ahead.next(record) && record.offset < from;) ++before;
      for (std::uint32_t i = 0; i < before; ++i) walker.next(record);
      if (before == run.count) return;
      run = walker.rest(before);
    }
    source.ready.push_back(std::move(run));
  }

  LogServices& services_;
  StreamConsumer consumer_;
  std::uint32_t credit_;
  bool is_draining_ = false;
  std::vector<Source> sources_;
  std::size_t turn_ = 0;  ///< goes on from credit to credit, or a small prefetch would all be the first partition's
  Promise<StreamBegun> begun_;
  std::vector<Timer> retries_;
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
