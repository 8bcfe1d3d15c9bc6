// Braid, Apache-2.0.
#include "connect/http/endpoint.hpp"

#include <openssl/pem.h>

#include <algorithm>
#include <ctime>

namespace braid::connect::http {
namespace {

constexpr const char* kForm = "Content-Type: application/x-www-form-urlencoded";
constexpr std::string_view kByJwt = "grant_type=urn%3Aietf%3Aparams%3Aoauth%3Agrant-type%3Ajwt-bearer";
constexpr std::int64_t kJwtLifeS = 3000, kUsualTokenLifeS = 600, kLongestTokenLifeS = 86400;
constexpr int kMostRedirects = 3;

using PrivateKey = std::unique_ptr<EVP_PKEY, void (*)(EVP_PKEY*)>;

/// Null unless it is one of RSA without a password.
PrivateKey read_key(const std::string& pem) {
  const std::unique_ptr<BIO, int (*)(BIO*)> text(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), BIO_free);
  PrivateKey key(PEM_read_bio_PrivateKey(
                     text.get(), nullptr, [](char*, int, int, void*) { return -1; }, nullptr),
                 EVP_PKEY_free);
  if (key && !EVP_PKEY_is_a(key.get(), "RSA")) key.reset();
  return key;
}

std::string base64url_of(std::string_view bytes) {
  std::string text = base64_of(bytes);
  std::erase(text, '=');
  for (char& c : text) c = c == '+' ? '-' : c == '/' ? '_' : c;
  return text;
}

/// RFC 7519, with RS256.
std::string signed_jwt(EVP_PKEY* key, Json::Object claims) {
  const std::int64_t now_s = std::time(nullptr);
  claims.emplace_back("iat", now_s);
  claims.emplace_back("exp", now_s + kJwtLifeS);
  const std::string text = base64url_of(R"({"alg":"RS256","typ":"JWT"})") + '.' + base64url_of(to_json(claims));
  std::size_t size = key ? static_cast<std::size_t>(EVP_PKEY_get_size(key)) : 0;
  std::string signature(size, '\0');
  const std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  if (!key || !context || EVP_DigestSignInit(context.get(), nullptr, EVP_sha256(), nullptr, key) != 1 ||
      EVP_DigestSign(context.get(), reinterpret_cast<unsigned char*>(signature.data()), &size,
                     reinterpret_cast<const unsigned char*>(text.data()), text.size()) != 1)
    throw Unavailable("its key cannot sign");
  return text + '.' + base64url_of(signature);
}

std::string fingerprint_of(EVP_PKEY* key) {
  unsigned char* der = nullptr;
  const int size = key ? i2d_PUBKEY(key, &der) : 0;
  if (size <= 0) throw Unavailable("its key cannot sign");
  const std::string digest = sha256_of({reinterpret_cast<const char*>(der), static_cast<std::size_t>(size)});
  OPENSSL_free(der);
  return "SHA256:" + base64_of(digest);
}

StoreSetting cloud_of(const Options& options) {
  return credential_setting(options,
                            options.text("credentials.source").starts_with("azure") ? StoreKind::azure : StoreKind::s3);
}

/// Snowflake answers with JSON or with the bare text.
std::string snowflake_says(const HttpAnswer& answer, std::string_view name) {
  const Json said = json_of(expect_done(answer));
  const std::string_view bare = answer.body.view();
  return said.find(name) ? said.text(name) : std::string(bare.substr(0, bare.find_first_of("\r\n")));
}

}  // namespace

std::vector<Option> Endpoint::options_with(std::vector<Option> own) {
  using enum Option::Kind;
  static constexpr Option kOptions[] = {
      {"redirects", flag, "false", "Whether 307 and 308 redirects are followed, with the credentials."},
      {"oauth2.url", text, "", "The OAuth 2 token endpoint. `user` and `password` are the client ID and secret."},
      {"oauth2.scope", text, "", "The scope to request tokens for, or Azure's resource."},
      {"service_account", secret, "", "The JSON key of a Google service account, used to get tokens."},
      {"snowflake_key", secret, "", "The RSA key, as PEM, of the `user` ACCOUNT.NAME, for Snowpipe Streaming."}};
  own.insert(own.end(), std::begin(kOptions), std::end(kOptions));
  return with_login_options(with_credential_options(std::move(own)));
}

Complaint Endpoint::check(const Options& options) {
  const auto has = [&](const char* name) { return !options.text(name).empty(); };
  if (!has("url")) return {{"url", "it is empty"}};
  for (const char* name : {"oauth2.url", "snowflake_key"})
    if (has(name) && !has("user")) return {{name, "requires a user"}};
  const StoreSetting cloud = cloud_of(options);
  if (Complaint complaint = check_credentials(cloud)) return complaint;
  if (cloud.credentials != CredentialSource::keys && cloud.credentials < CredentialSource::google_workload)
    return {{"credentials.source", "expected keys, or a source of Google or Azure"}};
  for (const char* name : {"user", "token", "service_account"})
    if (has(name) && cloud.credentials != CredentialSource::keys)
      return {{name, "cannot be combined with credentials.source"}};
  const bool is_azure = cloud.kind == StoreKind::azure;
  if (is_azure && !has("oauth2.scope")) return {{"oauth2.scope", "Azure needs the resource that the token is for"}};
  if (has("oauth2.scope") && !has("oauth2.url") && !is_azure) return {{"oauth2.scope", "requires oauth2.url"}};
  if (has("snowflake_key") && (has("oauth2.url") || has("password")))
    return {{"snowflake_key", "cannot be combined with a password"}};
  if (has("snowflake_key") && !read_key(options.text("snowflake_key")))
    return {{"snowflake_key", "expected an unencrypted RSA key in PEM format"}};
  if (has("service_account") && (has("user") || has("token")))
    return {{"service_account", "cannot be combined with a user or a token"}};
  if (has("service_account") && !read_key(parse_json(options.text("service_account")).value_or({}).text("private_key")))
    return {{"service_account", "expected JSON with a private_key"}};
  return check_plain_login(options);
}

