// Braid, Apache-2.0.
//
// A producer names the group whose offsets its transaction is about to commit.
#pragma once

#include <cstdint>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct AddOffsetsToTxnRequest {
  static constexpr MessageInfo info{"AddOffsetsToTxnRequest", 25, {0, 4}, 3};

  Text transactional_id;
  std::int64_t producer_id = 0;
  std::int16_t producer_epoch = 0;
  Text group_id;

  template <class V>
  static void describe(V& v) {
    v(&AddOffsetsToTxnRequest::transactional_id, "transactional_id", since(0));
    v(&AddOffsetsToTxnRequest::producer_id, "producer_id", since(0));
    v(&AddOffsetsToTxnRequest::producer_epoch, "producer_epoch", since(0));
    v(&AddOffsetsToTxnRequest::group_id, "group_id", since(0));
  }
  friend bool operator==(const AddOffsetsToTxnRequest&, const AddOffsetsToTxnRequest&) = default;
};

struct AddOffsetsToTxnResponse {
  static constexpr MessageInfo info{"AddOffsetsToTxnResponse", 25, {0, 4}, 3};

  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::none;

  template <class V>
  static void describe(V& v) {
    v(&AddOffsetsToTxnResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&AddOffsetsToTxnResponse::error_code, "error_code", since(0));
  }
  friend bool operator==(const AddOffsetsToTxnResponse&, const AddOffsetsToTxnResponse&) = default;
};

}  // namespace braid::kafka
