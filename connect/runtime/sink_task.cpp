// Braid, Apache-2.0.
//
// A reader with committed positions. Each of its partitions is a lane, in which records are fetched while the batch
// before them is written. A lane's next batch waits until the position behind the last is committed, so that after a
// crash a batch begins where it began before; meanwhile other lanes have the thread.
//
// A target of files knows a repeated batch only by its content. So there a batch's end is committed before it is
// written, and whoever comes after cuts the same batch.
//
// A topic that is not synced may lose its end, and give those offsets to other records. So a lane first fetches the
// landmark of its position.
//
// A batch that ends in a long run of refusals is cut before that run. Its lane then holds: it drops what it has read
// ahead, and after a pause reads from there again.
//
// For a transactional driver, a batch that is due takes the batches of the other lanes with it, and all are written in
// one transaction of the target.
#include <algorithm>
#include <list>

#include "connect/runtime/sink_batch.hpp"
#include "model/murmur2.hpp"

namespace braid::connect {
namespace {

constexpr std::size_t kLeastFetchBytes = 16 << 10, kMostFetchBytes = 1 << 20, kMostDecodedBytes = 32 << 20;
/// For one turn of the loop.
constexpr std::size_t kFetchesAtOnce = 200, kLettersAtOnce = 1000, kLetterBytesAtOnce = 1 << 20;
constexpr std::size_t kMostBatchesInTransaction = 512;
constexpr std::int64_t kDecodeUs = 2000;
/// The records of a repeated batch may be gone, as when the log has lost its end.
constexpr std::int64_t kAwaitRepeatUs = 10'000'000;

std::size_t payload_bytes(const ext::Record& record) {
  return record.key.size() + record.value.size();
}

struct Lane {
  struct Part {
    std::shared_ptr<const ext::Fetched> fetched;
    std::span<const ext::Record> records;  ///< that are in no batch yet
    std::int64_t came_us;
  };
  Input input;
  std::int64_t read_to;
  std::set<std::int64_t> ends = {};               ///< that lie ahead, and that no batch goes beyond
  std::optional<Ground::Landmark> landmark = {};  ///< the last record that was in a batch
  bool doubts_position = landmark.has_value();
  std::deque<Part> parts = {};
  std::size_t count = 0, bytes = 0;  ///< in these
  std::uint64_t fetch = 0;           ///< that is under way
  bool is_hungry = false;            ///< it waits for its turn to fetch
  bool is_busy = false;              ///< a batch of it is not committed
  bool is_gone = false;
  std::size_t refusals = 0;       ///< Dead letters in a row, directly before its position.
  std::int64_t waived_until = 0;  ///< Before this offset it does not hold.
  bool is_holding = false;
  std::uint64_t pause = 0;  ///< The timer of a lane that holds.
};
using LaneRef = std::shared_ptr<Lane>;

class SinkTask final : public RunningTask {
 public:
  using RunningTask::RunningTask;
  ~SinkTask() override {
    for (const auto& [key, lane] : lanes_) ground_.shard.cancel(lane->fetch);
    ground_.shard.cancel(maintenance_timer_);
  }

  void read_from(const std::vector<Input>& inputs) override {
    auto before = std::exchange(lanes_, {});
    for (const Input& each : inputs) {
      if (!is_mine(each)) continue;
      const LaneKey key{each.topic.id, each.partition, each.is_replay};
      if (lanes_.insert(before.extract(key)).inserted) continue;
      const std::int64_t position = ground_.offset(Ground::kind_of(each), each).value_or(0);
      const std::set<std::int64_t> ends = ground_.ends(each);
      const LaneRef lane = lanes_[key] = std::make_shared<Lane>(
          Lane{each, position, {ends.upper_bound(position), ends.end()}, ground_.landmark(each, position)});
      lane->refusals = static_cast<std::size_t>(ground_.offset(Ground::kRefused, each).value_or(0));
      ask_for_more(lane);
    }
    for (const auto& [key, lane] : before) drop_lane(lane);
    // A batch of nothing opens the driver: what is wrong is known before there is a message.
    if (!std::exchange(has_opened_, true)) {
      write({nullptr, std::make_shared<SinkBatch>()});
      if (is_transactional_) schedule_maintenance();
    }
    advance();
  }

  bool is_holding() const override { return holding_lanes_ != 0; }

