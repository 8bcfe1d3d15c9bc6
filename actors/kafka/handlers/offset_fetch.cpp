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
#include "actors/kafka/request_kinds.hpp"
#include "model/portion.hpp"

namespace braid::kafka {

namespace {

constexpr std::int16_t kFirstOffsetFetchWithGroupError = 2, kFirstOffsetFetchWithGroups = 8,
                       kFirstOffsetFetchWithIds = 10;

/// A millisecond or two of work, here and for the coordinator; more is asked for in parts.
constexpr std::size_t kFetchedAtOnce = 1000;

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

template <class Topic>
Topic& add_failed(std::vector<Topic>& to, const std::vector<std::int32_t>& indexes, ErrorCode error) {
  using Partition = typename decltype(Topic::partitions)::value_type;
  Topic& topic = to.emplace_back();
  for (const std::int32_t index : indexes) {
    topic.partitions.push_back(describe<Partition>(index, CommittedOffset{}));
    topic.partitions.back().error_code = error;
  }
  return topic;
}

/// The offsets of one group, as topics of a response. A key has its topic's name, so there are only those of one part
/// at a time.
template <class Topic>
struct FetchInParts : std::enable_shared_from_this<FetchInParts<Topic>> {
  struct Wanted {
    std::string name;  ///< the whole one
    std::vector<std::int32_t> indexes;
  };

  FetchInParts(Session& its_session, const Text& name, bool wants_all, bool wants_stable)
      : session(its_session),
        group(is_for_coordinator(ApiKey::offset_fetch, its_session.software_name())
                  ? its_session.access().open_group(Verb::describe, name.view())
                  : its_session.access().open_group_on_any_node(Verb::describe, name.view())),
        all(wants_all),
        stable_only(wants_stable) {}

  Session& session;
  const OpenGroup group;
  const bool all, stable_only;
  std::size_t at_once = kFetchedAtOnce;
  std::vector<Wanted> wanted;
  std::function<void(ErrorCode, FetchInParts&)> done;
  std::vector<Topic> topics;
  std::size_t offsets = 0;

  void want(std::string name, std::vector<std::int32_t> indexes) {
    if (!indexes.empty()) wanted.push_back({std::move(name), std::move(indexes)});
  }

  /// For who says that it is a member.
  void check_first(CheckFetcher fetcher) {
    session.ask_coordinator(group, std::move(fetcher), GroupError{},
                            [self = this->shared_from_this()](const GroupError& checked) {
                              if (checked.error != ErrorCode::none) return self->done(checked.error, *self);
                              self->ask_next();
                            });
  }

  void ask_next() {
    FetchOffsets part{{}, all, {}, stable_only};
    while (topic_ < wanted.size() && part.keys.size() < portion(at_once)) {
      part.keys.push_back({wanted[topic_].name, wanted[topic_].indexes[index_]});
      if (++index_ < wanted[topic_].indexes.size()) continue;
      ++topic_;
      index_ = 0;
    }
    session.ask_coordinator(group, std::move(part), OffsetsFetched{},
                            [self = this->shared_from_this()](const OffsetsFetched& fetched) { self->take(fetched); });
  }

 private:
  void take(const OffsetsFetched& fetched) {
    if (fetched.error != ErrorCode::none) return done(fetched.error, *this);
    offsets += fetched.offsets.size();
    for (const auto& [key, committed] : fetched.offsets) add(key, committed);
    if (topic_ < wanted.size()) return ask_next();
    done(ErrorCode::none, *this);
  }

  /// They come sorted by topic. Of a topic that the client may not describe it gets an error if it has named it, and
  /// else nothing.
  void add(const OffsetKey& key, const CommittedOffset& committed) {
    using Partition = typename decltype(Topic::partitions)::value_type;
    if (!last_ || *last_ != key.topic) {
      last_ = key.topic;
      Access& access = session.access();
      const auto said = name_within(access.tenant(), key.topic);
      allowed_ = said && (all ? access.may(Verb::describe, {Kind::topic, *said})
                              : access.allow(Verb::describe, {Kind::topic, *said}));
      if (allowed_ || !all) topics.emplace_back().name = Text(said.value_or(""));
    }
    if (!allowed_ && all) return;
    topics.back().partitions.push_back(describe<Partition>(key.partition, allowed_ ? committed : CommittedOffset{}));
    if (!allowed_) topics.back().partitions.back().error_code = ErrorCode::topic_authorization_failed;
  }

