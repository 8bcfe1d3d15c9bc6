// Braid, Apache-2.0.
#include "actors/mirrors/local_cluster.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <map>
#include <utility>

#include "model/empty_batch.hpp"
#include "model/transaction_marker.hpp"

namespace braid::mirrors {
namespace {

using kafka::ErrorCode;

constexpr std::chrono::seconds kMaxWait(60);

AppendBatch mirrored(Bytes batches, std::int64_t first) {
  AppendBatch request;
  request.batch = std::move(batches);
  request.trusted = request.is_mirrored = true;
  request.expected_offset = Offset(first);
  return request;
}

/// Throws Failure for any other error.
bool is_without_members(const std::string& group, const std::vector<ErrorCode>& errors) {
  for (const ErrorCode error : errors) {
    if (error == ErrorCode::unknown_member_id || error == ErrorCode::non_empty_group ||
        error == ErrorCode::group_subscribed_to_topic)
      return false;
    if (error != ErrorCode::none)
      throw Failure("the group '" + group + "' here: " + std::string(kafka::to_string(error)));
  }
  return true;
}

}  // namespace

void LocalCluster::close() {
  const std::lock_guard lock(mutex_);
  is_closed_ = true;
  changed_.notify_all();
}

void LocalCluster::pause(std::int64_t ms) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, std::chrono::milliseconds(ms), [this] { return is_closed_.load(); });
}

void LocalCluster::post(std::function<void()> work) {
  // The lock keeps the loop from closing this, and then ending, in between.
  const std::lock_guard lock(mutex_);
  if (is_closed_) return;
  host_.instance.loop().post([self = shared_from_this(), work = std::move(work)] {
    if (!self->is_closed_) self->host_.instance.enter([&] { self->host_.instance.run(work); });
  });
}

/// The work must own what it uses, because this thread may stop waiting for it.
template <class T>
T LocalCluster::wait_for(std::function<void(std::function<void(T)>)> work) {
  const auto result = std::make_shared<std::optional<T>>();
  post([self = shared_from_this(), result, work = std::move(work)] {
    work([self, result](T value) {
      const std::lock_guard lock(self->mutex_);
      result->emplace(std::move(value));
      self->changed_.notify_all();
    });
  });
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, kMaxWait, [&] { return is_closed_ || result->has_value(); });
  if (is_closed_ || !result->has_value()) throw Failure("this cluster has not answered in time");
  return std::move(**result);
}

JsonApi::Answer LocalCluster::exchange(const LocalAdminRequest& request) {
  return wait_for<Answer>([this, request](const auto& done) {
    host_.instance.ask_admin(request, [done](int status, const Json& body) { done(Answer{status, body}); });
  });
}

void LocalCluster::store(const std::string& key, const Json& value) {
  const auto status = wait_for<ext::Status>([this, key, text = to_json(value)](const auto& done) {
    // A command may stop the mirror while this waits for its turn.
    const auto fill = [self = shared_from_this(), key, text](ext::Transaction& transaction) {
      if (!self->is_closed_) transaction.put(key, text);
    };
    host_.shard.commit(fill, done);
  });
  if (!status) throw Failure("the mirror's state cannot be stored: " + status.text);
}

// -- partitions -------------------------------------------------------------------------------------------------------

template <class Request>
void LocalCluster::request(const std::string& topic, std::int32_t partition, Request question,
                           const PartitionDone<Request>& done) {
  const auto place = is_closed_ ? std::nullopt : host_.access.open_topic(Verb::write, topic).partition(partition);
  if (place) return place->request(&host_.instance, std::move(question), done);
  PartitionReply<Request> missing;
  missing.error = Errc::unknown_partition;
  done(missing);
}

template <class Request>
PartitionReply<Request> LocalCluster::ask_partition(const std::string& topic, std::int32_t partition, Request question,
                                                    Errc tolerated) {
  auto reply =
      wait_for<PartitionReply<Request>>([this, topic, partition, question = std::move(question)](const auto& done) {
        request<Request>(topic, partition, question, done);
      });
  if (reply.error == Errc::none || reply.error == tolerated) return reply;
  throw Failure("partition " + std::to_string(partition) + " of '" + topic +
                "' here: " + std::string(to_string(reply.error)));
}

LogDescription LocalCluster::describe(const std::string& topic, std::int32_t partition) {
  return ask_partition(topic, partition, DescribeLog{});
}

Bytes LocalCluster::read_batches(const std::string& topic, std::int32_t partition, std::int64_t offset,
                                 std::uint32_t max_bytes) {
  const BatchesRead read =
      ask_partition(topic, partition, ReadBatches{Offset(offset), max_bytes}, Errc::offset_out_of_range);
  ByteWriter all;
  for (const Bytes& some : read.batches) all.raw(some.view());
  return all.finish();
}

