// Braid, Apache-2.0.
//
// Chooses how to log in. Behind version 0 the messages of SASL come as bare frames.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct SaslHandshakeRequest {
  static constexpr MessageInfo info{"SaslHandshakeRequest", 17, {0, 1}, never_flexible};

  Text mechanism;

  template <class V>
  static void describe(V& v) {
    v(&SaslHandshakeRequest::mechanism, "mechanism", since(0));
  }
  friend bool operator==(const SaslHandshakeRequest&, const SaslHandshakeRequest&) = default;
};

struct SaslHandshakeResponse {
  static constexpr MessageInfo info{"SaslHandshakeResponse", 17, {0, 1}, never_flexible};

  ErrorCode error_code = ErrorCode::none;
  std::vector<Text> mechanisms;

  template <class V>
  static void describe(V& v) {
    v(&SaslHandshakeResponse::error_code, "error_code", since(0));
    v(&SaslHandshakeResponse::mechanisms, "mechanisms", since(0));
  }
  friend bool operator==(const SaslHandshakeResponse&, const SaslHandshakeResponse&) = default;
};

}  // namespace braid::kafka
