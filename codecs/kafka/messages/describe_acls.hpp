// Braid, Apache-2.0.
//
// The rules that a filter matches.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct DescribeAclsRequest {
  static constexpr MessageInfo info{"DescribeAclsRequest", 29, {1, 3}, 2};

  std::int8_t resource_type_filter = 0;
  std::optional<Text> resource_name_filter{std::in_place};
  std::int8_t pattern_type_filter = 3;
  std::optional<Text> principal_filter{std::in_place};
  std::optional<Text> host_filter{std::in_place};
  std::int8_t operation = 0;
  std::int8_t permission_type = 0;

  template <class V>
  static void describe(V& v) {
    v(&DescribeAclsRequest::resource_type_filter, "resource_type_filter", since(0));
    v(&DescribeAclsRequest::resource_name_filter, "resource_name_filter", since(0).nullable_since(0));
    v(&DescribeAclsRequest::pattern_type_filter, "pattern_type_filter", since(1));
    v(&DescribeAclsRequest::principal_filter, "principal_filter", since(0).nullable_since(0));
    v(&DescribeAclsRequest::host_filter, "host_filter", since(0).nullable_since(0));
    v(&DescribeAclsRequest::operation, "operation", since(0));
    v(&DescribeAclsRequest::permission_type, "permission_type", since(0));
  }
  friend bool operator==(const DescribeAclsRequest&, const DescribeAclsRequest&) = default;
};

struct DescribeAclsResponse {
  static constexpr MessageInfo info{"DescribeAclsResponse", 29, {1, 3}, 2};

  struct Acl {
    Text principal;
    Text host;
    std::int8_t operation = 0;
    std::int8_t permission_type = 0;

    template <class V>
    static void describe(V& v) {
      v(&Acl::principal, "principal", since(0));
      v(&Acl::host, "host", since(0));
      v(&Acl::operation, "operation", since(0));
      v(&Acl::permission_type, "permission_type", since(0));
    }
    friend bool operator==(const Acl&, const Acl&) = default;
  };

  struct Resource {
    std::int8_t resource_type = 0;
    Text resource_name;
    std::int8_t pattern_type = 3;
    std::vector<Acl> acls;

    template <class V>
    static void describe(V& v) {
      v(&Resource::resource_type, "resource_type", since(0));
      v(&Resource::resource_name, "resource_name", since(0));
      v(&Resource::pattern_type, "pattern_type", since(1));
      v(&Resource::acls, "acls", since(0));
    }
    friend bool operator==(const Resource&, const Resource&) = default;
  };

  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::none;
  std::optional<Text> error_message;
  std::vector<Resource> resources;

  template <class V>
  static void describe(V& v) {
    v(&DescribeAclsResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&DescribeAclsResponse::error_code, "error_code", since(0));
    v(&DescribeAclsResponse::error_message, "error_message", since(0).nullable_since(0));
    v(&DescribeAclsResponse::resources, "resources", since(0));
  }
  friend bool operator==(const DescribeAclsResponse&, const DescribeAclsResponse&) = default;
};

}  // namespace braid::kafka
