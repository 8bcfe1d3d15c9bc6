// Braid, Apache-2.0.
//
// AddOffsetsToTxn: the group's partition of `__consumer_offsets` becomes one of the transaction's.
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/handlers/transaction_errors.hpp"
#include "actors/kafka/session.hpp"

namespace braid::kafka {

void add_offsets_to_txn(Session& session, const Call& call, AddOffsetsToTxnRequest request) {
  const OpenTransaction transaction = session.access().open_transaction(Verb::write, request.transactional_id.view());
  if (transaction.is_denied()) return refuse<AddOffsetsToTxnResponse>(session, call, transaction.error);
  const OpenGroup group = session.access().open_group(Verb::read, request.group_id.view());
  if (!group.coordinator && group.error != ErrorCode::not_coordinator)
    return refuse<AddOffsetsToTxnResponse>(session, call, group.error);
  const ProducerIdentity identity{ProducerId{request.producer_id}, ProducerEpoch{request.producer_epoch}};
  session.ask_coordinator<TransactionAnswer>(transaction, EnrolInTransaction{{{}, identity}, {}, group.name},
                                             [&session, call](const TransactionAnswer& answer) {
                                               AddOffsetsToTxnResponse response;
                                               response.error_code = transaction_error(call, answer.error);
                                               session.respond(call, response);
                                             });
}

}  // namespace braid::kafka
