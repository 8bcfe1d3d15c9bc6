// Braid, Apache-2.0.
#include "actors/log/calls/remote_partition.hpp"

#include <cassert>

#include "actors/log/calls/append_merging.hpp"
#include "model/batch_walker.hpp"
#include "model/murmur2.hpp"
#include "model/portion.hpp"
#include "runtime/turn_time.hpp"

namespace braid::calls {
namespace {

constexpr ProducerId kNoProducer{-1};
constexpr std::size_t kMergedBytes = 512u << 10, kMostMergedAppends = 1000;
constexpr std::size_t kRefusedAtOnce = 2000;
constexpr const char* kTooMuchWaits = "the partition has no leader, and too much waits for it";
constexpr std::int64_t kTakeIdAgainMs = 100;

/// A batch with a producer of its own may be given up, because that producer or its coordinator resends it.
constexpr Patience kRequestPatience{10'000};
/// The leader reads the batches again for each copy of this call.
constexpr Patience kPublishPatience{15'000, 3000};
constexpr Patience kMergedAppendPatience{Patience::kForever};
/// At its end the parked readers read again, so one that has gone is forgotten.
constexpr Patience kAwaitPatience{30'000, 5000};

/// The other partitions that the key of the batch's first record belonged to while the topic had fewer.
std::vector<PartitionId> former_partitions(const Topic& topic, const Bytes& batch, PartitionId present) {
  std::vector<PartitionId> former;
  auto walker = BatchWalker::open(batch, batch.size());
  RecordView record;
  if (!walker || !walker->next(record) || !record.key) return former;
  for (const std::int32_t count : topic.earlier_partition_counts()) {
    const PartitionId id = topic.partition(partition_for_key(*record.key, count))->id;
    if (id != present && std::ranges::count(former, id) == 0) former.push_back(id);
  }
  return former;
}

}  // namespace

RemotePartition::behavior_type RemotePartition::make_behavior() {
  shard_ = services_.find_shard(partition_).value_or(ShardId{0});
  watch_idleness();
  return {
      [this](const AppendBatch& request) { return append(request); },
      [this](const ReadBatches& request) { return read(request); },
      [this](const Unpark& request) {
        parked_.erase(request.reader);
        services_.own_partitions.tell(this, partition_, request);
      },
      [this](const FindOffset& request) { return forward(request); },
      [this](const DeleteRecords& request) { return forward(request); },
      [this](const DescribeLog& request) { return forward(request); },
      [this](const FindEpochEnd& request) { return forward(request); },
      [this](const DescribeProducers& request) { return forward(request); },
      [this](const Rest&) { rest(); },
      [this](const MessagesStored& message) { local_routing_.stored(message); },
      // Only a partition's host sends these, and it has the partition's own handle.
      [](const DrainPartitions&) { return PartitionsDrained{}; },
      [](const TopicRemoved&) {},
      [](const TopicChanged&) {},
      [this](const PublishCommitted& request) { return forward(request); },
  };
}

bool RemotePartition::is_direct() const {
  const auto place = services_.directory.find_partition(partition_);
  return place && all_->is_direct(*place);
}

template <class Request>
caf::result<PartitionReply<Request>> RemotePartition::forward(const Request& request) {
  using Reply = PartitionReply<Request>;
  was_used_ = true;
  ++open_requests_;
  const auto promise = std::make_shared<Promise<Reply>>(this);
  auto later = promise->later();
  const auto deliver = [this, promise](const Reply& reply) {
    --open_requests_;
    promise->deliver(reply);
  };
  const Patience patience = std::is_same_v<Request, PublishCommitted> ? kPublishPatience : kRequestPatience;
  if (!is_direct()) return call_partition(this, services_, partition_, request, patience, deliver), later;
  services_.own_partitions.request(this, partition_, request, deliver);
  return later;
}

// -- appends ----------------------------------------------------------------------------------------------------------

caf::result<Appended> RemotePartition::append(const AppendBatch& request) {
  was_used_ = true;
  const auto header = read_batch_header(request.batch);
  Appended refused;
  if (!header) return refused.error = to_errc(header.error()), refused.reason = to_string(header.error()), refused;
  const std::size_t bytes = request.batch.size() + StalledPublishes::kBytesBesideBatch;
  if (!all_->admit(shard_, bytes, request.source))
    return refused.error = Errc::overloaded, refused.reason = kTooMuchWaits, refused;
  Promise<Appended> promise(this);
  auto later = promise.later();
  constexpr ProducerId kMirror{-2};  // A mirror's batches stay in order whoever has produced them, and are not merged.
  const ProducerId producer = request.is_mirrored      ? kMirror
                              : header->has_producer() ? header->producer_id
                                                       : kNoProducer;
  lines_[producer].waiting.push_back({request, *header, std::move(promise), bytes, turn_began_us});
  Waiting& waiting = lines_[producer].waiting.back();
  if (request.once.again && producer == kNoProducer)
    if (const auto place = services_.directory.find_partition(partition_))
      waiting.to_probe = former_partitions(*place->topic, request.batch, partition_);
  const bool is_of_connection = request.is_routed_by_sender && request.source;
  // A node that has just grown into a cluster has no lease yet, and no other node that could fence it.
  const bool has_just_grown = services_.cluster_interest.awaits_first_lease();
  if (services_.is_replicated() && services_.shard_life.is_here() && (!is_of_connection || has_just_grown) &&
      !request.sender)
    waiting.request.sender = services_.shard_life.leadership();
  else if (services_.is_replicated() && request.is_routed_by_sender)
    // Once this node is fenced, others publish the client's will and accept its next connection.
    waiting.incarnation = services_.cluster_interest.own_incarnation();
  if (is_of_connection && !stalls_timer_.running()) look_at_stalls_later();
  advance(producer);
  return later;
}

/// Refuses the clients' appends that were admitted before the shard was known to be stalled, newest first.
void RemotePartition::look_at_stalls_later() {
  stalls_timer_ = after(all_->look_at_stalls_ms(), [this] {
    const auto line = lines_.find(kNoProducer);
    if (line == lines_.end()) return;
    std::deque<Waiting>& waiting = line->second.waiting;
    std::vector<Waiting> of_services;
    for (std::size_t left = kRefusedAtOnce;
         left > 0 && waiting.size() > std::max<std::size_t>(line->second.in_call, 1) &&
         all_->must_refuse_waiting(shard_);
         --left, waiting.pop_back()) {
      if (!waiting.back().request.is_routed_by_sender || !waiting.back().request.source) {
        of_services.push_back(std::move(waiting.back()));
        continue;
      }
      StalledPublishes::log_refusal();
      Appended refused;
      refused.error = Errc::overloaded;
      refused.reason = kTooMuchWaits;
      answer(waiting.back(), refused);
    }
    std::move(of_services.rbegin(), of_services.rend(), std::back_inserter(waiting));
    look_at_stalls_later();
  });
}

void RemotePartition::advance(ProducerId producer) {
  const auto found = lines_.find(producer);
  if (found == lines_.end() || found->second.in_call > 0) return;
  Line& line = found->second;
  const auto is_fenced = [this](const Waiting& each) {
    if (each.request.sender) return each.request.sender->is_over();
    return each.incarnation &&
           (each.incarnation == 0u || each.incarnation != services_.cluster_interest.own_incarnation());
  };
  for (; !line.waiting.empty() && is_fenced(line.waiting.front()); line.waiting.pop_front())
    answer(line.waiting.front(), {Errc::unknown_outcome, Offset{-1}, Timestamp{-1}, Offset{0}, {}, {}});
  if (line.waiting.empty()) return line.direct == 0 ? void(lines_.erase(found)) : void();
  if (is_direct()) return append_directly(producer, line);
  if (line.direct > 0) return;
  if (producer == kNoProducer) return append_merged(line);
  line.in_call = 1;
  call_append(producer, line, line.waiting.front().request, kRequestPatience);
}

void RemotePartition::call_append(ProducerId producer, Line& line, AppendBatch request, Patience patience) {
  assert(line.in_call > 0 && line.direct == 0 && "a call does not overtake a direct append");
  assert((producer != kNoProducer || patience.incarnation == line.waiting.front().incarnation.value_or(0)) &&
         "an append ends with its incarnation");
  request.sender = line.waiting.front().request.sender;
  line.routes_here = !services_.is_replicated();
  request.routed_at = line.routes_here ? std::optional(NodeId{services_.settings.node_id}) : std::nullopt;
  call_partition(this, services_, partition_, request, patience,
                 [this, producer](const Appended& appended) { finish_call(producer, appended); });
}

void RemotePartition::append_directly(ProducerId producer, Line& line) {
  line.direct += line.waiting.size();
  for (Waiting& each : std::exchange(line.waiting, {})) {
    const auto waiting = std::make_shared<Waiting>(std::move(each));
    services_.own_partitions.request(this, partition_, waiting->request,
                                     [this, producer, waiting](const Appended& appended) {
                                       answer(*waiting, appended);
                                       --lines_.at(producer).direct;
                                       advance(producer);
                                     });
  }
}

void RemotePartition::append_merged(Line& line) {
  if (!next_batch_)
    if (const auto identity = all_->next_identity()) next_batch_ = BatchProducer{identity->id, identity->epoch, 0};
  if (!next_batch_) return take_producer_id();
  if (!line.waiting.front().to_probe.empty()) return probe(line);
  const auto place = services_.directory.find_partition(partition_);
  const std::size_t most_bytes =
      std::min<std::size_t>(kMergedBytes, place ? place->topic->settings.max_message_bytes / 2 : 0);
  const Waiting& first = line.waiting.front();
  std::vector<const AppendBatch*> parts;
  std::size_t bytes = 0;
  for (const Waiting& each : line.waiting) {
    bytes += each.request.batch.size();
    if (!parts.empty() && (bytes > most_bytes || parts.size() == portion(kMostMergedAppends) ||
                           each.request.is_routed_by_sender != first.request.is_routed_by_sender ||
                           each.incarnation != first.incarnation || each.request.sender != first.request.sender ||
                           !can_merge(first.request, first.header) || !can_merge(each.request, each.header)))
      break;
    parts.push_back(&each.request);
  }
  assert(line.in_call == 0 && first.to_probe.empty() && "a sequence number is used by one call");
  line.in_call = parts.size();
  Patience patience = kMergedAppendPatience;
  patience.incarnation = first.incarnation.value_or(0);
  call_append(kNoProducer, line, merge_appends(parts, *next_batch_), patience);
}

void RemotePartition::probe(Line& line) {
  const Waiting& first = line.waiting.front();
  AppendBatch request = first.request;
  request.once.is_probe = true;
  line.in_call = 1;
  line.routes_here = !services_.is_replicated();
  if (line.routes_here) request.routed_at = NodeId{services_.settings.node_id};
  Patience patience = kRequestPatience;
  patience.incarnation = first.incarnation.value_or(0);
  call_partition(this, services_, first.to_probe.back(), request, patience, [this](const Appended& appended) {
    if (appended.error != Errc::offset_out_of_range) return finish_call(kNoProducer, appended);
    Line& own = lines_.at(kNoProducer);
    own.in_call = 0;
    own.waiting.front().to_probe.pop_back();
    advance(kNoProducer);
  });
}

void RemotePartition::take_producer_id() {
  if (std::exchange(is_taking_id_, true)) return;
  services_.producer_ids.take(this, services_.catalog, [this](Errc error, ProducerId id) {
    if (error == Errc::none) all_->use_producer_id(id);
    id_timer_ = after(error == Errc::none ? 0 : kTakeIdAgainMs, [this] {
      is_taking_id_ = false;
      advance(kNoProducer);
    });
  });
}

void RemotePartition::finish_call(ProducerId producer, const Appended& appended) {
  Line& line = lines_.at(producer);
  const std::size_t count = std::exchange(line.in_call, 0);
  assert(count > 0 && count <= line.waiting.size() && "one call is open for each producer");
  if (producer == kNoProducer &&
      (appended.error == Errc::out_of_order_sequence || appended.error == Errc::invalid_producer_epoch)) {
    // The log has lost earlier batches, or a client has used this id. The batch is not stored.
    next_batch_.reset();
    return take_producer_id();
  }
  const auto place = services_.directory.find_partition(partition_);
  bool continues_sequence = appended.error == Errc::none;
  std::int64_t records = 0;
  for (std::size_t i = 0; i < count; ++i, line.waiting.pop_front()) {
    Waiting& waiting = line.waiting.front();
    Appended own = appended;
    if (own.base_offset.value >= 0) own.base_offset.value += records;
    records += waiting.header.last_offset_delta + 1;
    // The leader may have found this message by its name, and not have used the sequence number.
    continues_sequence &= !waiting.request.once.again;
    // Subscribers get a transaction from the leader, when it is committed.
    const bool routes = own.error == Errc::none && line.routes_here && place && !waiting.header.is_transactional() &&
                        !waiting.request.is_routed_by_sender && !waiting.request.is_mirrored;
    routes ? route_and_answer(place->topic, std::move(waiting), own) : answer(waiting, own);
  }
  if (producer == kNoProducer) {
    const std::int64_t next = next_batch_->base_sequence + records;
    next_batch_->base_sequence = static_cast<std::int32_t>(next);
    if (!continues_sequence || next > INT32_MAX / 2) next_batch_.reset();
  }
  advance(producer);
}

void RemotePartition::route_and_answer(const TopicRef& topic, Waiting waiting, const Appended& appended) {
  const std::uint64_t token = local_routing_.draw_token();
  const bool is_awaited = local_routing_.route(token, topic, waiting.request, {waiting.arrived_us});
  routing_.emplace(token, Routing{std::move(waiting), appended});
  if (!is_awaited) routed(token, Errc::none);
}

void RemotePartition::routed(std::uint64_t token, Errc error) {
  auto [append, appended] = std::move(routing_.extract(token).mapped());
  if (error != Errc::none) {
    appended.error = Errc::unknown_outcome;
    appended.reason = delivery::kNotStoredForAll;
  }
  answer(append, appended);
}

void RemotePartition::answer(Waiting& waiting, const Appended& appended) {
  all_->release(shard_, waiting.counted_bytes, appended.error == Errc::none);
  waiting.promise.deliver(appended);
}

// -- reads ------------------------------------------------------------------------------------------------------------

caf::result<BatchesRead> RemotePartition::read(const ReadBatches& request) {
  if (!request.park || is_direct()) return forward(request);
  was_used_ = true;
  ++open_requests_;
  const auto promise = std::make_shared<Promise<BatchesRead>>(this);
  auto later = promise->later();
  call_partition(this, services_, partition_, request, kRequestPatience, [this, promise, request](BatchesRead read) {
    --open_requests_;
    const Offset end = request.committed_only ? read.last_stable : read.high_watermark;
    read.parked = read.error == Errc::none && read.batches.empty() && !read.diverging && request.from >= end;
    if (read.parked) park(request, request.committed_only && request.from < read.high_watermark);
    promise->deliver(std::move(read));
  });
  return later;
}

void RemotePartition::park(const ReadBatches& request, bool committed_only) {
  parked_.insert_or_assign(request.park.id(), ParkedReader{request.park, request.token, request.from, committed_only});
  std::optional<Offset>& awaited = awaited_[committed_only];
  if (awaited && *awaited <= request.from) return;
  awaited = request.from;
  call(this, services_, {shard_, partition_}, AwaitRecords{request.from, committed_only}, kAwaitPatience,
       [this, committed_only](const auto&) { wake(committed_only); });
}

void RemotePartition::wake(bool committed_only) {
  awaited_[committed_only].reset();
  std::erase_if(parked_, [&](const auto& each) {
    const ParkedReader& reader = each.second;
    if (reader.committed_only == committed_only) send(reader.target, Wake{reader.token});
    return reader.committed_only == committed_only;
  });
}

// -- its end ----------------------------------------------------------------------------------------------------------

void RemotePartition::watch_idleness() {
  was_used_ = false;
  idle_timer_ = after(services_.settings.storage.idle_partition_timeout_ms, [this] {
    if (was_used_ || !is_idle()) return watch_idleness();
    // Requests that were sent with the old handle arrive before Rest.
    services_.partitions.forget(partition_);
    all_->take_opened(partition_);
    send(this, Rest{});
  });
}

void RemotePartition::rest() {
  if (all_->take_opened(partition_) || was_used_ || !is_idle()) return watch_idleness();
  all_->forget(partition_);
  all_.reset();
  quit();
}

void RemotePartition::on_exit() {
  for (const bool committed_only : {false, true}) wake(committed_only);
  if (all_) {
    for (const auto& [producer, line] : lines_)
      for (const Waiting& waiting : line.waiting) all_->release(shard_, waiting.counted_bytes, false);
    for (const auto& [token, each] : routing_) all_->release(shard_, each.append.counted_bytes, false);
    all_->forget(partition_);
  }
  all_.reset();
  lines_.clear();
  routing_.clear();
  Pinned::on_exit();
}

}  // namespace braid::calls
