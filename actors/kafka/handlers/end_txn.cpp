// Braid, Apache-2.0.
//
// EndTxn: answered when the decision is durable. The markers follow; what the producer asks next waits for them.
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/handlers/transaction_errors.hpp"
#include "actors/kafka/session.hpp"

namespace braid::kafka {

void end_txn(Session& session, const Call& call, EndTxnRequest request) {
  constexpr std::int16_t first_that_ends_epoch = 5;
  const ProducerIdentity identity{ProducerId{request.producer_id}, ProducerEpoch{request.producer_epoch}};
  const EndTransaction end{{{}, identity, call.version >= first_that_ends_epoch},
                           request.committed ? Marker::commit : Marker::abort};
  session.ask_coordinator<TransactionAnswer>(
      session.access().open_transaction(Verb::write, request.transactional_id.view()), end,
      [&session, call](const TransactionAnswer& answer) {
        EndTxnResponse response;
        response.error_code = transaction_error(call, answer.error);
        response.producer_id = answer.identity.id.value;
        response.producer_epoch = answer.identity.epoch.value;
        session.respond(call, response);
      });
}

}  // namespace braid::kafka
