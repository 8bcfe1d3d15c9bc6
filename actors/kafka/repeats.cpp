// Braid, Apache-2.0.
#include "actors/kafka/repeats.hpp"

#include <map>
#include <string_view>
#include <tuple>
#include <utility>

namespace braid::kafka {

namespace {

/// How often each thing was named. Ordered, since a client chooses the keys and could make their hashes alike; they
/// are views of the request's bytes, which what is kept of it holds.
class Named {
 public:
  using Key = std::tuple<std::int32_t, TopicId, std::string_view>;

  explicit Named(int most = kMostRepeats) : most_(most) {}
  template <class Element, class KeyOf>
  void thin_out(std::vector<Element>& elements, KeyOf key_of) {
    std::erase_if(elements, [&](const Element& element) { return ++times_[key_of(element)] > most_; });
  }
  void thin_out(std::vector<Text>& names) {
    thin_out(names, [](const Text& name) { return Key{0, {}, name.view()}; });
  }

 private:
  const int most_;
  std::map<Key, int> times_;
};

/// A topic may come any number of times, each with other partitions.
template <class Topic>
void drop_repeated_partitions(std::vector<Topic>& topics) {
  std::map<std::pair<TopicId, std::string_view>, Named> named;
  for (Topic& topic : topics) {
    TopicId id;
    if constexpr (requires { topic.topic_id; }) id = topic.topic_id;
    named[{id, topic.name.view()}].thin_out(topic.partition_indexes, [](std::int32_t index) {
      return Named::Key{index, {}, {}};
    });
  }
}

}  // namespace

void drop_repeats(MetadataRequest& request) {
  if (!request.topics) return;
  Named(1).thin_out(*request.topics, [](const MetadataRequest::Topic& topic) {
    return Named::Key{!topic.name && topic.topic_id.is_zero(), topic.topic_id,
                      topic.name && topic.topic_id.is_zero() ? topic.name->view() : ""};
  });
}

void drop_repeats(OffsetFetchRequest& request) {
  if (request.topics) drop_repeated_partitions(*request.topics);
  Named().thin_out(request.groups, [](const auto& group) { return Named::Key{0, {}, group.group_id.view()}; });
  for (OffsetFetchRequest::Group& group : request.groups)
    if (group.topics) drop_repeated_partitions(*group.topics);
}

void drop_repeats(DescribeConfigsRequest& request) {
  Named().thin_out(request.resources, [](const DescribeConfigsRequest::Resource& resource) {
    return Named::Key{resource.resource_type, {}, resource.resource_name.view()};
  });
}

void drop_repeats(DescribeGroupsRequest& request) {
  Named().thin_out(request.groups);
}
void drop_repeats(ConsumerGroupDescribeRequest& request) {
  Named().thin_out(request.group_ids);
}
void drop_repeats(ShareGroupDescribeRequest& request) {
  Named().thin_out(request.group_ids);
}
void drop_repeats(StreamsGroupDescribeRequest& request) {
  Named().thin_out(request.group_ids);
}
void drop_repeats(DescribeProducersRequest& request) {
  drop_repeated_partitions(request.topics);
}
void drop_repeats(DescribeTransactionsRequest& request) {
  Named().thin_out(request.transactional_ids);
}

}  // namespace braid::kafka
