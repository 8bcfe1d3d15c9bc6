// Braid, Apache-2.0.
//
// AddPartitionsToTxn: all of the partitions, or none. From version 4 on for several transactions, one after the other,
// each of which may only ask whether it has them.
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/handlers/transaction_errors.hpp"
#include "actors/kafka/large_requests.hpp"

namespace braid::kafka {

namespace {

constexpr std::int16_t kFirstAddPartitionsWithTransactions = 4;

class EnrolWork : public std::enable_shared_from_this<EnrolWork> {
 public:
  using Asked = AddPartitionsToTxnRequest;

  EnrolWork(Session& session, const Call& call, std::vector<Asked::Transaction> asked)
      : session_(session), call_(call), asked_(std::move(asked)) {}

  void begin_next() {
    if (outcomes_.size() == asked_.size()) return respond();
    Asked::Transaction& asked = asked_[outcomes_.size()];
    transaction_ = session_.access().open_transaction(Verb::write, asked.transactional_id.view());
    enrol_ = {{{}, {ProducerId{asked.producer_id}, ProducerEpoch{asked.producer_epoch}}}};
    is_whole_ = true;
    response_.results_by_transaction.push_back({asked.transactional_id, {}});
    visit_partitions(
        session_, std::move(asked.topics), &Asked::Topic::partitions,
        [this](std::size_t, const Asked::Topic& topic) {
          topics().push_back({topic.name, {}});
          return session_.access().open_topic(Verb::write, topic.name.view());
        },
        [this](std::size_t, std::size_t, const OpenTopic& known, std::int32_t index) { add(known, index); },
        [self = shared_from_this(), only_verifies = asked.verify_only] { self->ask(only_verifies); });
  }

 private:
  std::vector<AddPartitionsToTxnResponse::Topic>& topics() {
    return response_.results_by_transaction.back().topic_results;
  }

  void add(const OpenTopic& known, std::int32_t index) {
    const ErrorCode error = transaction_.is_denied()  ? transaction_.error
                            : !known.partition(index) ? known.error()
                            : known->internal         ? ErrorCode::topic_authorization_failed
                                                      : ErrorCode::none;
    topics().back().results_by_partition.push_back({index, error});
    ++partitions_;
    is_whole_ = is_whole_ && error == ErrorCode::none;
    if (is_whole_) enrol_.partitions.emplace_back(known.ref(), index);
  }

  void ask(bool only_verifies) {
    if (!is_whole_) return finish(ErrorCode::operation_not_attempted);
    if (enrol_.partitions.size() > Transaction::kMostPartitions) return finish(ErrorCode::policy_violation);
    if (only_verifies)
      return session_.ask_coordinator<TransactionDescribed>(
          transaction_, DescribeTransaction{}, [self = shared_from_this()](const TransactionDescribed& described) {
            self->finish(self->verify(described));
          });
    session_.ask_coordinator<TransactionAnswer>(
        transaction_, std::move(enrol_),
        [self = shared_from_this()](const TransactionAnswer& answer) { self->finish(answer.error); });
  }

  ErrorCode verify(const TransactionDescribed& described) {
    if (described.error == ErrorCode::transactional_id_not_found) return ErrorCode::invalid_producer_id_mapping;
    if (described.error != ErrorCode::none) return described.error;
    const TransactionRecord& record = described.record;
    if (record.producer.id != enrol_.producer.identity.id) return ErrorCode::invalid_producer_id_mapping;
    if (record.producer.epoch != enrol_.producer.identity.epoch) return ErrorCode::producer_fenced;
    if (record.state == TransactionState::prepare_commit || record.state == TransactionState::prepare_abort)
      return ErrorCode::concurrent_transactions;
    auto next = enrol_.partitions.begin();
    for (auto& topic : topics())
      for (auto& partition : topic.results_by_partition) {
        const auto has = record.partitions.find((next++)->first->name);
        if (record.state != TransactionState::ongoing || has == record.partitions.end() ||
            !has->second.contains(partition.partition_index))
          partition.partition_error_code = ErrorCode::transaction_abortable;
      }
    return ErrorCode::none;
  }

  /// `error` is for the partitions that have none of their own.
  void finish(ErrorCode error) {
    outcomes_.push_back(transaction_error(call_, error));
    if (outcomes_.size() == asked_.size()) return respond();
    session_.loop().post(session_.guard([self = shared_from_this()] { self->begin_next(); }));
  }

  void respond() {
    const bool were_several = asked_.size() > 1;
    respond_with(session_, call_, partitions_ + asked_.size(),
                 [answer = std::move(response_), outcomes = std::move(outcomes_), version = call_.version]() mutable {
                   for (std::size_t i = 0; i < outcomes.size(); ++i)
                     for (auto& topic : answer.results_by_transaction[i].topic_results)
                       for (auto& partition : topic.results_by_partition)
                         if (partition.partition_error_code == ErrorCode::none)
                           partition.partition_error_code = outcomes[i];
                   if (version < kFirstAddPartitionsWithTransactions) {
                     answer.results_by_topic_v3_and_below =
                         std::move(answer.results_by_transaction.front().topic_results);
                     answer.results_by_transaction.clear();
                   }
                   return std::move(answer);
                 });
    if (were_several) session_.release_requests();
  }

  Session& session_;
  const Call call_;
  std::vector<Asked::Transaction> asked_;
  std::vector<ErrorCode> outcomes_;  ///< of those that are done
  AddPartitionsToTxnResponse response_;
  std::size_t partitions_ = 0;
  OpenTransaction transaction_;  ///< these three of the one at work
  EnrolInTransaction enrol_;
  bool is_whole_ = true;
};

}  // namespace

void add_partitions_to_txn(Session& session, const Call& call, AddPartitionsToTxnRequest request) {
  if (call.version < kFirstAddPartitionsWithTransactions)
    request.transactions.push_back({request.v3_and_below_transactional_id, request.v3_and_below_producer_id,
                                    request.v3_and_below_producer_epoch, false,
                                    std::move(request.v3_and_below_topics)});
  if (request.transactions.size() > 1) session.hold_requests();
  std::make_shared<EnrolWork>(session, call, std::move(request.transactions))->begin_next();
}

}  // namespace braid::kafka
