// Braid, Apache-2.0.
//
// One message of SASL each way, and how long the log-in holds (KIP-368).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct SaslAuthenticateRequest {
  static constexpr MessageInfo info{"SaslAuthenticateRequest", 36, {0, 2}, 2};

  Bytes auth_bytes;

  template <class V>
  static void describe(V& v) {
    v(&SaslAuthenticateRequest::auth_bytes, "auth_bytes", since(0));
  }
  friend bool operator==(const SaslAuthenticateRequest&, const SaslAuthenticateRequest&) = default;
};

struct SaslAuthenticateResponse {
  static constexpr MessageInfo info{"SaslAuthenticateResponse", 36, {0, 2}, 2};

  ErrorCode error_code = ErrorCode::none;
  std::optional<Text> error_message;
  Bytes auth_bytes;
  std::int64_t session_lifetime_ms = 0;

  template <class V>
  static void describe(V& v) {
    v(&SaslAuthenticateResponse::error_code, "error_code", since(0));
    v(&SaslAuthenticateResponse::error_message, "error_message", since(0).nullable_since(0));
    v(&SaslAuthenticateResponse::auth_bytes, "auth_bytes", since(0));
    v(&SaslAuthenticateResponse::session_lifetime_ms, "session_lifetime_ms", since(1).ignorable());
  }
  friend bool operator==(const SaslAuthenticateResponse&, const SaslAuthenticateResponse&) = default;
};

}  // namespace braid::kafka
