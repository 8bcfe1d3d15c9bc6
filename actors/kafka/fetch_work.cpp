// Braid, Apache-2.0.
#include "actors/kafka/fetch_work.hpp"

#include <algorithm>
#include <span>
#include <unordered_map>
#include <utility>

#include "actors/kafka/large_requests.hpp"
#include "actors/kafka/leader_hint.hpp"
#include "actors/kafka/session.hpp"
#include "model/record_batch.hpp"
#include "runtime/turn_time.hpp"

namespace braid::kafka {

namespace {
constexpr std::int16_t kFirstFetchWithIds = 13, kFirstFetchWithLeaderHints = 16;
constexpr std::int32_t kFinalEpoch = -1, kInitialEpoch = 0;
}  // namespace

FetchWork::FetchWork(Session& session, const Call& call, FetchRequest request)
    : session_(session), call_(call), number_(call.number), request_(std::move(request)) {}

bool FetchWork::by_id() const {
  return call_.version >= kFirstFetchWithIds;
}

void FetchWork::start() {
  const auto self = shared_from_this();
  // Whatever this one asks for: it parks its own reads instead.
  const std::shared_ptr<FetchWork> last = session_.take_quiet_fetch();
  if (const ErrorCode error = open_session(last.get()); error != ErrorCode::none) {
    response_.error_code = error;
    answered_ = true;
    return respond();
  }
  budget_ = std::clamp<std::int64_t>(request_.max_bytes, 0, session_.most_fetched_bytes());
  wanted_ = std::min<std::int64_t>(request_.min_bytes, std::max<std::int64_t>(budget_, 1));
  if (request_.max_wait_ms <= 0 || wanted_ <= 0 || session_.draining()) due_ = true;
  if (!due_) session_.set_deadline(call_, request_.max_wait_ms, [self] { self->hurry(); });
  if (quiet_) {
    count_as_kept();
    return go_on();
  }
  directory_version_ = session_.access().version();
  ++reads_;  // so that nothing ends the round before it has begun everywhere
  kept_session_ ? take_from_session() : take_from_request();
}

// -- what is asked for ------------------------------------------------------------------------------------------------

ErrorCode FetchWork::open_session(FetchWork* last) {
  FetchSessions& sessions = session_.fetch_sessions();
  const std::int64_t now_ms = session_.loop().now_ms();
  FetchSessionRef kept = request_.session_id != 0 ? sessions.find(request_.session_id, now_ms) : nullptr;
  if (kept && kept->owner != whole_name(session_.access().tenant(), session_.access().principal().name)) kept.reset();
  if (request_.session_epoch == kFinalEpoch || request_.session_epoch == kInitialEpoch) {
    if (kept) sessions.remove(request_.session_id);
    wants_session_ = request_.session_epoch == kInitialEpoch;
    return ErrorCode::none;
  }
  if (!kept) return ErrorCode::fetch_session_id_not_found;
  if (kept->epoch != request_.session_epoch) return ErrorCode::invalid_fetch_session_epoch;
  if (kept->by_id != by_id()) return ErrorCode::fetch_session_topic_id_error;
  // Also when it ends here: a fetch of it may wait on another connection.
  expected_epoch_ = kept->epoch = FetchSession::next_epoch(kept->epoch);
  if (!sessions.update(*kept, request_, now_ms)) {
    request_.topics.clear();
    // With its last partition a session ends; one that does not fit any more is gone, and the client begins anew.
    return kept->size() == 0 ? ErrorCode::none : ErrorCode::fetch_session_id_not_found;
  }
  kept_session_ = kept;
  count_session(*kept);
  quiet_ = last && take_over(*last);
  return ErrorCode::none;
}

/// When memory is short the largest session goes. Its client is told that there is none of that id, and begins anew.
void FetchWork::count_session(FetchSession& session) {
  LoopServices& services = session_.services();
  if (!session.kept) session.kept = std::make_unique<KeptMemory>(services.budget);
  session.kept->set(services.loop, session.memory_bytes(),
                    [&sessions = session_.fetch_sessions(), id = session.id] { sessions.remove(id); });
}

bool FetchWork::take_over(FetchWork& last) {
  if (!request_.topics.empty() || !request_.forgotten_topics_data.empty() || request_.max_wait_ms <= 0 ||
      request_.min_bytes <= 0 || session_.draining())
    return false;
  // Another connection may have gone on with the session meanwhile.
  if (last.kept_session_ != kept_session_ || last.expected_epoch_ != request_.session_epoch ||
      last.request_.isolation_level != request_.isolation_level || last.call_.version != call_.version)
    return false;
  if (last.directory_version_ != session_.access().version() ||
      session_.loop().now_ms() - last.oldest_read_ms_ >= ParkedReads::kTrustedForMs)
    return false;
  number_ = last.number_;
  topics_ = std::move(last.topics_);
  sources_ = std::move(last.sources_);
  oldest_read_ms_ = last.oldest_read_ms_;
  directory_version_ = last.directory_version_;
  return true;
}

bool FetchWork::parked_everywhere() const {
  return std::all_of(sources_.begin(), sources_.end(),
                     [](const Source& source) { return source.parked && source.batches.empty(); });
}

OpenTopic FetchWork::open_topic(const TopicName& named) {
  return by_id() ? session_.access().open_topic(Verb::read, named.id)
                 : session_.access().open_topic(Verb::read, named.name.view());
}

void FetchWork::take_from_request() {
  std::size_t count = 0;
  for (const FetchRequest::Topic& topic : request_.topics) count += topic.partitions.size();
  sources_.reserve(count);
  topics_.reserve(request_.topics.size());
  in_slices(session_,
            [this, self = shared_from_this(), known = OpenTopic{},
             left = std::span<const FetchRequest::Partition>()]() mutable -> Next {
              if (!left.empty()) {
                add_source(known, left.front(), nullptr);
                left = left.subspan(1);
              } else if (topics_.size() < request_.topics.size()) {
                const FetchRequest::Topic& wanted = request_.topics[topics_.size()];
                topics_.push_back({wanted.topic, wanted.topic_id});
                known = open_topic(topics_.back());
                left = wanted.partitions;
              } else {
                begin_reads();
                return {.more = false};
              }
              return {};
            });
}

void FetchWork::take_from_session() {
  struct Known {
    std::size_t number;
    OpenTopic topic;
  };
  sources_.reserve(kept_session_->size());
  in_slices(session_,
            [this, self = shared_from_this(), known = std::unordered_map<const FetchSession::Topic*, Known>(),
             next = kept_session_->partitions().begin()]() mutable -> Next {
              if (is_overtaken()) sources_.clear();
              if (is_overtaken() || next == kept_session_->partitions().end()) {
                begin_reads();
                return {.more = false};
              }
              FetchSession::Partition& partition = *next++;
              const FetchSession::Topic& named = *partition.topic;
              const auto [at, added] = known.try_emplace(&named, Known{topics_.size(), {}});
              if (added) {
                topics_.push_back({named.name, named.id});
                at->second.topic = open_topic(topics_.back());
              }
              add_source(at->second.topic, partition.wanted, &partition);
              sources_.back().topic = at->second.number;
              return {};
            });
}

void FetchWork::add_source(const OpenTopic& known, const FetchRequest::Partition& asked,
                           FetchSession::Partition* kept) {
  Source& source = sources_.emplace_back();
  source.topic = topics_.size() - 1;
  source.kept = kept;
  source.place.partition_index = asked.partition;
  if (!committed_only()) source.place.aborted_transactions.reset();
  const auto place = known.partition(asked.partition);
  if (!place) return fail(source, known.error());
  source.at = *place;
  if (asked.current_leader_epoch >= 0) source.epoch = LeaderEpoch{asked.current_leader_epoch};
  if (asked.last_fetched_epoch >= 0) source.last_read_epoch = LeaderEpoch{asked.last_fetched_epoch};
  source.from = source.next = Offset{asked.fetch_offset};
  if (session_.services().spans) [[unlikely]]
    source.traced.emplace(known.ref(), source.next);
  source.max_bytes = std::max(asked.partition_max_bytes, 0);
}

void FetchWork::fail(Source& source, ErrorCode error) {
  source.failed = true;
  source.place.error_code = error;
  source.place.high_watermark = -1;
  due_ = true;
  if (call_.version >= kFirstFetchWithLeaderHints && wants_leader(error))
    add_leader_hint(session_, source.at, response_, source.place);
}

// -- reading ----------------------------------------------------------------------------------------------------------

void FetchWork::begin_reads() {
  if (sources_.empty()) due_ = true;
  in_slices(session_, [this, self = shared_from_this(), i = std::size_t{0}, first = true]() mutable -> Next {
    if (i < sources_.size()) {
      if (!sources_[i].failed && !adopt_parked(i)) read(i, std::exchange(first, false));
      ++i;
      return {};
    }
    // What an earlier fetch left parked elsewhere would keep its partitions from resting.
    session_.parked().forget_others(number_,
                                    [this](PartitionId partition) { session_.access().unpark(&session_, partition); });
    if (--reads_ == 0) go_on();
    if (!answered_) count_as_kept();
    return {.more = false};
  });
}

void FetchWork::count_as_kept() {
  session_.count_fetch(this);
  session_.set_waiting(call_);
}

/// A read that waits there since an earlier fetch serves this one too. Not for a fetch that does not wait itself: a
/// Wake may be on its way, and only the partition knows whether everything that was acknowledged is in the answer.
bool FetchWork::adopt_parked(std::size_t index) {
  Source& source = sources_[index];
  if (due_ || source.last_read_epoch) return false;
  ParkedRead* parked = session_.parked().find(source.at.id, source.next, source.epoch, session_.loop().now_ms());
  if (!parked || parked->fetch == number_ || parked->committed_only != committed_only()) return false;
  parked->fetch = number_;
  parked->source = index;
  oldest_read_ms_ = std::min(oldest_read_ms_, parked->since_ms);
  source.parked = true;
  source.end = committed_only() ? parked->last_stable : parked->high_watermark;
  set_watermarks(source, parked->high_watermark, parked->last_stable, parked->log_start);
  return true;
}

void FetchWork::read(std::size_t index, bool at_least_one) {
  Source& source = sources_[index];
  source.offered = std::min(source.max_bytes, std::max<std::int64_t>(budget_, 0));
  budget_ -= source.offered;
  source.reading = true;
  source.asked_for_one = at_least_one;
  ++reads_;
  session_.parked().superseded(source.at.id, number_);
  ReadBatches request;
  request.from = source.next;
  request.max_bytes = static_cast<std::uint32_t>(source.offered);
  request.at_least_one = at_least_one;
  request.current_leader_epoch = source.epoch;
  request.last_read_epoch = source.last_read_epoch;
  request.committed_only = committed_only();
  // Only a read that can be parked is not held up by an object store.
  if (!due_ || !session_.services().settings.tier.stores.empty()) {
    request.park = WakeTarget(SessionActor(&session_));
    request.token = source.at.id.value;
  }
  source.at.request(&session_, std::move(request),
                    [self = shared_from_this(), index](const BatchesRead& result) { self->have(index, result); });
}

/// Consumers want them in the order in which they begin, and each once.
void FetchWork::add_aborted(Source& source, const std::vector<AbortedTransaction>& aborted) {
  auto& told = *source.place.aborted_transactions;
  for (const AbortedTransaction& each : aborted) told.push_back({each.producer.value, each.first.value});
  std::ranges::sort(told, {}, &FetchResponse::AbortedTransaction::first_offset);
  told.erase(std::unique(told.begin(), told.end()), told.end());
}

void FetchWork::set_watermarks(Source& source, Offset high_watermark, Offset last_stable, Offset log_start) {
  source.place.high_watermark = high_watermark.value;
  source.place.last_stable_offset = last_stable.value;
  source.place.log_start_offset = log_start.value;
}

void FetchWork::have(std::size_t index, const BatchesRead& read) {
  Source& source = sources_[index];
  source.reading = false;
  --reads_;
  if (read.error == Errc::unknown_outcome && !std::exchange(source.asked_again, true)) {
    // The partition ended with the question: who asks again gets a new one, or learns that its topic is gone.
    budget_ += source.offered;
    return this->read(index, source.asked_for_one);
  }
  source.parked = read.parked;
  if (read.parked) {
    // Behind an open transaction the high watermark moves without a Wake, so the next fetch has to ask again.
    const bool is_held_up = committed_only() && source.next < read.high_watermark;
    const std::int64_t since_ms = session_.loop().now_ms() - (is_held_up ? ParkedReads::kTrustedForMs : 0);
    oldest_read_ms_ = std::min(oldest_read_ms_, since_ms);
    session_.parked().parked(source.at.id, {source.next, source.epoch, read.high_watermark, read.last_stable,
                                            read.log_start, since_ms, true, number_, index, committed_only()});
  }
  source.end = committed_only() ? read.last_stable : read.high_watermark;
  if (!read.aborted.empty()) add_aborted(source, read.aborted);
  const auto bytes = static_cast<std::int64_t>(read.bytes);
  budget_ += source.offered - bytes;
  source.max_bytes = std::max<std::int64_t>(source.max_bytes - bytes, 0);
  bytes_ += bytes;
  has_cold_ |= read.is_cold;
  source.batches.insert(source.batches.end(), read.batches.begin(), read.batches.end());

  if (read.error != Errc::none) fail(source, to_error_code(read.error));
  // A consumer that is out of range wants to know what the range is.
  if (read.error == Errc::none || read.error == Errc::offset_out_of_range)
    set_watermarks(source, read.high_watermark, read.last_stable, read.log_start);
  if (read.diverging) {
    source.place.diverging_epoch = {read.diverging->epoch.value, read.diverging->end.value};
    source.failed = due_ = true;
  }
  if (reads_ == 0) go_on();
  // Whatever it waits for now: other reads, more records, hooks.
  if (bytes > 0 && session_.is_open(call_)) session_.count_fetch(this);
}

void FetchWork::go_on() {
  if (answered_) return;
  if (!quiet_ && offer_left_over()) return;
  if (due_ || bytes_ >= wanted_) return answer();
  if (quiet_) return;
  // What is there counts, as in Kafka, and not only what was read. Whole batches never quite fill a limit, and the
  // journal may end a read early: a consumer that is behind would wait out max_wait with every fetch.
  std::int64_t left_there = 0;
  for (Source& source : sources_) {
    if (source.failed || source.parked) continue;
    move_behind_batches(source);
    if (source.next < source.end) left_there += source.max_bytes;
  }
  bytes_ > 0 && bytes_ + left_there >= wanted_ ? answer() : park_at_end();
}

void FetchWork::move_behind_batches(Source& source) {
  if (std::exchange(source.counted, source.batches.size()) == source.batches.size()) return;
  for (BatchSequence batches(source.batches.back()); batches.next();) source.next = batches.header().next_offset();
  source.last_read_epoch.reset();
}

/// Partitions that have records but brought none, because others before them had reserved the room, get another read
/// with what is left now. The first of them yields a batch of whatever size if nothing has come at all; or if none
/// before it has anything and its own limit is too small, for then those behind it could keep it waiting for ever.
bool FetchWork::offer_left_over() {
  if (given_up_ && bytes_ > 0) return false;
  bool started = false, is_first = true;
  for (std::size_t i = 0; i < sources_.size(); ++i) {
    const Source& source = sources_[i];
    const bool starved = !source.failed && !source.parked && source.batches.empty() && source.next < source.end;
    is_first = is_first && source.batches.empty();
    if (!starved) continue;
    const bool never_fits = source.offered == source.max_bytes;
    if ((bytes_ == 0 || (is_first && never_fits)) && !source.asked_for_one) {
      read(i, true);
      return true;
    }
    if (std::min(source.max_bytes, budget_) <= source.offered) continue;
    read(i, false);
    started = true;
  }
  return started;
}

/// More is wanted: where everything was read, the next read waits for what comes.
void FetchWork::park_at_end() {
  for (std::size_t i = 0; i < sources_.size(); ++i) {
    const Source& source = sources_[i];
    if (source.failed || source.parked || source.reading) continue;
    if (source.next >= source.end && source.max_bytes > 0) read(i, false);
  }
}

void FetchWork::wake(std::size_t index) {
  if (index >= sources_.size()) return;
  Source& source = sources_[index];
  source.parked = false;  // also while the answer is written: the next fetch must not count on it
  if (answered_) return;
  call_.began_us = turn_began_us;
  quiet_ = false;
  source.asked_again = false;
  // Many may be woken before any has answered, and only one may go beyond the limits.
  if (!source.reading) read(index, bytes_ == 0 && reads_ == 0);
}

void FetchWork::hurry() {
  call_.began_us = turn_began_us;
  due_ = true;
  if (reads_ == 0) go_on();
}

void FetchWork::give_up() {
  given_up_ = true;
  if (reads_ == 0 || answered_) return hurry();
  // No answer goes out before the reads are back, and the disk may have a long line. So what is there goes, for the
  // next fetch to ask for again; but not that behind which a partition is read on.
  for (Source& source : sources_)
    if (source.counted == 0)
      for (const Bytes& batches : std::exchange(source.batches, {}))
        bytes_ -= static_cast<std::int64_t>(batches.size());
  session_.count_fetch(this);
  hurry();
}

}  // namespace braid::kafka
