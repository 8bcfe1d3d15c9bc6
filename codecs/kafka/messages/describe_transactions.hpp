// Braid, Apache-2.0.
//
// What the coordinator knows of some transactional ids (KIP-664).
#pragma once

#include <cstdint>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct DescribeTransactionsRequest {
  static constexpr MessageInfo info{"DescribeTransactionsRequest", 65, {0, 0}, 0};

  std::vector<Text> transactional_ids;

  template <class V>
  static void describe(V& v) {
    v(&DescribeTransactionsRequest::transactional_ids, "transactional_ids", since(0));
  }
  friend bool operator==(const DescribeTransactionsRequest&, const DescribeTransactionsRequest&) = default;
};

struct DescribeTransactionsResponse {
  static constexpr MessageInfo info{"DescribeTransactionsResponse", 65, {0, 0}, 0};

  struct Topic {
    Text topic;
    std::vector<std::int32_t> partitions;

    template <class V>
    static void describe(V& v) {
      v(&Topic::topic, "topic", since(0));
      v(&Topic::partitions, "partitions", since(0));
    }
    friend bool operator==(const Topic&, const Topic&) = default;
  };
  struct Transaction {
    ErrorCode error_code = ErrorCode::none;
    Text transactional_id;
    Text transaction_state;
    std::int32_t transaction_timeout_ms = 0;
    std::int64_t transaction_start_time_ms = 0;  ///< -1 when none has begun
    std::int64_t producer_id = 0;
    std::int16_t producer_epoch = 0;
    std::vector<Topic> topics;

    template <class V>
    static void describe(V& v) {
      v(&Transaction::error_code, "error_code", since(0));
      v(&Transaction::transactional_id, "transactional_id", since(0));
      v(&Transaction::transaction_state, "transaction_state", since(0));
      v(&Transaction::transaction_timeout_ms, "transaction_timeout_ms", since(0));
      v(&Transaction::transaction_start_time_ms, "transaction_start_time_ms", since(0));
      v(&Transaction::producer_id, "producer_id", since(0));
      v(&Transaction::producer_epoch, "producer_epoch", since(0));
      v(&Transaction::topics, "topics", since(0));
    }
    friend bool operator==(const Transaction&, const Transaction&) = default;
  };

  std::int32_t throttle_time_ms = 0;
  std::vector<Transaction> transaction_states;

  template <class V>
  static void describe(V& v) {
    v(&DescribeTransactionsResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&DescribeTransactionsResponse::transaction_states, "transaction_states", since(0));
  }
  friend bool operator==(const DescribeTransactionsResponse&, const DescribeTransactionsResponse&) = default;
};

}  // namespace braid::kafka
