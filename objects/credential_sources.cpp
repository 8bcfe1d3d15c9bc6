// Braid, Apache-2.0.
//
// The requests with which each cloud issues temporary credentials. What the setting leaves out comes from the
// environment variables that the cloud's own libraries read.
#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <string_view>
#include <utility>
#include <vector>

#include "config/json.hpp"
#include "config/units.hpp"
#include "objects/credentials.hpp"
#include "objects/http.hpp"

namespace braid::objects {
namespace {

constexpr const char* kForm = "Content-Type: application/x-www-form-urlencoded";
constexpr const char* kLinkLocal = "http://169.254.169.254";
constexpr std::int64_t kTimeoutMs = 5000, kMaxLifetimeMs = 12 * 3'600'000;
/// The issuer's clock may be far from ours. Credentials that it has just issued are then used for this long.
constexpr std::int64_t kFallbackLifetimeMs = 10'000;

/// The fetcher throws this, and `fetch_credential` returns its text.
struct Failure {
  std::string text;
};

std::string given_or_variable(const std::string& given, const char* variable) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread changes the environment.
  const char* const value = given.empty() ? std::getenv(variable) : given.c_str();
  return value ? value : "";
}

std::string required(const std::string& given, const char* field, const char* variable) {
  std::string value = given_or_variable(given, variable);
  if (value.empty()) throw Failure{std::string("neither ") + field + " nor the variable " + variable + " is set"};
  return value;
}

std::int64_t wall_clock_ms() {
  return std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
}

Credential aws_credential(std::string_view key, std::string_view secret, std::string_view token,
                          std::string_view expiration) {
  const auto expires_ms = parse_rfc3339_ms(expiration);
  if (key.empty() || secret.empty() || !expires_ms) throw Failure{"the answer has no keys with an expiration"};
  return {std::string(key), std::string(secret), std::string(token), {}, *expires_ms - wall_clock_ms()};
}

Credential aws_credential_in_json(const std::string& text) {
  const Json it = parse_json(text).value_or({});
  return aws_credential(it.text("AccessKeyId"), it.text("SecretAccessKey"), it.text("Token"), it.text("Expiration"));
}

/// Azure sends its numbers as texts.
Credential bearer_credential(const std::string& text) {
  const Json it = parse_json(text).value_or({});
  const auto seconds = [&it](std::string_view name) {
    const Json* value = it.find(name);
    const auto number =
        !value ? std::nullopt : parse_integer(value->get<std::string>() ? it.text(name) : to_json(*value));
    return std::clamp<std::int64_t>(number.value_or(0), 0, INT64_MAX / 2000);
  };
  if (it.text("access_token").empty()) throw Failure{"the answer has no access_token"};
  // A metadata service answers from its cache, and may then repeat the first `expires_in`.
  return {.bearer_token = it.text("access_token"),
          .lifetime_ms =
              it.find("expires_on") ? seconds("expires_on") * 1000 - wall_clock_ms() : seconds("expires_in") * 1000};
}

class Fetcher {
 public:
  Fetcher(const StoreSetting& setting, Patience patience, const StoreExtras& extras)
      : setting_(setting),
        patience_{std::min(patience.timeout_ms, kTimeoutMs), patience.stopping, true},
        extras_(extras) {}

  Credential aws_web_identity() const {
    const std::string role = required(setting_.identity, "the identity", "AWS_ROLE_ARN");
    const std::string token = read(required(setting_.token_file, "the token file", "AWS_WEB_IDENTITY_TOKEN_FILE"));
    const std::string domain = setting_.region.starts_with("cn-") ? ".amazonaws.com.cn" : ".amazonaws.com";
    const std::string xml = ask({"POST", endpoint("https://sts." + setting_.region + domain) + "/", {kForm}},
                                "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleSessionName=braid&RoleArn=" +
                                    percent_encoded(role) + "&WebIdentityToken=" + percent_encoded(token));
    const auto element = [&xml](std::string_view name) {
      std::string_view rest = xml;
      return next_element(rest, name).value_or("");
    };
    return aws_credential(element("AccessKeyId"), element("SecretAccessKey"), element("SessionToken"),
                          element("Expiration"));
  }

