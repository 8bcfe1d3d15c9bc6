// Braid, Apache-2.0.
//
// ShareFetch and ShareAcknowledge (KIP-932): what is wrong with the request or with one of its partitions is said here,
// the rest by the group, which has the sessions and reads the partitions.
#include <algorithm>

#include "actors/hooks/hooks.hpp"
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/hooked_records.hpp"
#include "actors/kafka/large_requests.hpp"

namespace braid::kafka {

namespace {

/// No session holds so many records.
constexpr std::size_t kMostVerdicts = 2 * ShareRecords::kMostHeld;
/// The place of a partition in the answer, here and at the group.
constexpr std::size_t kNamedShareBytes = 2 * (sizeof(SharedKey) + sizeof(RecordsShared::Partition) + 6 * sizeof(void*));
/// Their answer comes with that of their fetch, so a stop in order waits for it. Clients ask for as long by default.
constexpr std::int32_t kLongestWaitWithVerdictsMs = 500;
constexpr std::int8_t kWholeBatches = 0, kExactNumber = 1;

/// Nothing when they are malformed.
template <class Batch>
std::optional<std::vector<VerdictRun>> verdicts_of(const std::vector<Batch>& batches, bool may_renew) {
  std::vector<VerdictRun> runs;
  for (const auto& [first, last, types] : batches) {
    if (first < (runs.empty() ? 0 : runs.back().behind.value) || last < first || last == INT64_MAX) return std::nullopt;
    const bool one_for_all = types.size() == 1;
    if (!one_for_all && std::cmp_not_equal(types.size(), last - first + 1)) return std::nullopt;
    Offset at{first};
    for (const std::int8_t type : types) {
      const auto verdict = static_cast<Verdict>(type);
      if (verdict < Verdict::gap || verdict > (may_renew ? Verdict::renew : Verdict::reject)) return std::nullopt;
      if (runs.empty() || runs.back().behind != at || runs.back().verdict != verdict) runs.push_back({at, at, verdict});
      runs.back().behind = at = Offset(one_for_all ? last + 1 : at.value + 1);
    }
  }
  return runs;
}

template <class Request>
bool is_too_much(const Request& request) {
  std::size_t partitions = request.topics.size(), verdicts = 0;
  for (const auto& topic : request.topics) {
    if ((partitions += topic.partitions.size()) > 2 * ShareRecords::kMostPartitions) return true;
    for (const auto& partition : topic.partitions)
      for (const auto& batch : partition.acknowledgement_batches)
        if ((verdicts += std::max<std::size_t>(batch.acknowledge_types.size(), 1)) > kMostVerdicts) return true;
  }
  return false;
}

template <class Request, class Response>
class ShareWork : public std::enable_shared_from_this<ShareWork<Request, Response>> {
 public:
  static void begin(Session& session, const Call& call, Request request, ShareRecords wish, std::string_view fault) {
    const auto work = std::make_shared<ShareWork>(session, call, std::move(request), std::move(wish));
    const Request& asked = work->request_;
    if (!asked.group_id || asked.group_id->empty())
      return work->refuse(ErrorCode::invalid_request, "the group has no name");
    work->group_ = session.access().open_group(Verb::read, asked.group_id->view());
    if (calls::RemoteCoordinators::are_needed(work->group_))
      work->remote_ = session.access().remote_coordinators().find_shard_of_group(work->group_.name);
    if (!work->group_.coordinator && !work->remote_) return work->refuse(work->group_.error, {});
    if (!asked.member_id || asked.member_id->empty()) fault = "the member has no id";
    if (is_too_much(asked)) fault = "the request names more partitions or records than a session may have";
    if (!fault.empty()) return work->refuse(ErrorCode::invalid_request, fault);
    if (!kFetches && asked.share_session_epoch == ShareRecords::kOpens)
      return work->refuse(ErrorCode::invalid_share_session_epoch, "a session must start with a fetch");
    in_slices(session, [work] { return work->step(); });
  }

  ShareWork(Session& session, const Call& call, Request request, ShareRecords wish)
      : session_(session), call_(call), request_(std::move(request)), wish_(std::move(wish)) {}

 private:
  static constexpr bool kFetches = std::is_same_v<Request, ShareFetchRequest>;

