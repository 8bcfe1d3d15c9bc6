// Braid, Apache-2.0.
//
// OpenLDAP's client brings a second TLS library and ten others along, which would cost every start and every `braid`
// command. So it is loaded when a directory is first asked.
#include <ldap.h>
#include <sys/time.h>

#include <map>
#include <set>
#include <vector>

#include "config/units.hpp"
#include "model/ca_certificates.hpp"
#include "model/shared_library.hpp"
#include "security/login/cutoff.hpp"
#include "security/login/sources.hpp"
#include "security/text.hpp"

namespace braid::security {

namespace {

struct Ldap : SharedLibrary {
  Ldap() : SharedLibrary({"libldap.so.2", "libldap-2.5.so.0"}) {}
  BRAID_SYMBOL(ber_sockbuf_ctrl);
  BRAID_SYMBOL(ldap_err2string);
  BRAID_SYMBOL(ldap_first_entry);
  BRAID_SYMBOL(ldap_get_dn);
  BRAID_SYMBOL(ldap_get_option);
  BRAID_SYMBOL(ldap_get_values_len);
  BRAID_SYMBOL(ldap_initialize);
  BRAID_SYMBOL(ldap_memfree);
  BRAID_SYMBOL(ldap_msgfree);
  BRAID_SYMBOL(ldap_next_entry);
  BRAID_SYMBOL(ldap_sasl_bind_s);
  BRAID_SYMBOL(ldap_search_ext_s);
  BRAID_SYMBOL(ldap_set_option);
  BRAID_SYMBOL(ldap_start_tls_s);
  BRAID_SYMBOL(ldap_unbind_ext);
  BRAID_SYMBOL(ldap_value_free_len);
};
const Ldap& libldap() {
  static const Ldap library;
  return library;
}

/// A directory takes "Ada" and " ada" for "ada", whose denies they would escape. These need no escaping either.
bool has_one_spelling(std::string_view user) {
  return user.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789._@-") == std::string_view::npos;
}

/// RFC 4515, section 3.
std::string in_filter(std::string_view value) {
  std::string text;
  for (const char c : value)
    text += c == '\\' ? "\\5c" : c == '(' ? "\\28" : c == ')' ? "\\29" : c == '*' ? "\\2a" : std::string(1, c);
  return text;
}

/// Between the connection and the handshake of TLS, in which libldap, if it has this timeout, spins instead of waiting.
int watch_directory(LDAP* directory, Sockbuf* connection, LDAPURLDesc*, sockaddr*, ldap_conncb* callbacks) {
  ber_socket_t socket = -1;
  libldap().ber_sockbuf_ctrl(connection, LBER_SB_OPT_GET_FD, &socket);
  static_cast<Cutoff*>(callbacks->lc_arg)->watch(socket);
  const timeval none{-1, 0};
  return libldap().ldap_set_option(directory, LDAP_OPT_NETWORK_TIMEOUT, &none);
}

/// Returns true if the system's ldap.conf names the CAs, which then stay in use.
bool has_configured_authorities() {
  bool has_any = false;
  for (const int option : {LDAP_OPT_X_TLS_CACERTFILE, LDAP_OPT_X_TLS_CACERTDIR}) {
    char* path = nullptr;
    libldap().ldap_get_option(nullptr, option, &path);
    has_any = has_any || path != nullptr;
    libldap().ldap_memfree(path);
  }
  return has_any;
}

int configure(LDAP* directory, const SourceSettings& settings, const ldap_conncb& callbacks) {
  const int version = LDAP_VERSION3, demand = LDAP_OPT_X_TLS_DEMAND, as_client = 0;
  const timeval timeout{settings.timeout_ms / 1000, settings.timeout_ms % 1000 * 1000};
  const auto timeout_ms = static_cast<unsigned>(settings.timeout_ms);
  int error = LDAP_SUCCESS;
  const auto set = [&](int option, const void* value) {
    if (libldap().ldap_set_option(directory, option, value) != LDAP_OPT_SUCCESS) error = LDAP_PARAM_ERROR;
  };
  set(LDAP_OPT_PROTOCOL_VERSION, &version);
  set(LDAP_OPT_REFERRALS, nullptr);
  set(LDAP_OPT_NETWORK_TIMEOUT, &timeout);
  set(LDAP_OPT_TCP_USER_TIMEOUT, &timeout_ms);  // for connecting to the next of several, behind watch_directory
  set(LDAP_OPT_CONNECT_CB, &callbacks);
  set(LDAP_OPT_X_TLS_REQUIRE_CERT, &demand);
  const bool encrypts = settings.ldap_start_tls || settings.ldap_url.find("ldaps://") != std::string::npos;
  const std::string ca = settings.ca.empty() && !has_configured_authorities() ? system_ca_file() : settings.ca;
  if (!encrypts || ca.empty()) return error;
  set(LDAP_OPT_X_TLS_CACERTFILE, ca.c_str());
  set(LDAP_OPT_X_TLS_NEWCTX, &as_client);
  return error;
}

/// The directory cannot answer. `Login` throws this.
struct Failure {
  const char* step;
  std::string why;
};

struct Entry {
  std::string dn, name = {}, group_number = {};
  std::string sid = {}, primary_group = {};  ///< Active Directory's objectSid, in binary, and primaryGroupID.
};

/// Active Directory lists no user among the members of its primary group. That group's SID is the user's, with
/// primaryGroupID as its last 32 bits, in little-endian order.
std::string primary_group_condition(const Entry& user) {
  const auto number = parse_integer(user.primary_group);
  if (!number || user.sid.size() < 4) return {};
  std::string sid = user.sid.substr(0, user.sid.size() - 4), condition = "(objectSid=";
  for (int shift = 0; shift < 32; shift += 8) sid += static_cast<char>(*number >> shift);
  constexpr std::string_view digits = "0123456789abcdef";
  for (const char byte : sid) condition += {'\\', digits[byte >> 4 & 15], digits[byte & 15]};
  return condition + ')';
}

std::string with_user(std::string text, const std::string& user) {
  for (std::size_t at = 0; (at = text.find("%u", at)) != std::string::npos; at += user.size())
    text.replace(at, 2, user);
  return text;
}

/// Returns "DC=corp,DC=test" of "OU=Groups,DC=corp,DC=test".
std::string domain_of(std::string_view bases) {
  const std::string_view dn = take_until(bases, ';');
  return std::string(dn.substr(std::min({dn.find("dc="), dn.find("DC="), dn.size()})));
}

/// One user's authentication, on one connection.
class Login {
 public:
  Login(LDAP* directory, const SourceSettings& settings, const std::string& user)
      : directory_(directory), settings_(settings), user_(user) {}

