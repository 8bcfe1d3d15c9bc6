// Braid, Apache-2.0.
#include "actors/member/trust.hpp"

#include <fmt/core.h>

#include "actors/member/join_token.hpp"
#include "codecs/tls/authority.hpp"
#include "config/check.hpp"
#include "security/crypto.hpp"

namespace braid::member {
namespace {

/// Whoever has recorded a new node's handshake can try secrets at home.
constexpr std::uint32_t kSecretRounds = 200'000;
constexpr const char* kSecretName = "secret";

std::string key_line(const std::string& name, const std::string& secret, std::uint32_t rounds = 1) {
  std::string line = name + ':';
  for (const unsigned char byte : security::stretch(security::Hash::sha256, secret, "braid cluster", rounds))
    line += fmt::format("{:02x}", byte);
  return line + '\n';
}

}  // namespace

Trust::Trust(const Settings& settings) : name_("node " + std::to_string(settings.node_id)), offered_(kSecretName) {
  const MemberSettings& given = settings.cluster;
  if (const auto token = JoinToken::parse(given.join_token)) {
    offered_ = token->id;
    token_line_ = key_line(token->id, token->secret);
  }
  needs_open_ = given.secret.empty();
  if (!needs_open_ || (given.seeks_cluster() && token_line_.empty() && trusts_any_node(settings)))
    secret_line_ = key_line(kSecretName, given.secret, needs_open_ ? 1 : kSecretRounds);
}

Outcome<std::string> Trust::refresh(const cluster::Facts& facts, bool is_open, Timestamp now) try {
  const std::int64_t now_s = now.value / 1000;
  tls::Credentials next;
  std::string keys = needs_open_ && !is_open ? "" : secret_line_;
  const auto authority = facts.authority();
  if (!authority) keys += token_line_;
  for (const cluster::Invitation& each : facts.invitations())
    if (now.value < each.until_ms && (authority || each.id != offered_)) keys += key_line(each.id, each.secret);
  next.shared_keys = tls::PemFile{"the keys of new nodes", keys};

  if (authority) {
    next.client_ca = tls::PemFile{"the cluster's authority", authority->certificate};
    next.identities = credentials_.identities;
    if (next.client_ca != credentials_.client_ca || std::abs(now_s - issued_s_) >= kRenewAfterS) {
      auto issued = tls::issue_identity({*next.client_ca, {"the key of the cluster's authority", authority->key}},
                                        name_, now_s, kLifetimeS);
      if (!issued) return Unexpected{issued.error()};
      next.identities = {std::move(*issued)};
    }
  }
  if (next == credentials_) return ok;
  auto made = tls::Context::make(next);
  if (!made) return Unexpected{made.error()};
  context_ = std::move(*made);
  if (next.identities != credentials_.identities) issued_s_ = now_s;
  credentials_ = std::move(next);
  return ok;
} catch (const std::bad_alloc&) {
  return Unexpected{"no memory"};
}

std::string Trust::hint() const {
  if (!credentials_.identities.empty())
    return "it belongs to another cluster or to none yet, or the two clocks differ by more than a day";
  if (!token_line_.empty()) return "the join token has expired, or belongs to another cluster";
  return secret_line_.empty() ? "this node needs cluster.secret or a join token"
                              : "cluster.secret is not the same on both";
}

}  // namespace braid::member
