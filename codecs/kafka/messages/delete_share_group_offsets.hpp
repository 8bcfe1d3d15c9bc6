// Braid, Apache-2.0.
//
// A share group without members forgets some topics (KIP-932).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct DeleteShareGroupOffsetsRequest {
  static constexpr MessageInfo info{"DeleteShareGroupOffsetsRequest", 92, {0, 0}, 0};

  struct Topic {
    Text topic_name;

    template <class V>
    static void describe(V& v) {
      v(&Topic::topic_name, "topic_name", since(0));
    }
    friend bool operator==(const Topic&, const Topic&) = default;
  };

  Text group_id;
  std::vector<Topic> topics;

  template <class V>
  static void describe(V& v) {
    v(&DeleteShareGroupOffsetsRequest::group_id, "group_id", since(0));
    v(&DeleteShareGroupOffsetsRequest::topics, "topics", since(0));
  }
  friend bool operator==(const DeleteShareGroupOffsetsRequest&, const DeleteShareGroupOffsetsRequest&) = default;
};

struct DeleteShareGroupOffsetsResponse {
  static constexpr MessageInfo info{"DeleteShareGroupOffsetsResponse", 92, {0, 0}, 0};

  struct Topic {
    Text topic_name;
    TopicId topic_id;
    ErrorCode error_code = ErrorCode::none;
    std::optional<Text> error_message;

    template <class V>
    static void describe(V& v) {
      v(&Topic::topic_name, "topic_name", since(0));
      v(&Topic::topic_id, "topic_id", since(0));
      v(&Topic::error_code, "error_code", since(0));
      v(&Topic::error_message, "error_message", since(0).nullable_since(0));
    }
    friend bool operator==(const Topic&, const Topic&) = default;
  };

  std::int32_t throttle_time_ms = 0;
  ErrorCode error_code = ErrorCode::none;
  std::optional<Text> error_message;
  std::vector<Topic> responses;

  template <class V>
  static void describe(V& v) {
    v(&DeleteShareGroupOffsetsResponse::throttle_time_ms, "throttle_time_ms", since(0));
    v(&DeleteShareGroupOffsetsResponse::error_code, "error_code", since(0));
    v(&DeleteShareGroupOffsetsResponse::error_message, "error_message", since(0).nullable_since(0));
    v(&DeleteShareGroupOffsetsResponse::responses, "responses", since(0));
  }
  friend bool operator==(const DeleteShareGroupOffsetsResponse&, const DeleteShareGroupOffsetsResponse&) = default;
};

}  // namespace braid::kafka
