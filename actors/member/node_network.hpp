// Braid, Apache-2.0.
//
// The network between nodes: the loop's, behind TLS in which both ends have proved themselves.
#pragma once

#include <set>

#include "actors/member/member_network.hpp"
#include "actors/member/trust.hpp"
#include "actors/tls/acceptor.hpp"

namespace braid::member {

class NodeNetwork final : public MemberNetwork {
 public:
  /// Blocks. The error is a sentence about the files of `cluster.tls`.
  static Result<std::unique_ptr<NodeNetwork>, std::string> open(Loop& loop, const Settings& settings);

  const cluster::NodeAuthority& drafted_authority() const override { return drafted_; }
  /// `Trust::refresh`, beside the loop. Nobody is dialled or accepted meanwhile, so a node that has just read its
  /// catalog shows a certificate.
  void refresh(const cluster::Facts& facts, bool is_open) override;
  cluster::CertificateFigures certificate_figures() const override {
    return {metrics_.tls_reloads_done, metrics_.tls_reloads_failed, metrics_.tls_expiry_s};
  }

  Result<std::unique_ptr<Listener>, std::string> listen(const std::string& bind, std::uint16_t port,
                                                        Accepted accepted) override;
  void connect(const std::string& host, std::uint16_t port, std::int64_t timeout_ms, Connected connected) override;

 private:
  NodeNetwork(Loop& loop, const Settings& settings);
  void set_refreshing(bool is_refreshing);
  void when_fresh(std::function<void()> work);

  Loop& loop_;
  Trust trust_;
  cluster::NodeAuthority drafted_;
  bool is_refreshing_ = false;
  std::vector<std::function<void()>> behind_refresh_;
  std::weak_ptr<Listener> listening_;
  const TlsSettings files_;
  LoopMetrics metrics_;  ///< apart from those of clients
  std::optional<tls::CertificateWatch> given_;
  std::set<std::string> dialled_ips_;
  /// Of handshakes, which anybody can begin. Those from where this node dials others have places of their own.
  MemoryBudget budget_{256 << 20};
  ConnectionGate gate_{budget_, 512, 32}, gate_of_nodes_{budget_, 512, 32};
  tls::Acceptor acceptor_;
};

}  // namespace braid::member
