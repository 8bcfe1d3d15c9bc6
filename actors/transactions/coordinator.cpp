// Braid, Apache-2.0.
#include "actors/transactions/coordinator.hpp"

#include <algorithm>
#include <utility>

#include "actors/groups/coordinator_of.hpp"
#include "model/internal_topics.hpp"
#include "model/portion.hpp"
#include "runtime/catching_up.hpp"
#include "runtime/log.hpp"

namespace braid {

using kafka::ErrorCode;

namespace {
/// A millisecond of work or less.
constexpr std::size_t kListedBytesAtOnce = 256u << 10, kStepsAtOnce = 500;
/// Of an id, and of each partition that it has enrolled, with the name of a topic.
constexpr std::uint64_t kEntryBytes = 512, kPartitionBytes = 160;
/// While transactions take too much memory.
constexpr std::size_t kFewPartitions = 100;
}  // namespace

TransactionCoordinator spawn_transaction_coordinator(LogServices& services, ShardId shard,
                                                     const std::vector<GroupCoordinator>& groups) {
  return spawn_on<TransactionCoordinatorActor>(services.loop, services, shard, groups);
}

/// A list of all ids that is being written, some of them each turn.
struct TransactionCoordinatorActor::Listing {
  explicit Listing(TransactionCoordinatorActor* self) : promise(self) {}
  TransactionsListed listed;
  std::int32_t shard = 0;
  std::string next;  ///< in that shard
  Promise<TransactionsListed> promise;
};

TransactionCoordinatorActor::behavior_type TransactionCoordinatorActor::make_behavior() {
  // A single node waits for MQTT's sessions: what a crash has left to commit is for them, too.
  const auto load_all = guard([this] { adopt_partitions(); });
  epoch_->is_initial ? services_.shard_life.when_not_loading(load_all) : adopt_partitions();
  life_.wait_in_drain_for(
      [this] {
        const auto is_written = [](const auto& each) { return each.second.log->is_idle(); };
        return !stop_marking() && (life_.takes_requests() || std::ranges::all_of(shards_, is_written));
      },
      life_.epoch());
  return {
      [this](const InitTransactions& request) { return init(request); },
      [this](const EnrolInTransaction& request) { return enrol(request); },
      [this](const EndTransaction& request) { return end(request); },
      [this](const AppendInTransaction& request) { return append(request); },
      [this](const CommitInTransaction& request) { return commit(request); },
      [this](const DescribeTransaction& request) { return describe(request); },
      [this](const ListTransactions&) {
        const auto listing = std::make_shared<Listing>(this);
        auto later = listing->promise.later();
        go_on_listing(listing);
        return later;
      },
      [](const WriteMarker&) { return TransactionAnswer{ErrorCode::not_coordinator}; },  // The dispatcher writes these.
  };
}

// -- requests ---------------------------------------------------------------------------------------------------------

caf::result<TransactionAnswer> TransactionCoordinatorActor::init(const InitTransactions& request) {
  if (request.timeout_ms <= 0 || request.timeout_ms > services_.settings.kafka_protocol.transaction_max_timeout_ms)
    return TransactionAnswer{ErrorCode::invalid_transaction_timeout};
  return answer_step(
      request.producer.id,
      [this, was = request.producer.identity, timeout_ms = request.timeout_ms](Transaction& transaction) {
        return transaction.init(was, timeout_ms, loop().wall_clock());
      },
      true);
}

caf::result<TransactionAnswer> TransactionCoordinatorActor::enrol(const EnrolInTransaction& request) {
  return answer_step(request.producer.id, [this, request](Transaction& transaction) {
    if (request.group)
      return admit(transaction, request.producer, kOffsetsTopic, partition_of_group(*request.group), true);
    for (const auto& [topic, partition] : request.partitions)
      if (const ErrorCode error = admit(transaction, request.producer, topic->name, partition, true);
          error != ErrorCode::none)
        return error;
    return ErrorCode::none;
  });
}

caf::result<TransactionAnswer> TransactionCoordinatorActor::end(const EndTransaction& request) {
  const auto promise = std::make_shared<Promise<TransactionAnswer>>(this);
  auto later = promise->later();
  const auto change = [this, request](Transaction& transaction) {
    return transaction.end(request.producer.identity, request.marker, request.producer.ends_epochs,
                           loop().wall_clock());
  };
  const auto answer = [this, promise](ErrorCode error, ProducerIdentity identity, Entry* entry) {
    if (error != ErrorCode::none) return promise->deliver({error});
    behind_subscribers(*entry, [promise, identity] { promise->deliver({ErrorCode::none, identity}); });
  };
  begin_step(request.producer.id, {change, answer});
  return later;
}

caf::result<AppendedInTransaction> TransactionCoordinatorActor::append(const AppendInTransaction& request) {
  struct Appending {
    AppendInTransaction request;
    Promise<AppendedInTransaction> promise;
  };
  const auto one = std::make_shared<Appending>(Appending{request, Promise<AppendedInTransaction>(this)});
  auto later = one->promise.later();
  const auto change = [this, one](Transaction& transaction) {
    const AppendInTransaction& asked = one->request;
    return admit(transaction, asked.producer, asked.topic->name, asked.partition, asked.producer.ends_epochs);
  };
  const auto pass_on = [this, one](ErrorCode error, ProducerIdentity, Entry* entry) {
    if (error != ErrorCode::none) return one->promise.deliver({error});
    ++entry->passed_on;
    one->request.append.durability = markers_.durability_in(*one->request.topic);
    one->request.append.sender = epoch_;
    const PartitionId partition = one->request.topic->partition(PartitionIndex{one->request.partition})->id;
    services_.partitions.request(this, partition, std::move(one->request.append),
                                 [this, one, kept = entry->shared_from_this()](const Appended& appended) {
                                   one->promise.deliver({ErrorCode::none, appended});
                                   --kept->passed_on;
                                   mark_if_ready(*kept);
                                 });
  };
  begin_step(request.producer.id, {change, pass_on});
  return later;
}

caf::result<CommittedInTransaction> TransactionCoordinatorActor::commit(const CommitInTransaction& request) {
  struct Committing {
    CommitInTransaction request;
    Promise<CommittedInTransaction> promise;
  };
  const auto one = std::make_shared<Committing>(Committing{request, Promise<CommittedInTransaction>(this)});
  auto later = one->promise.later();
  one->request.commit.producer = request.producer.identity.id;
  const auto change = [this, one](Transaction& transaction) {
    const CommitInTransaction& asked = one->request;
    return admit(transaction, asked.producer, kOffsetsTopic, partition_of_group(asked.commit.group),
                 asked.producer.ends_epochs);
  };
  const auto pass_on = [this, one](ErrorCode error, ProducerIdentity, Entry* entry) {
    if (error != ErrorCode::none) return one->promise.deliver({error});
    ++entry->passed_on;
    const auto answer = [this, one, kept = entry->shared_from_this()](CommittedInTransaction committed) {
      one->promise.deliver(std::move(committed));
      --kept->passed_on;
      mark_if_ready(*kept);
    };
    markers_.commit_pending(std::move(one->request.commit), [answer](const OffsetsCommitted* committed) {
      committed ? answer({ErrorCode::none, *committed}) : answer({ErrorCode::coordinator_not_available});
    });
  };
  begin_step(request.producer.id, {change, pass_on});
  return later;
}

ErrorCode TransactionCoordinatorActor::admit(Transaction& transaction, const TransactionalProducer& producer,
                                             std::string_view topic, std::int32_t partition, bool enrols) {
  if (!enrols) return transaction.verify(producer.identity, topic, partition);
  return transaction.enrol(producer.identity, topic, partition, producer.ends_epochs,
                           memory_.is_full() ? kFewPartitions : Transaction::kMostPartitions, loop().wall_clock());
}

std::int32_t TransactionCoordinatorActor::partition_of_group(const std::string& group) const {
  const auto partitions = static_cast<std::int32_t>(services_.directory.find(kOffsetsTopic)->partitions.size());
  return offsets_partition(group, partitions).value;
}

TransactionDescribed TransactionCoordinatorActor::describe(const DescribeTransaction& request) {
  TransactionDescribed described;
  const Shard* shard = shard_of(request.producer.id, described.error);
  if (!shard) return described;
  const auto found = shard->entries.find(request.producer.id);
  if (found == shard->entries.end() || !found->second->transaction.record().producer.is_set())
    return {ErrorCode::transactional_id_not_found};
  return {ErrorCode::none, found->second->transaction.record()};
}

void TransactionCoordinatorActor::go_on_listing(const std::shared_ptr<Listing>& listing) {
  std::size_t bytes = 0;
  for (auto shard = shards_.lower_bound(listing->shard); shard != shards_.end(); ++shard) {
    if (!shard->second.is_ready) return listing->promise.deliver({ErrorCode::coordinator_load_in_progress});
    if (std::exchange(listing->shard, shard->first) != shard->first) listing->next.clear();
    const auto& entries = shard->second.entries;
    for (auto at = entries.lower_bound(listing->next); at != entries.end(); ++at) {
      if (bytes > kListedBytesAtOnce) {
        listing->next = at->first;
        return loop().post(guard([this, listing] { go_on_listing(listing); }));
      }
      bytes += 2 * sizeof(ListedTransaction) + at->first.size();
      if (const TransactionRecord& record = at->second->transaction.record(); record.producer.is_set())
        listing->listed.transactions.push_back({at->first, record.producer.id, record.state, record.started});
    }
  }
  listing->promise.deliver(std::move(listing->listed));
}

// -- steps ------------------------------------------------------------------------------------------------------------

caf::result<TransactionAnswer> TransactionCoordinatorActor::answer_step(const std::string& id,
                                                                        decltype(Step::change) change, bool makes_id) {
  const auto promise = std::make_shared<Promise<TransactionAnswer>>(this);
  auto later = promise->later();
  const auto answer = [promise](ErrorCode error, ProducerIdentity identity, Entry*) {
    promise->deliver({error, error == ErrorCode::none ? identity : ProducerIdentity{}});
  };
  begin_step(id, {std::move(change), answer}, makes_id);
  return later;
}

TransactionCoordinatorActor::Shard* TransactionCoordinatorActor::shard_of(std::string_view id, ErrorCode& error) {
  error = ErrorCode::coordinator_load_in_progress;
  if (partitions_ == 0) return nullptr;
  const auto found = shards_.find(offsets_partition(id, partitions_).value);
  if (found == shards_.end()) error = ErrorCode::not_coordinator;
  return found != shards_.end() && found->second.is_ready ? &found->second : nullptr;
}

void TransactionCoordinatorActor::begin_step(const std::string& id, Step step, bool makes_id) {
  ErrorCode error = ErrorCode::none;
  Shard* shard = shard_of(id, error);
  if (!shard) return step.then(error, {}, nullptr);
  auto found = shard->entries.find(id);
  if (found == shard->entries.end()) {
    if (!makes_id) return step.then(ErrorCode::invalid_producer_id_mapping, {}, nullptr);
    if (memory_.is_full() || usage::check_metadata(*services_.usage, id)) {
      BRAID_LOG_LIMITED(warning, "transactions", {{"id", id}}, "refused: transactional ids take too much memory");
      return step.then(ErrorCode::policy_violation, {}, nullptr);
    }
    found = shard->entries.emplace(id, std::make_shared<Entry>(id, *shard)).first;
    account(*found->second);
  }
  found->second->waiting.push_back(std::move(step));
  run_steps(*found->second);
}

void TransactionCoordinatorActor::run_steps(Entry& entry) {
  const EntryRef alive = entry.shared_from_this();
  Transaction& transaction = entry.transaction;
  for (std::size_t steps = 0; !entry.waiting.empty() && !transaction.ending() && !entry.is_taking_id; ++steps) {
    if (steps == portion(kStepsAtOnce)) return loop().post(guard([this, alive] { run_steps(*alive); }));
    if (transaction.wants_fresh_id()) return take_fresh_id(entry);
    const std::uint64_t before = transaction.version();
    const ErrorCode error = entry.waiting.front().change(transaction);
    if (transaction.version() != before) note_change(entry);
    if (error == ErrorCode::concurrent_transactions) return;
    auto then = std::move(entry.waiting.front().then);
    entry.waiting.pop_front();
    // A refusal ends the producer, which may have gone on with this node's successor. Only a commit of a write
    // that begins now shows that there is none.
    const bool is_in_doubt =
        error != ErrorCode::none && services_.is_replicated() && transaction.record().producer.is_set();
    if (is_in_doubt) {
      transaction.touch();
      add_unwritten(entry);
    }
    if (entry.held.empty() && entry.durable_version == transaction.version()) {
      then(error, transaction.next_identity(), &entry);
    } else {
      entry.held.push_back({transaction.version(), error, transaction.next_identity(), std::move(then)});
      write_soon(entry.shard);
    }
  }
}

void TransactionCoordinatorActor::take_fresh_id(Entry& entry) {
  entry.is_taking_id = true;
  services_.producer_ids.take(this, services_.catalog,
                              [this, kept = entry.shared_from_this()](Errc error, ProducerId id) {
                                kept->is_taking_id = false;
                                if (error == Errc::none) {
                                  kept->transaction.give_fresh_id(id);
                                  return run_steps(*kept);
                                }
                                refuse_waiting(*kept, ErrorCode::coordinator_not_available);
                                if (!kept->transaction.record().producer.is_set()) erase(*kept);
                              });
}

void TransactionCoordinatorActor::refuse_waiting(Entry& entry, ErrorCode error) {
  for (const Step& step : std::exchange(entry.waiting, {})) step.then(error, {}, &entry);
}

void TransactionCoordinatorActor::note_change(Entry& entry) {
  account(entry);
  add_unwritten(entry);
  if (entry.transaction.ending()) write_soon(entry.shard);
}

void TransactionCoordinatorActor::account(Entry& entry) {
  const Transaction& transaction = entry.transaction;
  const std::uint64_t bytes = kEntryBytes + 2 * entry.id.size() + kPartitionBytes * transaction.partition_count();
  by_tenant_.add(entry.id, static_cast<std::int64_t>(bytes - entry.bytes));
  memory_.set(memory_.bytes() + bytes - std::exchange(entry.bytes, bytes));
  const bool is_open = transaction.is_ongoing() || transaction.ending();
  const int more_open = is_open - std::exchange(entry.is_counted_open, is_open);
  services_.metrics.kafka_open_transactions += more_open;
  open_transactions_ += more_open;
  if (!transaction.is_ongoing()) return entry.timer.cancel();
  if (entry.timer) return;
  // A clock that was set back does not make it longer.
  const TransactionRecord& record = transaction.record();
  const std::int64_t age_ms =
      std::clamp<std::int64_t>(services_.expiry_clock.now().value - record.started.value, 0, record.timeout_ms);
  wait_for_peer(this, entry.timer, record.timeout_ms - age_ms, [this, &entry] {
    BRAID_LOG_LIMITED(info, "transactions", {{"id", entry.id}}, "aborted: its producer has not ended it within {} ms",
                      entry.transaction.record().timeout_ms);
    ++services_.metrics.kafka_transactions_timed_out;
    entry.transaction.time_out(loop().wall_clock());
    note_change(entry);
  });
}

void TransactionCoordinatorActor::erase(Entry& entry) {
  const EntryRef alive = entry.shared_from_this();
  by_tenant_.add(entry.id, -static_cast<std::int64_t>(entry.bytes));
  memory_.set(memory_.bytes() - entry.bytes);
  entry.shard.entries.erase(entry.id);
}

}  // namespace braid
