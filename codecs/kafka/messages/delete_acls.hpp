// Braid, Apache-2.0.
//
// Removes the rules that filters match, and names them.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct DeleteAclsRequest {
  static constexpr MessageInfo info{"DeleteAclsRequest", 31, {1, 3}, 2};

  struct Filter {
    std::int8_t resource_type_filter = 0;
    std::optional<Text> resource_name_filter{std::in_place};
    std::int8_t pattern_type_filter = 3;
    std::optional<Text> principal_filter{std::in_place};
    std::optional<Text> host_filter{std::in_place};
    std::int8_t operation = 0;
    std::int8_t permission_type = 0;

    template <class V>
    static void describe(V& v) {
      v(&Filter::resource_type_filter, "resource_type_filter", since(0));
      v(&Filter::resource_name_filter, "resource_name_filter", since(0).nullable_since(0));
      v(&Filter::pattern_type_filter, "pattern_type_filter", since(1));
      v(&Filter::principal_filter, "principal_filter", since(0).nullable_since(0));
      v(&Filter::host_filter, "host_filter", since(0).nullable_since(0));
      v(&Filter::operation, "operation", since(0));
      v(&Filter::permission_type, "permission_type", since(0));
    }
    friend bool operator==(const Filter&, const Filter&) = default;
  };

  std::vector<Filter> filters;

  template <class V>
  static void describe(V& v) {
    v(&DeleteAclsRequest::filters, "filters", since(0));
  }
  friend bool operator==(const DeleteAclsRequest&, const DeleteAclsRequest&) = default;
};

struct DeleteAclsResponse {
  static constexpr MessageInfo info{"DeleteAclsResponse", 31, {1, 3}, 2};

  struct Acl {
    ErrorCode error_code = ErrorCode::none;
    std::optional<Text> error_message;
    std::int8_t resource_type = 0;
    Text resource_name;
    std::int8_t pattern_type = 3;
    Text principal;
    Text host;
    std::int8_t operation = 0;
    std::int8_t permission_type = 0;

    template <class V>
    static void describe(V& v) {
      v(&Acl::error_code, "error_code", since(0));
      v(&Acl::error_message, "error_message", since(0).nullable_since(0));
      v(&Acl::resource_type, "resource_type", since(0));
      v(&Acl::resource_name, "resource_name", since(0));
      v(&Acl::pattern_type, "pattern_type", since(1));
      v(&Acl::principal, "principal", since(0));
      v(&Acl::host, "host", since(0));
      v(&Acl::operation, "operation", since(0));
      v(&Acl::permission_type, "permission_type", since(0));
    }
    friend bool operator==(const Acl&, const Acl&) = default;
  };

  struct Result {
    ErrorCode error_code = ErrorCode::none;
    std::optional<Text> error_message;
    std::vector<Acl> matching_acls;

    template <class V>
    static void describe(V& v) {
      v(&Result::error_code, "error_code", since(0));
      v(&Result::error_message, "error_message", since(0).nullable_since(0));
      v(&Result::matching_acls, "matching_acls", since(0));
    }
    friend bool operator==(const Result&, const Result&) = default;
  };

  std::int32_t throttle_time_ms = 0;
  std::vector<Result> filter_results;

  template <class V>
  static void describe(V& v) {
    v(&DeleteAclsResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&DeleteAclsResponse::filter_results, "filter_results", since(0));
  }
  friend bool operator==(const DeleteAclsResponse&, const DeleteAclsResponse&) = default;
};

}  // namespace braid::kafka