  void stop_holding(std::span<const Input> backlog) override {
    for (const Input& each : backlog) {
      const auto found = lanes_.find({each.topic.id, each.partition, false});
      if (found == lanes_.end()) continue;
      found->second->waived_until = each.until;
      end_pause(found->second);
    }
    advance();
  }

 private:
  using LaneKey = std::tuple<std::string, std::int32_t, bool>;
  struct Job {
    LaneRef lane;
    std::shared_ptr<SinkBatch> batch;
    std::size_t payload_bytes = 0;
  };

  bool is_mine(const Input& input) const {
    const auto tasks = static_cast<std::int32_t>(worker_->task.count);
    return std::cmp_equal((partition_for_key(input.topic.name, tasks).value + input.partition) % tasks, index_);
  }

  void drop_lane(const LaneRef& lane) {
    lane->is_gone = true;
    ground_.shard.cancel(lane->pause);
    drop_read_ahead(lane);
    if (std::exchange(lane->is_holding, false) && --holding_lanes_ == 0 && !is_writing_ && !is_committing_) succeed();
  }

  void drop_read_ahead(const LaneRef& lane) {
    ground_.shard.cancel(std::exchange(lane->fetch, 0));
    lane->count = lane->bytes = 0;
    for (const Lane::Part& part : std::exchange(lane->parts, {}))
      count_memory(-static_cast<std::int64_t>(part.fetched->bytes));
    filled_.remove(lane);
  }

  void advance() override {
    if (is_ending()) return is_writing_ || is_committing_ ? void() : have_ended();
    if (!is_writing_ && std::exchange(is_maintenance_due_, false)) write_transaction(true);
    if (!is_writing_) write_next();
    fetch_more();
  }

  void advance_in(std::int64_t delay_us) {
    const std::int64_t due_us = ground_.shard.now_us() + delay_us;
    if (timer_ != 0 && timer_due_us_ <= due_us) return;
    ground_.shard.cancel(timer_);
    timer_due_us_ = due_us;
    timer_ = ground_.shard.after((delay_us + 999) / 1000, alive([this] {
                                   timer_ = 0;
                                   advance();
                                 }));
  }

  std::size_t room_bytes() const { return ground_.node.bytes_of_task(ground_.broker); }
  bool has_whole_batch(const Lane& lane) const { return lane.count >= most_count_ || lane.bytes >= most_bytes_; }

  // -- reading --------------------------------------------------------------------------------------------------------

  void ask_for_more(const LaneRef& lane) {
    if (lane->fetch != 0 || lane->pause != 0 || lane->is_hungry || has_whole_batch(*lane) ||
        lane->read_to >= lane->input.until)
      return;
    lane->is_hungry = true;
    hungry_.push_back(lane);
  }

  void fetch_more() {
    const std::size_t room = room_bytes();
    const std::size_t bytes = std::clamp(room / 4 / (lanes_.size() + 1), kLeastFetchBytes, kMostFetchBytes);
    for (std::size_t begun = 0; !hungry_.empty() && held_bytes() < room; ++begun) {
      if (begun == kFetchesAtOnce) return advance_in(0);
      const LaneRef lane = std::move(hungry_.front());
      hungry_.pop_front();
      lane->is_hungry = false;
      if (lane->is_gone || lane->pause != 0) continue;
      if (std::exchange(lane->doubts_position, false))
        fetch_landmark(lane);
      else
        lane->fetch = ground_.broker.fetch(lane->input.topic.name, lane->input.partition, lane->read_to, bytes,
                                           alive([this, lane](const auto& fetched) { have_fetched(lane, fetched); }));
    }
  }

  void have_fetched(const LaneRef& lane, const std::shared_ptr<const ext::Fetched>& fetched) {
    lane->fetch = 0;
    if (!fetched->status) return read_again(lane, fetched->status);
    if (std::exchange(cannot_read_, false) && !is_writing_ && !is_committing_) succeed();
    // Lanes that waited for records may all get some at once: beyond twice the room they come again.
    if (held_bytes() < 2 * room_bytes()) keep(lane, fetched);
    ask_for_more(lane);
    ground_.stirred();
    advance();
  }

  void fetch_landmark(const LaneRef& lane) {
    const auto have_end = [this, lane](const ext::Status&, std::int64_t end) {
      if (lane->is_gone) return;
      // There a fetch would wait for a record, whereas that of the position is told that it lies beyond.
      if (end == lane->landmark->offset) return ask_for_more(lane), advance();
      lane->fetch = ground_.broker.fetch(lane->input.topic.name, lane->input.partition, lane->landmark->offset, 1,
                                         alive([this, lane](const auto& fetched) { check_position(lane, *fetched); }));
    };
    ground_.broker.find_offset(lane->input.topic.name, lane->input.partition, ext::Broker::kLatest, alive(have_end));
  }

