// Braid, Apache-2.0.
//
// A producer names the partitions that its transaction is about to write to. From version 4 on it is what one broker of
// Kafka asks another.
#pragma once

#include <cstdint>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct AddPartitionsToTxnRequest {
  static constexpr MessageInfo info{"AddPartitionsToTxnRequest", 24, {0, 5}, 3};

  struct Topic {
    Text name;
    std::vector<std::int32_t> partitions;

    template <class V>
    static void describe(V& v) {
      v(&Topic::name, "name", since(0));
      v(&Topic::partitions, "partitions", since(0));
    }
    friend bool operator==(const Topic&, const Topic&) = default;
  };
  struct Transaction {
    Text transactional_id;
    std::int64_t producer_id = 0;
    std::int16_t producer_epoch = 0;
    bool verify_only = false;
    std::vector<Topic> topics;

    template <class V>
    static void describe(V& v) {
      v(&Transaction::transactional_id, "transactional_id", since(4));
      v(&Transaction::producer_id, "producer_id", since(4));
      v(&Transaction::producer_epoch, "producer_epoch", since(4));
      v(&Transaction::verify_only, "verify_only", since(4));
      v(&Transaction::topics, "topics", since(4));
    }
    friend bool operator==(const Transaction&, const Transaction&) = default;
  };

  std::vector<Transaction> transactions;
  Text v3_and_below_transactional_id;
  std::int64_t v3_and_below_producer_id = 0;
  std::int16_t v3_and_below_producer_epoch = 0;
  std::vector<Topic> v3_and_below_topics;

  template <class V>
  static void describe(V& v) {
    v(&AddPartitionsToTxnRequest::transactions, "transactions", since(4));
    v(&AddPartitionsToTxnRequest::v3_and_below_transactional_id, "v3_and_below_transactional_id", between(0, 3));
    v(&AddPartitionsToTxnRequest::v3_and_below_producer_id, "v3_and_below_producer_id", between(0, 3));
    v(&AddPartitionsToTxnRequest::v3_and_below_producer_epoch, "v3_and_below_producer_epoch", between(0, 3));
    v(&AddPartitionsToTxnRequest::v3_and_below_topics, "v3_and_below_topics", between(0, 3));
  }
  friend bool operator==(const AddPartitionsToTxnRequest&, const AddPartitionsToTxnRequest&) = default;
};

struct AddPartitionsToTxnResponse {
  static constexpr MessageInfo info{"AddPartitionsToTxnResponse", 24, {0, 5}, 3};

  struct Partition {
    std::int32_t partition_index = 0;
    ErrorCode partition_error_code = ErrorCode::none;

    template <class V>
    static void describe(V& v) {
      v(&Partition::partition_index, "partition_index", since(0));
      v(&Partition::partition_error_code, "partition_error_code", since(0));
    }
    friend bool operator==(const Partition&, const Partition&) = default;
  };
  struct Topic {
    Text name;
    std::vector<Partition> results_by_partition;

    template <class V>
    static void describe(V& v) {
      v(&Topic::name, "name", since(0));
      v(&Topic::results_by_partition, "results_by_partition", since(0));
    }
    friend bool operator==(const Topic&, const Topic&) = default;
  };
  struct Transaction {
    Text transactional_id;
    std::vector<Topic> topic_results;

    template <class V>
    static void describe(V& v) {
      v(&Transaction::transactional_id, "transactional_id", since(4));
      v(&Transaction::topic_results, "topic_results", since(4));
    }
    friend bool operator==(const Transaction&, const Transaction&) = default;
  };

  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::none;
  std::vector<Transaction> results_by_transaction;
  std::vector<Topic> results_by_topic_v3_and_below;

  template <class V>
  static void describe(V& v) {
    v(&AddPartitionsToTxnResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&AddPartitionsToTxnResponse::error_code, "error_code", since(4).ignorable());
    v(&AddPartitionsToTxnResponse::results_by_transaction, "results_by_transaction", since(4));
    v(&AddPartitionsToTxnResponse::results_by_topic_v3_and_below, "results_by_topic_v3_and_below", between(0, 3));
  }
  friend bool operator==(const AddPartitionsToTxnResponse&, const AddPartitionsToTxnResponse&) = default;
};

}  // namespace braid::kafka
