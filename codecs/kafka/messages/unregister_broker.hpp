// Braid, Apache-2.0.
//
// A broker that is gone leaves the cluster (KIP-631).
#pragma once

#include <cstdint>
#include <optional>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct UnregisterBrokerRequest {
  static constexpr MessageInfo info{"UnregisterBrokerRequest", 64, {0, 0}, 0};

  std::int32_t broker_id = 0;

  template <class V>
  static void describe(V& v) {
    v(&UnregisterBrokerRequest::broker_id, "broker_id", since(0));
  }
  friend bool operator==(const UnregisterBrokerRequest&, const UnregisterBrokerRequest&) = default;
};

struct UnregisterBrokerResponse {
  static constexpr MessageInfo info{"UnregisterBrokerResponse", 64, {0, 0}, 0};

  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::none;
  std::optional<Text> error_message = Text();

  template <class V>
  static void describe(V& v) {
    v(&UnregisterBrokerResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&UnregisterBrokerResponse::error_code, "error_code", since(0));
    v(&UnregisterBrokerResponse::error_message, "error_message", since(0).nullable_since(0));
  }
  friend bool operator==(const UnregisterBrokerResponse&, const UnregisterBrokerResponse&) = default;
};

}  // namespace braid::kafka