  /// A landmark that cannot be read, or that retention or compaction has taken, says nothing against it.
  void check_position(const LaneRef& lane, const ext::Fetched& fetched) {
    lane->fetch = 0;
    const auto [offset, time_ms] = *lane->landmark;
    const bool is_another = !fetched.records.empty() && fetched.records.front().offset == offset &&
                            fetched.records.front().time_ms != time_ms;
    if (fetched.status && (is_another || fetched.next <= offset))
      keep(lane, std::make_shared<ext::Fetched>(ext::Fetched{{}, {}, fetched.first, fetched.first}));
    ask_for_more(lane);
    advance();
  }

  void read_again(const LaneRef& lane, const ext::Status& status) {
    const auto again = [this, lane] {
      ask_for_more(lane);
      advance();
    };
    // Of a topic that was deleted its connector will soon know.
    if (status.code == ext::Status::Code::not_found) return void(ground_.shard.after(1000, alive(again)));
    cannot_read_ = true;
    fail("it cannot read " + lane->input.topic.name + ": " + status.text, again);
  }

  void report_jump(const Lane& lane, const ext::Fetched& fetched) {
    if (lane.input.is_replay) return;  // dead letters are discarded on purpose
    const std::string& topic = lane.input.topic.name;
    if (fetched.next < lane.read_to) ground_.say(topic + " has lost its end, and is read from the beginning", true);
    if (const std::int64_t gone = fetched.first - lane.read_to; gone > 0) {
      *ground_.missed += gone;
      ground_.say(std::to_string(gone) + " offsets of " + topic + " were deleted before it read them", true);
    }
  }

  void keep(const LaneRef& lane, const std::shared_ptr<const ext::Fetched>& fetched) {
    report_jump(*lane, *fetched);
    if (fetched->next < lane->read_to) lane->landmark.reset();
    std::span<const ext::Record> records = fetched->records;
    while (!records.empty() && records.back().offset >= lane->input.until) records = records.first(records.size() - 1);
    if (lane->parts.empty()) filled_.push_back(lane);
    lane->parts.push_back({fetched, records, ground_.shard.now_us()});
    lane->read_to = fetched->next;
    lane->count += records.size();
    for (const ext::Record& each : records) lane->bytes += payload_bytes(each);
    count_memory(static_cast<std::int64_t>(fetched->bytes));
  }

  // -- writing --------------------------------------------------------------------------------------------------------

  void write_next() {
    const std::int64_t now_us = ground_.shard.now_us();
    auto largest = filled_.end();
    for (auto each = filled_.begin(); each != filled_.end(); ++each) {
      const Lane& lane = **each;
      if (lane.is_busy) continue;
      const bool is_repeat = !lane.ends.empty();
      const std::int64_t wait_us = !is_repeat ? most_wait_us_ : lane.read_to < *lane.ends.begin() ? kAwaitRepeatUs : 0;
      const std::int64_t left_us = lane.parts.front().came_us + wait_us - now_us;
      if (has_whole_batch(lane) || left_us <= 0 || lane.count == 0 || lane.read_to >= lane.input.until)
        return announce(cut_batch(each));
      advance_in(left_us);
      if (!is_repeat && (largest == filled_.end() || lane.bytes > (*largest)->bytes)) largest = each;
    }
    // Without room it would never become whole.
    if (largest != filled_.end() && held_bytes() >= room_bytes() && !is_committing_) announce(cut_batch(largest));
  }

