// Braid, Apache-2.0.
//
// Adds rules; each succeeds or fails alone.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct CreateAclsRequest {
  static constexpr MessageInfo info{"CreateAclsRequest", 30, {1, 3}, 2};

  struct Creation {
    std::int8_t resource_type = 0;
    Text resource_name;
    std::int8_t resource_pattern_type = 3;
    Text principal;
    Text host;
    std::int8_t operation = 0;
    std::int8_t permission_type = 0;

    template <class V>
    static void describe(V& v) {
      v(&Creation::resource_type, "resource_type", since(0));
      v(&Creation::resource_name, "resource_name", since(0));
      v(&Creation::resource_pattern_type, "resource_pattern_type", since(1));
      v(&Creation::principal, "principal", since(0));
      v(&Creation::host, "host", since(0));
      v(&Creation::operation, "operation", since(0));
      v(&Creation::permission_type, "permission_type", since(0));
    }
    friend bool operator==(const Creation&, const Creation&) = default;
  };

  std::vector<Creation> creations;

  template <class V>
  static void describe(V& v) {
    v(&CreateAclsRequest::creations, "creations", since(0));
  }
  friend bool operator==(const CreateAclsRequest&, const CreateAclsRequest&) = default;
};

struct CreateAclsResponse {
  static constexpr MessageInfo info{"CreateAclsResponse", 30, {1, 3}, 2};

  struct Result {
    ErrorCode error_code = ErrorCode::none;
    std::optional<Text> error_message;

    template <class V>
    static void describe(V& v) {
      v(&Result::error_code, "error_code", since(0));
      v(&Result::error_message, "error_message", since(0).nullable_since(0));
    }
    friend bool operator==(const Result&, const Result&) = default;
  };

  std::int32_t throttle_time_ms = 0;
  std::vector<Result> results;

  template <class V>
  static void describe(V& v) {
    v(&CreateAclsResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&CreateAclsResponse::results, "results", since(0));
  }
  friend bool operator==(const CreateAclsResponse&, const CreateAclsResponse&) = default;
};

}  // namespace braid::kafka
