// Braid, Apache-2.0.
#include "codecs/tls/peer.hpp"

#include <openssl/x509v3.h>

#include <sstream>

#include "codecs/tls/openssl.hpp"

namespace braid::tls {

namespace {

/// Whoever has seen one handshake can try keys at home.
constexpr std::size_t kLeastKeyBytes = 16, kMostKeyBytes = 256;

/// With all of its bytes: "admin\0.example.org" is not "admin".
std::string utf8_of(const ASN1_STRING* text) {
  unsigned char* bytes = nullptr;
  const int length = ASN1_STRING_to_UTF8(&bytes, text);
  const std::unique_ptr<unsigned char, void (*)(void*)> owned(bytes, [](void* block) { OPENSSL_free(block); });
  return length > 0 ? std::string(bytes, bytes + length) : std::string();
}

}  // namespace

std::string user_of(const X509* certificate, UserField field) {
  if (!certificate || field == UserField::none) return {};
  if (field == UserField::common_name) {
    const X509_NAME* subject = X509_get_subject_name(certificate);
    const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    // Of two, the authority may have looked at the other.
    if (at < 0 || X509_NAME_get_index_by_NID(subject, NID_commonName, at) >= 0) return {};
    return utf8_of(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
  }
  const int wanted = field == UserField::dns ? GEN_DNS : field == UserField::email ? GEN_EMAIL : GEN_URI;
  const std::unique_ptr<GENERAL_NAMES, decltype(&GENERAL_NAMES_free)> names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)),
      GENERAL_NAMES_free);
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i)
    if (const GENERAL_NAME* name = sk_GENERAL_NAME_value(names.get(), i); name->type == wanted)
      return utf8_of(name->d.ia5);
  return {};
}

Result<SharedKeys, std::string> parse_shared_keys(const PemFile& file) {
  SharedKeys keys;
  std::istringstream lines(file.text);
  std::string line;
  for (int number = 1; std::getline(lines, line); ++number) {
    line.erase(line.find_last_not_of(" \t\r") + 1);
    if (line.empty() || line.front() == '#') continue;
    const std::size_t colon = line.rfind(':');
    unsigned char key[kMostKeyBytes];
    std::size_t length = 0;
    if (colon == 0 || colon == std::string::npos ||
        OPENSSL_hexstr2buf_ex(key, sizeof key, &length, &line[colon + 1], '\0') != 1 || length < kLeastKeyBytes ||
        !keys.try_emplace(line.substr(0, colon), key, key + length).second)
      return Unexpected{file.name + ", line " + std::to_string(number) +
                        ": expected a user that no other line has, ':', and 16 to 256 bytes in hexadecimal"};
  }
  return keys;
}

}  // namespace braid::tls
