// Braid, Apache-2.0.
//
// Sessions, verdicts, and their way to the disk. How records are found: `share_actor_fetch.cpp`.
#include "actors/groups/shares/share_actor.hpp"

#include <algorithm>
#include <utility>

#include "actors/log/health/node_health.hpp"
#include "runtime/catching_up.hpp"
#include "runtime/log.hpp"

namespace braid {

using kafka::ErrorCode;

namespace {
constexpr std::size_t kWindowsAtOnce = 100;
constexpr std::int64_t kWriteAgainMs = 1000;
constexpr std::size_t kShareSessionBytes = 1536, kPartitionOfSessionBytes = 160, kSharedBytes = 512;
}  // namespace

ShareActor::behavior_type ShareActor::make_behavior() {
  set_down_handler([this](const caf::down_msg& down) {
    connection_ended(down.source.id(), down.reason == caf::exit_reason::user_shutdown);
  });
  return {
      [this](const ShareRecords& request) { return exchange(request); },
      [this](const Wake& wake) {
        const auto key = by_partition_.find(PartitionId{wake.token});
        if (key == by_partition_.end()) return;
        find(key->second)->parked_at.reset();
        stir(key->second);
      },
      [this](const EndGroup&) { quit(); },
  };
}

void ShareActor::on_exit() {
  for (const auto& [key, shared] : shared_) services_.partitions.tell(this, shared.placement.id, Unpark{id()});
  sessions_.clear();
  after_writes_.clear();
  shared_.clear();
  memory_.set(this, 0, [] {});
  gathered_.set(0);
  Pinned::on_exit();
}

ShareActor::Session* ShareActor::find(Holder number) {
  const auto found = sessions_.find(number);
  return found == sessions_.end() ? nullptr : &found->second;
}

ShareActor::Shared* ShareActor::find(const SharedKey& key) {
  const auto found = shared_.find(key);
  return found == shared_.end() ? nullptr : &found->second;
}

void ShareActor::take_rules() {
  const KafkaSettings& broker = services_.settings.kafka_protocol;
  const GroupSettings own = services_.directory.group_settings(group_);
  const ShareRules rules{own.share_record_lock_duration_ms.value_or(broker.share_record_lock_duration_ms),
                         own.share_delivery_count_limit.value_or(broker.share_delivery_count_limit),
                         own.share_max_record_locks.value_or(broker.share_max_record_locks),
                         own.share_renew_acknowledge_enable.value_or(true), own.share_read_committed.value_or(false)};
  if (std::exchange(rules_, rules) == rules) return;
  for (auto& [key, shared] : shared_) {
    shared.parked_at.reset();
    stir(key);
  }
}

// -- sessions ---------------------------------------------------------------------------------------------------------

caf::result<RecordsShared> ShareActor::exchange(const ShareRecords& request) {
  take_rules();
  RecordsShared refused;
  Session* session = session_for(request, refused.error);
  if (!session) return refused;
  const auto exchange = std::make_shared<Exchange>();
  exchange->promise = Promise<RecordsShared>(this);
  auto later = exchange->promise.later();
  exchange->answer.lock_ms = rules_.lock_ms;
  if (session->fetch) end_fetch(*session);  // its client has given it up
  settle(*session, request, exchange);
  change_partitions(*session, request);
  if (session->partitions.size() > ShareRecords::kMostPartitions) exchange->answer.error = ErrorCode::invalid_request;
  if (request.epoch == ShareRecords::kCloses || exchange->answer.error != ErrorCode::none) {
    close(*session);
    one_part_done(*exchange);
    return later;
  }
  exchange->wanted = request.wanted;
  exchange->wanted.records = std::min(request.wanted.records,
                                      std::int64_t{ShareRecords::kMostHeld} - static_cast<std::int64_t>(session->held));
  exchange->refusal = request.refusal;
  // Records would wait for the disk with the verdicts. Without room for that they go with the client's next fetch.
  const bool lacks_room = exchange->parts_left > 1 && !services_.budget.has_room_for(0);
  if (lacks_room) exchange->wanted.records = 0;
  exchange->is_due = request.wait_ms <= 0 || request.wanted.is_met() || lacks_room;
  if (!exchange->is_due)
    exchange->deadline = after(request.wait_ms, [this, session] {
      session->fetch->is_due = true;
      if (!session->fetch->is_at_work) end_fetch(*session);
    });
  session->fetch = exchange;
  go_on(*session);
  return later;
}

ShareActor::Session* ShareActor::session_for(const ShareRecords& request, ErrorCode& error) {
  const auto known = by_member_.find(request.member);
  Session* session = known == by_member_.end() ? nullptr : find(known->second);
  if (request.epoch != ShareRecords::kOpens) {
    if (!session) return error = ErrorCode::share_session_not_found, nullptr;
    if (request.epoch != session->epoch && request.epoch != ShareRecords::kCloses)
      return error = ErrorCode::invalid_share_session_epoch, nullptr;
    session->epoch = session->epoch == INT32_MAX ? 1 : session->epoch + 1;
    return session;
  }
  if (!session && std::cmp_greater_equal(sessions_.size(), services_.settings.kafka_protocol.group_max_size))
    return error = ErrorCode::share_session_limit_reached, nullptr;
  // A member that begins anew still holds what it held.
  if (session) {
    by_connection_.at(session->connection).erase(session->number);
  } else {
    session = &sessions_[++last_number_];
    session->number = by_member_[request.member] = last_number_;
    session->member = request.member;
  }
  session->epoch = 1;
  session->connection = current_sender()->id();
  const auto [connection, is_new] = by_connection_.try_emplace(session->connection);
  if (is_new) monitor(caf::actor_cast<caf::actor_addr>(current_sender()));
  connection->second.insert(session->number);
  idle_.cancel();
  return session;
}

void ShareActor::change_partitions(Session& session, const ShareRecords& request) {
  const auto leave = [&](const SharedKey& key) {
    if (Shared* shared = find(key)) shared->waiting.erase(session.number);
  };
  if (request.epoch == ShareRecords::kOpens || request.epoch == ShareRecords::kCloses) {
    std::ranges::for_each(std::exchange(session.partitions, {}), leave);
    session.line.clear();
  }
  for (const SharedKey& key : request.added)
    if (session.partitions.insert(key).second) session.line.push_back(key);
  for (const SharedKey& key : request.forgotten)
    if (session.partitions.erase(key) != 0) leave(key);
  if (!request.forgotten.empty())
    std::erase_if(session.line, [&](const SharedKey& key) { return !session.partitions.contains(key); });
  count(session);
}

void ShareActor::close(Session& session, bool is_node_stopping) {
  if (session.fetch) end_fetch(session);
  for (const SharedKey& key : session.partitions)
    if (Shared* shared = find(key)) shared->waiting.erase(session.number);
  for (const auto& [key, held] : session.held_in)
    if (Shared* shared = find(key)) {
      is_node_stopping ? shared->queue->withdraw(session.number) : shared->queue->release(session.number, rules_);
      changed(*shared, {});
    }
  count_memory(session.bytes, 0);
  by_member_.erase(session.member);
  by_connection_.at(session.connection).erase(session.number);
  sessions_.erase(Holder{session.number});
  if (sessions_.empty()) idle_ = after(GroupActor::kIdle_ms, [this] { quit(); });
}

/// One session each turn.
void ShareActor::connection_ended(caf::actor_id connection, bool is_node_stopping) {
  // As at a crash: the broker's own stop is not to use up a record's last delivery.
  if (services_.health->is_stopping()) return;
  const auto sessions = by_connection_.find(connection);
  if (sessions == by_connection_.end()) return;
  if (sessions->second.empty()) return void(by_connection_.erase(sessions));
  close(*find(*sessions->second.begin()), is_node_stopping);
  loop().post(guard([=, this] { connection_ended(connection, is_node_stopping); }));
}

void ShareActor::one_part_done(Exchange& exchange) {
  const std::uint64_t of_others = gathered_.bytes() - std::exchange(exchange.bytes, 0);
  if (--exchange.parts_left == 0)
    exchange.promise.deliver(std::move(exchange.answer));
  else
    for (const auto& [key, got] : exchange.answer.partitions)
      for (const Bytes& batch : got.batches) exchange.bytes += batch.size();
  gathered_.set(of_others + exchange.bytes);
}

// -- verdicts ---------------------------------------------------------------------------------------------------------

void ShareActor::settle(Session& session, const ShareRecords& request, const ExchangeRef& exchange) {
  for (const auto& [key, verdicts] : request.verdicts) {
    Shared* shared = find(key);
    const ErrorCode error = shared && shared->queue
                                ? shared->queue->settle(session.number, verdicts, rules_, loop().now_ms())
                                : ErrorCode::invalid_record_state;
    exchange->answer.partitions[key].verdicts_error = error;
    if (error != ErrorCode::none) continue;
    changed(*shared, {&session.number, 1});
    exchange->settled.push_back(key);
  }
  // Also when they have changed nothing: what has made them needless may be on its way.
  if (exchange->settled.empty() || (unwritten_.empty() && !is_writing_)) return;
  ++exchange->parts_left;
  after_writes_.emplace_back(taken_to_write_ + unwritten_.size(), exchange);
}

void ShareActor::changed(Shared& shared, std::span<const Holder> holders) {
  SharePartition& queue = *shared.queue;
  for (const Holder holder : holders)
    if (Session* session = find(holder)) {
      const std::size_t held = queue.held_by(holder);
      session->held += held - std::exchange(session->held_in[shared.key], held);
      if (held == 0) session->held_in.erase(shared.key);
      count(*session);
    }
  if ((queue.take_change() || shared.is_new) && is_unwritten_.insert(shared.key).second) {
    unwritten_.push_back(shared.key);
    write_soon();
  }
  if (const auto next_ms = queue.next_expiry_ms(); next_ms && (!shared.expiry || *next_ms < shared.expiry_ms)) {
    shared.expiry_ms = *next_ms;
    wait_for_peer(this, shared.expiry, std::max<std::int64_t>(*next_ms - loop().now_ms(), 0),
                  [this, &shared] { changed(shared, shared.queue->expire(loop().now_ms(), rules_)); });
  }
  count_memory(shared.bytes, kSharedBytes + queue.bytes());
  stir(shared.key);
}

/// One write at a time: what changes meanwhile goes with the next, however many requests it came with.
void ShareActor::write_soon() {
  if (unwritten_.empty() || std::exchange(is_writing_, true)) return;
  loop().post(guard([this] { write(); }));
}

void ShareActor::write() {
  KeepShares keep{id(), {}};
  keep.changed.group = group_;
  std::vector<SharedKey> keys;
  for (std::size_t left = kWindowsAtOnce; left > 0 && !unwritten_.empty(); --left, unwritten_.pop_front()) {
    const SharedKey key = unwritten_.front();
    ++taken_to_write_;
    is_unwritten_.erase(key);
    const Shared* shared = find(key);
    const TopicRef topic = services_.directory.find(key.topic);
    if (!shared || !topic) continue;
    CommittedOffset state;
    state.offset = shared->queue->first();
    state.leader_epoch = services_.leader_epoch(shared->placement);
    state.topic_id = key.topic;
    state.window = SharePartition::with_topic_size(shared->queue->encode_window(), shared->size_at_first);
    keep.changed.offsets.emplace_back(OffsetKey{topic->name, key.partition}, std::move(state));
    keys.push_back(key);
  }
  ask(
      this, owner_, std::move(keep), [this, keys](const OffsetsCommitted& kept) { written(keys, kept.errors); },
      [this](const caf::error&) { quit(); });
}

/// What the disk has refused stays in force here, and is tried again. Its clients are told that it may come again.
void ShareActor::written(const std::vector<SharedKey>& keys, const std::vector<ErrorCode>& errors) {
  bool has_failed = false;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    Shared* shared = find(keys[i]);
    if (!shared) continue;
    if (errors[i] == ErrorCode::none) {
      if (std::exchange(shared->is_new, false)) stir(keys[i]);
      continue;
    }
    BRAID_LOG_LIMITED(warning, "group", {{"group", group_}},
                      "the state of a share group could not be stored: {}; trying again", to_string(errors[i]));
    if (shared->is_new) {  // perhaps for want of memory, which is no reason to hold the others up
      shared->expiry = after(kWriteAgainMs, [this, shared] { changed(*shared, {}); });
      continue;
    }
    if (is_unwritten_.insert(keys[i]).second) unwritten_.push_back(keys[i]);
    has_failed = true;
  }
  for (; !after_writes_.empty() && (has_failed || after_writes_.front().first <= taken_to_write_);
       after_writes_.pop_front()) {
    Exchange& exchange = *after_writes_.front().second;
    for (const SharedKey& key : exchange.settled)
      if (has_failed && is_unwritten_.contains(key))
        exchange.answer.partitions[key].verdicts_error = ErrorCode::kafka_storage_error;
    one_part_done(exchange);
  }
  if (has_failed) {
    write_again_ = after(kWriteAgainMs, [this] { write(); });
    return;
  }
  is_writing_ = false;
  write_soon();
}

// -- memory -----------------------------------------------------------------------------------------------------------

void ShareActor::count(Session& session) {
  count_memory(session.bytes, kShareSessionBytes + 2 * session.member.size() +
                                  kPartitionOfSessionBytes * (session.partitions.size() + session.held_in.size()));
}

void ShareActor::count_memory(std::size_t& counted, std::size_t now) {
  bytes_ += now - std::exchange(counted, now);
  memory_.set(this, bytes_, [this] {
    BRAID_LOG_LIMITED(
        warning, "group", {{"group", group_}},
        "memory budget exceeded: this share group used {} bytes, more than others, so its sessions are closed", bytes_);
    quit();
  });
}

}  // namespace braid
