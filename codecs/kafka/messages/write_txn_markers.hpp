// Braid, Apache-2.0.
//
// Ends a transaction in some partitions, without its coordinator: what an operator does to one that hangs (KIP-664).
#pragma once

#include <cstdint>
#include <vector>

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/types.hpp"

namespace braid::kafka {

struct WriteTxnMarkersRequest {
  static constexpr MessageInfo info{"WriteTxnMarkersRequest", 27, {1, 2}, 1};

  struct Topic {
    Text name;
    std::vector<std::int32_t> partition_indexes;

    template <class V>
    static void describe(V& v) {
      v(&Topic::name, "name", since(0));
      v(&Topic::partition_indexes, "partition_indexes", since(0));
    }
    friend bool operator==(const Topic&, const Topic&) = default;
  };
  struct Marker {
    std::int64_t producer_id = 0;
    std::int16_t producer_epoch = 0;
    bool transaction_result = false;  ///< true: commit
    std::vector<Topic> topics;
    std::int32_t coordinator_epoch = 0;
    std::int8_t transaction_version = 0;

    template <class V>
    static void describe(V& v) {
      v(&Marker::producer_id, "producer_id", since(0));
      v(&Marker::producer_epoch, "producer_epoch", since(0));
      v(&Marker::transaction_result, "transaction_result", since(0));
      v(&Marker::topics, "topics", since(0));
      v(&Marker::coordinator_epoch, "coordinator_epoch", since(0));
      v(&Marker::transaction_version, "transaction_version", since(2).ignorable());
    }
    friend bool operator==(const Marker&, const Marker&) = default;
  };

  std::vector<Marker> markers;

  template <class V>
  static void describe(V& v) {
    v(&WriteTxnMarkersRequest::markers, "markers", since(0));
  }
  friend bool operator==(const WriteTxnMarkersRequest&, const WriteTxnMarkersRequest&) = default;
};

struct WriteTxnMarkersResponse {
  static constexpr MessageInfo info{"WriteTxnMarkersResponse", 27, {1, 2}, 1};

  struct Partition {
    std::int32_t partition_index = 0;
    ErrorCode error_code = ErrorCode::none;

    template <class V>
    static void describe(V& v) {
      v(&Partition::partition_index, "partition_index", since(0));
      v(&Partition::error_code, "error_code", since(0));
    }
    friend bool operator==(const Partition&, const Partition&) = default;
  };
  struct Topic {
    Text name;
    std::vector<Partition> partitions;

    template <class V>
    static void describe(V& v) {
      v(&Topic::name, "name", since(0));
      v(&Topic::partitions, "partitions", since(0));
    }
    friend bool operator==(const Topic&, const Topic&) = default;
  };
  struct Marker {
    std::int64_t producer_id = 0;
    std::vector<Topic> topics;

    template <class V>
    static void describe(V& v) {
      v(&Marker::producer_id, "producer_id", since(0));
      v(&Marker::topics, "topics", since(0));
    }
    friend bool operator==(const Marker&, const Marker&) = default;
  };

  std::vector<Marker> markers;

  template <class V>
  static void describe(V& v) {
    v(&WriteTxnMarkersResponse::markers, "markers", since(0));
  }
  friend bool operator==(const WriteTxnMarkersResponse&, const WriteTxnMarkersResponse&) = default;
};

}  // namespace braid::kafka
