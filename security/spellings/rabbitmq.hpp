// Braid, Apache-2.0.
//
// RabbitMQ's users, permissions and topic permissions, in the JSON of its management API and its exports. Tags are
// roles. A permission is a user's own allows for the queues and exchanges of a virtual host: setting one replaces them,
// and whichever way they were made, they are read back as one regular expression for each verb.
#pragma once

#include "security/accounts.hpp"

namespace braid::security {

/// `with_keys`: for an export, with a field that only Braid reads.
Json rabbitmq_user(std::string_view name, const User& user, bool with_keys);
/// {"password" or "password_hash" and "hashing_algorithm", "tags"}; what is not said stays. Not for a loop.
Outcome<std::string> put_rabbitmq_user(Accounts& accounts, std::string_view name, const Json& body,
                                       std::uint32_t iterations);

/// Whose permissions, and where; empty: anybody's, anywhere.
struct PermissionPlace {
  bool of_topics = false;
  std::string vhost = {}, user = {}, exchange = {};
};
Json::Array rabbitmq_permissions(const Accounts& accounts, const PermissionPlace& place);
/// {"configure", "write", "read"}, or of topics {"exchange", "write", "read"}. Says whether there was none before.
Result<bool, std::string> put_rabbitmq_permission(Accounts& accounts, PermissionPlace place, const Json& body);
/// False when there was none.
bool remove_rabbitmq_permission(Accounts& accounts, const PermissionPlace& place);

/// The lists "users", "permissions" and "topic_permissions" of an export, and "braid_rules" with every rule as it is.
void export_accounts(const Accounts& accounts, Json::Object& into);
inline bool has_accounts(const Json& in) {
  return in.find("users") || in.find("permissions") || in.find("topic_permissions") || in.find("braid_rules");
}
/// A user whose hash is of no known kind comes without a password, and is named in `left_out`.
Outcome<std::string> import_accounts(Accounts& accounts, const Json& from, std::uint32_t iterations,
                                     std::vector<std::string>& left_out);

}  // namespace braid::security
