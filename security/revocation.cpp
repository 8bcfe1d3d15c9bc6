// Braid, Apache-2.0.
#include "security/revocation.hpp"

#include <cassert>

namespace braid::security {
namespace {

/// Keys for a further mechanism replace nothing.
bool replaces_password(const Password& before, const Password& after) {
  for (std::size_t i = 0; i < before.keys.size(); ++i)
    if (before.keys[i] && before.keys[i] != after.keys[i]) return true;
  return !before.foreign_hash.empty() && before.foreign_hash != after.foreign_hash;
}

bool replaces_credential(Credential credential, const User& before, const User& after) {
  if (credential == Credential::password) return replaces_password(before.password, after.password);
  const std::string User::*const secret = credential == Credential::token ? &User::token_digest : &User::secret_key;
  return !(before.*secret).empty() && before.*secret != after.*secret;
}

}  // namespace

void revoke_replaced_credentials(const Accounts& before, Accounts& after) {
  std::vector<std::pair<std::string, User>> revised;
  after.each_change(before, [&](const std::string& subject, const Account& was, const Account& is) {
    if (!is.user) return;
    User user = *is.user;
    const bool keeps_connections = std::exchange(user.keeps_connections, false);
    // An import brings the generations of its export, with which a revoked connection could come back.
    if (was.user) user.generations = was.user->generations;
    for (const Credential each : {Credential::password, Credential::token, Credential::secret_key})
      if (was.user && !keeps_connections && replaces_credential(each, *was.user, user))
        ++user.generations.at(static_cast<std::size_t>(each));
    if (user != *is.user) revised.emplace_back(subject.substr(user_subject({}).size()), std::move(user));
  });
  for (auto& [name, user] : revised) {
    const auto put = after.put_user(name, std::move(user));
    assert(put && "the user has been accepted with the same name, roles and tenant");
  }
}

}  // namespace braid::security
