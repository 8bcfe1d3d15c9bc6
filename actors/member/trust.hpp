// Braid, Apache-2.0.
//
// How nodes know each other. A new one has only a pre-shared key: the secret's, or its join token's. Over a connection
// that this has proved it gets the catalog, and with that the cluster's authority; from then on it shows certificates
// that it makes itself. So there is no protocol for enrolling, and none for renewing that a node could miss while it is
// down.
#pragma once

#include "cluster/facts.hpp"
#include "codecs/tls/context.hpp"
#include "config/settings.hpp"

namespace braid::member {

class Trust {
 public:
  static constexpr std::int64_t kRenewAfterS = 3600, kLifetimeS = 7 * 24 * 3600;

  /// Stretches the secret: not for a loop.
  explicit Trust(const Settings& settings);

  /// Takes milliseconds when something has changed. `is_open`: what `trusts_any_node` says of the settings in force.
  Outcome<std::string> refresh(const cluster::Facts& facts, bool is_open, Timestamp now);

  /// Both from the first `refresh` on.
  const std::shared_ptr<const tls::Context>& context() const { return context_; }
  tls::Dialling dialling() const { return {credentials_.identities.empty() ? offered_ : ""}; }
  /// What a handshake that fails most likely means.
  std::string hint() const;

 private:
  std::string name_, secret_line_, token_line_, offered_;
  bool needs_open_ = false;  ///< the secret is the empty one
  tls::Credentials credentials_;
  std::int64_t issued_s_ = 0;
  std::shared_ptr<const tls::Context> context_;
};

}  // namespace braid::member
