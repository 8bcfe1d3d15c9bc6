// Braid, Apache-2.0.
#include "actors/member/node_network.hpp"

#include "actors/tls/files.hpp"
#include "codecs/tls/authority.hpp"
#include "runtime/log.hpp"
#include "runtime/machine_facts.hpp"

namespace braid::member {
namespace {

constexpr std::int64_t kNodeHandshakeMs = 3000, kLogRefusalsMs = 10'000;
/// A node's name may lead elsewhere at each of its starts. Who is missed is dialled, and so known again.
constexpr std::size_t kMostDialledIps = 1024;

/// A handshake that ends after its listener leads nowhere.
struct NodeListener final : Listener {
  std::shared_ptr<Listener> tcp;
  std::shared_ptr<Network::Accepted> accepted;

  const Address& address() const override { return tcp->address(); }
  void pause() override { tcp->pause(); }
  void resume() override { tcp->resume(); }
};

/// The settings refuse only the same path. This does not stop the start, since a cluster may be running so.
void warn_of_clients(const tls::Credentials& of_nodes, const TlsSettings& for_clients) {
  if (!of_nodes.client_ca || for_clients.client_ca.empty()) return;
  const auto loaded = tls::load_files(for_clients);
  if (!loaded) return;  // the node says why
  if (const auto common = tls::common_authority(*of_nodes.client_ca, *(*loaded)->credentials.client_ca))
    log::warning("cluster",
                 "a client with a certificate of {} can join as a node, which gives it full access: give "
                 "cluster.tls.ca a root that tls.client_ca does not have",
                 *common);
}

}  // namespace

NodeNetwork::NodeNetwork(Loop& loop, const Settings& settings)
    : loop_(loop),
      trust_(settings),
      files_(tls::node_certificate_files(settings)),
      acceptor_(
          loop, [this] { return given_ ? given_->context() : trust_.context(); }, budget_, metrics_, kNodeHandshakeMs) {
  acceptor_.log_seldom(kLogRefusalsMs);
}

Result<std::unique_ptr<NodeNetwork>, std::string> NodeNetwork::open(Loop& loop, const Settings& settings) {
  std::unique_ptr<NodeNetwork> network(new NodeNetwork(loop, settings));
  if (network->files_.is_set()) {
    auto loaded = tls::load_files(network->files_);
    if (!loaded) return Unexpected{loaded.error()};
    warn_of_clients((*loaded)->credentials, settings.tls);
    network->given_.emplace(loop, network->files_, network->metrics_, std::move(*loaded));
  } else if (const auto made = network->trust_.refresh({}, false, {}); !made) {
    return Unexpected{made.error()};
  }
  const auto authority = tls::make_authority("the nodes of a Braid cluster");
  if (!authority) return Unexpected{authority.error()};
  network->drafted_ = {authority->certificate.text, authority->key.text};
  return network;
}

void NodeNetwork::refresh(const cluster::Facts& facts, bool is_open) {
  if (given_) return;
  when_fresh([=, this] {
    set_refreshing(true);
    const auto next = std::make_shared<Trust>(trust_);
    loop_.offload(
        [next, facts, is_open, now = loop_.wall_clock()] {
          if (const auto made = next->refresh(facts, is_open, now); !made)
            BRAID_LOG_LIMITED(error, "cluster", {}, "{}", made.error());
          tls::release_thread_state();
        },
        [this, next] {
          trust_ = std::move(*next);
          set_refreshing(false);
          for (auto& work : std::exchange(behind_refresh_, {})) when_fresh(std::move(work));
        });
  });
}

void NodeNetwork::set_refreshing(bool is_refreshing) {
  is_refreshing_ = is_refreshing;
  if (const auto tcp = listening_.lock()) is_refreshing ? tcp->pause() : tcp->resume();
}

void NodeNetwork::when_fresh(std::function<void()> work) {
  is_refreshing_ ? behind_refresh_.push_back(std::move(work)) : work();
}

Result<std::unique_ptr<Listener>, std::string> NodeNetwork::listen(const std::string& bind, std::uint16_t port,
                                                                   Accepted accepted) {
  auto listener = std::make_unique<NodeListener>();
  listener->accepted = std::make_shared<Accepted>(std::move(accepted));
  const auto established = [weak = std::weak_ptr(listener->accepted)](std::unique_ptr<Stream> stream, Admission) {
    if (const auto take = weak.lock()) (*take)(std::move(stream));
  };
  auto tcp = loop_.network().listen(bind, port, [this, established](std::unique_ptr<Stream> stream) {
    const std::string ip = stream->peer().ip;
    const bool is_known = dialled_ips_.contains(ip);
    // As at the admin port: a new node gets in where clients have taken all they may, and half stays for files.
    if (!is_known && !has_spare_descriptors(2)) return;
    ConnectionGate& gate = is_known ? gate_of_nodes_ : gate_;
    if (gate.admit(ip) == ConnectionGate::Verdict::admitted)
      acceptor_.shake_hands(std::move(stream), Admission(gate, ip), established);
  });
  if (!tcp) return Unexpected{"listeners.cluster: " + tcp.error()};
  listener->tcp = std::move(*tcp);
  listening_ = listener->tcp;
  if (is_refreshing_) listener->pause();
  return std::unique_ptr<Listener>(std::move(listener));
}

void NodeNetwork::connect(const std::string& host, std::uint16_t port, std::int64_t timeout_ms, Connected connected) {
  using Made = Result<std::unique_ptr<Stream>, std::string>;
  loop_.network().connect(host, port, timeout_ms, [=, this](Made tcp) {
    if (!tcp) return connected(std::move(tcp));
    if (dialled_ips_.size() >= kMostDialledIps) dialled_ips_.clear();
    dialled_ips_.insert((*tcp)->peer().ip);
    // Into a new connection it would take what is about to be replaced.
    if (is_refreshing_) return when_fresh([=, this] { connect(host, port, timeout_ms, connected); });
    const std::string hint = given_ ? "see cluster.tls on both" : trust_.hint();
    acceptor_.greet(std::move(*tcp), given_ ? tls::Dialling{} : trust_.dialling(), hint, connected);
  });
}

}  // namespace braid::member
