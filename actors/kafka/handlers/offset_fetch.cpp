// Braid, Apache-2.0.
//
// OffsetFetch: the committed offsets of a group, or (from version 8) of several, each asked at its own coordinator.
// Who asks for stable ones is told to ask again while a transaction is about to change them (KIP-447).
#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/large_requests.hpp"
#include "model/portion.hpp"

namespace braid::kafka {

namespace {

constexpr std::int16_t kFirstOffsetFetchWithGroupError = 2, kFirstOffsetFetchWithGroups = 8,
                       kFirstOffsetFetchWithIds = 10;

using Fetched = std::function<void(const OffsetsFetched&)>;

/// A millisecond or two of work for the coordinator; more is asked for in parts.
constexpr std::size_t kFetchedAtOnce = 2000;

struct FetchInParts {
  Session& session;
  OpenGroup group;
  FetchOffsets wanted;
  Fetched done;
  std::size_t asked = 0;
  OffsetsFetched fetched = {};
};

void ask_next(const std::shared_ptr<FetchInParts>& parts) {
  const auto& keys = parts->wanted.keys;
  const std::size_t from = std::exchange(parts->asked, std::min(parts->asked + portion(kFetchedAtOnce), keys.size()));
  FetchOffsets part{{}, parts->wanted.all, {}, parts->wanted.stable_only};
  for (std::size_t i = from; i < parts->asked; ++i) part.keys.push_back(keys[i]);
  parts->session.ask_coordinator(
      parts->group, std::move(part), OffsetsFetched{}, [parts](const OffsetsFetched& fetched) {
        if (parts->wanted.keys.size() <= portion(kFetchedAtOnce) || fetched.error != ErrorCode::none)
          return parts->done(fetched);
        auto& offsets = parts->fetched.offsets;
        offsets.insert(offsets.end(), fetched.offsets.begin(), fetched.offsets.end());
        if (parts->asked < parts->wanted.keys.size()) return ask_next(parts);
        parts->done(parts->fetched);
      });
}

/// `fetcher`: nothing for who does not say that it is a member.
void ask_for(Session& session, const Text& group, FetchOffsets fetch, std::optional<CheckFetcher> fetcher,
             Fetched done) {
  const auto parts = std::make_shared<FetchInParts>(FetchInParts{
      session, session.access().open_group(Verb::describe, group.view()), std::move(fetch), std::move(done)});
  if (!fetcher) return ask_next(parts);
  session.ask_coordinator(parts->group, *std::move(fetcher), GroupError{}, [parts](const GroupError& checked) {
    if (checked.error != ErrorCode::none) return parts->done({checked.error, {}});
    ask_next(parts);
  });
}

template <class Partition>
Partition describe(std::int32_t index, const CommittedOffset& committed) {
  Partition place;
  place.partition_index = index;
  place.committed_offset = committed.offset.value;
  place.committed_leader_epoch = committed.leader_epoch.value;
  place.metadata = Text(committed.metadata);
  if (committed.is_unstable) place.error_code = ErrorCode::unstable_offset_commit;
  return place;
}

/// The offsets of a reply in the topics of a response; they come sorted by topic. Of a topic that the client may not
/// describe it gets an error if it has `named` it, and else nothing.
template <class Topic>
std::vector<Topic> gather(Access& access, const OffsetsFetched& fetched, bool named) {
  std::vector<Topic> topics;
  const std::string* last = nullptr;
  bool allowed = false;
  using Partition = typename decltype(Topic::partitions)::value_type;
  for (const auto& [key, committed] : fetched.offsets) {
    if (!last || *last != key.topic) {
      last = &key.topic;
      const auto said = name_within(access.tenant(), key.topic);
      allowed = said && (named ? access.allow(Verb::describe, {Kind::topic, *said})
                               : access.may(Verb::describe, {Kind::topic, *said}));
      if (allowed || named) topics.emplace_back().name = Text(said.value_or(""));
    }
    if (!allowed && !named) continue;
    topics.back().partitions.push_back(describe<Partition>(key.partition, allowed ? committed : CommittedOffset{}));
    if (!allowed) topics.back().partitions.back().error_code = ErrorCode::topic_authorization_failed;
  }
  return topics;
}

// -- one group, versions 1 to 7 ---------------------------------------------------------------------------------------

void fetch_one(Session& session, const Call& call, OffsetFetchRequest request) {
  FetchOffsets fetch;
  fetch.all = !request.topics;
  fetch.stable_only = request.require_stable;
  if (request.topics)
    for (const OffsetFetchRequest::Topic& topic : *request.topics)
      for (const std::int32_t index : topic.partition_indexes)
        fetch.keys.push_back({whole_name(session.access().tenant(), topic.name.view()), index});
  const std::vector<OffsetKey> keys = fetch.keys;
  ask_for(session, request.group_id, std::move(fetch), std::nullopt,
          [&session, call, keys](const OffsetsFetched& fetched) {
            OffsetFetchResponse response;
            response.error_code = fetched.error;
            if (fetched.error == ErrorCode::none) {
              response.topics = gather<OffsetFetchResponse::Topic>(session.access(), fetched, !keys.empty());
            } else if (call.version < kFirstOffsetFetchWithGroupError) {
              // Version 1 has no place for the group's error but its partitions.
              OffsetsFetched failed;
              for (const OffsetKey& key : keys) failed.offsets.emplace_back(key, CommittedOffset{});
              response.topics = gather<OffsetFetchResponse::Topic>(session.access(), failed, true);
              for (OffsetFetchResponse::Topic& topic : response.topics)
                for (OffsetFetchResponse::Partition& partition : topic.partitions) partition.error_code = fetched.error;
            }
            respond_with(session, call, fetched.offsets.size(),
                         [answer = std::move(response)]() mutable { return std::move(answer); });
          });
}

// -- several groups, from version 8 -----------------------------------------------------------------------------------

struct GroupsWork {
  Session& session;
  Call call;
  OffsetFetchResponse response;
  std::size_t left = 1;  ///< groups asked for, and the handler itself
  std::size_t offsets = 0;