  Job cut_batch(std::list<LaneRef>::iterator place) {
    const LaneRef lane = *place;
    filled_.erase(place);
    const auto batch = std::make_shared<SinkBatch>(SinkBatch{lane->input});
    const std::int64_t end = lane->ends.empty() ? INT64_MAX : *lane->ends.begin();
    const std::span<const ext::Record> next_records = lane->parts.front().records;
    const bool is_waived = (next_records.empty() ? lane->read_to : next_records.front().offset) < lane->waived_until;
    batch->refusal_limit = lane->input.is_replay || is_waived ? 0 : refusal_limit_;
    batch->decodes_sparkplug = decodes_ || (plan_->options.has("auto_create") && plan_->options.flag("auto_create"));
    batch->refusals_before = std::max(lane->refusals, refusals_);
    std::size_t count = 0;
    const auto takes = [&](const ext::Record& next) {
      return count < most_count_ && batch->bytes < most_bytes_ && next.offset < end;
    };
    while (!lane->parts.empty()) {
      Lane::Part& part = lane->parts.front();
      std::size_t taken = 0;
      for (; taken < part.records.size() && takes(part.records[taken]); ++taken, ++count)
        batch->bytes += payload_bytes(part.records[taken]);
      batch->slices.push_back({part.fetched, part.records.first(taken)});
      if (taken != 0)
        lane->landmark = Ground::Landmark{part.records[taken - 1].offset, part.records[taken - 1].time_ms};
      part.records = part.records.subspan(taken);
      batch->next =
          part.records.empty() ? std::min(part.fetched->next, lane->input.until) : part.records.front().offset;
      if (!part.records.empty()) break;
      count_memory(-static_cast<std::int64_t>(part.fetched->bytes));
      lane->parts.pop_front();
    }
    lane->ends.erase(lane->ends.begin(), lane->ends.upper_bound(batch->next));
    lane->count -= count;
    lane->bytes -= batch->bytes;
    lane->is_busy = true;
    const std::size_t taken_bytes = batch->bytes;
    // The records, and the items that are made of them.
    batch->bytes = 2 * batch->bytes + count * (sizeof(Item) + sizeof(ext::Record));
    count_memory(static_cast<std::int64_t>(batch->bytes));
    if (!lane->parts.empty()) filled_.push_back(lane);
    ask_for_more(lane);
    return {lane, batch, taken_bytes};
  }

  void announce(const Job& job) {
    if (!plan_->preset->driver->repeats_exactly) return decode_from(job, 0, 0);
    is_writing_ = true;
    const auto put = [this, job](ext::Transaction& transaction) {
      std::set<std::int64_t> ends = job.lane->ends;
      ends.insert(job.batch->next);
      ground_.put_ends(transaction, job.lane->input, ends);
    };
    ground_.shard.commit(alive(put), alive([this, job](const ext::Status& status) {
                           if (status) return decode_from(job, 0, 0);
                           fail("it cannot commit: " + status.text, [this, job] { announce(job); });
                         }));
  }

  /// From that step of that slice on; then it is written. Each record has a step for its value and one for its key.
  void decode_from(const Job& job, std::size_t slice, std::size_t step) {
    using Part = ext::BuiltInBroker::Part;
    is_writing_ = true;
    SinkBatch& batch = *job.batch;
    const std::int64_t until_us = ground_.shard.now_us() + kDecodeUs;
    for (; decodes_ && slice < batch.slices.size(); ++slice, step = 0)
      while (step < 2 * batch.slices[slice].records.size()) {
        if (step % 2 == 0 && ground_.shard.now_us() > until_us)
          return void(ground_.shard.after(0, alive([=, this] { decode_from(job, slice, step); })));
        const ext::Record& next = batch.slices[slice].records[step / 2];
        const Part part = step++ % 2 == 0 ? Part::value : Part::key;
        const auto later = alive([=, this](const ext::TypedDecoded& decoded) {
          keep_decoded(*job.batch, decoded);
          decode_from(job, slice, step);
        });
        const std::optional<Item> letter = batch.input.is_replay ? revived(next, plan_->name) : std::nullopt;
        ext::TypedDecoded decoded = ground_.broker.decode_typed(
            {letter ? letter->topic : next.topic, part == Part::key ? next.key : next.value}, part, later);
        if (decoded.is == ext::Decoded::Is::later) return;
        keep_decoded(batch, std::move(decoded));
      }
    write(job);
  }

  /// A few bytes of Avro may be megabytes of JSON.
  void keep_decoded(SinkBatch& batch, ext::TypedDecoded decoded) {
    if (decoded.is == ext::Decoded::Is::json &&
        batch.decoded_bytes + decoded.text.size() > kMostDecodedBytes + 32 * most_bytes_)
      decoded = {{ext::Decoded::Is::failed, "decoded, its batch is too large"}};
    const std::size_t bytes = sizeof decoded + decoded.text.size() + decoded.type_marks.size();
    batch.decoded_bytes += bytes;
    batch.bytes += bytes;
    count_memory(static_cast<std::int64_t>(bytes));
    if (!batch.decoded) {
      batch.decoded = std::make_shared<std::vector<ext::TypedDecoded>>();
      batch.decoded->reserve(2 * batch.record_count());
    }
    batch.decoded->push_back(std::move(decoded));
  }