  Next step() {
    if (topic_ == request_.topics.size()) return ask_group(), Next{.more = false};
    const auto& topic = request_.topics[topic_];
    if (partition_ == 0) known_ = session_.access().open_topic(Verb::read, topic.topic_id);
    if (partition_ == topic.partitions.size()) return ++topic_, partition_ = 0, Next{};
    const auto& asked = topic.partitions[partition_++];
    const SharedKey key{topic.topic_id, asked.partition_index};
    const auto [place, is_new] = named_.try_emplace(key);
    // A coordinator on another node does not know the client's permissions.
    if (kFetches && request_.share_session_epoch != ShareRecords::kCloses && (!remote_ || known_))
      wish_.added.push_back(key);
    if (kFetches && !known_.partition(key.partition)) place->second.error = known_.error();
    if (asked.acknowledgement_batches.empty() && kFetches) return {};
    if (request_.share_session_epoch == ShareRecords::kOpens)
      return refuse(ErrorCode::invalid_request, "the first request of a session cannot acknowledge records"),
             Next{.more = false};
    auto verdicts = verdicts_of(asked.acknowledgement_batches, request_.is_renew_ack);
    if (!known_.partition(key.partition))
      place->second.verdicts_error = known_.error();
    else if (!verdicts || wish_.verdicts.erase(key) != 0 || place->second.verdicts_error != ErrorCode::none)
      place->second.verdicts_error = ErrorCode::invalid_request;
    else if (!verdicts->empty())
      wish_.verdicts[key] = std::move(*verdicts);
    return {};
  }

  void ask_group() {
    wish_.member = request_.member_id->str();
    wish_.epoch = request_.share_session_epoch;
    if (kFetches) wish_.refusal = session_.access().read_refusals();
    if (kFetches) session_.begin_share_fetch();
    group_id_ = request_.group_id->str();
    request_ = {};  // its names keep the whole block that it came in
    if (!wish_.verdicts.empty())
      wish_.wait_ms = std::min<decltype(wish_.wait_ms)>(wish_.wait_ms, kLongestWaitWithVerdictsMs);
    else if (wish_.wait_ms > 0)
      session_.set_patient(call_, named_.size() * kNamedShareBytes + 2 * group_.name.size());
    const auto answered = [self = this->shared_from_this()](RecordsShared shared) { self->answer(shared); };
    if (!remote_) return session_.ask_coordinator(group_, std::move(wish_), RecordsShared{}, answered);
    wish_.group = group_.name;
    session_.note_share_coordinator(*remote_);
    session_.access().remote_coordinators().share_records(&session_, *remote_, {session_.id(), std::move(wish_)},
                                                          answered);
  }

  /// A fetch waits as long as its client likes, and the group knows the rights of its beginning. What is withheld goes
  /// to others when its lock runs out.
  void withhold_forbidden(RecordsShared& shared) {
    Access& access = session_.access();
    if (!access.allow(Verb::read, {Kind::group, group_id_})) {
      shared.error = ErrorCode::group_authorization_failed;
      return shared.partitions.clear();
    }
    for (auto& [key, got] : shared.partitions) {
      if (got.batches.empty() || !access.open_topic(Verb::read, key.topic).is_denied()) continue;
      withhold(got, ErrorCode::topic_authorization_failed);
      // The client opens a new session, to which the topic is not added.
      if (remote_) shared.error = ErrorCode::share_session_not_found;
    }
  }

  /// What is acquired and does not come, a consumer reports as a gap, and nobody gets it any more.
  static void withhold(RecordsShared::Partition& got, ErrorCode error) {
    got.error = error;
    got.batches.clear();
    got.acquired.clear();
  }

  void answer(RecordsShared& shared) {
    if (kFetches) withhold_forbidden(shared);
    std::size_t bytes = 0;
    for (auto& [key, got] : shared.partitions) {
      for (const Bytes& batch : got.batches) bytes += batch.size();
      for (const AcquiredRun& run : got.acquired)
        session_.services().metrics.kafka_fetched += static_cast<std::uint64_t>(run.behind.value - run.first.value);
      RecordsShared::Partition& place = named_[key];
      if (got.verdicts_error == ErrorCode::none) got.verdicts_error = place.verdicts_error;
      if (got.error == ErrorCode::none) got.error = place.error;
      place = std::move(got);
    }
    if (kFetches) session_.end_share_fetch(bytes);
    // Clients do not know that a coordinator is asked. Without a session they begin anew.
    if (shared.error == ErrorCode::coordinator_not_available || shared.error == ErrorCode::not_coordinator ||
        shared.error == ErrorCode::coordinator_load_in_progress || shared.error == ErrorCode::group_id_not_found)
      return refuse(ErrorCode::share_session_not_found, "the group does not exist or is not ready");
    if (shared.error != ErrorCode::none) return refuse(shared.error, {});
    kFetches&& session_.services().delivery_hooks ? pass_hooks(shared.lock_ms) : respond(shared.lock_ms);
  }

