// Braid, Apache-2.0.
//
// Mosquitto's password and ACL files. A line that cannot be read is an error with its number, and the caller drops the
// half-changed accounts: the line may have been a deny.
#pragma once

#include "security/accounts.hpp"

namespace braid::security {

/// An import skips the password of a user who has a role, and then that name's ACLs.
using SkippedUsers = std::set<std::string, std::less<>>;

/// "NAME:HASH" in each line. Users that are there get that password. Both say how many lines were taken.
Result<std::size_t, std::string> import_mosquitto_passwords(Accounts& accounts, std::string_view text,
                                                            SkippedUsers* skipped = nullptr);
/// `topic` lines before the first `user` are ANONYMOUS's, `pattern` lines everybody's.
Result<std::size_t, std::string> import_mosquitto_acl(Accounts& accounts, std::string_view text,
                                                      const SkippedUsers& skipped = {});
/// All rules of MQTT; what such a file cannot say stands in it as comments.
std::string export_mosquitto_acl(const Accounts& accounts);

}  // namespace braid::security
