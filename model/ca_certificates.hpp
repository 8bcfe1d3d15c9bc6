// Braid, Apache-2.0.
//
// Linux distributions keep their CA certificates in different places, and a library knows only the one where it was
// built. So every TLS client of the broker asks here.
#pragma once

#include <unistd.h>

#include <cstdlib>
#include <string>

namespace braid {

/// Returns the file that SSL_CERT_FILE names, or else the system's bundle. It is empty if there is none.
inline std::string system_ca_file() {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread changes the environment.
  if (const char* const named = std::getenv("SSL_CERT_FILE"); named && *named) return named;
  for (const char* path : {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
                           "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"})
    if (::access(path, R_OK) == 0) return path;
  return {};
}

}  // namespace braid