  void write(const Job& job) {
    is_writing_ = true;
    if (is_transactional_) return add_to_transaction(job);
    const std::size_t before = job.batch->answered();
    thread_->run(
        [worker = worker_, batch = job.batch] { batch->error = worker->attempt({}, [&] { batch->write(*worker); }); },
        alive([this, job, before] { have_written(job, before); }));
  }

  void have_written(const Job& job, std::size_t answered_before) {
    take_notices();
    if (!job.batch->error.empty()) {
      // So the tries find the pace at which a full queue is emptied.
      if (job.batch->answered() > answered_before) shorten_pause();
      return fail(job.batch->error, [this, job] { write(job); });
    }
    finish_writing({&job, 1});
  }

  void finish_writing(std::span<const Job> jobs) {
    is_writing_ = false;
    for (const Job& job : jobs) {
      if (job.lane && !job.lane->is_gone && !job.lane->input.is_replay) follow_refusals(job.lane, *job.batch);
      if (job.lane) written_.push_back(job);
    }
    if (!cannot_commit_ && !cannot_read_) succeed();
    if (!is_committing_) commit_written();
    advance();
  }

  // -- transactions of the target -------------------------------------------------------------------------------------

  void add_to_transaction(const Job& job) {
    transaction_.push_back(job);
    std::size_t count = 0, bytes = 0;
    for (const Job& each : transaction_) {
      count += each.batch->record_count();
      bytes += each.payload_bytes;
    }
    const auto next = std::ranges::find_if(filled_, [](const LaneRef& lane) { return !lane->is_busy; });
    const bool is_full =
        count >= most_count_ || bytes >= most_bytes_ || transaction_.size() >= kMostBatchesInTransaction;
    count == 0 || is_full || next == filled_.end() ? write_transaction(false) : announce(cut_batch(next));
  }

  /// A failure loses all writes of the transaction, so each attempt works on copies of the batches.
  void write_transaction(bool with_maintenance) {
    is_writing_ = true;
    std::vector<std::shared_ptr<SinkBatch>> batches;
    for (const Job& job : transaction_) batches.push_back(job.batch);
    const auto error = std::make_shared<std::string>();
    const auto work = [batches, with_maintenance](Worker& worker) {
      std::vector<SinkBatch> copies;
      for (const auto& batch : batches) copies.emplace_back(*batch).write(worker);
      worker.sink->commit();
      if (with_maintenance) worker.sink->maintain();
      for (std::size_t i = 0; i < batches.size(); ++i) *batches[i] = std::move(copies[i]);
    };
    thread_->run([worker = worker_, work, error] { *error = worker->attempt({}, [&] { work(*worker); }); },
                 alive([this, error, with_maintenance] {
                   take_notices();
                   if (with_maintenance) schedule_maintenance();
                   if (!error->empty()) return fail(*error, [this] { write_transaction(false); });
                   finish_writing(std::exchange(transaction_, {}));
                 }));
  }

  void schedule_maintenance() {
    maintenance_timer_ = ground_.shard.after(plan_->options.number("maintenance.interval"), alive([this] {
                                               is_maintenance_due_ = true;
                                               advance();
                                             }));
  }

  // -- holding --------------------------------------------------------------------------------------------------------

  void follow_refusals(const LaneRef& lane, const SinkBatch& batch) {
    for (std::size_t* run : {&lane->refusals, &refusals_})
      *run = batch.refusal_limit == 0 ? 0 : (batch.has_accepted ? 0 : *run) + batch.trailing_refusals.size();
    holding_lanes_ -= std::exchange(lane->is_holding, batch.hold_reason.has_value()) ? 1 : 0;
    if (!lane->is_holding) return;
    ++holding_lanes_;
    drop_read_ahead(lane);
    lane->read_to = batch.next;
    lane->landmark.reset();
    lane->pause = ground_.shard.after(note_failure(why_holding(*batch.hold_reason)), alive([this, lane] {
                                        end_pause(lane);
                                        advance();
                                      }));
  }

  void end_pause(const LaneRef& lane) {
    if (lane->pause == 0) return;
    ground_.shard.cancel(std::exchange(lane->pause, 0));
    ask_for_more(lane);
  }

  // -- committing -----------------------------------------------------------------------------------------------------