  void one_done() {
    if (--left == 0)
      respond_with(session, call, offsets, [answer = std::move(response)]() mutable { return std::move(answer); });
  }
};

/// Topics that were asked for by an id that cannot be opened: their partitions say so.
void add_unknown(OffsetFetchResponse::Group& place, const OffsetFetchRequest::GroupTopic& asked, ErrorCode error) {
  OffsetFetchResponse::GroupTopic topic;
  topic.topic_id = asked.topic_id;
  for (const std::int32_t index : asked.partition_indexes) {
    topic.partitions.push_back(describe<OffsetFetchResponse::GroupPartition>(index, CommittedOffset{}));
    topic.partitions.back().error_code = error;
  }
  place.topics.push_back(std::move(topic));
}

void fetch_many(Session& session, const Call& call, OffsetFetchRequest request) {
  const bool by_id = call.version >= kFirstOffsetFetchWithIds;
  const auto work = std::make_shared<GroupsWork>(GroupsWork{session, call, {}});
  work->response.groups.resize(request.groups.size());
  for (std::size_t g = 0; g < request.groups.size(); ++g) {
    const OffsetFetchRequest::Group& asked = request.groups[g];
    OffsetFetchResponse::Group& place = work->response.groups[g];
    place.group_id = asked.group_id;
    FetchOffsets fetch;
    fetch.all = !asked.topics;
    fetch.stable_only = request.require_stable;
    if (asked.topics) {
      for (const OffsetFetchRequest::GroupTopic& topic : *asked.topics) {
        const OpenTopic known = by_id ? session.access().open_topic(Verb::describe, topic.topic_id) : OpenTopic();
        if (by_id && !known) {
          add_unknown(place, topic, known.error());
          continue;
        }
        const std::string name = by_id ? known->name : whole_name(session.access().tenant(), topic.name.view());
        for (const std::int32_t index : topic.partition_indexes) fetch.keys.push_back({name, index});
      }
    }
    std::optional<CheckFetcher> fetcher;
    if (asked.member_id || asked.member_epoch >= 0)
      fetcher = {{}, asked.member_id.value_or(Text()).str(), asked.member_epoch};
    ++work->left;
    ask_for(session, asked.group_id, std::move(fetch), std::move(fetcher),
            [work, g, by_id, named = asked.topics.has_value()](const OffsetsFetched& fetched) {
              OffsetFetchResponse::Group& answered = work->response.groups[g];
              work->offsets += fetched.offsets.size();
              answered.error_code = fetched.error;
              Access& access = work->session.access();
              auto topics = gather<OffsetFetchResponse::GroupTopic>(access, fetched, named);
              for (OffsetFetchResponse::GroupTopic& topic : topics)
                if (const OpenTopic known = by_id ? access.open_topic(Verb::describe, topic.name.view()) : OpenTopic())
                  topic.topic_id = known->id;
              if (fetched.error != ErrorCode::none)
                answered.topics.clear();
              else
                answered.topics.insert(answered.topics.end(), std::make_move_iterator(topics.begin()),
                                       std::make_move_iterator(topics.end()));
              work->one_done();
            });
  }
  work->one_done();
}

}  // namespace

void offset_fetch(Session& session, const Call& call, OffsetFetchRequest request) {
  if (call.version >= kFirstOffsetFetchWithGroups) return fetch_many(session, call, std::move(request));
  fetch_one(session, call, std::move(request));
}

}  // namespace braid::kafka
