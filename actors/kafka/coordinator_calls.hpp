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

/// Whether sessions of this node reach coordinators by calls.
inline bool has_remote_coordinators(const LoopServices& services) {
  return services.data_elsewhere || encodes_local_calls();
}
/// Returns the shard of the coordinator that has this group or transactional id, by the coordinators' topic.
std::optional<ShardId> find_coordinator_shard(const LogServices& services, std::string_view topic,
                                              std::string_view key);

/// In these three, a call that fails gives the reply of a coordinator that is not available.
void append_in_transaction(PinnedBase* self, LogServices& services, const AppendInTransaction& request,
                           std::function<void(const AppendedInTransaction&)> done);
void share_records(PinnedBase* self, LogServices& services, ShardId coordinator, ForwardShareRecords request,
                   std::function<void(RecordsShared)> done);
void delay_messages(PinnedBase* self, LogServices& services, const DelayMessages& request,
                    std::function<void(bool)> done);

/// Answers the calls on one loop of the data node.
caf::actor spawn_coordinator_server(KafkaServices& services);

}  // namespace braid::calls