  std::optional<Principal> run(const std::string& password) const {
    if (settings_.ldap_start_tls) expect(libldap().ldap_start_tls_s(directory_, nullptr, nullptr), "StartTLS");
    std::optional<Entry> entry;
    std::string name = with_user(settings_.ldap_user_dn, user_);
    const bool searches_first = name.empty();
    if (searches_first) {
      bind_as_service();
      entry = find_user(settings_.ldap_users_dn, with_user(settings_.ldap_user_filter, user_));
      // An unknown user costs a bind too, so that the answer takes about as long as for a wrong password.
      name =
          entry ? entry->dn : "cn=no such user," + settings_.ldap_users_dn.substr(0, settings_.ldap_users_dn.find(';'));
    }
    if (!bind_as_user(name, password) || (searches_first && !entry)) return std::nullopt;

    Principal principal{user_};
    if (settings_.ldap_groups_dn.empty() && (entry || settings_.ldap_users_dn.empty())) return principal;
    bind_as_service();
    if (!entry && !settings_.ldap_users_dn.empty()) {
      entry = find_user(settings_.ldap_users_dn, with_user(settings_.ldap_user_filter, user_));
      if (!entry) return std::nullopt;
    }
    // A user is not admitted without its roles, because ACLs may deny them something.
    principal.roles = find_roles(entry ? *entry : find_bound_user(name));
    return principal;
  }

