// Braid, Apache-2.0.
#include "security/tenant_accounts.hpp"

namespace braid::security {
namespace {

/// This is a small part of the catalog, which all tenants share. Deleted users count too.
constexpr std::size_t kMostBytesOfTenant = 32 << 20;
constexpr std::size_t kBytesOfUser = 640, kBytesOfDeletedUser = 64, kBytesOfRule = 256;

bool was_of(const Account& account, std::string_view tenant) {
  return account.deleted && account.deleted->tenant == tenant;
}

std::size_t bytes_of_tenant(const Accounts& accounts, std::string_view tenant) {
  std::size_t bytes = 0;
  accounts.each_account([&](const std::string& subject, const Account& account) {
    if (!belongs_to(account, tenant) && !was_of(account, tenant)) return;
    bytes += 2 * subject.size() + (account.user ? kBytesOfUser : kBytesOfDeletedUser);
    for (const Rule& rule : account.rules)
      bytes += kBytesOfRule + subject.size() + rule.names.text().size() + rule.vhost.size() + rule.exchange.size();
  });
  return bytes;
}

/// Empty if there is none.
std::string objection_to(const std::string& subject, const Account& was, const Account& is, const std::string& tenant,
                         bool has_external_users) {
  const bool is_unused = !was.user && was.rules.empty() && (!was.deleted || was_of(was, tenant));
  if (!belongs_to(was, tenant) && !(is_unused && is.user)) return subject + " is not a user of the tenant " + tenant;
  if (is.user && is.user->tenant != tenant) return "only an administrator of the broker can change a user's tenant";
  if (is.user && is.user->roles != (was.user ? was.user->roles : Roles()))
    return "only an administrator of the broker can change roles";
  if (!was.user && has_external_users && !subject.starts_with(user_subject(tenant + '.')))
    return "this broker also has external users, so the name must begin with '" + tenant + ".'";
  bool is_about_cluster = false;
  is.rules.each_not_in(was.rules, [&](const Rule& rule) { is_about_cluster |= rule.kind == Kind::cluster; });
  return is_about_cluster ? "only an administrator of the broker can add ACLs for the cluster" : "";
}

}  // namespace

bool belongs_to(const Account& account, std::string_view tenant) {
  return tenant.empty() || (account.user && account.user->tenant == tenant);
}

Outcome<std::string> check_change_by_tenant(const Accounts& before, const Accounts& after, const std::string& tenant,
                                            bool has_external_users) {
  std::string objection;
  bool adds = false;
  after.each_change(before, [&](const std::string& subject, const Account& was, const Account& is) {
    if (objection.empty()) objection = objection_to(subject, was, is, tenant, has_external_users);
    adds |= is.user && !was.user;
    is.rules.each_not_in(was.rules, [&](const Rule&) { adds = true; });
  });
  if (!objection.empty()) return Unexpected{objection};
  if (adds && bytes_of_tenant(after, tenant) > kMostBytesOfTenant)
    return Unexpected{"the users and ACLs of the tenant " + tenant + " would take more than 32 MiB"};
  return ok;
}

}  // namespace braid::security
