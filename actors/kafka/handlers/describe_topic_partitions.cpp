// Braid, Apache-2.0.
//
// DescribeTopicPartitions: topics with their partitions, in pages. Topics come in the order of their names, so that a
// cursor, the first partition of the next page, means the same in every request.
#include <algorithm>

#include "actors/kafka/brokers.hpp"
#include "actors/kafka/handlers/authorized_operations.hpp"
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/large_requests.hpp"
#include "actors/kafka/session.hpp"
#include "model/names.hpp"

namespace braid::kafka {

namespace {

using DescribedTopics = DescribeTopicPartitionsResponse;

/// So many names are sorted here and now.
constexpr std::size_t kSortedOnLoop = 1000;

/// Names at or behind the cursor, in order.
std::vector<std::string> wanted_names(const TopicList& topics, const DescribeTopicPartitionsRequest& request) {
  const std::string_view from = request.cursor ? request.cursor->topic_name.view() : std::string_view();
  std::vector<std::string> names;
  topics.for_each([&](std::string_view name, const TopicRef&) {
    if (name >= from) names.emplace_back(name);
  });
  for (const auto& topic : request.topics)
    if (topic.name.view() >= from) names.push_back(topic.name.str());
  std::sort(names.begin(), names.end());
  names.erase(std::unique(names.begin(), names.end()), names.end());
  return names;
}

bool is_valid_cursor(const DescribeTopicPartitionsRequest& request) {
  if (!request.cursor) return true;
  if (request.cursor->partition_index < 0) return false;
  return request.topics.empty() || std::any_of(request.topics.begin(), request.topics.end(), [&](const auto& topic) {
           return topic.name == request.cursor->topic_name;
         });
}

DescribedTopics::Topic failed(std::string_view name, ErrorCode error) {
  DescribedTopics::Topic place;
  place.name = Text(name);
  place.error_code = error;
  return place;
}

DescribedTopics::Topic describe(const Session& session, const Topic& topic, std::int32_t first, std::int32_t end) {
  const Brokers brokers(session);
  DescribedTopics::Topic place;
  place.name = Text(session.access().name_of(topic));
  place.topic_id = topic.id;
  place.is_internal = topic.internal;
  place.topic_authorized_operations =
      authorized_operations(session.access().rights(), {Kind::topic, place.name->view()});
  for (std::int32_t index = first; index < end; ++index) {
    DescribedTopics::Partition& partition = place.partitions.emplace_back();
    partition.partition_index = index;
    brokers.describe(topic, *topic.partition(PartitionIndex{index}), partition);
    partition.eligible_leader_replicas.emplace();
    partition.last_known_elr.emplace();
  }
  return place;
}

/// The page that begins with the first of the names. What is not there takes as much room as a partition.
DescribedTopics describe(Session& session, const DescribeTopicPartitionsRequest& request,
                         const std::vector<std::string>& names) {
  DescribedTopics response;
  std::int32_t room = std::clamp(request.response_partition_limit, 1, session.settings().max_described_partitions);
  for (const std::string& name : names) {
    if (room == 0) {
      response.next_cursor = DescribedTopics::Cursor{Text(name), 0};
      break;
    }
    const OpenTopic topic = session.access().open_topic(Verb::describe, name);
    if (!topic) {
      response.topics.push_back(
          failed(name, is_valid_topic_name(name) ? topic.error() : ErrorCode::invalid_topic_exception));
      --room;
      continue;
    }
    const auto count = static_cast<std::int32_t>(topic->partitions.size());
    const bool resumed = request.cursor && request.cursor->topic_name == name;
    const std::int32_t first = std::min(resumed ? request.cursor->partition_index : 0, count);
    const std::int32_t end = first + std::min(count - first, room);
    response.topics.push_back(describe(session, *topic, first, end));
    room -= end - first;
    if (end == count) continue;
    response.next_cursor = DescribedTopics::Cursor{Text(name), end};
    break;
  }
  return response;
}

}  // namespace

void describe_topic_partitions(Session& session, const Call& call, DescribeTopicPartitionsRequest request) {
  if (!is_valid_cursor(request)) {
    DescribedTopics response;
    for (const auto& topic : request.topics)
      response.topics.push_back(failed(topic.name.view(), ErrorCode::invalid_request));
    return session.respond(call, response);
  }
  struct Work {
    TopicList topics;
    DescribeTopicPartitionsRequest request;
    std::optional<std::vector<std::string>> names = {};
  };
  const auto work = std::make_shared<Work>(
      Work{request.topics.empty() ? session.access().list_topics() : TopicList(), std::move(request)});
  const auto find_names = [work] { work->names = wanted_names(work->topics, work->request); };
  if (work->topics.things() + work->request.topics.size() <= kSortedOnLoop) find_names();
  in_slices(session, [&session, call, work, find_names]() -> Next {
    if (!work->names) return {.elsewhere = find_names};
    session.respond(call, describe(session, work->request, *work->names));
    return {.more = false};
  });
}

}  // namespace braid::kafka
