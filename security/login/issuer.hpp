// Braid, Apache-2.0.
//
// One issuer of tokens, with the keys that were last read for it. Any thread may use it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "security/login/jwt.hpp"

namespace braid::security {

class Issuer {
 public:
  /// Both settings outlive it. `name` is that of its setting, for errors.
  Issuer(const JwtSettings& its_settings, const SourceSettings& sources, std::string name);

  const JwtSettings& settings;

  /// It is null until the public keys have been read, unless there is a secret.
  std::shared_ptr<const KeySet> keys() const;
  /// Waits. The previous keys stay when it fails.
  Outcome<std::string> refresh();
  /// Refreshes for a token with an unknown key, unless that was done a moment ago, and returns how that went.
  Outcome<std::string> look_for_new_key(const std::function<std::int64_t()>& present_ms);

 private:
  Result<std::string, std::string> fetch_keys() const;

  const SourceSettings& sources_;
  const std::string name_;
  mutable std::mutex keys_mutex_;
  std::shared_ptr<const KeySet> keys_;
  std::mutex look_mutex_;
  std::int64_t looked_ms_ = 0;
  Outcome<std::string> last_look_ = ok;
};

}  // namespace braid::security
