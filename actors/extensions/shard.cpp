// Braid, Apache-2.0.
#include "actors/extensions/shard.hpp"

#include "actors/extensions/output_tap.hpp"
#include "actors/log/partition/batch_check.hpp"
#include "actors/log/pools.hpp"
#include "actors/registry/topic_schemas.hpp"
#include "config/units.hpp"
#include "model/internal_topics.hpp"
#include "model/murmur2.hpp"

namespace braid {
namespace {

constexpr std::int64_t kTransactionTimeoutMs = 60'000, kRecoverAgainMs = 250;
/// Of a value in memory, beside its bytes.
constexpr std::size_t kStateEntryBytes = 128;

}  // namespace

/// A transaction of which nothing has left the instance yet.
class ShardState::Draft final : public BatchTransaction {
 public:
  explicit Draft(ShardState& shard) : shard_(shard) {}
  virtual ~Draft() = default;

  std::optional<std::string> get(std::string_view key) const override {
    if (const auto changed = changes.find(kOfValue + std::string(key)); changed != changes.end())
      return changed->second;
    const auto known = shard_.values_.find(key);
    return known == shard_.values_.end() ? std::nullopt : std::optional(known->second);
  }
  void put(std::string key, std::optional<std::string> value) override { changes[kOfValue + key] = std::move(value); }
  void advance(std::string_view topic, std::int32_t partition, std::int64_t next) override {
    changes[kOfPosition + shard_.position_key(topic, partition)] = std::to_string(next);
  }
  void append(ext::Outgoing record) override {
    const kafka::OpenTopic topic = shard_.it_.kafka_->open_topic(Verb::write, record.topic);
    if (!topic) return void(status = status_from(topic, record.topic));
    if (!can_take(*topic, record)) return void(status = status_from(Errc::invalid_record));
    if (extension_output_tap) extension_output_tap(record.topic, record.value);
    add(topic.ref(), partition_of(*topic, record, shard_.it_.place_.index), record.key, record.value,
        headers_of(record));
  }

  void append_record(const ext::Record& record) override {
    const kafka::OpenTopic topic = shard_.it_.kafka_->open_topic(Verb::write, record.topic);
    if (!topic) return void(status = status_from(topic, record.topic));
    if (topic->internal || (!record.has_key() && topic->settings.compacts()))
      return void(status = status_from(Errc::invalid_record));
    if (extension_output_tap) extension_output_tap(record.topic, record.value);
    const auto count = static_cast<std::int32_t>(topic->partitions.size());
    std::vector<HeaderView> headers;
    for (const ext::Header& each : record.headers) headers.push_back({each.name, each.value});
    add(topic.ref(),
        record.has_key() ? partition_for_key(record.key, count).value
                         : (record.partition < 0 ? shard_.partition_ : record.partition) % count,
        record.has_key() ? std::optional(record.key) : std::nullopt,
        record.has_value() ? std::optional(record.value) : std::nullopt, headers, record.time_ms);
  }

  void append_batch(const TopicRef& topic, std::int32_t partition, Bytes batch) override {
    auto header = read_batch_header(batch);
    if (!header || header->size() != batch.size()) return void(status = status_from(Errc::corrupt_batch));
    Part& part = part_of(topic, partition);
    close(part);
    header->producer_id = shard_.producer_.identity.id;
    header->producer_epoch = shard_.producer_.identity.epoch;
    header->base_sequence = std::exchange(part.sequence, part.sequence + header->record_count);
    header->attributes |= BatchHeader::kTransactionalBit;
    write_batch_header(batch.stamp(), *header);
    add_finished(part, std::move(batch));
  }

  /// A record that is for a topic with schemas gets its place in a batch only when it has passed.
  struct Unchecked {
    TopicRef topic;
    std::vector<std::int32_t> partitions = {};  ///< by record
    BatchBuilder records{};
  };
  std::map<std::string, Unchecked> unchecked;
  void add_sifted(const Unchecked& of, const Bytes& batch, const std::vector<bool>& passes) {
    auto walker = BatchWalker::open(batch, batch.size());
    RecordView record;
    for (std::size_t i = 0; walker->next(record); ++i) {
      std::vector<HeaderView> headers;
      for (HeaderView each; record.headers.next(each);) headers.push_back(each);
      if (passes[i]) add_to_batch(of.topic, of.partitions[i], record.key, record.value, headers, record.timestamp);
    }
  }

  /// Adds the changes to the batches, and closes these.
  void seal() {
    std::uint64_t bytes = shard_.memory_.bytes();
    for (const auto& [key, value] : changes) {
      add(shard_.topic_, shard_.partition_, key, value, {});
      if (key.front() != kOfValue) continue;
      if (value) bytes += kStateEntryBytes + key.size() + value->size();
      if (const auto was = shard_.values_.find(key.substr(1)); was != shard_.values_.end())
        bytes -= kStateEntryBytes + key.size() + was->second.size();
    }
    if (bytes > shard_.memory_.bytes() && bytes > pool_size(shard_.it_.services, SharedPool::actor_state_bytes)) {
      status = {ext::Status::Code::unavailable, "the state of a shard may have a sixteenth of limits.memory_budget"};
      report_full_pool(shard_.it_.services, SharedPool::actor_state_bytes);
    }
    for (auto& [id, part] : parts_) close(part);
  }