 private:
  static constexpr std::size_t kMaxGroups = 2000, kGroupsPerSearch = 50;

  static void expect(int result, const char* step) {
    if (result != LDAP_SUCCESS) throw Failure{step, libldap().ldap_err2string(result)};
  }

  int bind(const std::string& name, std::string password) const {
    berval credentials{password.size(), password.data()};
    return libldap().ldap_sasl_bind_s(directory_, name.c_str(), LDAP_SASL_SIMPLE, &credentials, nullptr, nullptr,
                                      nullptr);
  }
  void bind_as_service() const {
    if (!settings_.ldap_bind_dn.empty())
      expect(bind(settings_.ldap_bind_dn, settings_.ldap_bind_password), "the bind as security.ldap.bind_dn");
  }
  /// Every result that depends on the account is a plain refusal, so that it does not show whether that exists.
  bool bind_as_user(const std::string& name, const std::string& password) const {
    const int result = bind(name, password);
    for (const int refusal :
         {LDAP_INVALID_CREDENTIALS, LDAP_NO_SUCH_OBJECT, LDAP_INVALID_DN_SYNTAX, LDAP_INAPPROPRIATE_AUTH,
          LDAP_INSUFFICIENT_ACCESS, LDAP_CONSTRAINT_VIOLATION, LDAP_UNWILLING_TO_PERFORM})
      if (result == refusal) return false;
    expect(result, "the user's bind");
    return true;
  }

  std::string first_value(LDAPMessage* entry, const char* attribute) const {
    const std::shared_ptr<berval*> values(libldap().ldap_get_values_len(directory_, entry, attribute),
                                          libldap().ldap_value_free_len);
    return values && *values ? std::string((*values)->bv_val, (*values)->bv_len) : std::string();
  }

  std::vector<Entry> search(const std::string& base, int scope, const std::string& filter, const char* step) const {
    char cn[] = "cn", gid[] = "gidNumber", sid[] = "objectSid", primary_group[] = "primaryGroupID";
    char* wanted[] = {cn, gid, sid, primary_group, nullptr};
    LDAPMessage* found = nullptr;
    const int result = libldap().ldap_search_ext_s(directory_, base.c_str(), scope, filter.c_str(), wanted, 0, nullptr,
                                                   nullptr, nullptr, LDAP_NO_LIMIT, &found);
    const std::shared_ptr<LDAPMessage> owned(found, libldap().ldap_msgfree);
    // A directory may hide a user's own entry from it.
    if (result != LDAP_NO_SUCH_OBJECT || scope != LDAP_SCOPE_BASE) expect(result, step);
    std::vector<Entry> entries;
    for (LDAPMessage* it = libldap().ldap_first_entry(directory_, found); it;
         it = libldap().ldap_next_entry(directory_, it)) {
      const std::shared_ptr<char> dn(libldap().ldap_get_dn(directory_, it), libldap().ldap_memfree);
      if (dn && *dn)
        entries.push_back({dn.get(), first_value(it, cn), first_value(it, gid), first_value(it, sid),
                           first_value(it, primary_group)});
    }
    return entries;
  }

  /// Returns each entry once, although the bases may overlap.
  std::map<std::string, Entry> search_below(std::string_view bases, const std::string& filter, const char* step) const {
    std::map<std::string, Entry> all;
    while (!bases.empty())
      if (const std::string base(take_until(bases, ';')); base.find_first_not_of(' ') != std::string::npos)
        for (const Entry& entry : search(base, LDAP_SCOPE_SUBTREE, filter, step)) all.emplace(entry.dn, entry);
    return all;
  }

  /// A name that two entries have is nobody's.
  std::optional<Entry> find_user(std::string_view bases, const std::string& filter) const {
    const auto found = search_below(bases, filter, "the search for the user");
    return found.size() == 1 ? std::optional(found.begin()->second) : std::nullopt;
  }