  /// This serves ECS task roles and EKS Pod Identity.
  Credential aws_container() const {
    const std::string relative = given_or_variable({}, "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
    const std::string url =
        setting_.credentials_url.empty() && !relative.empty()
            ? "http://169.254.170.2" + relative
            : required(setting_.credentials_url, "the URL of the credentials", "AWS_CONTAINER_CREDENTIALS_FULL_URI");
    const std::string file = given_or_variable(setting_.token_file, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
    const std::string token = file.empty() ? given_or_variable({}, "AWS_CONTAINER_AUTHORIZATION_TOKEN") : read(file);
    return aws_credential_in_json(ask_metadata("GET", url, token.empty() ? "" : "Authorization: " + token));
  }

  /// This is version 2 of the instance metadata service.
  Credential aws_instance() const {
    const std::string base = endpoint(kLinkLocal) + "/latest/", roles = base + "meta-data/iam/security-credentials/";
    const std::string session = "X-aws-ec2-metadata-token: " +
                                ask_metadata("PUT", base + "api/token", "X-aws-ec2-metadata-token-ttl-seconds: 300");
    const std::string names = ask_metadata("GET", roles, session), role = names.substr(0, names.find('\n'));
    return aws_credential_in_json(ask_metadata("GET", roles + percent_encoded(role, "+=,@"), session));
  }

  Credential google_workload() const {
    const std::string account = setting_.identity.empty() ? "default" : percent_encoded(setting_.identity, "@");
    return bearer_credential(ask_metadata("GET",
                                          endpoint("http://metadata.google.internal") +
                                              "/computeMetadata/v1/instance/service-accounts/" + account + "/token",
                                          "Metadata-Flavor: Google"));
  }

  /// App Service and Container Apps have an endpoint of their own, which they name in the environment.
  Credential azure_managed(const std::string& resource) const {
    const std::string query = "&resource=" + percent_encoded(resource) +
                              (setting_.identity.empty() ? "" : "&client_id=" + percent_encoded(setting_.identity));
    const std::string own = given_or_variable({}, "IDENTITY_ENDPOINT"),
                      header = given_or_variable({}, "IDENTITY_HEADER");
    if (setting_.credentials_url.empty() && !own.empty() && !header.empty())
      return bearer_credential(
          ask_metadata("GET", own + "?api-version=2019-08-01" + query, "X-IDENTITY-HEADER: " + header));
    return bearer_credential(
        ask_metadata("GET", endpoint(kLinkLocal) + "/metadata/identity/oauth2/token?api-version=2018-02-01" + query,
                     "Metadata: true"));
  }

  Credential azure_workload(const std::string& resource) const {
    const std::string tenant = required(setting_.tenant, "the tenant", "AZURE_TENANT_ID");
    const std::string client = required(setting_.identity, "the identity", "AZURE_CLIENT_ID");
    const std::string token = read(required(setting_.token_file, "the token file", "AZURE_FEDERATED_TOKEN_FILE"));
    const std::string authority = given_or_variable({}, "AZURE_AUTHORITY_HOST");
    const std::string base = endpoint(authority.empty() ? "https://login.microsoftonline.com" : authority);
    return bearer_credential(
        ask({"POST", base + "/" + percent_encoded(tenant) + "/oauth2/v2.0/token", {kForm}},
            "grant_type=client_credentials&client_id=" + percent_encoded(client) +
                "&scope=" + percent_encoded(resource + (resource.ends_with('/') ? "" : "/") + ".default") +
                "&client_assertion_type=" + percent_encoded("urn:ietf:params:oauth:client-assertion-type:jwt-bearer") +
                "&client_assertion=" + percent_encoded(token)));
  }

 private:
  std::string endpoint(const std::string& usual) const {
    const std::string& url = setting_.credentials_url.empty() ? usual : setting_.credentials_url;
    return url.substr(0, url.find_last_not_of('/') + 1);
  }

  std::string read(const std::string& path) const {
    auto text = read_credential_file(extras_, path);
    if (!text) throw Failure{text.error().text};
    return std::move(*text);
  }

  std::string ask(HttpRequest request, std::string_view body = {}) const {
    const Bytes borrowed = Bytes::literal(body);
    if (!body.empty()) request.body = {&borrowed, 1};
    request.most_bytes = 1 << 20;
    // A store's own CA has not signed the cloud's endpoint, and that endpoint is always verified.
    const HttpTls tls{.ca = setting_.credentials_url.empty() ? "" : extras_.tls.ca};
    const auto answer = send_http(tls, patience_, request);
    if (const auto whole = done(answer); !whole) throw Failure{whole.error().text};
    return std::string(answer->body.view());
  }

  /// A proxy would answer with the credentials of its own machine, or not at all.
  std::string ask_metadata(const char* method, std::string url, std::string header) const {
    HttpRequest request{.method = method, .url = std::move(url), .avoids_proxy = true};
    if (!header.empty()) request.headers.push_back(std::move(header));
    return ask(std::move(request));
  }

  const StoreSetting& setting_;
  const Patience patience_;
  const StoreExtras& extras_;
};

}  // namespace

StoreResult<Credential> fetch_credential(const StoreSetting& setting, Patience patience, const StoreExtras& extras,
                                         const std::string& azure_resource) try {
  using enum CredentialSource;
  const Fetcher from(setting, patience, extras);
  const CredentialSource source = setting.credentials;
  Credential it = source == aws_web_identity  ? from.aws_web_identity()
                  : source == aws_container   ? from.aws_container()
                  : source == aws_instance    ? from.aws_instance()
                  : source == google_workload ? from.google_workload()
                  : source == azure_managed   ? from.azure_managed(azure_resource)
                                              : from.azure_workload(azure_resource);
  if ((it.session_token + it.bearer_token).find_first_of("\r\n") != std::string::npos)
    throw Failure{"the token has a line break"};
  it.lifetime_ms = it.lifetime_ms <= 0 ? kFallbackLifetimeMs : std::min(it.lifetime_ms, kMaxLifetimeMs);
  return it;
} catch (const Failure& failure) {
  return Unexpected{
      StoreError{std::string(kCredentialSources[static_cast<std::size_t>(setting.credentials)]) + ": " + failure.text}};
}

}  // namespace braid::objects