  /// What they withhold is a gap to the consumer, which says so.
  void pass_hooks(std::int64_t lock_ms) {
    in_slices(session_,
              [this, self = this->shared_from_this(), lock_ms, at = named_.begin(),
               hooked = std::shared_ptr<HookedFetch>()]() mutable -> Next {
                if (at == named_.end()) return respond(lock_ms), Next{.more = false};
                if (!hooked && !at->second.batches.empty()) {
                  if (const OpenTopic topic = session_.access().open_topic(Verb::read, at->first.topic))
                    hooked = std::make_shared<HookedFetch>(session_, topic, at->second.batches, Offset(0), false);
                  else
                    withhold(at->second, topic.error());
                }
                if (Next next = hooked ? hooked->step() : Next{.more = false}; next.more) return next;
                if (hooked && std::exchange(hooked, nullptr)->is_shut())
                  return session_.disconnect("an extension is stopped"), Next{.more = false};
                ++at;
                return {};
              });
  }

  void respond(std::int64_t lock_ms) {
    const std::size_t things = named_.size();
    respond_with(session_, call_, things,
                 [places = std::move(named_), lock_ms]() mutable { return response_of(places, lock_ms); });
  }

  static Response response_of(std::map<SharedKey, RecordsShared::Partition>& places, std::int64_t lock_ms) {
    Response response;
    response.acquisition_lock_timeout_ms = static_cast<std::int32_t>(lock_ms);
    for (auto& [key, got] : places) {
      if (response.responses.empty() || response.responses.back().topic_id != key.topic)
        response.responses.push_back({key.topic, {}});
      auto& place = response.responses.back().partitions.emplace_back();
      place.partition_index = key.partition;
      place.error_code = kFetches ? got.error : got.verdicts_error;
      if constexpr (kFetches) {
        place.acknowledge_error_code = got.verdicts_error;
        place.records = Records(std::move(got.batches));
        for (const AcquiredRun& run : got.acquired)
          place.acquired_records.push_back(
              {run.first.value, run.behind.value - 1, static_cast<std::int16_t>(run.delivery)});
      }
    }
    return response;
  }

  void refuse(ErrorCode error, std::string_view reason) {
    Response response;
    response.error_code = error;
    if (!reason.empty()) response.error_message = Text(reason);
    session_.respond(call_, response);
  }

  Session& session_;
  const Call call_;
  Request request_;       ///< until the group is asked
  std::string group_id_;  ///< from then on
  ShareRecords wish_;
  OpenGroup group_;
  std::optional<ShardId> remote_;  ///< The shard of the group's coordinator, if that is reached by calls.
  OpenTopic known_;
  std::size_t topic_ = 0, partition_ = 0;
  std::map<SharedKey, RecordsShared::Partition> named_;
};

}  // namespace

void share_fetch(Session& session, const Call& call, ShareFetchRequest request) {
  // Before it acquires records, which would be passed over for good.
  if (const Hooks* hooks = session.services().delivery_hooks; hooks && hooks->withholds_all())
    return session.disconnect("an extension that must check each record is stopped");
  ShareRecords wish;
  std::string_view fault;
  wish.wanted = {request.max_records, std::min<std::int64_t>(request.max_bytes, session.most_fetched_bytes()),
                 request.share_acquire_mode == kExactNumber};
  wish.wait_ms = request.max_wait_ms;
  if (request.share_acquire_mode != kWholeBatches && request.share_acquire_mode != kExactNumber)
    fault = "unknown acquire mode";
  if (request.is_renew_ack && (request.max_records | request.max_bytes | request.min_bytes | request.max_wait_ms) != 0)
    fault = "a fetch that renews locks must not request records or wait";
  for (const auto& topic : request.forgotten_topics_data) {
    if (wish.forgotten.size() + topic.partitions.size() > ShareRecords::kMostPartitions) {
      fault = "the request forgets more partitions than a session may have";
      break;
    }
    for (const std::int32_t partition : topic.partitions) wish.forgotten.push_back({topic.topic_id, partition});
  }
  ShareWork<ShareFetchRequest, ShareFetchResponse>::begin(session, call, std::move(request), std::move(wish), fault);
}

void share_acknowledge(Session& session, const Call& call, ShareAcknowledgeRequest request) {
  ShareWork<ShareAcknowledgeRequest, ShareAcknowledgeResponse>::begin(session, call, std::move(request), {}, {});
}

}  // namespace braid::kafka