  std::size_t topic_ = 0, index_ = 0;  ///< of the next key
  std::optional<std::string> last_;    ///< the topic of the last offset
  bool allowed_ = false;
};

// -- one group, versions 1 to 7 ---------------------------------------------------------------------------------------

void fetch_one(Session& session, const Call& call, OffsetFetchRequest request) {
  using Parts = FetchInParts<OffsetFetchResponse::Topic>;
  const auto parts = std::make_shared<Parts>(session, request.group_id, !request.topics, request.require_stable);
  if (request.topics)
    for (OffsetFetchRequest::Topic& topic : *request.topics)
      parts->want(whole_name(session.access().tenant(), topic.name.view()), std::move(topic.partition_indexes));
  parts->done = [&session, call](ErrorCode error, Parts& fetched) {
    OffsetFetchResponse response;
    response.error_code = error;
    if (error == ErrorCode::none) {
      response.topics = std::move(fetched.topics);
    } else if (call.version < kFirstOffsetFetchWithGroupError) {
      // Version 1 has no place for the group's error but its partitions.
      for (const Parts::Wanted& topic : fetched.wanted) {
        add_failed(response.topics, topic.indexes, error).name =
            Text(name_within(session.access().tenant(), topic.name).value_or(""));
        fetched.offsets += topic.indexes.size();
      }
    }
    respond_with(session, call, fetched.offsets,
                 [answer = std::move(response)]() mutable { return std::move(answer); });
  };
  parts->ask_next();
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

void fetch_many(Session& session, const Call& call, OffsetFetchRequest request) {
  using Parts = FetchInParts<OffsetFetchResponse::GroupTopic>;
  const bool by_id = call.version >= kFirstOffsetFetchWithIds;
  const auto work = std::make_shared<GroupsWork>(GroupsWork{session, call, {}});
  work->response.groups.resize(request.groups.size());
  for (std::size_t g = 0; g < request.groups.size(); ++g) {
    OffsetFetchRequest::Group& asked = request.groups[g];
    OffsetFetchResponse::Group& place = work->response.groups[g];
    place.group_id = asked.group_id;
    const auto parts = std::make_shared<Parts>(session, asked.group_id, !asked.topics, request.require_stable);
    // All groups are asked at once.
    parts->at_once = std::max<std::size_t>(kFetchedAtOnce / request.groups.size(), 1);
    if (asked.topics) {
      for (OffsetFetchRequest::GroupTopic& topic : *asked.topics) {
        const OpenTopic known = by_id ? session.access().open_topic(Verb::describe, topic.topic_id) : OpenTopic();
        if (by_id && !known) {
          add_failed(place.topics, topic.partition_indexes, known.error()).topic_id = topic.topic_id;
          work->offsets += topic.partition_indexes.size();
          continue;
        }
        parts->want(by_id ? known->name : whole_name(session.access().tenant(), topic.name.view()),
                    std::move(topic.partition_indexes));
      }
    }
    ++work->left;
    parts->done = [work, g, by_id](ErrorCode error, Parts& fetched) {
      OffsetFetchResponse::Group& answered = work->response.groups[g];
      work->offsets += fetched.offsets;
      answered.error_code = error;
      Access& access = work->session.access();
      for (OffsetFetchResponse::GroupTopic& topic : fetched.topics) {
        if (const OpenTopic known = by_id ? access.open_topic(Verb::describe, topic.name.view()) : OpenTopic())
          topic.topic_id = known->id;
        answered.topics.push_back(std::move(topic));
      }
      if (error != ErrorCode::none) answered.topics.clear();
      work->one_done();
    };
    if (asked.member_id || asked.member_epoch >= 0)
      parts->check_first({{}, asked.member_id.value_or(Text()).str(), asked.member_epoch});
    else
      parts->ask_next();
  }
  work->one_done();
}

}  // namespace

void offset_fetch(Session& session, const Call& call, OffsetFetchRequest request) {
  if (call.version >= kFirstOffsetFetchWithGroups) return fetch_many(session, call, std::move(request));
  fetch_one(session, call, std::move(request));
}

}  // namespace braid::kafka
