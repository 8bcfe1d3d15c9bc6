// Braid, Apache-2.0.
//
// AddPartitionsToTxn: all of the partitions, or none.
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/handlers/transaction_errors.hpp"
#include "actors/kafka/large_requests.hpp"

namespace braid::kafka {

namespace {

struct EnrolWork {
  Session& session;
  Call call;
  OpenTransaction transaction;
  EnrolInTransaction enrol;
  AddPartitionsToTxnResponse response = {};
  std::size_t partitions = 0;

  /// `error` is for those that have none of their own.
  void respond(ErrorCode error) {
    respond_with(session, call, partitions,
                 [answer = std::move(response), error = transaction_error(call, error)]() mutable {
                   for (auto& topic : answer.results_by_topic_v3_and_below)
                     for (auto& partition : topic.results_by_partition)
                       if (partition.partition_error_code == ErrorCode::none) partition.partition_error_code = error;
                   return std::move(answer);
                 });
  }
};

}  // namespace

void add_partitions_to_txn(Session& session, const Call& call, AddPartitionsToTxnRequest request) {
  using Asked = AddPartitionsToTxnRequest;
  const ProducerIdentity identity{ProducerId{request.v3_and_below_producer_id},
                                  ProducerEpoch{request.v3_and_below_producer_epoch}};
  const auto work = std::make_shared<EnrolWork>(
      EnrolWork{session,
                call,
                session.access().open_transaction(Verb::write, request.v3_and_below_transactional_id.view()),
                {{{}, identity}}});
  visit_partitions(
      session, std::move(request.v3_and_below_topics), &Asked::Topic::partitions,
      [work](std::size_t, const Asked::Topic& asked) {
        work->response.results_by_topic_v3_and_below.push_back({asked.name, {}});
        return work->session.access().open_topic(Verb::write, asked.name.view());
      },
      [work](std::size_t t, std::size_t, const OpenTopic& known, std::int32_t index) {
        const ErrorCode error = work->transaction.is_denied() ? work->transaction.error
                                : !known.partition(index)     ? known.error()
                                : known->internal             ? ErrorCode::topic_authorization_failed
                                                              : ErrorCode::none;
        work->response.results_by_topic_v3_and_below[t].results_by_partition.push_back({index, error});
        ++work->partitions;
        if (error == ErrorCode::none) work->enrol.partitions.emplace_back(known.ref(), index);
      },
      [work] {
        if (work->enrol.partitions.size() != work->partitions) return work->respond(ErrorCode::operation_not_attempted);
        if (work->partitions > Transaction::kMostPartitions) return work->respond(ErrorCode::policy_violation);
        work->session.ask_coordinator<TransactionAnswer>(
            work->transaction, std::move(work->enrol),
            [work](const TransactionAnswer& answer) { work->respond(answer.error); });
      });
}

}  // namespace braid::kafka
