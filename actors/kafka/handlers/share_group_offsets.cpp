// Braid, Apache-2.0.
//
// DescribeShareGroupOffsets, AlterShareGroupOffsets and DeleteShareGroupOffsets: where a share group stands, which its
// coordinator keeps as committed offsets. Only a group without members can be moved.
#include "actors/groups/shares/share_partition.hpp"
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/large_requests.hpp"

namespace braid::kafka {

namespace {

/// The coordinator takes them in one handler.
constexpr std::size_t kMostNamedShares = 2000;
/// Partitions in an answer: a few bytes name a large group once more.
constexpr std::size_t kMostDescribedShares = 200'000;

/// One group after the other: its offsets from the coordinator, and for the lag the end of each partition.
class DescribeSharesWork : public std::enable_shared_from_this<DescribeSharesWork> {
 public:
  DescribeSharesWork(Session& session, const Call& call, DescribeShareGroupOffsetsRequest request)
      : session_(session), call_(call), request_(std::move(request)) {}

  void next_group() {
    if (response_.groups.size() == request_.groups.size())
      return respond_with(session_, call_, things_,
                          [answer = std::move(response_)]() mutable { return std::move(answer); });
    const auto& asked = request_.groups[response_.groups.size()];
    response_.groups.emplace_back().group_id = asked.group_id;
    if (things_ > kMostDescribedShares) {
      OffsetsFetched refused;
      refused.error = ErrorCode::invalid_request;
      return describe(std::move(refused));
    }
    session_.ask_coordinator(
        session_.access().open_group_on_any_node(Verb::describe, asked.group_id.view()),
        FetchOffsets{.group = {}, .all = true, .keys = {}, .of_share_group = true}, OffsetsFetched{},
        [self = shared_from_this()](OffsetsFetched fetched) { self->describe(std::move(fetched)); });
  }

 private:
  using Response = DescribeShareGroupOffsetsResponse;

  void describe(OffsetsFetched fetched) {
    response_.groups.back().error_code = fetched.error;
    offsets_ = std::move(fetched.offsets);
    next_ = partition_ = 0;
    left_ = 1;
    if (fetched.error != ErrorCode::none) return one_done();
    in_slices(session_, [self = shared_from_this(), &named = request_.groups[response_.groups.size() - 1].topics] {
      if (named ? self->add_named(*named) : self->add_kept()) return Next{};
      self->one_done();
      return Next{.more = false};
    });
  }
  /// These two add a partition, and are false when there is no more.
  bool add_named(const std::vector<DescribeShareGroupOffsetsRequest::Topic>& topics) {
    if (next_ == topics.size()) return false;
    const auto& topic = topics[next_];
    if (partition_ == 0) begin_topic(topic.topic_name.view());
    if (partition_ == topic.partitions.size()) return ++next_, partition_ = 0, true;
    const OffsetKey key{known_ ? known_->name : "", topic.partitions[partition_++]};
    const auto kept = std::ranges::lower_bound(
        offsets_, key, {}, [](const auto& each) -> auto& { return each.first; });
    add(key.partition, kept != offsets_.end() && kept->first == key ? &kept->second : nullptr);
    return true;
  }
  bool add_kept() {
    if (next_ == offsets_.size()) return false;
    const auto& [key, kept] = offsets_[next_++];
    const auto said = name_within(session_.access().tenant(), key.topic);
    if (!said || !session_.access().may(Verb::describe, {Kind::topic, *said})) return true;
    const auto& topics = response_.groups.back().topics;
    if (topics.empty() || topics.back().topic_name.view() != *said) begin_topic(*said);
    add(key.partition, &kept);
    return true;
  }
  void begin_topic(std::string_view name) {
    known_ = session_.access().open_topic(Verb::describe, name);
    response_.groups.back().topics.push_back({Text(name), known_ ? known_->id : TopicId{}, {}});
  }
  void add(std::int32_t index, const CommittedOffset* kept) {
    auto& topics = response_.groups.back().topics;
    Response::Partition& place = topics.back().partitions.emplace_back();
    ++things_;
    place.partition_index = index;
    place.start_offset = kept ? kept->offset.value : -1;
    if (known_.is_denied()) place.error_code = known_.error();
    const auto partition = known_.partition(index);
    if (!kept || !partition) return;
    place.leader_epoch = session_.access().leader_epoch(*partition).value;
    ++left_;
    session_.access().look_at_end(
        &session_, *partition,
        [self = shared_from_this(), t = topics.size() - 1, p = topics.back().partitions.size() - 1,
         finished = SharePartition::finished_in(kept->window)](const OffsetFound& end) {
          Response::Partition& its = self->response_.groups.back().topics[t].partitions[p];
          if (end.error == Errc::none)
            its.lag = std::max<std::int64_t>(end.offset.value - its.start_offset - finished, 0);
          self->one_done();
        });
  }
  void one_done() {
    if (--left_ == 0) session_.loop().post(session_.guard([self = shared_from_this()] { self->next_group(); }));
  }