  std::map<std::string, std::optional<std::string>> changes;
  std::vector<AppendInTransaction> batches;
  ext::Status status;
  std::size_t unanswered = 0;

 private:
  struct Part {
    TopicRef topic;
    std::int32_t partition;
    BatchBuilder builder;
    std::int32_t sequence = 0;  ///< each transaction has an epoch of its own
  };

  void add(const TopicRef& topic, std::int32_t partition, std::optional<std::string_view> key,
           std::optional<std::string_view> value, std::span<const HeaderView> headers, std::int64_t time_ms = -1) {
    const Timestamp now = time_for_topic(topic->settings, Timestamp(time_ms), shard_.it_.loop().wall_clock());
    if (!topic->settings.schemas.any() || topic->internal)
      return add_to_batch(topic, partition, key, value, headers, now);
    Unchecked& waiting = unchecked.try_emplace(topic->name, Unchecked{topic}).first->second;
    waiting.partitions.push_back(partition);
    if (!waiting.records.add(now, key, value, headers)) status = status_from(Errc::batch_too_large);
  }

  void add_to_batch(const TopicRef& topic, std::int32_t partition, std::optional<std::string_view> key,
                    std::optional<std::string_view> value, std::span<const HeaderView> headers, Timestamp now) {
    Part& part = part_of(topic, partition);
    if (part.builder.add(now, key, value, headers)) return;
    close(part);
    if (!part.builder.add(now, key, value, headers)) status = status_from(Errc::batch_too_large);
  }

  Part& part_of(const TopicRef& topic, std::int32_t partition) {
    BatchBuilder empty(static_cast<std::size_t>(topic->settings.max_message_bytes));
    return parts_.try_emplace(topic->partition(PartitionIndex{partition})->id, Part{topic, partition, std::move(empty)})
        .first->second;
  }

  void close(Part& part) {
    if (part.builder.empty()) return;
    const ProducerIdentity& producer = shard_.producer_.identity;
    const std::int32_t sequence = std::exchange(part.sequence, part.sequence + part.builder.count());
    add_finished(part, part.builder.finish(Compression::none, {producer.id, producer.epoch, sequence, true}));
  }

  void add_finished(const Part& part, Bytes records) {
    AppendBatch batch;
    batch.batch = std::move(records);
    batch.trusted = batch.begins_at_zero = true;
    batches.push_back({shard_.producer_, part.topic, part.partition, std::move(batch)});
  }

