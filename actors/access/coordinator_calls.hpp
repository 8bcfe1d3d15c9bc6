// Braid, Apache-2.0.
//
// Kafka's clients send transactional batches and share fetches to a partition's leader, and transactional offsets to a
// group's coordinator. The shards of extensions have transactions, too. These calls carry all that to a coordinator on
// another node. Each is sent once, and the client retries.
#pragma once

#include <variant>

#include "actors/groups/shares/messages.hpp"
#include "actors/log/calls/call.hpp"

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
  bool is_node_stopping = false;
};
struct ShareConnectionEnded {};
struct TransactionCall {
  std::variant<InitTransactions, EndTransaction> request;
};

template <>
struct CallOf<ForwardAppend> : CallTraits<Kind::append_in_transaction, AppendedInTransaction> {};
template <>
struct CallOf<ForwardShareRecords> : CallTraits<Kind::share_records, RecordsShared> {};
template <>
struct CallOf<EndShareConnection> : CallTraits<Kind::end_share_connection, ShareConnectionEnded> {};
template <>
struct CallOf<TransactionCall> : CallTraits<Kind::transaction_request, TransactionAnswer> {};
template <>
struct CallOf<CommitInTransaction> : CallTraits<Kind::commit_in_transaction, CommittedInTransaction> {};

/// What a session may ask of coordinators by calls, once it has opened the group, the transaction or the topic.
class RemoteCoordinators {
 public:
  explicit RemoteCoordinators(LogServices& services) : services_(services) {}

  /// Whether a session has to use these calls for a group or a transaction that it has opened.
  template <class Opened>
  static bool are_needed(const Opened& opened) {
    return opened.coordinator ? encodes_local_calls() : opened.error == kafka::ErrorCode::not_coordinator;
  }
  std::optional<ShardId> find_shard_of_group(std::string_view group) const;

  /// In these four, a call that fails gives the reply of a coordinator that is not available.
  void append_in_transaction(PinnedBase* self, const AppendInTransaction& request,
                             std::function<void(const AppendedInTransaction&)> done) const;
  void share_records(PinnedBase* self, ShardId coordinator, ForwardShareRecords request,
                     std::function<void(RecordsShared)> done) const;
  void commit_in_transaction(PinnedBase* self, const CommitInTransaction& request,
                             std::function<void(const CommittedInTransaction&)> done) const;
  void change_transaction(PinnedBase* self, const TransactionCall& request,
                          std::function<void(const TransactionAnswer&)> done) const;
  void end_share_connection(ShardId coordinator, std::uint64_t connection) const;

 private:
  LogServices& services_;
};

/// Answers the calls on one loop.
caf::actor spawn_coordinator_server(KafkaServices& services);

}  // namespace braid::calls
