// Braid, Apache-2.0.
//
// The coordinators' end of coordinator_calls.hpp.
#include "actors/access/coordinator_calls.hpp"
#include "actors/access/kafka_services.hpp"
#include "actors/groups/coordinator_of.hpp"

namespace braid::calls {
struct AskShareGroup {
  GroupCoordinator coordinator;
  ShareRecords request;
  Responder<ForwardShareRecords> responder{nullptr};
};
}  // namespace braid::calls

BRAID_MESSAGE(braid::calls::AskShareGroup)
BRAID_MESSAGE(braid::calls::EndShareConnection)

namespace braid::calls {
namespace {

using ShareConnectionHandle = Interface<Takes<AskShareGroup>, Takes<EndShareConnection>>;

/// A share group watches the actor that has opened a session. This one stands for a connection at another node.
/// It ends with `user_shutdown` if that node is stopping.
class ShareConnection final : public Pinned<ShareConnectionHandle::base> {
 public:
  ShareConnection(caf::actor_config& config, Loop& loop) : Pinned(config, loop) {}
  const char* name() const override { return "share-connection"; }

 protected:
  behavior_type make_behavior() override {
    return {[this](AskShareGroup& asked) { ask_group(asked); },
            [this](const EndShareConnection& end) {
              end.is_node_stopping ? quit(caf::exit_reason::user_shutdown) : quit();
            }};
  }

 private:
  void ask_group(AskShareGroup& asked) {
    // The end of the connection is not reported if its node has died.
    constexpr std::int64_t kSilentForMs = 300'000;
    silence_ = after(kSilentForMs, [this] { quit(); });
    ask(
        this, asked.coordinator, std::move(asked.request),
        [responder = asked.responder](const RecordsShared& shared) { responder.reply(shared); },
        [responder = asked.responder](const caf::error&) { responder.refuse(Errc::unknown_outcome); });
  }

  Timer silence_;
};

class CoordinatorServer final : public Pinned<WakeTarget::base> {
 public:
  CoordinatorServer(caf::actor_config& config, Loop& loop, KafkaServices& services)
      : Pinned(config, loop), services_(services) {}
  const char* name() const override { return "coordinator-server"; }

 protected:
  behavior_type make_behavior() override {
    serve<ForwardAppend>(this, services_, std::bind_front(&CoordinatorServer::append, this));
    serve<ForwardShareRecords>(this, services_, std::bind_front(&CoordinatorServer::share, this));
    serve<CommitInTransaction>(this, services_, std::bind_front(&CoordinatorServer::commit, this));
    serve<TransactionCall>(this, services_, std::bind_front(&CoordinatorServer::change, this));
    serve<EndShareConnection>(
        this, services_, [this](const Caller& caller, EndShareConnection& request, const auto& responder) {
          if (const auto ended = connections_.extract(ConnectionKey{caller.sender, request.connection}))
            send(ended.mapped(), request);
          responder.reply({});
        });
    set_down_handler([this](const caf::down_msg& down) {
      const auto found = connections_.find(keys_.extract(down.source.id()).mapped());
      if (found != connections_.end() && found->second.id() == down.source.id()) connections_.erase(found);
    });
    return {[](const Wake&) {}};
  }

 private:
  /// The event loop of the sender, and the connection there.
  using ConnectionKey = std::pair<std::uint64_t, std::uint64_t>;

  void append(const Caller&, ForwardAppend& request, const Responder<ForwardAppend>& responder) {
    const TopicRef topic = services_.directory.find(request.topic);
    if (!topic || !topic->partition(PartitionIndex{request.partition})) return responder.refuse(Errc::not_leader);
    request.append.batch = Bytes::copy(request.append.batch.view());  // The partition writes into it.
    ask(
        this, services_.transaction_coordinators.at(loop().index().value),
        AppendInTransaction{std::move(request.producer), topic, request.partition, std::move(request.append)},
        [responder](const AppendedInTransaction& appended) { responder.reply(appended); },
        [responder](const caf::error&) { responder.refuse(Errc::unknown_outcome); });
  }

  void share(const Caller& caller, ForwardShareRecords& forwarded, const Responder<ForwardShareRecords>& responder) {
    const auto coordinator = coordinator_of(services_, services_.coordinators, forwarded.request.group);
    if (!coordinator) return responder.refuse(Errc::not_leader);
    // A member has a session at each leader.
    forwarded.request.member.append(1, '\0').append(std::to_string(caller.node.value));
    const ConnectionKey key{caller.sender, forwarded.connection};
    ShareConnectionHandle& handle = connections_[key];
    if (!handle) {
      handle = spawn_on<ShareConnection>(loop());
      monitor(handle);
      keys_[handle.id()] = key;
    }
    send(handle, AskShareGroup{*coordinator, std::move(forwarded.request), responder});
  }

  void commit(const Caller&, CommitInTransaction& request, const Responder<CommitInTransaction>& responder) {
    ask(
        this, services_.transaction_coordinators.at(loop().index().value), std::move(request),
        [responder](const CommittedInTransaction& committed) { responder.reply(committed); },
        [responder](const caf::error&) { responder.refuse(Errc::unknown_outcome); });
  }

  void change(const Caller&, TransactionCall& call, const Responder<TransactionCall>& responder) {
    const auto pass_on = [&](auto& request) {
      ask(
          this, services_.transaction_coordinators.at(loop().index().value), std::move(request),
          [responder](const TransactionAnswer& answer) { responder.reply(answer); },
          [responder](const caf::error&) { responder.refuse(Errc::unknown_outcome); });
    };
    std::visit(pass_on, call.request);
  }

  KafkaServices& services_;
  std::map<ConnectionKey, ShareConnectionHandle> connections_;
  std::map<caf::actor_id, ConnectionKey> keys_;
};

}  // namespace

caf::actor spawn_coordinator_server(KafkaServices& services) {
  return caf::actor_cast<caf::actor>(spawn_on<CoordinatorServer>(services.loop, services));
}

}  // namespace braid::calls
