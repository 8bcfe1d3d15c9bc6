// Braid, Apache-2.0.
#include "connect/database/server_options.hpp"

#include "model/ca_certificates.hpp"

namespace braid::connect::database {

std::vector<Option> around_tls_options(std::initializer_list<Option> before, std::initializer_list<Option> behind) {
  using Kind = Option::Kind;
  static constexpr Option kTls[] = {
      {"tls.enabled", Kind::flag, "false", "Enables TLS, and verifies the server's certificate and name."},
      {"tls.ca", Kind::text, "", "A PEM file with the trusted CAs. Empty: the system's CAs."},
      {"tls.certificate", Kind::text, "", "A PEM file with the client certificate."},
  };
  std::vector<Option> all = before;
  all.insert(all.end(), std::begin(kTls), std::end(kTls));
  all.insert(all.end(), behind.begin(), behind.end());
  return all;
}

std::vector<Option> sql_server_options(const char* usual_port, std::initializer_list<Option> behind) {
  using Kind = Option::Kind;
  std::vector<Option> all = around_tls_options(
      {{"url", Kind::text, "", "A URL in place of the next five options, with `?sslmode=require` for TLS."},
       {"host", Kind::text, "localhost", "The server's host."},
       {"port", Kind::integer, usual_port, "The server's port.", {}, 1, 65535},
       {"database", Kind::text, nullptr, "The name of the database."},
       {"user", Kind::text, nullptr, "The user name."},
       {"password", Kind::secret, "", "The user's password."}},
      {{"tls.key", Kind::text, "", "The client certificate's key file, which only its owner may read."},
       {"tls.verify", Kind::flag, "true",
        "If false, any certificate is accepted, so anyone can impersonate the server."}});
  all.insert(all.end(), behind.begin(), behind.end());
  return all;
}

Complaint check_tls_options(const Options& options) {
  for (const char* name : {"tls.ca", "tls.certificate"})
    if (!options.flag("tls.enabled") && !options.text(name).empty()) return {{name, "requires tls.enabled: true"}};
  return {};
}

std::string authorities_file(const Options& options) {
  if (!options.text("tls.ca").empty()) return options.text("tls.ca");
  const std::string found = system_ca_file();
  // The libraries would take an empty name for the wish to verify nothing.
  return found.empty() ? "/etc/ssl/certs/ca-certificates.crt" : found;
}

}  // namespace braid::connect::database
