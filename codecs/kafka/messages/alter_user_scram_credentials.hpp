// Braid, Apache-2.0.
//
// Sets and removes SCRAM keys; the password itself stays with the client (KIP-554).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct AlterUserScramCredentialsRequest {
  static constexpr MessageInfo info{"AlterUserScramCredentialsRequest", 51, {0, 0}, 0};

  struct Deletion {
    Text name;
    std::int8_t mechanism = 0;

    template <class V>
    static void describe(V& v) {
      v(&Deletion::name, "name", since(0));
      v(&Deletion::mechanism, "mechanism", since(0));
    }
    friend bool operator==(const Deletion&, const Deletion&) = default;
  };

  struct Upsertion {
    Text name;
    std::int8_t mechanism = 0;
    std::int32_t iterations = 0;
    Bytes salt;
    Bytes salted_password;

    template <class V>
    static void describe(V& v) {
      v(&Upsertion::name, "name", since(0));
      v(&Upsertion::mechanism, "mechanism", since(0));
      v(&Upsertion::iterations, "iterations", since(0));
      v(&Upsertion::salt, "salt", since(0));
      v(&Upsertion::salted_password, "salted_password", since(0));
    }
    friend bool operator==(const Upsertion&, const Upsertion&) = default;
  };

  std::vector<Deletion> deletions;
  std::vector<Upsertion> upsertions;

  template <class V>
  static void describe(V& v) {
    v(&AlterUserScramCredentialsRequest::deletions, "deletions", since(0));
    v(&AlterUserScramCredentialsRequest::upsertions, "upsertions", since(0));
  }
  friend bool operator==(const AlterUserScramCredentialsRequest&, const AlterUserScramCredentialsRequest&) = default;
};

struct AlterUserScramCredentialsResponse {
  static constexpr MessageInfo info{"AlterUserScramCredentialsResponse", 51, {0, 0}, 0};

  struct Result {
    Text user;
    ErrorCode error_code = ErrorCode::none;
    std::optional<Text> error_message;

    template <class V>
    static void describe(V& v) {
      v(&Result::user, "user", since(0));
      v(&Result::error_code, "error_code", since(0));
      v(&Result::error_message, "error_message", since(0).nullable_since(0));
    }
    friend bool operator==(const Result&, const Result&) = default;
  };

  std::int32_t throttle_time_ms = 0;
  std::vector<Result> results;

  template <class V>
  static void describe(V& v) {
    v(&AlterUserScramCredentialsResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&AlterUserScramCredentialsResponse::results, "results", since(0));
  }
  friend bool operator==(const AlterUserScramCredentialsResponse&, const AlterUserScramCredentialsResponse&) = default;
};

}  // namespace braid::kafka
