// Braid, Apache-2.0.
#include "actors/transactions/dispatcher.hpp"

#include "actors/groups/coordinator_table.hpp"
#include "actors/transactions/coordinator.hpp"
#include "model/internal_topics.hpp"

namespace braid {

namespace {

class TransactionDispatcher final : public Pinned<TransactionCoordinator::base> {
 public:
  TransactionDispatcher(caf::actor_config& config, Loop& loop, LogServices& services,
                        const std::vector<GroupCoordinator>& groups)
      : Pinned(config, loop),
        services_(services),
        coordinators_(
            *this, services, kTransactionsTopic,
            [&groups](LogServices& own, ShardId shard) { return spawn_transaction_coordinator(own, shard, groups); }),
        marker_writer_(*this, services, groups, nullptr) {}
  const char* name() const override { return "transaction-dispatcher"; }

  /// Returns whether markers are still on their way.
  bool stop_marking() const {
    bool is_marking = false;
    coordinators_.each([&](const TransactionCoordinator& each) {
      is_marking |=
          static_cast<TransactionCoordinatorActor*>(caf::actor_cast<caf::abstract_actor*>(each))->stop_marking();
    });
    return is_marking;
  }

 protected:
  behavior_type make_behavior() override {
    coordinators_.open();
    return {
        [this](InitTransactions& it) { return pass_on<TransactionAnswer>(it); },
        [this](EnrolInTransaction& it) { return pass_on<TransactionAnswer>(it); },
        [this](EndTransaction& it) { return pass_on<TransactionAnswer>(it); },
        [this](AppendInTransaction& it) { return pass_on<AppendedInTransaction>(it); },
        [this](CommitInTransaction& it) { return pass_on<CommittedInTransaction>(it); },
        [this](DescribeTransaction& it) { return pass_on<TransactionDescribed>(it); },
        [this](const ListTransactions& it) { return coordinators_.list(this, it, &TransactionsListed::transactions); },
        [this](const WriteMarker& it) { return write_marker(it); },
    };
  }
  void on_exit() override {
    coordinators_.close();
    Pinned::on_exit();
  }

 private:
  template <class Reply, class Request>
  caf::result<Reply> pass_on(Request& request) {
    kafka::ErrorCode error = kafka::ErrorCode::coordinator_load_in_progress;
    const auto shard = find_coordinator_shard(services_, kTransactionsTopic, request.producer.id);
    const TransactionCoordinator here = shard ? coordinators_.find(*shard, error) : TransactionCoordinator();
    if (!here) return Reply{error};
    return delegate(here, std::move(request));
  }

  /// An operator's marker belongs to no coordinator, and is not fenced.
  caf::result<TransactionAnswer> write_marker(const WriteMarker& request) {
    const auto promise = std::make_shared<Promise<TransactionAnswer>>(this);
    auto later = promise->later();
    marker_writer_.write(std::make_shared<DueMarker>(DueMarker{request}),
                         [promise](Errc error) { promise->deliver({kafka::to_error_code(error)}); });
    return later;
  }

  LogServices& services_;
  CoordinatorTable<TransactionCoordinator> coordinators_;
  MarkerWriter marker_writer_;
};

/// A shard takes no write while its leader stops, and a marker may wait for a store that does not answer.
constexpr std::int64_t kLastMarkersMs = 2000;

}  // namespace

TransactionCoordinator spawn_transaction_dispatcher(LogServices& services,
                                                    const std::vector<GroupCoordinator>& groups) {
  return spawn_on<TransactionDispatcher>(services.loop, services, groups);
}

void drain_transactions(Loop& loop, const TransactionCoordinator& dispatcher, const std::function<void()>& drained) {
  const auto* const actor = static_cast<TransactionDispatcher*>(caf::actor_cast<caf::abstract_actor*>(dispatcher));
  loop.when([actor, alive = dispatcher] { return !actor->stop_marking(); }, drained, kLastMarkersMs);
}

}  // namespace braid
