// Braid, Apache-2.0.
//
// Commits or aborts a transaction. From version 5 on each end begins a new epoch, which the answer tells (KIP-890).
#pragma once

#include <cstdint>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct EndTxnRequest {
  static constexpr MessageInfo info{"EndTxnRequest", 26, {0, 5}, 3};

  Text transactional_id;
  std::int64_t producer_id = 0;
  std::int16_t producer_epoch = 0;
  bool committed = false;  ///< else it is aborted

  template <class V>
  static void describe(V& v) {
    v(&EndTxnRequest::transactional_id, "transactional_id", since(0));
    v(&EndTxnRequest::producer_id, "producer_id", since(0));
    v(&EndTxnRequest::producer_epoch, "producer_epoch", since(0));
    v(&EndTxnRequest::committed, "committed", since(0));
  }
  friend bool operator==(const EndTxnRequest&, const EndTxnRequest&) = default;
};

struct EndTxnResponse {
  static constexpr MessageInfo info{"EndTxnResponse", 26, {0, 5}, 3};

  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::none;
  std::int64_t producer_id = -1;
  std::int16_t producer_epoch = -1;

  template <class V>
  static void describe(V& v) {
    v(&EndTxnResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&EndTxnResponse::error_code, "error_code", since(0));
    v(&EndTxnResponse::producer_id, "producer_id", since(5).ignorable());
    v(&EndTxnResponse::producer_epoch, "producer_epoch", since(5).ignorable());
  }
  friend bool operator==(const EndTxnResponse&, const EndTxnResponse&) = default;
};

}  // namespace braid::kafka
