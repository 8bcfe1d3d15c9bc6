// Braid, Apache-2.0.
#include "config/secrets.hpp"

#include <re2/re2.h>

#include <algorithm>

namespace braid {
namespace {

/// Takes a text that starts with "://", and returns the password of "user:password@".
std::string_view password_in(std::string_view url) {
  url.remove_prefix(3);
  url = url.substr(0, url.find_first_of("/ "));
  const std::size_t at = url.rfind('@'), colon = url.find(':');
  return at != std::string_view::npos && colon < at ? url.substr(colon + 1, at - colon - 1) : std::string_view();
}

bool is_placeholder(std::string_view text) {
  return text == kSecretPlaceholder || text == kHidden;
}

}  // namespace

bool is_reference(std::string_view text) {
  return (text.starts_with("${env:") || text.starts_with("${file:")) && text.find('}') == text.size() - 1;
}

bool contains_reference(std::string_view text) {
  return text.find("${env:") != std::string_view::npos || text.find("${file:") != std::string_view::npos;
}

bool hides_secret(std::string_view text) {
  const bool has_url_parts = text.find("://") != std::string_view::npos || text.find('?') != std::string_view::npos;
  return is_placeholder(text) || (has_url_parts && text.find(kHidden) != std::string_view::npos) ||
         std::ranges::any_of(secrets_in(text), is_placeholder);
}

std::string secret_problem(std::string_view text) {
  if (hides_secret(text)) return "this is what Braid shows in place of a secret; give the secret itself";
  if (contains_reference(text)) return "${env:NAME} and ${file:PATH} are not resolved here; give the value itself";
  return {};
}

bool sounds_secret(std::string name) {
  for (char& c : name) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c;
  for (const char* word : {"auth", "cookie", "credential", "jwt", "key", "pass", "pwd", "secret", "sig", "token"})
    if (name.find(word) != std::string::npos) return true;
  return name == "code";  // Azure Functions call their key so.
}

std::vector<std::string_view> secrets_in(std::string_view text) {
  std::vector<std::string_view> found;
  for (std::size_t at = 0; (at = text.find_first_of(":?&", at)) != std::string_view::npos; ++at) {
    std::string_view secret;
    if (text.substr(at).starts_with("://")) secret = password_in(text.substr(at));
    if (text[at] != ':') {
      const std::string_view pair = text.substr(at + 1, text.find_first_of("?& \"", at + 1) - at - 1);
      const std::size_t is = pair.find('=');
      if (is != std::string_view::npos && sounds_secret(std::string(pair.substr(0, is)))) secret = pair.substr(is + 1);
    }
    if (secret.empty() || secret.starts_with("${")) continue;
    found.push_back(secret);
    at = static_cast<std::size_t>(secret.data() - text.data()) + secret.size() - 1;
  }
  return found;
}

std::string with_secrets_hidden(std::string_view text) {
  std::string shown(text);
  for (auto secrets = secrets_in(text); !secrets.empty(); secrets.pop_back())
    shown.replace(static_cast<std::size_t>(secrets.back().data() - text.data()), secrets.back().size(), kHidden);
  return shown;
}

std::string with_url_details_hidden(std::string_view text) {
  static const RE2 user(R"(://[^/\s]*@)", RE2::Latin1), path(R"(((?i:https?)://[^/?\s]+/)[^?\s]+)", RE2::Latin1),
      query(R"((/[^?\s]*\?|^\?)\S+)", RE2::Latin1);
  std::string shown(text);
  RE2::GlobalReplace(&shown, user, "://[hidden]@");
  RE2::GlobalReplace(&shown, path, R"(\1[hidden])");
  RE2::GlobalReplace(&shown, query, R"(\1[hidden])");
  return shown;
}

}  // namespace braid
