// Braid, Apache-2.0.
#include "actors/access/coordinator_calls.hpp"

#include "actors/groups/coordinator_of.hpp"
#include "actors/groups/wire/offset_fields.hpp"
#include "actors/log/calls/append_fields.hpp"
#include "actors/log/health/node_health.hpp"
#include "model/internal_topics.hpp"

namespace braid::calls {

template <>
inline constexpr std::optional<Verdict> last_value<Verdict> = Verdict::renew;

BRAID_FIELDS(ProducerIdentity, &S::id, &S::epoch);
BRAID_FIELDS(TransactionalProducer, &S::id, &S::identity, &S::ends_epochs);
BRAID_CALL_FIELDS(ForwardAppend, &S::producer, &S::topic, &S::partition, &S::append);
BRAID_CALL_FIELDS(AppendedInTransaction, &S::error, &S::appended);

BRAID_FIELDS(SharedKey, &S::topic, &S::partition);
BRAID_FIELDS(VerdictRun, &S::first, &S::behind, &S::verdict);
BRAID_FIELDS(AcquiredRun, &S::first, &S::behind, &S::delivery);
BRAID_FIELDS(RecordsWanted, &S::records, &S::bytes, &S::exactly, &S::has_some);
BRAID_FIELDS(ShareRecords, &S::group, &S::member, &S::epoch, &S::added, &S::forgotten, &S::verdicts, &S::wanted,
             &S::wait_ms);
BRAID_FIELDS(RecordsShared::Partition, &S::error, &S::verdicts_error, &S::batches, &S::acquired);
BRAID_CALL_FIELDS(ForwardShareRecords, &S::connection, &S::request);
BRAID_CALL_FIELDS(RecordsShared, &S::error, &S::lock_ms, &S::partitions);
BRAID_CALL_FIELDS(EndShareConnection, &S::connection, &S::is_node_stopping);
BRAID_CALL_FIELDS(ShareConnectionEnded, );

template <>
inline constexpr std::optional<Marker> last_value<Marker> = Marker::commit;
BRAID_FIELDS(InitTransactions, &S::producer, &S::timeout_ms);
BRAID_FIELDS(EndTransaction, &S::producer, &S::marker);
BRAID_CALL_FIELDS(TransactionCall, &S::request);
BRAID_CALL_FIELDS(TransactionAnswer, &S::error, &S::identity);

BRAID_CALL_FIELDS(CommitInTransaction, &S::producer, &S::commit);
BRAID_CALL_FIELDS(CommittedInTransaction, &S::error, &S::committed);

namespace {
constexpr Patience kCoordinatorPatience{.total_ms = 5000, .resend_ms = 0};
/// A lost call is noticed only after its wait, so a forwarded fetch waits no longer than this.
constexpr std::int64_t kLongestForwardedWaitMs = 2000;
constexpr std::int64_t kMostForwardedFetchBytes = 4 << 20;
}  // namespace

std::optional<ShardId> RemoteCoordinators::find_shard_of_group(std::string_view group) const {
  return find_coordinator_shard(services_, kOffsetsTopic, group);
}

void RemoteCoordinators::append_in_transaction(PinnedBase* self, const AppendInTransaction& request,
                                               std::function<void(const AppendedInTransaction&)> done) const {
  const AppendedInTransaction unavailable{kafka::ErrorCode::coordinator_not_available};
  const auto shard = find_coordinator_shard(services_, kTransactionsTopic, request.producer.id);
  if (!shard) return done(unavailable);
  call(self, services_, {*shard}, ForwardAppend{request.producer, request.topic->id, request.partition, request.append},
       kCoordinatorPatience,
       [unavailable, done = std::move(done)](const auto& reply) { done(reply ? *reply : unavailable); });
}

void RemoteCoordinators::share_records(PinnedBase* self, ShardId coordinator, ForwardShareRecords request,
                                       std::function<void(RecordsShared)> done) const {
  ShareRecords& wish = request.request;
  wish.wait_ms = std::clamp<std::int64_t>(wish.wait_ms, 0, kLongestForwardedWaitMs);
  wish.wanted.bytes = std::min(wish.wanted.bytes, kMostForwardedFetchBytes);
  Patience patience = kCoordinatorPatience;
  patience.total_ms += wish.wait_ms;
  call(self, services_, {coordinator}, request, patience, [done = std::move(done)](auto reply) {
    done(reply ? *std::move(reply) : RecordsShared{kafka::ErrorCode::coordinator_not_available});
  });
}

void RemoteCoordinators::commit_in_transaction(PinnedBase* self, const CommitInTransaction& request,
                                               std::function<void(const CommittedInTransaction&)> done) const {
  const CommittedInTransaction unavailable{kafka::ErrorCode::coordinator_not_available};
  const auto shard = find_coordinator_shard(services_, kTransactionsTopic, request.producer.id);
  if (!shard) return done(unavailable);
  call(self, services_, {*shard}, request, kCoordinatorPatience,
       [unavailable, done = std::move(done)](const auto& reply) { done(reply ? *reply : unavailable); });
}

void RemoteCoordinators::change_transaction(PinnedBase* self, const TransactionCall& request,
                                            std::function<void(const TransactionAnswer&)> done) const {
  const TransactionAnswer unavailable{kafka::ErrorCode::coordinator_not_available};
  const std::string id = std::visit([](const auto& it) { return it.producer.id; }, request.request);
  const auto shard = find_coordinator_shard(services_, kTransactionsTopic, id);
  if (!shard) return done(unavailable);
  call(self, services_, {*shard}, request, kCoordinatorPatience,
       [unavailable, done = std::move(done)](const auto& reply) { done(reply ? *reply : unavailable); });
}

void RemoteCoordinators::end_share_connection(ShardId coordinator, std::uint64_t connection) const {
  notify(services_, coordinator, EndShareConnection{connection, services_.health->is_stopping()});
}

}  // namespace braid::calls
