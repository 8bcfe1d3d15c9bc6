// Braid, Apache-2.0.
#include "config/store_access.hpp"

#include <string_view>

namespace braid {

std::optional<std::pair<std::string, std::string>> check_store_access(const StoreSetting& store) {
  using enum CredentialSource;
  const CredentialSource source = store.credentials;
  const bool is_s3 = store.kind == StoreKind::s3, is_azure = store.kind == StoreKind::azure;
  const std::string with_source =
      "does not apply to the credentials " + std::string(kCredentialSources[static_cast<std::size_t>(source)]);
  if (source != keys && !(source >= azure_managed ? is_azure : is_s3))
    return {{"credentials", "names a cloud that does not fit this kind of target"}};

  struct Field {
    const char* name;
    const std::string& value;
    bool applies;
    std::string_view otherwise;
  };
  const Field fields[] = {
      {"user", store.user, source == keys, with_source},
      {"secret", store.secret, source == keys, with_source},
      {"session_token", store.session_token, source == keys, with_source},
      {"session_token", store.session_token, is_s3, "applies only to S3"},
      {"credentials_url", store.credentials_url, source != keys, with_source},
      {"credentials_url", store.credentials_url,
       store.credentials_url.starts_with("http://") || store.credentials_url.starts_with("https://"),
       "must start with http:// or https://"},
      {"identity", store.identity, source == aws_web_identity || source >= google_workload, with_source},
      {"tenant", store.tenant, source == azure_workload, with_source},
      {"token_file", store.token_file,
       source == aws_web_identity || source == aws_container || source == azure_workload, with_source},
      {"kms_key", store.kms_key, is_s3 || is_azure, "applies only to S3 and Azure"},
      {"storage_class", store.storage_class, is_s3 || is_azure, "applies only to S3 and Azure"},
      {"storage_class", store.storage_class,
       store.storage_class != "GLACIER" && store.storage_class != "DEEP_ARCHIVE" && store.storage_class != "Archive",
       "must be one whose objects can be read at once"},
  };
  for (const Field& field : fields)
    if (!field.value.empty() && !field.applies) return {{field.name, std::string(field.otherwise)}};
  if ((store.kms_key + store.storage_class).find_first_of("\r\n") != std::string::npos)
    return {{"kms_key", "and storage_class must not have a line break"}};
  return std::nullopt;
}

}  // namespace braid
