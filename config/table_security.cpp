// Braid, Apache-2.0.
//
// The rows of the table of settings below `security` and `tls`.
#include "config/table_lists.hpp"
#include "config/table_rows.hpp"

namespace braid::rows {

void add_security(std::vector<Setting>& t) {
  const auto text = [&t](std::string_view name, auto field, std::string_view what, std::string_view unset = "none") {
    t.push_back(with_default_text(row<std::string>(name, SettingKind::text, field, what), unset));
  };
  t.push_back(enumeration(
      "security.authentication", BRAID_FIELD(security.authentication), {"auto", "required", "off"},
      "Whether clients must authenticate ([security.md](security.md)). `auto`: on every port, as soon as one is bound "
      "to an address that other machines can reach. `off`: never, and ACLs are not enforced."));
  t.push_back(boolean("security.allow_unauthenticated", BRAID_FIELD(security.allow_unauthenticated),
                      "Deprecated: use `security.authentication=off`. With `auto`, this node's addresses do not turn "
                      "authentication on, even if other machines can reach them. It never overrides `required`."));
  t.push_back(boolean("security.allow_anonymous", BRAID_FIELD(security.allow_anonymous),
                      "When authentication is required, admits clients without credentials as the user `ANONYMOUS`, "
                      "with the permissions that the ACLs give that user."));
  text("security.admin_password", BRAID_FIELD(security.admin_password),
       "The password of the user `admin`, which is created at startup if there is no administrator. Prefer "
       "`${file:PATH}`.",
       "a random password, shown once");
  t.back().is_secret = true;
  t.push_back(integer("security.scram_iterations", BRAID_FIELD(security.scram_iterations), 4096, 16384,
                      "The number of hash iterations for new passwords. Kafka clients accept at most 16384."));
  t.push_back(
      with_special(duration("security.failed_login_delay", BRAID_FIELD(security.failed_login_delay_ms), 1, 4 * second,
                            "The maximum time that a wrong password delays the next attempt for that user. Its address "
                            "is delayed by a twentieth of this."),
                   "off", 0));
  t.push_back(with_special(
      duration("security.reauthenticate_after", BRAID_FIELD(security.reauthenticate_after_ms), second, 30 * day,
               "How often Kafka clients must reauthenticate on an open connection (`connections.max.reauth.ms`). They "
               "always must before their token expires."),
      "off", 0));
  t.push_back(boolean("security.core_dumps", BRAID_FIELD(security.core_dumps),
                      "Allows core dumps, and debuggers of the same user, although the broker holds secrets. Both "
                      "expose the secrets."));
  text("security.jwt.keys", BRAID_FIELD(security.jwt.keys),
       "The token issuer's public keys: a file or an `https://` URL with a JWKS, PEM keys or certificates, or an "
       "OpenID configuration. Without keys or a secret, they are discovered at `security.jwt.issuer`.");
  text("security.jwt.secret", BRAID_FIELD(security.jwt.secret),
       "The shared secret of tokens that are signed with HS256, HS384 or HS512. It has at least 32 bytes.");
  t.back().is_secret = true;
  t.push_back(duration("security.jwt.refresh_interval", BRAID_FIELD(security.jwt.refresh_interval_ms), 100, day,
                       "How often the keys are reloaded. A token with an unknown key triggers an earlier reload."));
  text("security.jwt.issuer", BRAID_FIELD(security.jwt.issuer), "The required value of a token's `iss`.", "any");
  text("security.jwt.audience", BRAID_FIELD(security.jwt.audience),
       "The value that a token's `aud` must contain. If it is not set, tokens with an audience are rejected.");
  text("security.jwt.user_claim", BRAID_FIELD(security.jwt.user_claim), "The claim that names the user.", {});
  text("security.jwt.roles_claim", BRAID_FIELD(security.jwt.roles_claim),
       "The claim with the user's roles, as a list or as space-separated words. Dots select nested fields "
       "(`realm_access.roles`).");
  text("security.jwt.tenant_claim", BRAID_FIELD(security.jwt.tenant_claim),
       "The claim with the user's tenant. A token without this claim is rejected.");
  text("security.jwt.user_prefix", BRAID_FIELD(security.jwt.user_prefix),
       "A prefix for the names of this issuer's users, which keeps them apart from those of other issuers.");
  t.push_back(issuers_row());
  text("security.http.url", BRAID_FIELD(security.sources.http_url),
       "An HTTP service that authenticates users who have no password in Braid.");
  t.back().is_secret = true;
  text("security.ldap.url", BRAID_FIELD(security.sources.ldap_url),
       "An LDAP directory that authenticates users who have no password in Braid, after the HTTP service: "
       "`ldaps://HOST`, or `ldap://HOST`, which sends passwords unencrypted without StartTLS.");
  text("security.ldap.user_dn", BRAID_FIELD(security.sources.ldap_user_dn),
       "The name to bind as, such as `uid=%u,ou=people,dc=example,dc=org` or `%u@example.org`. Without it, the user is "
       "searched for below `security.ldap.users_dn`.");
  text("security.ldap.users_dn", BRAID_FIELD(security.sources.ldap_users_dn),
       "The base DNs below which users are searched for, with `;` between them.");
  text("security.ldap.user_filter", BRAID_FIELD(security.sources.ldap_user_filter),
       "The filter that finds a user's entry, with `%u` for the name.", {});
  text("security.ldap.bind_dn", BRAID_FIELD(security.sources.ldap_bind_dn),
       "The service account that searches for users and groups. Without it, users are searched for anonymously.");
  text("security.ldap.bind_password", BRAID_FIELD(security.sources.ldap_bind_password),
       "The service account's password. Prefer `${file:PATH}`.");
  t.back().is_secret = true;
  t.push_back(boolean("security.ldap.start_tls", BRAID_FIELD(security.sources.ldap_start_tls),
                      "Whether an `ldap://` connection must be encrypted by StartTLS before anything is sent."));
  t.push_back(boolean("security.ldap.nested_groups", BRAID_FIELD(security.sources.ldap_nested_groups),
                      "Whether the groups that contain a user's groups are roles too."));
  t.push_back(boolean("security.ldap.posix_groups", BRAID_FIELD(security.sources.ldap_posix_groups),
                      "Whether groups that list the user as `memberUid`, or have its `gidNumber`, are roles too."));
  text("security.ldap.groups_dn", BRAID_FIELD(security.sources.ldap_groups_dn),
       "The base DNs of groups, with `;` between them. The `cn` of each entry below them that lists the user as "
       "`member` or `uniqueMember` is a "
       "role.");
  text("security.sources.ca", BRAID_FIELD(security.sources.ca),
       "A PEM file with the CA certificates for the HTTP service, the LDAP directory and the JWKS URL.",
       "the system's CAs");
  t.push_back(duration("security.sources.timeout", BRAID_FIELD(security.sources.timeout_ms), 10, minute,
                       "The timeout for requests to the HTTP service, the LDAP directory and the JWKS URL."));
  t.push_back(
      with_special(duration("security.sources.cache", BRAID_FIELD(security.sources.cache_ms), 1, day,
                            "How long a password that the HTTP service or the LDAP directory accepted is cached."),
                   "off", 0));
  t.push_back(with_special(duration("security.sources.grace", BRAID_FIELD(security.sources.grace_ms), 1, 30 * day,
                                    "How much longer a cached password stays valid while the service or directory is "
                                    "unreachable. Their other users are rejected meanwhile."),
                           "off", 0));
}

void add_tls(std::vector<Setting>& t) {
  const auto file = [&t](std::string_view name, auto field, std::string_view text) {
    t.push_back(with_default_text(row<std::string>(name, SettingKind::text, field, text), "none"));
  };
  file("tls.certificate", BRAID_FIELD(tls.certificate),
       "A PEM file with the broker's certificate, followed by any intermediate certificates. Setting it opens the TLS "
       "ports ([security.md](security.md)). With several comma-separated files, a client gets the first that matches "
       "its server name (SNI), otherwise the first.");
  file("tls.key", BRAID_FIELD(tls.key),
       "A PEM file with the certificate's unencrypted private key. List one for each file in `tls.certificate`, in the "
       "same order.");
  file("tls.client_ca", BRAID_FIELD(tls.client_ca),
       "A PEM file with the CAs that sign client certificates. Without it, no client certificate is requested.");
  t.push_back(enumeration("tls.client_certificates", BRAID_FIELD(tls.client_certificates),
                          {"auto", "wanted", "required"},
                          "`required`: TLS clients must present a valid certificate. `wanted`: a certificate is "
                          "optional, but an invalid one is rejected. `auto`: required if `tls.client_ca` is set."));
  t.push_back(enumeration("tls.user_from", BRAID_FIELD(tls.user_from),
                          {"cn", "san_dns", "san_email", "san_uri", "none"},
                          "The field of a client certificate that names the user: the common name, or the first "
                          "alternative name of a type. With `none`, certificates do not authenticate users."));
  t.push_back(boolean("tls.user_as_client_id", BRAID_FIELD(tls.user_as_client_id),
                      "Uses the user name from an MQTT client's certificate or pre-shared key as its client "
                      "identifier, instead of the one that it sends."));
  file("tls.chain", BRAID_FIELD(tls.chain),
       "A PEM file with CA certificates. The intermediate ones that `tls.certificate` needs and lacks are sent with "
       "it.");
  t.push_back(with_default_text(
      row<std::string>("tls.ciphers", SettingKind::text, BRAID_FIELD(tls.ciphers),
                       "The cipher suites for TLS 1.2, in OpenSSL's format, such as `DEFAULT` for old devices. Suites "
                       "without encryption or authentication are never used."),
      "ECDHE with AES-GCM or ChaCha20"));
  file("tls.psk_file", BRAID_FIELD(tls.psk_file),
       "A file of pre-shared keys, with one `USER:HEX` per line. Setting it opens the TLS ports.");
  file("tls.crl", BRAID_FIELD(tls.crl),
       "A PEM file with certificate revocation lists, one for each CA in a client certificate's chain.");
  t.push_back(
      duration("tls.reload_interval", BRAID_FIELD(tls.reload_interval_ms), 10, day,
               "How often the TLS files are checked for changes. Changes apply to new connections without a restart."));
  t.push_back(duration("tls.expiry_warning", BRAID_FIELD(tls.expiry_warning_ms), 0, 365 * day,
                       "How long before a certificate expires the log starts to warn, once a day."));
}

}  // namespace braid::rows
