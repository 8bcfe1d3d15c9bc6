// Braid, Apache-2.0.
//
// What a session has to know of a request before its handler has it, by its key alone: what it will take, whether it
// may be kept waiting, and which node it is for. Pure.
#pragma once

#include <cstddef>
#include <string_view>

#include "codecs/kafka/api_keys.hpp"

namespace braid::kafka {

/// An element of an array, its place in the answer and the question that is asked for it take many times the few bytes
/// that a client writes for it.
inline constexpr std::size_t kPerByteOfArrays = 16;

/// What a request takes while it is worked on. Payloads are slices of the received block.
inline std::size_t working_bytes(ApiKey key, std::size_t request_bytes) {
  switch (key) {
    case ApiKey::produce:
    case ApiKey::join_group:
    case ApiKey::sync_group:
      return request_bytes;
    case ApiKey::fetch:  // and its place in a session
      return request_bytes * 2 * kPerByteOfArrays;
    default:
      return request_bytes * kPerByteOfArrays;
  }
}

/// By which a client logs in and stays in its group: its heartbeats would wait behind a commit that is held back.
inline bool keeps_client_in(ApiKey key) {
  using enum ApiKey;
  return key == api_versions || key == sasl_handshake || key == sasl_authenticate || key == join_group ||
         key == sync_group || key == heartbeat || key == consumer_group_heartbeat || key == share_group_heartbeat ||
         key == streams_group_heartbeat || key == offset_commit;
}

/// Those that have NOT_LEADER_OR_FOLLOWER for an answer.
inline bool is_for_leader(ApiKey key) {
  using enum ApiKey;
  return key == produce || key == fetch || key == list_offsets || key == offset_for_leader_epoch ||
         key == delete_records || key == describe_producers;
}

/// What members of a group and transactional producers send. kafkajs and aiokafka look for another coordinator when
/// they are told to, not when a connection ends. OffsetFetch is the exception for librdkafka, which would pass the
/// error on to whoever asks for committed offsets.
inline bool is_for_coordinator(ApiKey key, std::string_view client_software) {
  using enum ApiKey;
  if (key == offset_fetch) return client_software != "librdkafka" && !client_software.starts_with("confluent-kafka");
  return key == join_group || key == sync_group || key == heartbeat || key == leave_group || key == offset_commit ||
         key == consumer_group_heartbeat || key == share_group_heartbeat || key == streams_group_heartbeat ||
         key == add_partitions_to_txn || key == add_offsets_to_txn || key == txn_offset_commit || key == end_txn;
}

}  // namespace braid::kafka