void LocalCluster::delete_before(const std::string& topic, std::int32_t partition, std::int64_t offset) {
  ask_partition(topic, partition, DeleteRecords{Offset(offset)});
}

std::vector<ProducerDescription> LocalCluster::open_transactions(const std::string& topic, std::int32_t partition) {
  std::vector<ProducerDescription> producers = ask_partition(topic, partition, DescribeProducers{}).producers;
  std::erase_if(producers, [](const ProducerDescription& each) { return each.transaction_from.value < 0; });
  return producers;
}

void LocalCluster::abort(const std::string& topic, std::int32_t partition, const ProducerDescription& producer) {
  AppendBatch marker;
  const Timestamp now(std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1));
  marker.batch = encode_marker({producer.id, producer.epoch}, Marker::abort, 0, now);
  marker.trusted = marker.internal = true;
  ask_partition(topic, partition, std::move(marker));
}

bool LocalCluster::is_mirror(const std::string& topic, std::int32_t partition) {
  // No log ends at -1, so the append is refused in any case, and its error tells.
  const Appended answer = wait_for<Appended>([this, topic, partition](const auto& done) {
    request<AppendBatch>(topic, partition, mirrored(batch_without_records({}), -1), done);
  });
  if (answer.error != Errc::offset_out_of_range && answer.error != Errc::not_allowed)
    throw Failure("the topic '" + topic + "' here: " + std::string(to_string(answer.error)));
  return answer.error == Errc::offset_out_of_range;
}

std::vector<std::string> LocalCluster::append(std::vector<Append> appends) {
  using Errors = std::vector<std::string>;
  if (appends.empty()) return {};
  return wait_for<Errors>([this, appends = std::move(appends)](const auto& done) {
    if (host_.instance.services.disk_space->low()) return done(Errors(appends.size(), "the disk is nearly full"));
    const auto errors = std::make_shared<Errors>(appends.size());
    const auto missing = std::make_shared<std::size_t>(appends.size());
    for (std::size_t i = 0; i < appends.size(); ++i)
      request<AppendBatch>(appends[i].topic, appends[i].partition,
                           mirrored(appends[i].run.batches, appends[i].run.first), [=](const Appended& answer) {
                             if (answer.error != Errc::none)
                               (*errors)[i] =
                                   answer.reason.empty() ? std::string(to_string(answer.error)) : answer.reason;
                             if (--*missing == 0) done(std::move(*errors));
                           });
  });
}

// -- groups -----------------------------------------------------------------------------------------------------------

/// The request is made on the loop.
template <class Reply, class Request>
Reply LocalCluster::ask_group(const std::string& group, std::function<Request()> make_request, Reply failed) {
  return wait_for<Reply>([this, group, make_request, failed](const std::function<void(Reply)>& done) {
    const kafka::OpenGroup open = host_.access.open_group_on_any_node(Verb::read, group);
    if (!open.coordinator) return done(failed);
    braid::ask(
        &host_.instance, *open.coordinator, make_request(), [done](const Reply& reply) { done(reply); },
        [done, failed](const caf::error&) { done(failed); });
  });
}

GroupOffsets LocalCluster::read_group(const std::string& group) {
  const auto own = ask_group<OffsetsFetched, FetchOffsets>(group,
                                                           [group] {
                                                             return FetchOffsets{group, true, {}};
                                                           },
                                                           {ErrorCode::coordinator_not_available, {}});
  is_without_members(group, {own.error});
  GroupOffsets offsets;
  for (const auto& [key, committed] : own.offsets) offsets[{key.topic, key.partition}] = {committed.offset.value};
  return offsets;
}

bool LocalCluster::commit_group(const std::string& group, const GroupOffsets& offsets) {
  const auto make_commit = [this, group, offsets] {
    CommitOffsets commit;
    commit.group = group;
    for (const auto& [place, offset] : offsets)
      if (const kafka::OpenTopic topic = host_.access.open_topic(Verb::read, place.first))
        commit.offsets.emplace_back(OffsetKey{place.first, place.second},
                                    CommittedOffset{Offset(offset.offset), LeaderEpoch(-1), offset.metadata,
                                                    host_.instance.loop().wall_clock(), Timestamp(-1), topic->id});
    return commit;
  };
  return is_without_members(
      group,
      ask_group<OffsetsCommitted, CommitOffsets>(group, make_commit, {{ErrorCode::coordinator_not_available}}).errors);
}

bool LocalCluster::delete_offsets(const std::string& group, const GroupOffsets& offsets) {
  DeleteOffsets deletion{group, {}};
  for (const auto& [place, offset] : offsets) deletion.keys.push_back({place.first, place.second});
  auto deleted = ask_group<OffsetsDeleted, DeleteOffsets>(group, [deletion] { return deletion; },
                                                          {ErrorCode::coordinator_not_available, {}});
  deleted.errors.push_back(deleted.error);
  return is_without_members(group, deleted.errors);
}

}  // namespace braid::mirrors