  void commit_written() {
    is_committing_ = !written_.empty();
    if (!is_committing_) return;
    // The positions of whole batches; of one with very many dead letters only some of these in this commit.
    std::size_t whole = 0, letters = 0, bytes = 0;
    for (const Job& job : written_) {
      std::size_t each = job.batch->dead_committed;
      for (; each < job.batch->dead.size() && letters < kLettersAtOnce && bytes < kLetterBytesAtOnce; ++each, ++letters)
        bytes += size_of(job.batch->dead[each].item);
      if (each < job.batch->dead.size()) break;
      ++whole;
    }
    prepare_dead_letters(letters != 0, [this, whole, letters] {
      ground_.shard.commit(
          alive([this, whole, letters](ext::Transaction& transaction) { fill(transaction, whole, letters); }),
          alive([this, whole, letters](const ext::Status& status) { have_committed(status, whole, letters); }));
    });
  }

  /// The next dead letters of a batch, of `left` that a transaction has.
  static std::span<const DeadLetter> take_letters(const SinkBatch& batch, std::size_t& left) {
    const std::size_t count = std::min(left, batch.dead.size() - batch.dead_committed);
    left -= count;
    return std::span(batch.dead).subspan(batch.dead_committed, count);
  }

  void fill(ext::Transaction& transaction, std::size_t whole, std::size_t letters) {
    for (std::size_t i = 0; i < whole || letters != 0; ++i) {
      const SinkBatch& batch = *written_[i].batch;
      for (const DeadLetter& each : take_letters(batch, letters)) append_dead_letter(transaction, each);
      if (i >= whole || written_[i].lane->is_gone) continue;
      ground_.put_offset(transaction, Ground::kind_of(batch.input), batch.input, batch.next);
      ground_.put_landmark(transaction, batch.input, batch.next, written_[i].lane->landmark);
      if (const auto refusals = static_cast<std::int64_t>(written_[i].lane->refusals);
          !batch.input.is_replay && refusals != ground_.offset(Ground::kRefused, batch.input).value_or(0))
        ground_.put_offset(transaction, Ground::kRefused, batch.input, refusals == 0 ? -1 : refusals);
    }
  }

  void have_committed(const ext::Status& status, std::size_t whole, std::size_t letters) {
    if (!status) {
      cannot_commit_ = true;
      return fail("it cannot commit: " + status.text, [this] { commit_written(); });
    }
    if (std::exchange(cannot_commit_, false)) succeed();
    for (std::size_t i = 0; letters != 0; ++i) {
      const auto some = take_letters(*written_[i].batch, letters);
      count_dead_letters(some);
      written_[i].batch->dead_committed += some.size();
    }
    for (; whole != 0; --whole, written_.pop_front()) {
      const auto& [lane, batch, taken_bytes] = written_.front();
      lane->is_busy = false;
      *ground_.messages += batch->written;
      *ground_.bytes += batch->written_bytes;
      *ground_.filtered += batch->filtered;
      count_memory(-static_cast<std::int64_t>(batch->bytes));
    }
    ground_.stirred();
    commit_written();
    advance();
  }

  const std::size_t most_count_ = static_cast<std::size_t>(plan_->options.number("batch.count")),
                    most_bytes_ = static_cast<std::size_t>(plan_->options.number("batch.bytes"));
  const bool decodes_ = plan_->options.flag("from.decode");
  const std::int64_t most_wait_us_ = 1000 * plan_->options.number("batch.time");

  std::map<LaneKey, LaneRef> lanes_;
  std::deque<LaneRef> hungry_;
  std::list<LaneRef> filled_;  ///< those with parts, which take turns
  std::deque<Job> written_;    ///< and not committed
  bool has_opened_ = false, is_writing_ = false, is_committing_ = false, cannot_read_ = false, cannot_commit_ = false;
  std::size_t refusals_ = 0;  ///< Dead letters in a row, over all its lanes.
  std::size_t holding_lanes_ = 0;
  const bool is_transactional_ = plan_->preset->driver->is_transactional;
  std::vector<Job> transaction_;  ///< The batches that are written together.
  bool is_maintenance_due_ = false;
  std::uint64_t timer_ = 0, maintenance_timer_ = 0;
  std::int64_t timer_due_us_ = 0;
};

}  // namespace

std::unique_ptr<RunningTask> make_sink_task(Ground& ground, const PlanRef& plan, std::size_t index, const Turn& turn) {
  return std::make_unique<SinkTask>(ground, plan, index, turn);
}

}  // namespace braid::connect
