// Braid, Apache-2.0.
//
// Kafka's clients send transactional batches, delayed records and share fetches to a partition's leader. On a node
// other than the data node, these calls carry them to the coordinators. Each is sent once, and the client retries.
#pragma once

#include "actors/groups/shares/messages.hpp"
#include "actors/log/calls/call.hpp"
#include "actors/queues/delays.hpp"
#include "actors/transactions/interface.hpp"

namespace braid {
struct KafkaServices;
}

namespace braid::calls {

struct ForwardAppend {
  TransactionalProducer producer;
  TopicId topic;
  std::int32_t partition = 0;
  AppendBatch append;
};
struct ForwardShareRecords {
  std::uint64_t connection = 0;  ///< A share session ends with its connection.
  ShareRecords request;
};
struct EndShareConnection {
  std::uint64_t connection = 0;
};
struct ShareConnectionEnded {};
struct MessagesDelayed {
  bool are_stored = false;
};

template <>
struct CallOf<ForwardAppend> : CallTraits<Kind::append_in_transaction, AppendedInTransaction> {};
template <>
struct CallOf<ForwardShareRecords> : CallTraits<Kind::share_records, RecordsShared> {};
template <>
struct CallOf<EndShareConnection> : CallTraits<Kind::end_share_connection, ShareConnectionEnded> {};
template <>
struct CallOf<DelayMessages> : CallTraits<Kind::delay_messages, MessagesDelayed> {};

/// What a session may ask of coordinators by calls, once it has opened the group, the transaction or the topic.
class RemoteCoordinators {
 public:
  explicit RemoteCoordinators(LogServices& services) : services_(services) {}

  /// Whether the sessions of this node have to use these calls.
  bool are_used() const { return services_.data_elsewhere || encodes_local_calls(); }
  std::optional<ShardId> find_shard_of_group(std::string_view group) const;

  /// In these three, a call that fails gives the reply of a coordinator that is not available.
  void append_in_transaction(PinnedBase* self, const AppendInTransaction& request,
                             std::function<void(const AppendedInTransaction&)> done) const;
  void share_records(PinnedBase* self, ShardId coordinator, ForwardShareRecords request,
                     std::function<void(RecordsShared)> done) const;
  void delay_messages(PinnedBase* self, const DelayMessages& request, std::function<void(bool)> done) const;
  void end_share_connection(ShardId coordinator, std::uint64_t connection) const;

 private:
  std::optional<ShardId> find_shard(std::string_view coordinators_topic, std::string_view key) const;

  LogServices& services_;
};

/// Answers the calls on one loop of the data node.
caf::actor spawn_coordinator_server(KafkaServices& services);

}  // namespace braid::calls
