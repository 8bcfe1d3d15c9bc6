// Braid, Apache-2.0.
#include "connect/http/cloud_login.hpp"

#include <algorithm>
#include <utility>

#include "config/config_list.hpp"
#include "config/store_access.hpp"
#include "connect/runtime/plan.hpp"

namespace braid::connect::http {

std::vector<Option> with_credential_options(std::vector<Option> own) {
  using enum Option::Kind;
  static constexpr Option kOptions[] = {
      {"credentials.source", choice, "keys", "Where the [credentials](storage.md#credentials) come from.",
       "keys aws_web_identity aws_container aws_instance google_workload azure_managed azure_workload"},
      {"credentials.url", text, "", "The endpoint that issues them. Empty: the cloud's usual one."},
      {"credentials.identity", text, "", "The AWS role's ARN, the Google service account, or the Azure client ID."},
      {"credentials.tenant", text, "", "The Azure tenant ID, for `azure_workload`."},
      {"credentials.token_file", text, "", "The file with the token to exchange, below `extensions.connect.secrets`."}};
  own.insert(own.end(), std::begin(kOptions), std::end(kOptions));
  return own;
}

std::vector<Option> with_store_options(std::vector<Option> own) {
  own.push_back(
      {"kms_key", Option::Kind::text, "", "The KMS key that encrypts new objects, or Azure's encryption scope."});
  own.push_back({"storage_class", Option::Kind::text, "", "The storage class of new objects, or Azure's access tier."});
  return with_credential_options(std::move(own));
}

StoreSetting credential_setting(const Options& options, StoreKind kind) {
  StoreSetting setting;
  setting.kind = kind;
  setting.credentials = static_cast<CredentialSource>(
      std::ranges::find(kCredentialSources, options.text("credentials.source")) - std::begin(kCredentialSources));
  setting.credentials_url = options.text("credentials.url");
  setting.identity = options.text("credentials.identity");
  setting.tenant = options.text("credentials.tenant");
  setting.token_file = options.text("credentials.token_file");
  if (options.has("region")) setting.region = options.text("region");
  return setting;
}

StoreSetting store_setting(const Options& options) {
  const std::string& store = options.text("store");
  StoreSetting setting = credential_setting(options, store == "s3"        ? StoreKind::s3
                                                     : store == "azure"   ? StoreKind::azure
                                                     : store == "webhdfs" ? StoreKind::webhdfs
                                                                          : StoreKind::directory);
  setting.url = options.text("url");
  setting.user = options.text("user");
  setting.secret = options.text("secret");
  setting.session_token = options.text("session_token");
  setting.kms_key = options.text("kms_key");
  setting.storage_class = options.text("storage_class");
  return setting;
}

objects::StoreExtras store_extras(const Options& options) {
  // A connector's author chooses where the token is sent, so the file has to be one of the connectors' secrets. A
  // path from the broker's environment is the operator's choice, and its token goes only to the usual endpoint.
  const auto read_file = [named = options.text("credentials.token_file"),
                          has_endpoint = !options.text("credentials.url").empty()](
                             const std::string& path) -> objects::StoreResult<std::string> {
    if (path != named && !has_endpoint) return objects::read_credential_file({}, path);
    try {
      return read_secret_file(path);
    } catch (const Unavailable& refusal) {
      return Unexpected{objects::StoreError{refusal.what()}};
    }
  };
  return {tls_of(options), true, read_file};
}

Complaint check_credentials(const StoreSetting& setting) {
  Complaint complaint = check_store_access(setting);
  if (!complaint) return complaint;
  std::string& name = complaint->first;
  if (name == "credentials") name = "credentials.source";
  if (name == "credentials_url") name = "credentials.url";
  if (name == "identity" || name == "tenant" || name == "token_file") name.insert(0, "credentials.");
  return complaint;
}

Complaint check_store(const Options& options) {
  const StoreSetting it = store_setting(options);
  if (Complaint complaint = check_credentials(it)) return complaint;
  if (it.kind == StoreKind::webhdfs) {
    const std::vector<std::string> urls = split_config_list(it.url);
    if (urls.empty() ||
        !std::ranges::all_of(urls, [](const std::string& url) { return objects::may_follow(url, url); }))
      return {{"url", "each name node must start with http:// or https://"}};
  }
  if (it.credentials != CredentialSource::keys) return {};
  if (it.kind == StoreKind::s3 && it.user.empty()) return {{"user", "S3 needs an access key, or credentials.source"}};
  if (it.kind != StoreKind::webhdfs && it.secret.empty()) return {{"secret", "this option is required"}};
  if (it.kind == StoreKind::azure && !it.user.empty()) return {{"user", "Azure needs only `secret`"}};
  return {};
}

}  // namespace braid::connect::http
