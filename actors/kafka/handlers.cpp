// Braid, Apache-2.0.
#include "actors/kafka/handlers.hpp"

#include <algorithm>
#include <array>

#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/old_news.hpp"
#include "actors/kafka/request_parts.hpp"

namespace braid::kafka {

namespace {

template <class Request>
constexpr std::size_t max_decoded_on_loop = 128u << 10;
template <MayRepeat Request>
constexpr std::size_t max_decoded_on_loop<Request> = 16u << 10;

/// Makes a Handler of a function that takes the decoded request. All handlers go the same way: decode (here), work,
/// respond.
template <class Request, void (*Work)(Session&, const Call&, Request)>
Outcome<DecodeError> decode_and(Session& session, const Call& call, Bytes body) {
  if (body.size() > max_decoded_on_loop<Request>) {
    decode_elsewhere<Request, Work>(session, call, std::move(body));
    return ok;
  }
  auto request = decode_without_repeats<Request>(std::move(body), call.version);
  if (!request) return Unexpected{request.error()};
  Work(session, call, *std::move(request));
  return ok;
}

/// A Produce of a megabyte may have one record, or 150,000 partitions. The former must not wait for another thread. So
/// what clients send unless they are told to send more is tried here, and given up before a long array is made.
Outcome<DecodeError> decode_and_produce(Session& session, const Call& call, Bytes body) {
  constexpr std::size_t most_bytes = 1200u << 10;
  constexpr DecodeLimits some_thousand_elements{.array_memory_bytes = 512u << 10};
  if (body.size() <= most_bytes) {
    auto request = decode<ProduceRequest>(body, call.version, some_thousand_elements);
    if (!request && request.error().code != DecodeError::Code::too_much_memory) return Unexpected{request.error()};
    if (request && !LongNames::are_too_much(*request)) {
      produce(session, call, *std::move(request));
      return ok;
    }
  }
  decode_elsewhere<ProduceRequest, produce>(session, call, std::move(body));
  return ok;
}

template <class Request, void (*Work)(Session&, const Call&, Request)>
constexpr ServedApi serve(std::int16_t first, std::int16_t last) {
  return {static_cast<ApiKey>(Request::info.key), {first, last}, first, &decode_and<Request, Work>};
}

/// A leader is gone, or none is assigned yet, and the next one is about to serve.
bool is_leader_changing(const Session& session) {
  const auto status = session.access().member_status();
  if (!status || session.draining() || (session.takes_old_news() && !status->reaches_majority())) return false;
  if (!session.services().loans->of(cluster::kServiceShard).has_leader()) return true;
  return std::ranges::any_of(status->reached_at_ms, [&](const auto& reached) {
    const auto& [node, at_ms] = reached;
    return !status->is_in_reach(node) && session.services().loop.now_ms() < at_ms + kChangeOfLeaderMs &&
           session.services().loans->count_of(node) > 0;
  });
}

void await_leader(Session& session, std::int64_t until_ms, std::function<void()> then) {
  if (session.loop().now_ms() >= until_ms || !is_leader_changing(session)) {
    then();
    return session.release_requests();
  }
  session.wait_until([&session] { return !is_leader_changing(session); },
                     [&session, until_ms, then] { await_leader(session, until_ms, then); },
                     until_ms - session.loop().now_ms());
}

/// For a request whose answer names the leader. Told one that is gone, librdkafka asks again only after a second, and
/// kafkajs spends one of its five tries.
template <class Request, void (*Work)(Session&, const Call&, Request)>
void when_led(Session& session, const Call& call, Request request) {
  const auto answer = [&session, call](Request asked) {
    if (may_be_out_of_date(session) && !needs_any_coordinator(session, call.key, call.version))
      return session.disconnect("this node's catalog may be out of date");
    Work(session, call, std::move(asked));
  };
  if (!is_leader_changing(session) || needs_any_coordinator(session, call.key, call.version))
    return answer(std::move(request));
  session.hold_requests();
  await_leader(session, session.loop().now_ms() + kChangeOfLeaderMs,
               [answer, held = std::make_shared<Request>(std::move(request))] { answer(std::move(*held)); });
}

/// For a request that must find what was created through another node.
template <class Request, void (*Work)(Session&, const Call&, Request)>
void caught_up(Session& session, const Call& call, Request request) {
  if (!session.access().can_catch_up()) return Work(session, call, std::move(request));
  session.access().catch_up(session.guard_answer(
      [&session, call, request = std::move(request)]() mutable { Work(session, call, std::move(request)); }));
}

/// For a request that changes the catalog. A node that was away goes by the users and rules of before, and what it
/// proposes is committed when it is back: an administrator who was deleted meanwhile could make another.
template <class Request, void (*Work)(Session&, const Call&, Request)>
void with_confirmed_rights(Session& session, const Call& call, Request request) {
  if (session.access().is_unlimited() || !session.access().member_status())
    return Work(session, call, std::move(request));
  session.hold_requests();
  const auto held = std::make_shared<Request>(std::move(request));
  session.access().confirm_rights(session.guard([&session, call, held](const cluster::MemberAnswer& answer) {
    if (session.is_ended()) return;
    if (answer.error != Errc::none)
      return session.disconnect("cannot verify the client's permissions without a metadata quorum");
    Work(session, call, std::move(*held));
    session.release_requests();
  }));
}

template <class Request, void (*Work)(Session&, const Call&, Request)>
constexpr ServedApi serve_change(std::int16_t first, std::int16_t last) {
  return serve<Request, with_confirmed_rights<Request, Work>>(first, last);
}

// Produce is advertised from version 0, as Kafka 4 does: librdkafka before 2.11 takes a broker without it for one that
// knows no compression and sends everything uncompressed, silently (KAFKA-18659). InitProducerId 6 is not stable yet.
constexpr std::array kServed = {
    ServedApi{ApiKey::produce, {3, 13}, 0, &decode_and_produce},
    serve<FetchRequest, fetch>(4, 18),
    serve<ListOffsetsRequest, list_offsets>(1, 11),
    serve<MetadataRequest, caught_up<MetadataRequest, when_led<MetadataRequest, metadata>>>(0, 13),
    serve<OffsetCommitRequest, offset_commit>(1, 10),
    serve<OffsetFetchRequest, in_parts<&OffsetFetchRequest::groups, &OffsetFetchResponse::groups, offset_fetch>>(1, 10),
    serve<FindCoordinatorRequest,
          when_led<FindCoordinatorRequest, in_parts<&FindCoordinatorRequest::coordinator_keys,
                                                    &FindCoordinatorResponse::coordinators, find_coordinator>>>(0, 6),
    serve<JoinGroupRequest, join_group>(0, 9),
    serve<HeartbeatRequest, heartbeat>(0, 4),
    serve<LeaveGroupRequest, in_parts<&LeaveGroupRequest::members, &LeaveGroupResponse::members, leave_group>>(0, 5),
    serve<SyncGroupRequest, sync_group>(0, 5),
    serve<DescribeGroupsRequest,
          in_parts<&DescribeGroupsRequest::groups, &DescribeGroupsResponse::groups, describe_groups>>(0, 6),
    serve<ListGroupsRequest, list_groups>(0, 5),
    serve<SaslHandshakeRequest, sasl_handshake>(0, 1),
    serve<ApiVersionsRequest, api_versions>(0, 4),
    serve_change<CreateTopicsRequest, create_topics>(2, 7),
    serve_change<
        DeleteTopicsRequest,
        in_parts<&DeleteTopicsRequest::topics, &DeleteTopicsResponse::responses,
                 in_parts<&DeleteTopicsRequest::topic_names, &DeleteTopicsResponse::responses, delete_topics>>>(1, 6),
    serve<DeleteRecordsRequest, delete_records>(0, 2),
    serve<InitProducerIdRequest, init_producer_id>(0, 5),
    serve<OffsetForLeaderEpochRequest, offset_for_leader_epoch>(2, 4),
    serve<AddPartitionsToTxnRequest, add_partitions_to_txn>(0, 5),
    serve<AddOffsetsToTxnRequest, add_offsets_to_txn>(0, 4),
    serve<EndTxnRequest, end_txn>(0, 5),
    serve<WriteTxnMarkersRequest, write_txn_markers>(1, 2),
    serve<TxnOffsetCommitRequest, txn_offset_commit>(0, 5),
    serve<DescribeAclsRequest, describe_acls>(1, 3),
    serve_change<CreateAclsRequest, create_acls>(1, 3),
    serve_change<DeleteAclsRequest, delete_acls>(1, 3),
    serve<DescribeConfigsRequest,
          in_parts<&DescribeConfigsRequest::resources, &DescribeConfigsResponse::results, describe_configs>>(1, 4),
    serve_change<AlterConfigsRequest,
                 in_parts<&AlterConfigsRequest::resources, &AlterConfigsResponse::responses, alter_configs>>(0, 2),
    serve<AlterReplicaLogDirsRequest, alter_replica_log_dirs>(1, 2),
    serve<DescribeLogDirsRequest, describe_log_dirs>(1, 5),
    serve<SaslAuthenticateRequest, sasl_authenticate>(0, 2),
    serve_change<CreatePartitionsRequest,
                 in_parts<&CreatePartitionsRequest::topics, &CreatePartitionsResponse::results, create_partitions>>(0,
                                                                                                                    3),
    serve<DeleteGroupsRequest,
          in_parts<&DeleteGroupsRequest::groups_names, &DeleteGroupsResponse::results, delete_groups>>(0, 2),
    serve_change<ElectLeadersRequest, elect_leaders>(0, 2),
    serve_change<IncrementalAlterConfigsRequest,
                 in_parts<&IncrementalAlterConfigsRequest::resources, &IncrementalAlterConfigsResponse::responses,
                          incremental_alter_configs>>(0, 1),
    serve_change<AlterPartitionReassignmentsRequest, alter_partition_reassignments>(0, 1),
    serve<ListPartitionReassignmentsRequest, list_partition_reassignments>(0, 0),
    serve<OffsetDeleteRequest, in_parts<&OffsetDeleteRequest::topics, &OffsetDeleteResponse::topics, offset_delete>>(0,
                                                                                                                     0),
    serve<DescribeClientQuotasRequest, describe_client_quotas>(0, 1),
    serve_change<AlterClientQuotasRequest, alter_client_quotas>(0, 1),
    serve<DescribeUserScramCredentialsRequest, describe_user_scram_credentials>(0, 0),
    serve_change<AlterUserScramCredentialsRequest, alter_user_scram_credentials>(0, 0),
    serve<DescribeQuorumRequest, describe_quorum>(0, 2),
    serve<UpdateFeaturesRequest, update_features>(0, 2),
    serve<DescribeClusterRequest, describe_cluster>(0, 2),
    serve<DescribeProducersRequest, describe_producers>(0, 0),
    serve_change<UnregisterBrokerRequest, unregister_broker>(0, 0),
    serve<DescribeTransactionsRequest,
          in_parts<&DescribeTransactionsRequest::transactional_ids, &DescribeTransactionsResponse::transaction_states,
                   describe_transactions>>(0, 0),
    serve<ListTransactionsRequest, list_transactions>(0, 2),
    serve<ConsumerGroupHeartbeatRequest, consumer_group_heartbeat>(0, 1),
    serve<ConsumerGroupDescribeRequest, in_parts<&ConsumerGroupDescribeRequest::group_ids,
                                                 &ConsumerGroupDescribeResponse::groups, consumer_group_describe>>(0,
                                                                                                                   1),
    serve<GetTelemetrySubscriptionsRequest, get_telemetry_subscriptions>(0, 0),
    serve<PushTelemetryRequest, push_telemetry>(0, 0),
    serve<ListConfigResourcesRequest, list_config_resources>(0, 1),
    serve<DescribeTopicPartitionsRequest, caught_up<DescribeTopicPartitionsRequest, describe_topic_partitions>>(0, 0),
    serve<ShareGroupHeartbeatRequest, share_group_heartbeat>(1, 1),
    serve<ShareGroupDescribeRequest,
          in_parts<&ShareGroupDescribeRequest::group_ids, &ShareGroupDescribeResponse::groups, share_group_describe>>(
        1, 1),
    serve<ShareFetchRequest, share_fetch>(1, 2),
    serve<ShareAcknowledgeRequest, share_acknowledge>(1, 2),
    serve<StreamsGroupHeartbeatRequest, streams_group_heartbeat>(0, 0),
    serve<StreamsGroupDescribeRequest, streams_group_describe>(0, 0),
    serve<DescribeShareGroupOffsetsRequest, describe_share_group_offsets>(0, 1),
    serve<AlterShareGroupOffsetsRequest, alter_share_group_offsets>(0, 0),
    serve<DeleteShareGroupOffsetsRequest,
          in_parts<&DeleteShareGroupOffsetsRequest::topics, &DeleteShareGroupOffsetsResponse::responses,
                   delete_share_group_offsets>>(0, 0),
};

static_assert(std::is_sorted(kServed.begin(), kServed.end(),
                             [](const ServedApi& a, const ServedApi& b) { return a.key < b.key; }));

}  // namespace

std::span<const ServedApi> served_apis() {
  return kServed;
}

const ServedApi* find_served(ApiKey key) {
  const auto found = std::lower_bound(kServed.begin(), kServed.end(), key,
                                      [](const ServedApi& served, ApiKey wanted) { return served.key < wanted; });
  return found == kServed.end() || found->key != key ? nullptr : &*found;
}

}  // namespace braid::kafka
