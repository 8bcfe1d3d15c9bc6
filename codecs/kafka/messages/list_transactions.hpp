// Braid, Apache-2.0.
//
// The transactional ids that a broker coordinates (KIP-664).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct ListTransactionsRequest {
  static constexpr MessageInfo info{"ListTransactionsRequest", 66, {0, 2}, 0};

  std::vector<Text> state_filters;
  std::vector<std::int64_t> producer_id_filters;
  std::int64_t duration_filter = -1;             ///< begun longer ago than so many milliseconds; -1: any
  std::optional<Text> transactional_id_pattern;  ///< in the syntax of RE2

  template <class V>
  static void describe(V& v) {
    v(&ListTransactionsRequest::state_filters, "state_filters", since(0));
    v(&ListTransactionsRequest::producer_id_filters, "producer_id_filters", since(0));
    v(&ListTransactionsRequest::duration_filter, "duration_filter", since(1));
    v(&ListTransactionsRequest::transactional_id_pattern, "transactional_id_pattern", since(2).nullable_since(2));
  }
  friend bool operator==(const ListTransactionsRequest&, const ListTransactionsRequest&) = default;
};

struct ListTransactionsResponse {
  static constexpr MessageInfo info{"ListTransactionsResponse", 66, {0, 2}, 0};

  struct Transaction {
    Text transactional_id;
    std::int64_t producer_id = 0;
    Text transaction_state;

    template <class V>
    static void describe(V& v) {
      v(&Transaction::transactional_id, "transactional_id", since(0));
      v(&Transaction::producer_id, "producer_id", since(0));
      v(&Transaction::transaction_state, "transaction_state", since(0));
    }
    friend bool operator==(const Transaction&, const Transaction&) = default;
  };

  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::none;
  std::vector<Text> unknown_state_filters;
  std::vector<Transaction> transaction_states;

  template <class V>
  static void describe(V& v) {
    v(&ListTransactionsResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&ListTransactionsResponse::error_code, "error_code", since(0));
    v(&ListTransactionsResponse::unknown_state_filters, "unknown_state_filters", since(0));
    v(&ListTransactionsResponse::transaction_states, "transaction_states", since(0));
  }
  friend bool operator==(const ListTransactionsResponse&, const ListTransactionsResponse&) = default;
};

}  // namespace braid::kafka
