// Braid, Apache-2.0.
//
// InitProducerId: an identity for an idempotent producer. One that comes back with its old identity (KIP-360) gets a
// new one, whether or not it has epochs left: without transactions nothing hangs on the old, and Kafka does the same.
// An idempotent producer that wants the next epoch of its identity takes it by itself; partitions follow
// (producer_state). A transactional producer gets its identity from its coordinator.
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/handlers/transaction_errors.hpp"
#include "actors/kafka/session.hpp"

namespace braid::kafka {

namespace {

/// All of these are tried again by the producer.
ErrorCode allocation_error(Errc error) {
  return error == Errc::none ? ErrorCode::none : ErrorCode::coordinator_not_available;
}

void init_transactions(Session& session, const Call& call, const InitProducerIdRequest& request) {
  const InitTransactions init{{{}, {ProducerId{request.producer_id}, ProducerEpoch{request.producer_epoch}}},
                              request.transaction_timeout_ms};
  session.access().begin_transactions(
      &session, request.transactional_id->view(), [&session, call, init](const OpenTransaction& open) {
        session.ask_coordinator<TransactionAnswer>(open, init, [&session, call](const TransactionAnswer& answer) {
          InitProducerIdResponse response;
          response.error_code = transaction_error(call, answer.error);
          response.producer_id = answer.identity.id.value;
          response.producer_epoch = answer.identity.epoch.value;
          session.respond(call, response);
        });
      });
}

}  // namespace

void init_producer_id(Session& session, const Call& call, InitProducerIdRequest request) {
  InitProducerIdResponse refused;
  refused.producer_epoch = -1;
  // Half an identity is none.
  if ((request.producer_id == -1) != (request.producer_epoch == -1)) {
    refused.error_code = ErrorCode::invalid_request;
    return session.respond(call, refused);
  }
  if (request.transactional_id) return init_transactions(session, call, request);
  const bool allowed =
      session.access().take_producer_id(&session, [&session, call, refused](Errc error, ProducerId id) {
        InitProducerIdResponse response = refused;
        response.error_code = allocation_error(error);
        response.producer_id = id.value;
        if (error == Errc::none) response.producer_epoch = 0;
        session.respond(call, response);
      });
  refused.error_code = ErrorCode::cluster_authorization_failed;
  if (!allowed) session.respond(call, refused);
}

}  // namespace braid::kafka
