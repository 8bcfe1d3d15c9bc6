// Braid, Apache-2.0.
//
// OpenLDAP's client brings a second TLS library and ten others along, which would cost every start and every `braid`
// command. So it is loaded when a directory is first asked.
#include <ldap.h>
#include <sys/time.h>

#include "model/shared_library.hpp"
#include "security/login/cutoff.hpp"
#include "security/login/sources.hpp"

namespace braid::security {

namespace {

struct Ldap : SharedLibrary {
  Ldap() : SharedLibrary({"libldap.so.2", "libldap-2.5.so.0"}) {}
  BRAID_SYMBOL(ber_sockbuf_ctrl);
  BRAID_SYMBOL(ldap_err2string);
  BRAID_SYMBOL(ldap_first_entry);
  BRAID_SYMBOL(ldap_get_values_len);
  BRAID_SYMBOL(ldap_initialize);
  BRAID_SYMBOL(ldap_msgfree);
  BRAID_SYMBOL(ldap_next_entry);
  BRAID_SYMBOL(ldap_sasl_bind_s);
  BRAID_SYMBOL(ldap_search_ext_s);
  BRAID_SYMBOL(ldap_set_option);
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
  if (settings.ca.empty()) return error;
  set(LDAP_OPT_X_TLS_CACERTFILE, settings.ca.c_str());
  set(LDAP_OPT_X_TLS_NEWCTX, &as_client);
  return error;
}

int find_roles(LDAP* directory, const std::string& below, const std::string& dn, Roles& roles) {
  const std::string filter = "(|(member=" + in_filter(dn) + ")(uniqueMember=" + in_filter(dn) + "))";
  char cn[] = "cn";
  char* wanted[] = {cn, nullptr};
  LDAPMessage* found = nullptr;
  const int error = libldap().ldap_search_ext_s(directory, below.c_str(), LDAP_SCOPE_SUBTREE, filter.c_str(), wanted, 0,
                                                nullptr, nullptr, nullptr, LDAP_NO_LIMIT, &found);
  const std::shared_ptr<LDAPMessage> owned(found, libldap().ldap_msgfree);
  if (error != LDAP_SUCCESS) return error;
  for (LDAPMessage* group = libldap().ldap_first_entry(directory, found); group;
       group = libldap().ldap_next_entry(directory, group)) {
    const std::shared_ptr<berval*> names(libldap().ldap_get_values_len(directory, group, cn),
                                         libldap().ldap_value_free_len);
    if (names && *names) roles.emplace((*names)->bv_val, (*names)->bv_len);
  }
  return LDAP_SUCCESS;
}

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

  std::string dn = settings.ldap_user_dn, secret = password;
  dn.replace(dn.find("%u"), 2, user);
  berval credentials{secret.size(), secret.data()};
  const int bound =
      libldap().ldap_sasl_bind_s(directory, dn.c_str(), LDAP_SASL_SIMPLE, &credentials, nullptr, nullptr, nullptr);
  if (LDAP_API_ERROR(bound) || bound == LDAP_BUSY || bound == LDAP_UNAVAILABLE) return away(bound);
  if (bound != LDAP_SUCCESS) return {std::nullopt};
  Principal principal{user};
  // Not without its roles: they may have denies.
  if (!settings.ldap_groups_dn.empty())
    if (const int error = find_roles(directory, settings.ldap_groups_dn, dn, principal.roles)) return away(error);
  return {std::move(principal)};
}

}  // namespace braid::security
