// Braid, Apache-2.0.
//
// OffsetDelete: takes committed offsets of a group back, unless its members subscribe to the topic.
#include <map>

#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/large_requests.hpp"

namespace braid::kafka {

namespace {

struct OffsetDeleteWork {
  struct Place {
    std::size_t topic, partition;  ///< in the response
    std::size_t key;               ///< among those that the coordinator gets
  };
  OffsetDeleteResponse response;
  DeleteOffsets remove;
  /// The coordinator gets each once, however often it is named.
  std::map<OffsetKey, std::size_t> keys;
  std::vector<Place> places;
  std::size_t named = 0;

  OffsetDeleteResponse answer(const OffsetsDeleted& deleted) {
    response.error_code = deleted.error;
    if (deleted.error != ErrorCode::none) {
      response.topics.clear();
    } else {
      for (const Place& place : places)
        if (place.key < deleted.errors.size())
          response.topics[place.topic].partitions[place.partition].error_code = deleted.errors[place.key];
    }
    return std::move(response);
  }
};

}  // namespace

void offset_delete(Session& session, const Call& call, OffsetDeleteRequest request) {
  using Topic = OffsetDeleteRequest::Topic;
  const auto work = std::make_shared<OffsetDeleteWork>();
  work->response.topics.resize(request.topics.size());
  visit_partitions(
      session, std::move(request.topics), &Topic::partitions,
      [&session, work](std::size_t t, const Topic& given) {
        work->response.topics[t].name = given.name;
        work->response.topics[t].partitions.reserve(given.partitions.size());
        work->named += given.partitions.size();
        return session.access().open_topic(Verb::read, given.name.view());
      },
      [work](std::size_t t, std::size_t p, const OpenTopic& known, const auto& given) {
        const std::int32_t index = given.partition_index;
        const bool is_there = static_cast<bool>(known.partition(index));
        work->response.topics[t].partitions.push_back({index, is_there ? ErrorCode::none : known.error()});
        if (!is_there) return;
        const auto [at, is_new] = work->keys.try_emplace(OffsetKey{known->name, index}, work->keys.size());
        if (is_new) work->remove.keys.push_back(at->first);
        work->places.push_back({t, p, at->second});
      },
      [&session, call, work, group = request.group_id] {
        session.ask_coordinator(
            session.access().open_group_on_any_node(Verb::remove, group.view()), std::move(work->remove),
            OffsetsDeleted{}, [&session, call, work](const OffsetsDeleted& deleted) {
              respond_with(session, call, work->named, [work, deleted] { return work->answer(deleted); });
            });
      });
}

}  // namespace braid::kafka
