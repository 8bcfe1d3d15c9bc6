// Braid, Apache-2.0.
//
// The operations of a RocketMQ connection (access.hpp). Topics, queues and groups are Kafka's under other names, so
// most of these translate a name and ask Kafka's Access.
#pragma once

#include "actors/access/kafka_access.hpp"
#include "actors/hooks/extension.hpp"
#include "actors/log/partition/follower.hpp"
#include "codecs/rocketmq/codes.hpp"
#include "codecs/rocketmq/message.hpp"
#include "codecs/rocketmq/state_messages.hpp"

namespace braid::rocketmq {

struct Refusal {
  ResponseCode code;
  std::string text;
};

struct OpenQueue {
  Queue name;
  kafka::OpenTopic topic;
  kafka::OpenPartition partition;
};

/// A group that the client may use. `key` leads to its state, and `coordinator` has a consumer group's offsets.
struct OpenGroup {
  std::string name, whole_name, key;
  std::optional<GroupCoordinator> coordinator = {};
};

class Access {
 public:
  Access(Caller caller, Services& services);

  /// It is also who the client is.
  kafka::Access& log() { return log_; }

  Result<kafka::OpenTopic, Refusal> open_topic(Verb verb, std::string_view name);
  Result<OpenQueue, Refusal> open_queue(Verb verb, std::string_view topic, std::int64_t id);
  /// For reading the message that a physical offset names.
  Result<OpenQueue, Refusal> open_partition(std::uint64_t id);
  /// A group's members may append to its dead-letter topic, but need an ACL of their own to read it.
  Result<kafka::OpenTopic, Refusal> open_dead_letters(const std::string& group);

  /// A member may give its group only messages of topics that it may read.
  std::optional<Refusal> check_retry(std::span<const Message> messages);
  /// Reads what the client may see of a queue that was opened for reading.
  void follow(PinnedBase& self, const OpenQueue& queue, const ReadBatches& request,
              std::function<void(PlainRead)> done) {
    follow_partition(self, services_, queue.partition.id, request, {queue.topic.grant()}, std::move(done));
  }
  template <class Self>
  void unpark(Self& self, PartitionId partition) {
    services_.partitions.tell(&self, partition, Unpark{self.id()});
  }

  Result<OpenGroup, Refusal> open_group(Verb verb, std::string_view name);
  /// It needs no ACL, because no other user shares it.
  Result<OpenGroup, Refusal> open_producer_group(std::string_view name);

  /// `done` runs later in the context of `self`, with the reply or a sentence.
  template <class Request>
  void ask_state(PinnedBase& self, const OpenGroup& group, Request request,
                 std::function<void(Result<typename Request::Reply, std::string>)> done) {
    send_to_state(group.key, std::nullopt, encode_request(std::move(request)),
                  self.guard([done = std::move(done)](const ext::Response& answer) {
                    auto reply =
                        answer.status == 200 ? decode_fields<typename Request::Reply>(answer.body) : std::nullopt;
                    reply ? done(std::move(*reply)) : done(Unexpected{answer.body.substr(0, answer.body.find('\n'))});
                  }));
  }
  /// It also works while the session ends.
  void leave_group(const OpenGroup& group, std::int64_t token);
  /// Finds the groups that have members or a configuration, and that the client may describe.
  void list_groups(PinnedBase& self, std::function<void(Result<std::vector<GroupView>, std::string>)> done);

 private:
  void send_to_state(const std::string& key, std::optional<std::uint32_t> shard, std::string request,
                     std::function<void(ext::Response)> done);

  kafka::Access log_;
  LogServices& services_;
};

}  // namespace braid::rocketmq
