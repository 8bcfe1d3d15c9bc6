// Braid, Apache-2.0.
#include "security/login/issuer.hpp"

#include <cstdlib>
#include <utility>

#include "objects/http.hpp"
#include "security/login/sources.hpp"

namespace braid::security {
namespace {

/// Anybody can send tokens with keys that nobody knows.
constexpr std::int64_t kLookEveryMs = 5000;

}  // namespace

Issuer::Issuer(const JwtSettings& its_settings, const SourceSettings& sources, std::string name)
    : settings(its_settings), sources_(sources), name_(std::move(name)) {
  if (settings.secret.empty()) return;
  KeySet only_secret;
  only_secret.add_secret(settings.secret);
  keys_ = std::make_shared<const KeySet>(std::move(only_secret));
}

std::shared_ptr<const KeySet> Issuer::keys() const {
  const std::lock_guard lock(keys_mutex_);
  return keys_;
}

/// OpenID Connect Discovery 1.0, section 4.
Result<std::string, std::string> Issuer::fetch_keys() const {
  const std::string& issuer = settings.issuer;
  const std::string place =
      settings.keys.empty() ? issuer.substr(0, issuer.find_last_not_of('/') + 1) + "/.well-known/openid-configuration"
                            : settings.keys;
  auto text = fetch_document(sources_, place);
  const Json configuration = text ? parse_json(*text).value_or({}) : Json();
  if (!configuration.find("jwks_uri")) return text;
  if (!issuer.empty() && configuration.text("issuer") != issuer)
    return Unexpected{"the OpenID configuration is for the issuer '" + configuration.text("issuer").substr(0, 200) +
                      "', which the settings do not name"};
  const std::string url = configuration.text("jwks_uri");
  if (!objects::may_follow(place, url)) return Unexpected{"its jwks_uri is not an https:// URL"};
  return fetch_document(sources_, url);
}

Outcome<std::string> Issuer::refresh() {
  if (settings.keys.empty() && !settings.secret.empty()) return ok;
  const auto text = fetch_keys();
  auto read = text ? KeySet::parse(*text) : Unexpected{text.error()};
  if (!read) return Unexpected{name_ + ": " + read.error()};
  read->add_secret(settings.secret);
  const std::lock_guard lock(keys_mutex_);
  keys_ = std::make_shared<const KeySet>(std::move(*read));
  return ok;
}

Outcome<std::string> Issuer::look_for_new_key(const std::function<std::int64_t()>& present_ms) {
  // Whoever comes meanwhile waits for the same keys.
  const std::lock_guard lock(look_mutex_);
  if (std::abs(present_ms() - looked_ms_) >= kLookEveryMs) {
    last_look_ = refresh();
    looked_ms_ = present_ms();
  }
  return last_look_;
}

}  // namespace braid::security
