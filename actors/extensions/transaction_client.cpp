// Braid, Apache-2.0.
#include "actors/extensions/transaction_client.hpp"

#include "actors/access/coordinator_calls.hpp"
#include "actors/groups/coordinator_of.hpp"
#include "model/internal_topics.hpp"

namespace braid {
namespace {

constexpr std::int64_t kAwaitCoordinatorMs = 10'000, kAskCoordinatorAgainMs = 50;

bool is_coordinator_moving(kafka::ErrorCode error) {
  return error == kafka::ErrorCode::not_coordinator || error == kafka::ErrorCode::coordinator_not_available ||
         error == kafka::ErrorCode::coordinator_load_in_progress || error == kafka::ErrorCode::concurrent_transactions;
}

template <class Request>
Request copy_to_resend(Request request) {
  // A partition writes into the batch, and may have kept it.
  if constexpr (std::is_same_v<Request, AppendInTransaction>)
    request.append.batch = Bytes::copy(request.append.batch.view());
  return request;
}

}  // namespace

std::int64_t TransactionClient::deadline_ms() const {
  return agent_.loop().now_ms() + (agent_.services.is_replicated() ? kAwaitCoordinatorMs : 0);
}

template <class Request, class Reply>
void TransactionClient::send_until(std::int64_t until_ms, const Request& request,
                                   const std::function<void(const Reply&)>& done) {
  const auto take = [=, this](const Reply& reply) {
    if (!is_coordinator_moving(reply.error) || agent_.loop().now_ms() >= until_ms) return done(reply);
    agent_.start_timer(kAskCoordinatorAgainMs, [=, this] { send_until(until_ms, copy_to_resend(request), done); });
  };
  const auto fail = [take] { take(Reply{kafka::ErrorCode::coordinator_not_available}); };
  Services& services = agent_.services;
  const auto shard = find_coordinator_shard(services, kTransactionsTopic, request.producer.id);
  if (!shard) return fail();
  if (services.is_leader_of(*shard) && !calls::encodes_local_calls())
    return ask(&agent_, services.transaction_coordinators[services.loop_of(*shard)], request, take,
               [fail](const caf::error&) { fail(); });
  if constexpr (std::is_same_v<Request, AppendInTransaction>)
    calls::RemoteCoordinators(services).append_in_transaction(&agent_, request, take);
  else
    calls::RemoteCoordinators(services).change_transaction(&agent_, {request}, take);
}

void TransactionClient::send(const InitTransactions& request,
                             const std::function<void(const TransactionAnswer&)>& done) {
  send_until(deadline_ms(), request, done);
}

void TransactionClient::send(const EndTransaction& request, const std::function<void(const TransactionAnswer&)>& done) {
  send_until(deadline_ms(), request, done);
}

void TransactionClient::send(const AppendInTransaction& request,
                             const std::function<void(const AppendedInTransaction&)>& done) {
  send_until(deadline_ms(), request, done);
}

}  // namespace braid