  /// Active Directory binds "ada@corp.test" and "CORP\\ada", but its groups list DNs.
  Entry find_bound_user(const std::string& name) const {
    if (name.find('=') != std::string::npos) {
      const auto own = search(name, LDAP_SCOPE_BASE, "(objectClass=*)", "the search for the user");
      if (!own.empty()) return own.front();
      if (!settings_.ldap_posix_groups) return {name};
    }
    const std::string domain = domain_of(settings_.ldap_groups_dn);
    auto found = find_user(domain, "(userPrincipalName=" + in_filter(name) + ")");
    if (!found) found = find_user(domain, "(sAMAccountName=" + user_ + ")");
    if (!found) throw Failure{"the search for the user", "its entry was not found; set security.ldap.users_dn"};
    return *found;
  }

  static std::string listing(const std::string& dn) {
    return "(member=" + in_filter(dn) + ")(uniqueMember=" + in_filter(dn) + ")";
  }

  Roles find_roles(const Entry& user) const {
    std::string conditions = listing(user.dn) + primary_group_condition(user);
    if (settings_.ldap_posix_groups) {
      conditions += "(memberUid=" + user_ + ")";
      if (!user.group_number.empty())
        conditions += "(&(objectClass=posixGroup)(gidNumber=" + in_filter(user.group_number) + "))";
    }
    Roles roles;
    std::set<std::string> seen;
    std::vector<std::string> unexplored;
    while (!conditions.empty()) {
      for (const auto& [dn, group] :
           search_below(settings_.ldap_groups_dn, "(|" + conditions + ")", "the search for groups")) {
        if (!seen.insert(dn).second) continue;
        if (!group.name.empty()) roles.insert(group.name);
        if (settings_.ldap_nested_groups) unexplored.push_back(dn);
      }
      if (!unexplored.empty() && seen.size() > kMaxGroups)
        throw Failure{"the search for groups", "the user is in over 2000"};
      conditions.clear();
      for (std::size_t i = 0; i < kGroupsPerSearch && !unexplored.empty(); ++i, unexplored.pop_back())
        conditions += listing(unexplored.back());
    }
    return roles;
  }

  LDAP* const directory_;
  const SourceSettings& settings_;
  const std::string& user_;  ///< It needs no escaping in a DN or a filter.
};

}  // namespace

SourceAnswer ask_directory(const SourceSettings& settings, const std::string& user, const std::string& password) {
  // A bind without a password succeeds, as nobody (RFC 4513, 5.1.2).
  if (password.empty() || password.find('\0') != std::string::npos || !has_one_spelling(user)) return {std::nullopt};
  if (!libldap().is_whole()) return Unexpected{"security.ldap.url: OpenLDAP's libldap is not installed"};
  Cutoff cutoff(settings.timeout_ms);
  ldap_conncb callbacks{watch_directory, [](LDAP*, Sockbuf*, ldap_conncb*) {}, &cutoff};
  const auto away = [&cutoff](int error) {
    return Unexpected{std::string("security.ldap.url: ") +
                      (cutoff.has_cut() ? "no answer in time" : libldap().ldap_err2string(error))};
  };

  LDAP* directory = nullptr;
  if (const int error = libldap().ldap_initialize(&directory, settings.ldap_url.c_str())) return away(error);
  const std::shared_ptr<LDAP> owned(directory, [](LDAP* open) { libldap().ldap_unbind_ext(open, nullptr, nullptr); });
  if (const int error = configure(directory, settings, callbacks)) return away(error);

  try {
    return {Login(directory, settings, user).run(password)};
  } catch (const Failure& failure) {
    if (cutoff.has_cut()) return away(LDAP_TIMEOUT);
    return Unexpected{"security.ldap.url: " + failure.why + " (in " + failure.step + ")"};
  }
}

}  // namespace braid::security
