// Braid, Apache-2.0.
//
// The handlers, one per request and file. Each begins with a decoded request and ends, now or later, with
// `session.respond(call, ...)`; what goes wrong with a topic or a partition is an error in that one's place of the
// answer and never spoils the others.
#pragma once

#include "actors/kafka/call.hpp"
#include "codecs/kafka/registry.hpp"

namespace braid::kafka {

class Session;

void produce(Session&, const Call&, ProduceRequest);
void fetch(Session&, const Call&, FetchRequest);
void list_offsets(Session&, const Call&, ListOffsetsRequest);
void metadata(Session&, const Call&, MetadataRequest);
void offset_commit(Session&, const Call&, OffsetCommitRequest);
void offset_fetch(Session&, const Call&, OffsetFetchRequest);
void find_coordinator(Session&, const Call&, FindCoordinatorRequest);
void join_group(Session&, const Call&, JoinGroupRequest);
void heartbeat(Session&, const Call&, HeartbeatRequest);
void leave_group(Session&, const Call&, LeaveGroupRequest);
void sync_group(Session&, const Call&, SyncGroupRequest);
void api_versions(Session&, const Call&, ApiVersionsRequest);
void create_topics(Session&, const Call&, CreateTopicsRequest);
void delete_topics(Session&, const Call&, DeleteTopicsRequest);
void delete_records(Session&, const Call&, DeleteRecordsRequest);
void offset_for_leader_epoch(Session&, const Call&, OffsetForLeaderEpochRequest);
void describe_log_dirs(Session&, const Call&, DescribeLogDirsRequest);
void describe_producers(Session&, const Call&, DescribeProducersRequest);
void init_producer_id(Session&, const Call&, InitProducerIdRequest);
void add_partitions_to_txn(Session&, const Call&, AddPartitionsToTxnRequest);
void add_offsets_to_txn(Session&, const Call&, AddOffsetsToTxnRequest);
void end_txn(Session&, const Call&, EndTxnRequest);
void write_txn_markers(Session&, const Call&, WriteTxnMarkersRequest);
void txn_offset_commit(Session&, const Call&, TxnOffsetCommitRequest);
void describe_transactions(Session&, const Call&, DescribeTransactionsRequest);
void list_transactions(Session&, const Call&, ListTransactionsRequest);
void consumer_group_heartbeat(Session&, const Call&, ConsumerGroupHeartbeatRequest);
void consumer_group_describe(Session&, const Call&, ConsumerGroupDescribeRequest);
void share_group_heartbeat(Session&, const Call&, ShareGroupHeartbeatRequest);
void share_group_describe(Session&, const Call&, ShareGroupDescribeRequest);
void share_fetch(Session&, const Call&, ShareFetchRequest);
void share_acknowledge(Session&, const Call&, ShareAcknowledgeRequest);
void describe_share_group_offsets(Session&, const Call&, DescribeShareGroupOffsetsRequest);
void alter_share_group_offsets(Session&, const Call&, AlterShareGroupOffsetsRequest);
void delete_share_group_offsets(Session&, const Call&, DeleteShareGroupOffsetsRequest);
void streams_group_heartbeat(Session&, const Call&, StreamsGroupHeartbeatRequest);
void streams_group_describe(Session&, const Call&, StreamsGroupDescribeRequest);
void describe_groups(Session&, const Call&, DescribeGroupsRequest);
void list_groups(Session&, const Call&, ListGroupsRequest);
void delete_groups(Session&, const Call&, DeleteGroupsRequest);
void offset_delete(Session&, const Call&, OffsetDeleteRequest);
void create_partitions(Session&, const Call&, CreatePartitionsRequest);
void describe_topic_partitions(Session&, const Call&, DescribeTopicPartitionsRequest);
void describe_cluster(Session&, const Call&, DescribeClusterRequest);
void elect_leaders(Session&, const Call&, ElectLeadersRequest);
void describe_configs(Session&, const Call&, DescribeConfigsRequest);
void alter_configs(Session&, const Call&, AlterConfigsRequest);
void incremental_alter_configs(Session&, const Call&, IncrementalAlterConfigsRequest);
void list_config_resources(Session&, const Call&, ListConfigResourcesRequest);
void alter_replica_log_dirs(Session&, const Call&, AlterReplicaLogDirsRequest);
void alter_partition_reassignments(Session&, const Call&, AlterPartitionReassignmentsRequest);
void describe_quorum(Session&, const Call&, DescribeQuorumRequest);
void unregister_broker(Session&, const Call&, UnregisterBrokerRequest);
void update_features(Session&, const Call&, UpdateFeaturesRequest);
void get_telemetry_subscriptions(Session&, const Call&, GetTelemetrySubscriptionsRequest);
void push_telemetry(Session&, const Call&, PushTelemetryRequest);
void describe_client_quotas(Session&, const Call&, DescribeClientQuotasRequest);
void alter_client_quotas(Session&, const Call&, AlterClientQuotasRequest);
void list_partition_reassignments(Session&, const Call&, ListPartitionReassignmentsRequest);
void alter_user_scram_credentials(Session&, const Call&, AlterUserScramCredentialsRequest);
void describe_user_scram_credentials(Session&, const Call&, DescribeUserScramCredentialsRequest);
void sasl_authenticate(Session&, const Call&, SaslAuthenticateRequest);
void delete_acls(Session&, const Call&, DeleteAclsRequest);
void create_acls(Session&, const Call&, CreateAclsRequest);
void describe_acls(Session&, const Call&, DescribeAclsRequest);
void sasl_handshake(Session&, const Call&, SaslHandshakeRequest);

}  // namespace braid::kafka
