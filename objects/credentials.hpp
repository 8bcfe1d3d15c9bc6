// Braid, Apache-2.0.
//
// The one provider of credentials for tiered storage and for connectors. It either hands out the keys of a setting,
// reading their files again, or fetches temporary credentials and renews them when half of their time has passed.
// It asks no endpoint unless the setting names a source. Any thread may use it, and its calls block.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "objects/store.hpp"

namespace braid::objects {

struct Credential {
  std::string user = {}, secret = {}, session_token = {};
  std::string bearer_token = {};  ///< Google and Azure issue this in place of the others.
  std::int64_t lifetime_ms = 0;   ///< This counts from when it was fetched.
};

class Credentials {
 public:
  /// `azure_resource` is what Azure's tokens are for.
  Credentials(StoreSetting setting, Patience patience, StoreExtras extras,
              std::string azure_resource = "https://storage.azure.com/");

  /// While a renewal fails, or another thread is at it, this returns the previous credential if that is still valid.
  StoreResult<Credential> get();
  /// The service has refused the credential, so it is renewed early.
  void note_refusal();

 private:
  StoreResult<Credential> read_keys() const;

  const StoreSetting setting_;
  const Patience patience_;
  const StoreExtras extras_;
  const std::string azure_resource_;

  std::mutex renewal_mutex_, mutex_;  ///< The first is held during a renewal, and the second protects the rest.
  std::optional<Credential> current_;
  StoreError last_error_;
  std::int64_t tried_ms_ = 0, renew_ms_ = 0, expires_ms_ = 0;
};

/// Fetches temporary credentials once (credential_sources.cpp).
StoreResult<Credential> fetch_credential(const StoreSetting& setting, Patience patience, const StoreExtras& extras,
                                         const std::string& azure_resource);
/// Reads a small file with `extras.read_file`, or else directly, and drops a line break at its end.
StoreResult<std::string> read_credential_file(const StoreExtras& extras, const std::string& path);

}  // namespace braid::objects
