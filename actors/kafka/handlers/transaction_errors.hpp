// Braid, Apache-2.0.
//
// A coordinator of transactions answers with the newest of Kafka's errors. Older versions of a request have older ones
// for the same, and a client takes one that it does not know for fatal.
#pragma once

#include "actors/kafka/call.hpp"
#include "codecs/kafka/errors.hpp"

namespace braid::kafka {

inline ErrorCode transaction_error(const Call& call, ErrorCode error) {
  using enum ErrorCode;
  const bool is_produce = call.key == ApiKey::produce;
  // Produce and TxnOffsetCommit have never had the first: their producer finds out at its next request.
  if (error == producer_fenced && (is_produce || call.key == ApiKey::txn_offset_commit ||
                                   call.version < (call.key == ApiKey::init_producer_id ? 4 : 2)))
    return invalid_producer_epoch;
  if (error == transaction_abortable && call.version < (is_produce ? 11 : 4)) return invalid_txn_state;
  const bool will_pass = error == concurrent_transactions || error == coordinator_load_in_progress ||
                         error == coordinator_not_available || error == not_coordinator;
  if (will_pass && is_produce) return not_enough_replicas;  // which every client tries again
  if (will_pass && call.key == ApiKey::txn_offset_commit) return coordinator_load_in_progress;
  return error;
}

}  // namespace braid::kafka
