// Braid, Apache-2.0.
#include "actors/tls/files.hpp"

#include <cerrno>
#include <filesystem>

#include "codecs/tls/authority.hpp"
#include "config/config_list.hpp"
#include "model/text_file.hpp"
#include "model/utf8.hpp"

namespace braid::tls {
namespace {

constexpr std::uintmax_t kMaxPemBytes = 16 << 20;

Result<Credentials, std::string> read_credentials(const TlsSettings& settings) {
  std::string first_error;
  const auto read = [&](const std::string& setting, const std::string& path) {
    auto file = read_pem(setting, path);
    if (!file && first_error.empty()) first_error = file.error();
    return file ? std::move(*file) : PemFile{};
  };
  const std::string section = settings.is_between_nodes ? "cluster.tls." : "tls.";
  Credentials credentials;
  const auto certificates = split_config_list(settings.certificate), keys = split_config_list(settings.key);
  for (std::size_t i = 0; i < certificates.size(); ++i)
    credentials.identities.push_back(
        {read(section + "certificate", certificates[i]), read(section + "key", keys.at(i))});
  if (!settings.client_ca.empty())
    credentials.client_ca = read(section + (settings.is_between_nodes ? "ca" : "client_ca"), settings.client_ca);
  if (!settings.crl.empty()) credentials.crl = read("tls.crl", settings.crl);
  credentials.client_certificate_required = settings.client_certificates != ClientCertificates::wanted;
  static_assert(static_cast<int>(UserField::none) == static_cast<int>(CertificateUser::none));
  credentials.user_field = static_cast<UserField>(settings.user_from);
  if (!settings.psk_file.empty()) credentials.shared_keys = read("tls.psk_file", settings.psk_file);
  if (!settings.chain.empty()) credentials.chain = read("tls.chain", settings.chain);
  credentials.ciphers = settings.ciphers;
  if (!first_error.empty()) return Unexpected{first_error};
  return credentials;
}

}  // namespace

Result<PemFile, std::string> read_pem(const std::string& setting, const std::string& path) {
  PemFile file{setting + " '" + path + "'", {}};
  const auto unreadable = [&](const std::string& why) { return Unexpected{file.name + " cannot be read: " + why}; };
  // At a pipe the thread would wait for ever.
  if (std::error_code error; !std::filesystem::is_regular_file(path, error))
    return unreadable(error ? error.message() : "it is not a regular file");
  // PEM allows any bytes between its blocks, and tools put names there in any encoding.
  const auto bytes = read_file_bytes(path, kMaxPemBytes);
  if (!bytes) return unreadable(bytes.error());
  file.text = without_byte_order_mark(*bytes);
  return file;
}

TlsSettings node_certificate_files(const Settings& settings) {
  TlsSettings files;
  files.certificate = settings.cluster.certificate;
  files.key = settings.cluster.key;
  files.client_ca = settings.cluster.ca;
  files.reload_interval_ms = settings.tls.reload_interval_ms;
  files.expiry_warning_ms = settings.tls.expiry_warning_ms;
  files.is_between_nodes = true;
  return files;
}

Result<std::shared_ptr<const LoadedFiles>, std::string> load_files(const TlsSettings& settings,
                                                                   std::shared_ptr<const LoadedFiles> known) try {
  auto credentials = read_credentials(settings);
  if (!credentials) return Unexpected{credentials.error()};
  if (known && known->credentials == *credentials) return known;
  auto context = Context::make(*credentials);
  if (!context) return Unexpected{context.error()};
  // Links that are open go on, so this would show only when they have to be made again.
  if (settings.is_between_nodes && credentials->client_ca)
    for (const IdentityFiles& own : credentials->identities)
      if (const auto fit = check_fit_for_nodes(own.certificate, *credentials->client_ca); !fit)
        return Unexpected{fit.error()};
  return std::make_shared<const LoadedFiles>(LoadedFiles{std::move(*credentials), std::move(*context)});
} catch (const std::bad_alloc&) {
  return Unexpected{"no memory"};
}

}  // namespace braid::tls
