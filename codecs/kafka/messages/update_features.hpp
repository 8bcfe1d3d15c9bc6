// Braid, Apache-2.0.
//
// Puts other levels of features in force for the whole cluster (KIP-584).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct UpdateFeaturesRequest {
  static constexpr MessageInfo info{"UpdateFeaturesRequest", 57, {0, 2}, 0};

  struct Update {
    Text feature;
    std::int16_t max_version_level = 0;
    bool allow_downgrade = false;
    std::int8_t upgrade_type = 1;

    template <class V>
    static void describe(V& v) {
      v(&Update::feature, "feature", since(0));
      v(&Update::max_version_level, "max_version_level", since(0));
      v(&Update::allow_downgrade, "allow_downgrade", between(0, 0));
      v(&Update::upgrade_type, "upgrade_type", since(1));
    }
    friend bool operator==(const Update&, const Update&) = default;
  };

  std::int32_t timeout_ms = 60000;
  std::vector<Update> feature_updates;
  bool validate_only = false;

  template <class V>
  static void describe(V& v) {
    v(&UpdateFeaturesRequest::timeout_ms, "timeout_ms", since(0));
    v(&UpdateFeaturesRequest::feature_updates, "feature_updates", since(0));
    v(&UpdateFeaturesRequest::validate_only, "validate_only", since(1));
  }
  friend bool operator==(const UpdateFeaturesRequest&, const UpdateFeaturesRequest&) = default;
};

struct UpdateFeaturesResponse {
  static constexpr MessageInfo info{"UpdateFeaturesResponse", 57, {0, 2}, 0};

  struct Result {
    Text feature;
    ErrorCode error_code = ErrorCode::none;
    std::optional<Text> error_message;

    template <class V>
    static void describe(V& v) {
      v(&Result::feature, "feature", since(0));
      v(&Result::error_code, "error_code", since(0));
      v(&Result::error_message, "error_message", since(0).nullable_since(0));
    }
    friend bool operator==(const Result&, const Result&) = default;
  };

  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::none;
  std::optional<Text> error_message;
  std::vector<Result> results;

  template <class V>
  static void describe(V& v) {
    v(&UpdateFeaturesResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&UpdateFeaturesResponse::error_code, "error_code", since(0));
    v(&UpdateFeaturesResponse::error_message, "error_message", since(0).nullable_since(0));
    v(&UpdateFeaturesResponse::results, "results", between(0, 1).ignorable());
  }
  friend bool operator==(const UpdateFeaturesResponse&, const UpdateFeaturesResponse&) = default;
};

}  // namespace braid::kafka