Endpoint::Endpoint(const Task& task) : task_(task), url_(task.options.text("url")) {
  if (const StoreSetting cloud = cloud_of(task.options); cloud.credentials != CredentialSource::keys) {
    std::string resource = task.options.text("oauth2.scope");
    if (resource.ends_with("/.default")) resource.erase(resource.rfind('/'));
    credentials_ =
        std::make_unique<objects::Credentials>(cloud, patience_of(task), store_extras(task.options), resource);
  }
  log_in();
}

void Endpoint::log_in() {
  const Options& options = task_.options;
  if (credentials_) {
    const auto credential = credentials_->get();
    if (!credential) throw Unavailable(credential.error().text);
    authorization_ = "Bearer " + credential->bearer_token;
    good_until_ms_ = 0;  // The provider decides when to renew.
    return;
  }
  if (!options.text("service_account").empty()) return log_in_at_google();
  if (!options.text("snowflake_key").empty()) return log_in_at_snowflake();
  if (options.text("oauth2.url").empty()) return void(authorization_ = plain_authorization(options));
  // RFC 6749, 4.4 and 2.3.1.
  const std::string client =
      objects::percent_encoded(options.text("user")) + ':' + objects::percent_encoded(options.text("password"));
  const std::string& scope = options.text("oauth2.scope");
  take_token(
      exchange(task_, {"POST", options.text("oauth2.url"), {kForm, "Authorization: Basic " + base64_of(client)}},
               "grant_type=client_credentials" + (scope.empty() ? "" : "&scope=" + objects::percent_encoded(scope))));
}

void Endpoint::take_token(const HttpAnswer& answer) {
  if (!answer.is_done()) throw Unavailable("cannot get a token: " + summary_of(answer));
  const Json said = json_of(answer);
  if (said.text("access_token").empty()) throw Unavailable("cannot get a token: the response has no access_token");
  authorization_ = "Bearer " + said.text("access_token");
  const std::int64_t life_s = formats::number_in(said, "expires_in");
  good_until_ms_ = steady_ms() + (life_s < 0 ? kUsualTokenLifeS : std::min(life_s, kLongestTokenLifeS)) * 1000 / 2;
}

/// RFC 7523.
void Endpoint::log_in_at_google() {
  const Json account = parse_json(task_.options.text("service_account")).value_or({});
  Json::Object claims;
  claims.emplace_back("iss", account.text("client_email"));
  claims.emplace_back("scope", "https://www.googleapis.com/auth/cloud-platform");
  claims.emplace_back("aud", account.text("token_uri"));
  const std::string jwt = signed_jwt(read_key(account.text("private_key")).get(), std::move(claims));
  take_token(exchange(task_, {"POST", account.text("token_uri"), {kForm}}, std::string(kByJwt) + "&assertion=" + jwt));
}

/// The account's address says which host takes rows, and gives a token for that one.
void Endpoint::log_in_at_snowflake() {
  const PrivateKey key = read_key(task_.options.text("snowflake_key"));
  std::string user = task_.options.text("user");
  for (char& c : user) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  Json::Object claims;
  claims.emplace_back("iss", user + '.' + fingerprint_of(key.get()));
  claims.emplace_back("sub", user);
  const std::string &account = task_.options.text("url"),
                    login = "Authorization: Bearer " + signed_jwt(key.get(), std::move(claims));
  const char* const kind = "X-Snowflake-Authorization-Token-Type: KEYPAIR_JWT";
  std::string host = snowflake_says(
      exchange(task_, {"GET", address_of(account, "/v2/streaming/hostname"), {login, kind}}), "hostname");
  std::replace(host.begin(), host.end(), '_', '-');  // its certificate has the name so
  const std::string form = std::string(kByJwt) + "&scope=" + objects::percent_encoded(host);
  authorization_ =
      "Bearer " +
      snowflake_says(exchange(task_, {"POST", address_of(account, "/oauth/token"), {login, kind, kForm}}, form),
                     "token");
  url_ = account.substr(0, account.find("//") + 2) + host;
  good_until_ms_ = steady_ms() + kUsualTokenLifeS * 1000;
}

HttpAnswer Endpoint::ask(HttpRequest request, std::optional<std::string_view> body) {
  if (steady_ms() >= good_until_ms_) log_in();
  request.url = address_of(url_, request.url);
  if (!authorization_.empty()) request.headers.push_back("Authorization: " + authorization_);
  for (int redirects = 0;; ++redirects) {
    HttpAnswer answer = exchange(task_, request, body);
    if (answer.status == 401 && good_until_ms_ != INT64_MAX) good_until_ms_ = 0;  // the token was revoked
    if (answer.status == 401 && credentials_) credentials_->note_refusal();
    const bool sends_on =
        (answer.status == 307 || answer.status == 308) && objects::may_follow(request.url, answer.location);
    if (!sends_on || !task_.options.flag("redirects") || redirects == kMostRedirects) return answer;
    request.url = answer.location;
  }
}

}  // namespace braid::connect::http
