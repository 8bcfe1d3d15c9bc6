// Braid, Apache-2.0.
#include "connect/http/aws_signature.hpp"

#include <openssl/hmac.h>

#include <array>
#include <map>

#include "config/units.hpp"
#include "objects/names.hpp"

namespace braid::connect::http {
namespace {

std::string hmac_sha256(const std::string& key, std::string_view text) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  ::HMAC(::EVP_sha256(), key.data(), static_cast<int>(key.size()), reinterpret_cast<const unsigned char*>(text.data()),
         text.size(), digest.data(), &size);
  return {digest.begin(), digest.begin() + size};
}

}  // namespace

void sign_for_aws(HttpRequest& request, std::string_view body, const objects::AwsKeys& keys, std::int64_t now_ms) {
  std::string time = format_moment(now_ms).substr(0, 19) + 'Z';
  std::erase_if(time, [](char each) { return each == '-' || each == ':'; });
  const std::string &url = request.url, day = time.substr(0, 8), digest = objects::hex_of(sha256_of(body));
  const std::size_t host_at = url.find("://") + 3, path_at = url.find('/', host_at);
  const std::size_t query_at = std::min(url.find('?'), url.size());

  std::map<std::string, std::string> headers{
      {"host", url.substr(host_at, path_at - host_at)}, {"x-amz-content-sha256", digest}, {"x-amz-date", time}};
  if (!keys.session_token.empty()) headers["x-amz-security-token"] = keys.session_token;
  std::string names, lines;
  for (const auto& [name, value] : headers) {
    names.append(names.empty() ? "" : ";").append(name);
    lines.append(name).append(":").append(value).append("\n");
    request.headers.emplace_back(name).append(": ").append(value);
  }
  const std::string canonical =
      std::string(request.method) + '\n' + objects::percent_encoded(url.substr(path_at, query_at - path_at), "/") +
      '\n' + url.substr(std::min(query_at + 1, url.size())) + '\n' + lines + '\n' + names + '\n' + digest;
  const std::string scope = day + '/' + keys.region + '/' + keys.service + "/aws4_request";
  std::string key = "AWS4" + keys.secret_key;
  for (const std::string_view part : formats::parts_of(scope, "/")) key = hmac_sha256(key, part);
  const std::string signature = objects::hex_of(
      hmac_sha256(key, "AWS4-HMAC-SHA256\n" + time + '\n' + scope + '\n' + objects::hex_of(sha256_of(canonical))));
  request.headers.push_back("Authorization: AWS4-HMAC-SHA256 Credential=" + keys.access_key + '/' + scope +
                            ", SignedHeaders=" + names + ", Signature=" + signature);
}

}  // namespace braid::connect::http
