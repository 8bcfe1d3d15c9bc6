// Braid, Apache-2.0.
//
// A client asks which of its metrics the cluster wants, and how often (KIP-714).
#pragma once

#include <cstdint>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct GetTelemetrySubscriptionsRequest {
  static constexpr MessageInfo info{"GetTelemetrySubscriptionsRequest", 71, {0, 0}, 0};

  Uuid client_instance_id{};

  template <class V>
  static void describe(V& v) {
    v(&GetTelemetrySubscriptionsRequest::client_instance_id, "client_instance_id", since(0));
  }
  friend bool operator==(const GetTelemetrySubscriptionsRequest&, const GetTelemetrySubscriptionsRequest&) = default;
};

struct GetTelemetrySubscriptionsResponse {
  static constexpr MessageInfo info{"GetTelemetrySubscriptionsResponse", 71, {0, 0}, 0};

  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::none;
  Uuid client_instance_id{};
  std::int32_t subscription_id = 0;
  std::vector<std::int8_t> accepted_compression_types;
  std::int32_t push_interval_ms = 0;
  std::int32_t telemetry_max_bytes = 0;
  bool delta_temporality = false;
  std::vector<Text> requested_metrics;

  template <class V>
  static void describe(V& v) {
    v(&GetTelemetrySubscriptionsResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&GetTelemetrySubscriptionsResponse::error_code, "error_code", since(0));
    v(&GetTelemetrySubscriptionsResponse::client_instance_id, "client_instance_id", since(0));
    v(&GetTelemetrySubscriptionsResponse::subscription_id, "subscription_id", since(0));
    v(&GetTelemetrySubscriptionsResponse::accepted_compression_types, "accepted_compression_types", since(0));
    v(&GetTelemetrySubscriptionsResponse::push_interval_ms, "push_interval_ms", since(0));
    v(&GetTelemetrySubscriptionsResponse::telemetry_max_bytes, "telemetry_max_bytes", since(0));
    v(&GetTelemetrySubscriptionsResponse::delta_temporality, "delta_temporality", since(0));
    v(&GetTelemetrySubscriptionsResponse::requested_metrics, "requested_metrics", since(0));
  }
  friend bool operator==(const GetTelemetrySubscriptionsResponse&, const GetTelemetrySubscriptionsResponse&) = default;
};

}  // namespace braid::kafka
