// Braid, Apache-2.0.
//
// A client's metrics, as OpenTelemetry writes them (KIP-714).
#pragma once

#include <cstdint>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct PushTelemetryRequest {
  static constexpr MessageInfo info{"PushTelemetryRequest", 72, {0, 0}, 0};

  Uuid client_instance_id{};
  std::int32_t subscription_id = 0;
  bool terminating = false;
  std::int8_t compression_type = 0;
  Bytes metrics;

  template <class V>
  static void describe(V& v) {
    v(&PushTelemetryRequest::client_instance_id, "client_instance_id", since(0));
    v(&PushTelemetryRequest::subscription_id, "subscription_id", since(0));
    v(&PushTelemetryRequest::terminating, "terminating", since(0));
    v(&PushTelemetryRequest::compression_type, "compression_type", since(0));
    v(&PushTelemetryRequest::metrics, "metrics", since(0));
  }
  friend bool operator==(const PushTelemetryRequest&, const PushTelemetryRequest&) = default;
};

struct PushTelemetryResponse {
  static constexpr MessageInfo info{"PushTelemetryResponse", 72, {0, 0}, 0};

  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::none;

  template <class V>
  static void describe(V& v) {
    v(&PushTelemetryResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&PushTelemetryResponse::error_code, "error_code", since(0));
  }
  friend bool operator==(const PushTelemetryResponse&, const PushTelemetryResponse&) = default;
};

}  // namespace braid::kafka
