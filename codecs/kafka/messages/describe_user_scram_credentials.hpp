// Braid, Apache-2.0.
//
// Which SCRAM keys users have (KIP-554).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct DescribeUserScramCredentialsRequest {
  static constexpr MessageInfo info{"DescribeUserScramCredentialsRequest", 50, {0, 0}, 0};

  struct User {
    Text name;

    template <class V>
    static void describe(V& v) {
      v(&User::name, "name", since(0));
    }
    friend bool operator==(const User&, const User&) = default;
  };

  std::optional<std::vector<User>> users{std::in_place};

  template <class V>
  static void describe(V& v) {
    v(&DescribeUserScramCredentialsRequest::users, "users", since(0).nullable_since(0));
  }
  friend bool operator==(const DescribeUserScramCredentialsRequest&,
                         const DescribeUserScramCredentialsRequest&) = default;
};

struct DescribeUserScramCredentialsResponse {
  static constexpr MessageInfo info{"DescribeUserScramCredentialsResponse", 50, {0, 0}, 0};

  struct Info {
    std::int8_t mechanism = 0;
    std::int32_t iterations = 0;

    template <class V>
    static void describe(V& v) {
      v(&Info::mechanism, "mechanism", since(0));
      v(&Info::iterations, "iterations", since(0));
    }
    friend bool operator==(const Info&, const Info&) = default;
  };

  struct Result {
    Text user;
    ErrorCode error_code = ErrorCode::none;
    std::optional<Text> error_message;
    std::vector<Info> credential_infos;

    template <class V>
    static void describe(V& v) {
      v(&Result::user, "user", since(0));
      v(&Result::error_code, "error_code", since(0));
      v(&Result::error_message, "error_message", since(0).nullable_since(0));
      v(&Result::credential_infos, "credential_infos", since(0));
    }
    friend bool operator==(const Result&, const Result&) = default;
  };

  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::none;
  std::optional<Text> error_message;
  std::vector<Result> results;

  template <class V>
  static void describe(V& v) {
    v(&DescribeUserScramCredentialsResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&DescribeUserScramCredentialsResponse::error_code, "error_code", since(0));
    v(&DescribeUserScramCredentialsResponse::error_message, "error_message", since(0).nullable_since(0));
    v(&DescribeUserScramCredentialsResponse::results, "results", since(0));
  }
  friend bool operator==(const DescribeUserScramCredentialsResponse&,
                         const DescribeUserScramCredentialsResponse&) = default;
};

}  // namespace braid::kafka
