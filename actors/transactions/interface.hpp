// Braid, Apache-2.0.
//
// What a coordinator of transactions is asked. Each shard with partitions of `__transaction_state` has one,
// which requests reach through dispatcher.hpp. Names are whole ones; errors are Kafka's, as its newest versions have
// them (transaction.hpp). Every answer comes when what it says is durable.
#pragma once

#include <string>
#include <vector>

#include "actors/groups/interface.hpp"
#include "actors/log/partition/interface.hpp"
#include "actors/transactions/transaction.hpp"

namespace braid {

/// Who asks.
struct TransactionalProducer {
  std::string id;
  ProducerIdentity identity;
  bool ends_epochs = false;  ///< by a request of the second generation
};
struct TransactionAnswer {
  kafka::ErrorCode error = kafka::ErrorCode::none;
  ProducerIdentity identity = {};  ///< that the producer has from now on
};

/// The identity is the one that the producer had, if any.
struct InitTransactions {
  TransactionalProducer producer;
  std::int32_t timeout_ms = 0;
};
struct EnrolInTransaction {
  TransactionalProducer producer;
  std::vector<std::pair<TopicRef, std::int32_t>> partitions = {};
  std::optional<std::string> group = {};
};
struct EndTransaction {
  TransactionalProducer producer;
  Marker marker = Marker::abort;
};

// What a transaction writes goes through its coordinator, and so never comes behind the marker.
struct AppendInTransaction {
  TransactionalProducer producer;
  TopicRef topic;
  std::int32_t partition = 0;
  AppendBatch append;
};
struct AppendedInTransaction {
  kafka::ErrorCode error = kafka::ErrorCode::none;  ///< the coordinator's; without one the partition has answered
  Appended appended = {};
};
struct CommitInTransaction {
  TransactionalProducer producer;
  CommitOffsets commit;
};
struct CommittedInTransaction {
  kafka::ErrorCode error = kafka::ErrorCode::none;  ///< likewise
  OffsetsCommitted committed = {};
};

struct DescribeTransaction {
  TransactionalProducer producer;
};
struct TransactionDescribed {
  kafka::ErrorCode error = kafka::ErrorCode::none;
  TransactionRecord record = {};
};
/// All of one coordinator.
struct ListTransactions {};
struct ListedTransaction {
  std::string id;
  ProducerId producer;
  TransactionState state = TransactionState::empty;
  Timestamp started{-1};
};
struct TransactionsListed {
  kafka::ErrorCode error = kafka::ErrorCode::none;
  std::vector<ListedTransaction> transactions = {};
};

/// To any dispatcher, from an operator: a marker for one partition, whatever the state of its transaction is.
struct WriteMarker {
  ProducerIdentity producer;
  Marker marker = Marker::abort;
  TopicRef topic;
  std::int32_t partition = 0;
};

using TransactionCoordinator =
    Interface<Answers<InitTransactions, TransactionAnswer>, Answers<EnrolInTransaction, TransactionAnswer>,
              Answers<EndTransaction, TransactionAnswer>, Answers<AppendInTransaction, AppendedInTransaction>,
              Answers<CommitInTransaction, CommittedInTransaction>, Answers<DescribeTransaction, TransactionDescribed>,
              Answers<ListTransactions, TransactionsListed>, Answers<WriteMarker, TransactionAnswer>>;

}  // namespace braid

BRAID_MESSAGE(braid::TransactionAnswer)
BRAID_MESSAGE(braid::InitTransactions)
BRAID_MESSAGE(braid::EnrolInTransaction)
BRAID_MESSAGE(braid::EndTransaction)
BRAID_MESSAGE(braid::AppendInTransaction)
BRAID_MESSAGE(braid::AppendedInTransaction)
BRAID_MESSAGE(braid::CommitInTransaction)
BRAID_MESSAGE(braid::CommittedInTransaction)
BRAID_MESSAGE(braid::DescribeTransaction)
BRAID_MESSAGE(braid::TransactionDescribed)
BRAID_MESSAGE(braid::ListTransactions)
BRAID_MESSAGE(braid::TransactionsListed)
BRAID_MESSAGE(braid::WriteMarker)
