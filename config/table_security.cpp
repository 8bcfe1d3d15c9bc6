// Braid, Apache-2.0.
//
// The rows of the table of settings below `security` and `tls`.
#include "config/table_rows.hpp"

namespace braid::rows {

void add_security(std::vector<Setting>& t) {
  const auto text = [&t](std::string_view name, auto field, std::string_view what, std::string_view unset = "none") {
    t.push_back(with_default_text(row<std::string>(name, SettingKind::text, field, what), unset));
  };
  t.push_back(
      enumeration("security.authentication", BRAID_FIELD(security.authentication), {"auto", "required", "off"},
                  "Whether clients have to log in ([security.md](security.md)). `auto`: on every port, as soon as one "
                  "is bound to an address that other machines reach. `off`: nobody has to, and no rule holds."));
  t.push_back(boolean("security.allow_unauthenticated", BRAID_FIELD(security.allow_unauthenticated),
                      "Deprecated: use `security.authentication=off`. Under `auto`, this node's addresses do not make "
                      "clients log in, even if other machines reach them. It never overrides `required`."));
  t.push_back(
      boolean("security.allow_anonymous", BRAID_FIELD(security.allow_anonymous),
              "Where log-in is needed, who does not log in is the user `ANONYMOUS`, and may what the rules allow it."));
  text("security.admin_password", BRAID_FIELD(security.admin_password),
       "Of the user `admin`, which a start makes when it finds no administrator. Best given as `${file:PATH}`.",
       "a random one, shown once");
  t.back().is_secret = true;
  t.push_back(
      integer("security.scram_iterations", BRAID_FIELD(security.scram_iterations), 4096, 16384,
              "Rounds of hashing for passwords that are set from now on. Kafka's clients take no more than 16384."));
  t.push_back(with_special(
      duration(
          "security.failed_login_delay", BRAID_FIELD(security.failed_login_delay_ms), 1, 4 * second,
          "The longest that a wrong password holds up the next try for that user; a twentieth of it for its address."),
      "off", 0));
  t.push_back(with_special(
      duration("security.reauthenticate_after", BRAID_FIELD(security.reauthenticate_after_ms), second, 30 * day,
               "Kafka's clients have to log in again so often on an open connection (`connections.max.reauth.ms`), and "
               "always before their token runs out."),
      "off", 0));
  t.push_back(boolean(
      "security.core_dumps", BRAID_FIELD(security.core_dumps),
      "A broker that has secrets may leave a core dump, and debuggers of its user may attach. Either shows them."));
  text("security.jwt.keys", BRAID_FIELD(security.jwt.keys),
       "The public keys of who issues tokens, as a JWKS: a file, or an `https://` address.");
  t.push_back(duration("security.jwt.refresh_interval", BRAID_FIELD(security.jwt.refresh_interval_ms), 100, day,
                       "How old the keys may be before they are read again. An unknown key has them read sooner."));
  text("security.jwt.issuer", BRAID_FIELD(security.jwt.issuer), "What a token's `iss` has to be.", "any");
  text("security.jwt.audience", BRAID_FIELD(security.jwt.audience),
       "What a token's `aud` has to have. Without it a token that names an audience is refused.");
  text("security.jwt.user_claim", BRAID_FIELD(security.jwt.user_claim), "The claim that names the user.", {});
  text("security.jwt.roles_claim", BRAID_FIELD(security.jwt.roles_claim),
       "The claim with the user's roles: a list, or words. Dots lead into objects (`realm_access.roles`).");
  text("security.jwt.tenant_claim", BRAID_FIELD(security.jwt.tenant_claim),
       "The claim with the user's tenant. A token without it is refused.");
  text("security.http.url", BRAID_FIELD(security.sources.http_url),
       "A service that is asked about users who have no password here.");
  t.back().is_secret = true;
  text("security.ldap.url", BRAID_FIELD(security.sources.ldap_url),
       "A directory that is asked about them, behind that service: `ldaps://HOST`, or `ldap://HOST`, which shows "
       "passwords to the network.");
  text("security.ldap.user_dn", BRAID_FIELD(security.sources.ldap_user_dn),
       "As whom to bind, such as `uid=%u,ou=people,dc=example,dc=org`.");
  text("security.ldap.groups_dn", BRAID_FIELD(security.sources.ldap_groups_dn),
       "The `cn` of each entry below it that has the user as `member` or `uniqueMember` is a role.");
  text("security.sources.ca", BRAID_FIELD(security.sources.ca),
       "A PEM file with who signed the certificates of service, directory and the address of the JWKS.",
       "the system's authorities");
  t.push_back(duration("security.sources.timeout", BRAID_FIELD(security.sources.timeout_ms), 10, minute,
                       "How long each of these may take."));
  t.push_back(with_special(duration("security.sources.cache", BRAID_FIELD(security.sources.cache_ms), 1, day,
                                    "For so long a password that service or directory took is taken without asking."),
                           "off", 0));
  t.push_back(with_special(duration("security.sources.grace", BRAID_FIELD(security.sources.grace_ms), 1, 30 * day,
                                    "And for so much longer while they are away. Anybody else is refused then."),
                           "off", 0));
}

void add_tls(std::vector<Setting>& t) {
  const auto file = [&t](std::string_view name, auto field, std::string_view text) {
    t.push_back(with_default_text(row<std::string>(name, SettingKind::text, field, text), "none"));
  };
  file("tls.certificate", BRAID_FIELD(tls.certificate),
       "A PEM file with the broker's certificate and, behind it, those of intermediate authorities; it opens the TLS "
       "ports ([security.md](security.md)). Of several files, with commas between them, a client gets the first that "
       "has the name it dialled (SNI), else the first.");
  file("tls.key", BRAID_FIELD(tls.key),
       "A PEM file with the certificate's private key, without a password; as many as `tls.certificate` has, in their "
       "order.");
  file("tls.client_ca", BRAID_FIELD(tls.client_ca),
       "A PEM file with the authorities that sign the certificates of clients. Without it no client is asked for one.");
  t.push_back(
      enumeration("tls.client_certificates", BRAID_FIELD(tls.client_certificates), {"auto", "wanted", "required"},
                  "`required`: no client gets through a TLS port without a good certificate. `wanted`: one that shows "
                  "none does, one that shows a bad one does not. `auto`: required when `tls.client_ca` is set."));
  t.push_back(enumeration("tls.user_from", BRAID_FIELD(tls.user_from),
                          {"cn", "san_dns", "san_email", "san_uri", "none"},
                          "What in a client's certificate names its user: the common name, or the first alternative "
                          "name of a kind. `none`: a certificate logs nobody in."));
  t.push_back(boolean("tls.user_as_client_id", BRAID_FIELD(tls.user_as_client_id),
                      "An MQTT client with a certificate or a pre-shared key has that name as its client identifier, "
                      "whatever it says."));
  file("tls.psk_file", BRAID_FIELD(tls.psk_file),
       "A file of pre-shared keys, `USER:HEX` in each line; it opens the TLS ports, as a certificate does.");
  file("tls.crl", BRAID_FIELD(tls.crl),
       "A PEM file with revocation lists: one of each authority above a client's certificate.");
  t.push_back(duration(
      "tls.reload_interval", BRAID_FIELD(tls.reload_interval_ms), 10, day,
      "How often these files are looked at. What has changed in them holds for new connections, without a restart."));
  t.push_back(duration("tls.expiry_warning", BRAID_FIELD(tls.expiry_warning_ms), 0, 365 * day,
                       "How long before a certificate runs out the log begins to say so, once a day."));
}

}  // namespace braid::rows