  ShardState& shard_;
  std::map<PartitionId, Part> parts_;
};

ShardState::ShardState(ExtensionInstance& instance)
    : it_(instance),
      topic_(it_.services.directory.find(state_topic_of(it_.extension))),
      partition_(static_cast<std::int32_t>(it_.place_.index)),
      producer_{fmt::format("{}.{}", topic_->name, partition_), {}, true},
      memory_(it_.services.budget, true) {
  ++it_.services.metrics.state_shards;
}

ShardState::~ShardState() {
  --it_.services.metrics.state_shards;
  it_.services.metrics.shard_state_bytes -= memory_.bytes();
}

void ShardState::give_up(std::string_view why) {
  if (std::exchange(has_given_up_, true)) return;
  it_.extension.say(log::Level::info, fmt::format("shard {} starts again: {}", partition_, why));
  it_.place_.failed(kRecoverAgainMs);
  it_.quit();
}

// -- what is committed ------------------------------------------------------------------------------------------------

void ShardState::recover(std::function<void()> done) {
  if (it_.services.directory.find(kTransactionsTopic)) return fence_predecessor(done);
  ask(
      &it_, it_.services.catalog, it_.kafka_->create_transactions_topic(),
      [this, done](const TopicsApplied&) { fence_predecessor(done); },
      [this](const caf::error& error) { give_up(describe(error)); });
}

void ShardState::fence_predecessor(const std::function<void()>& done) {
  const auto timeout_ms =
      std::min(kTransactionTimeoutMs, it_.services.settings.kafka_protocol.transaction_max_timeout_ms);
  const auto begun = [this, done](const TransactionAnswer& answer) {
    if (answer.error != kafka::ErrorCode::none) return give_up(to_string(answer.error));
    producer_.identity = answer.identity;
    if (!it_.services.is_replicated()) return read_state(Offset(0), done);
    // A deposed instance may just have fenced its successor. It would read an old state, and commit on top of that.
    it_.services.read_catalog(it_.guard([this, done](bool is_read) {
      if (!is_read || !it_.services.is_assigned_here(*it_.place_.epoch))
        return give_up("the catalog does not confirm that this node leads it");
      read_state(Offset(0), done);
    }));
  };
  coordinator_.send(InitTransactions{producer_, static_cast<std::int32_t>(timeout_ms)}, begun);
}

void ShardState::read_state(Offset from, const std::function<void()>& done) {
  it_.read_on({topic_, topic_->name, partition_, from, false, [this, done](const Records& read) {
                 if (!read->status) return give_up(read->status.text);
                 if (read->records.empty()) return done();
                 for (const ext::Record& each : read->records)
                   apply(each.key, each.value.data() ? std::optional(each.value) : std::nullopt);
                 read_state(read->next, done);
               }});
}

void ShardState::apply(std::string_view key, std::optional<std::string_view> value) {
  if (key.empty()) return;
  ext::Shard::State& table = key.front() == kOfValue ? values_ : positions_;
  std::uint64_t bytes = memory_.bytes();
  if (const auto was = table.find(key.substr(1)); was != table.end()) {
    bytes -= kStateEntryBytes + key.size() + was->second.size();
    value ? void(was->second = std::string(*value)) : void(table.erase(was));
  } else if (value) {
    table.emplace(key.substr(1), *value);
  }
  if (value) bytes += kStateEntryBytes + key.size() + value->size();
  it_.services.metrics.shard_state_bytes += bytes - memory_.bytes();
  memory_.set(bytes);
}

std::string ShardState::position_key(std::string_view topic, std::int32_t partition) const {
  const TopicRef found = it_.services.directory.find(topic);
  const TopicId id = found ? found->id : TopicId();
  return std::string(id.bytes.begin(), id.bytes.end()) + std::to_string(partition);
}

std::int64_t ShardState::position(std::string_view topic, std::int32_t partition) const {
  const auto known = positions_.find(position_key(topic, partition));
  return known == positions_.end() ? 0 : parse_integer(known->second).value_or(0);
}

// -- transactions -----------------------------------------------------------------------------------------------------

void ShardState::commit(Fill fill, ext::Done done) {
  commits_.emplace_back(std::move(fill), std::move(done));
  if (commits_.size() == 1) it_.soon([this] { commit_next(); });
}

void ShardState::commit_next() {
  const auto draft = std::make_shared<Draft>(*this);
  commits_.front().first(*draft);
  if (it_.has_failed()) return;  // perhaps in the midst of it
  check_schemas(draft);
}

void ShardState::check_schemas(const std::shared_ptr<Draft>& draft) {
  if (draft->status && !draft->unchecked.empty()) {
    if (!it_.services.schemas) return give_up("the node is stopping");
    Draft::Unchecked& next = draft->unchecked.begin()->second;
    const Bytes batch = next.records.finish();
    return it_.services.schemas->sift(
        next.topic, batch, true, 0, it_.guard([this, draft, batch](const TopicSchemas::Sifted& sifted) {
          const auto checked = draft->unchecked.extract(draft->unchecked.begin());
          if (sifted.error == Errc::none)
            draft->add_sifted(checked.mapped(), batch, sifted.passes);
          else
            draft->status = {
                sifted.error == Errc::invalid_record ? ext::Status::Code::invalid : ext::Status::Code::unavailable,
                sifted.reason};
          check_schemas(draft);
        }));
  }
  draft->seal();
  if (it_.services.disk_space->low())
    draft->status = {ext::Status::Code::unavailable, "the broker is low on disk space"};
  draft->status && !draft->batches.empty() ? write(draft) : conclude(draft->status);
}

void ShardState::write(const std::shared_ptr<Draft>& draft) {
  draft->unanswered = draft->batches.size();
  const auto written = [this, draft](const AppendedInTransaction& answer) {
    if (answer.error != kafka::ErrorCode::none) return give_up(to_string(answer.error));
    if (answer.appended.error != Errc::none) return give_up(to_string(answer.appended.error));
    if (--draft->unanswered == 0) end_transaction(draft);
  };
  for (const AppendInTransaction& each : std::exchange(draft->batches, {})) coordinator_.send(each, written);
}

void ShardState::end_transaction(const std::shared_ptr<Draft>& draft) {
  const auto ended = [this, draft](const TransactionAnswer& answer) {
    if (answer.error != kafka::ErrorCode::none) return give_up(to_string(answer.error));
    producer_.identity = answer.identity;
    for (const auto& [key, value] : draft->changes) apply(key, value);
    conclude({});
  };
  coordinator_.send(EndTransaction{producer_, Marker::commit}, ended);
}

void ShardState::conclude(const ext::Status& status) {
  const ext::Done done = std::move(commits_.front().second);
  commits_.pop_front();
  if (!commits_.empty()) it_.soon([this] { commit_next(); });
  done(status);
}

}  // namespace braid
