// Braid, Apache-2.0.
//
// A few bytes of a request name a topic of thousands of partitions, or a group of thousands of members, once more. So
// requests that only describe lose what they repeat too often as soon as they are decoded, and no answer is larger than
// a small multiple of what the broker keeps anyway. Metadata names a topic once, as Kafka does; all others answer a
// group, a resource, a transaction or a partition three times at most.
#pragma once

#include "actors/kafka/long_names.hpp"
#include "codecs/kafka/codec.hpp"
#include "codecs/kafka/messages/consumer_group_describe.hpp"
#include "codecs/kafka/messages/describe_configs.hpp"
#include "codecs/kafka/messages/describe_groups.hpp"
#include "codecs/kafka/messages/describe_producers.hpp"
#include "codecs/kafka/messages/describe_transactions.hpp"
#include "codecs/kafka/messages/metadata.hpp"
#include "codecs/kafka/messages/offset_fetch.hpp"
#include "codecs/kafka/messages/share_group_describe.hpp"
#include "codecs/kafka/messages/streams_group_describe.hpp"

namespace braid::kafka {

inline constexpr int kMostRepeats = 3;

void drop_repeats(MetadataRequest&);
void drop_repeats(OffsetFetchRequest&);
void drop_repeats(DescribeGroupsRequest&);
void drop_repeats(ConsumerGroupDescribeRequest&);
void drop_repeats(ShareGroupDescribeRequest&);
void drop_repeats(StreamsGroupDescribeRequest&);
void drop_repeats(DescribeConfigsRequest&);
void drop_repeats(DescribeProducersRequest&);
void drop_repeats(DescribeTransactionsRequest&);

template <class Request>
concept MayRepeat = requires(Request& request) {
  drop_repeats(request);
};

template <class Request>
Result<Request, DecodeError> decode_without_repeats(Bytes body, std::int16_t version) {
  auto request = decode<Request>(std::move(body), version);
  if constexpr (MayRepeat<Request>)
    if (request) drop_repeats(*request);
  if (request && LongNames::are_too_much(*request))
    return Unexpected{DecodeError{DecodeError::Code::too_much_memory, "with their very long names"}};
  return request;
}

}  // namespace braid::kafka
