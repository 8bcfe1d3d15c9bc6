// Braid, Apache-2.0.
//
// What all handshakes have in common: versions and ciphers, the broker's certificates, whom it believes about clients.
// It never changes, so any thread may use it; new files make a new one.
#pragma once

#include <memory>
#include <string_view>

#include "codecs/tls/peer.hpp"
#include "codecs/tls/types.hpp"
#include "model/result.hpp"

struct ssl_st;

namespace braid::tls {

class Context {
 public:
  /// The error is a sentence for the operator. Takes milliseconds, and longer with long revocation lists.
  static Result<std::shared_ptr<const Context>, std::string> make(const Credentials& credentials);
  ~Context();

  /// Of every certificate and revocation list in it.
  const std::vector<Validity>& validities() const;

 private:
  friend class Engine;
  struct Parts;
  Context();
  /// The caller owns it, and keeps the context until its handshake is over.
  ssl_st* new_connection(bool dials) const;
  bool has_name(std::string_view server_name) const;
  /// Null when none are set.
  const SharedKeys* shared_keys() const;
  UserField user_field() const;

  const std::unique_ptr<Parts> parts_;
};

}  // namespace braid::tls