  Session& session_;
  const Call call_;
  const DescribeShareGroupOffsetsRequest request_;
  Response response_;
  std::vector<std::pair<OffsetKey, CommittedOffset>> offsets_;  ///< of the group that is at its turn, in order
  OpenTopic known_;
  std::size_t next_ = 0, partition_ = 0, left_ = 0, things_ = 0;
};

}  // namespace

void describe_share_group_offsets(Session& session, const Call& call, DescribeShareGroupOffsetsRequest request) {
  std::make_shared<DescribeSharesWork>(session, call, std::move(request))->next_group();
}

void alter_share_group_offsets(Session& session, const Call& call, AlterShareGroupOffsetsRequest request) {
  using Response = AlterShareGroupOffsetsResponse;
  const OpenGroup group = session.access().open_group_on_any_node(Verb::read, request.group_id.view());
  if (!group.coordinator) return refuse<Response>(session, call, group.error);
  if (request.group_id.empty()) return refuse<Response>(session, call, ErrorCode::invalid_group_id);
  std::size_t named = 0;
  for (const auto& topic : request.topics) named += std::max<std::size_t>(topic.partitions.size(), 1);
  if (named > kMostNamedShares) return refuse<Response>(session, call, ErrorCode::invalid_request);
  Response response;
  CommitOffsets commit;
  commit.of_share_group = true;
  for (const auto& topic : request.topics) {
    const OpenTopic known = session.access().open_topic(Verb::read, topic.topic_name.view());
    response.responses.push_back({topic.topic_name, known ? known->id : TopicId{}, {}});
    for (const auto& [index, offset] : topic.partitions) {
      const ErrorCode error = !known.partition(index) ? known.error()
                              : offset < 0            ? ErrorCode::invalid_request
                                                      : ErrorCode::none;
      response.responses.back().partitions.push_back({index, error, {}});
      if (error != ErrorCode::none) continue;
      CommittedOffset& start = commit.offsets.emplace_back(OffsetKey{known->name, index}, CommittedOffset{}).second;
      start.offset = Offset{offset};
      start.topic_id = known->id;
    }
  }
  session.ask_coordinator(group, std::move(commit), OffsetsCommitted{},
                          [&session, call, response](const OffsetsCommitted& committed) mutable {
                            std::size_t next = 0;
                            for (const auto& topic : response.responses)
                              for (const auto& place : topic.partitions)
                                if (place.error_code == ErrorCode::none && response.error_code == ErrorCode::none)
                                  response.error_code = next < committed.errors.size()
                                                            ? committed.errors[next++]
                                                            : ErrorCode::coordinator_not_available;
                            if (response.error_code != ErrorCode::none) response.responses.clear();
                            session.respond(call, response);
                          });
}

void delete_share_group_offsets(Session& session, const Call& call, DeleteShareGroupOffsetsRequest request) {
  const OpenGroup group = session.access().open_group_on_any_node(Verb::remove, request.group_id.view());
  if (!group.coordinator) return refuse<DeleteShareGroupOffsetsResponse>(session, call, group.error);
  DeleteShareGroupOffsetsResponse response;
  DeleteShareOffsets remove;
  for (const auto& topic : request.topics) {
    const OpenTopic known = session.access().open_topic(Verb::read, topic.topic_name.view());
    response.responses.push_back(
        {topic.topic_name, known ? known->id : TopicId{}, known ? ErrorCode::none : known.error(), {}});
    if (known) remove.topics.push_back(known->name);
  }
  session.ask_coordinator(group, std::move(remove), OffsetsDeleted{},
                          [&session, call, response](const OffsetsDeleted& deleted) mutable {
                            response.error_code = deleted.error;
                            if (deleted.error != ErrorCode::none) response.responses.clear();
                            std::size_t next = 0;
                            for (auto& topic : response.responses)
                              if (topic.error_code == ErrorCode::none) topic.error_code = deleted.errors[next++];
                            session.respond(call, response);
                          });
}

}  // namespace braid::kafka
