// Braid, Apache-2.0.
#include "apps/braid/kubernetes/cluster_secrets.hpp"

#include "apps/braid/kubernetes/certificates.hpp"
#include "apps/braid/kubernetes/workload.hpp"
#include "apps/braid/output.hpp"
#include "config/units.hpp"
#include "security/crypto.hpp"

namespace braid::cli::kubernetes {
namespace {

constexpr std::int64_t kAuthorityLifetimeSeconds = std::int64_t{10} * 365 * 24 * 3600;
constexpr const char* kMadeFor = "operator.braid/cluster";

class ClusterSecrets {
 public:
  ClusterSecrets(const Pass& pass, const Json& cluster) : pass_(pass), cluster_(cluster), workload_(cluster) {}

  std::string reconcile_credentials() const {
    const std::string name = workload_.credentials_secret();
    Json secret = read(name);
    if (secret == Json() && text_at(cluster_, "spec.credentialsSecret").empty())
      secret = write(name, secret, "Opaque",
                     {{"admin-password", security::random_word()},
                      {"cluster-secret", security::random_word() + security::random_word()}});
    const std::string password = secret_value(secret, "admin-password");
    if (password.empty() || secret_value(secret, "cluster-secret").empty())
      fail("the Secret " + name + " must exist, with the keys admin-password and cluster-secret");
    return password.substr(0, password.find_first_of("\r\n"));
  }

  /// A certificate is renewed when a third of its lifetime is left. The brokers reload it without a restart.
  void reconcile_certificate() const {
    const std::string name = workload_.tls_secret();
    if (name.empty() || !text_at(cluster_, "spec.tls.secretName").empty()) {
      // Secrets from an earlier spec still follow the deletion policy.
      for (const char* suffix : {"-ca", "-tls"}) read(name_of(cluster_) + suffix);
      if (!name.empty() && read(name) == Json()) fail("the Secret " + name + " of tls.secretName does not exist");
      return;
    }
    const Json secret = read(name);
    const KeyPair authority = reconcile_authority();
    const std::vector<std::string> names = workload_.dns_names();
    const std::string listed = text_of(Json::Array(names.begin(), names.end()));
    const std::int64_t lifetime_s = parse_duration_ms(text_at(cluster_, "spec.tls.validity")).value_or(0) / 1000;
    if (lifetime_s < 1) fail("tls.validity: expected a duration such as 90d");
    const std::int64_t left_s = seconds_left(secret_value(secret, "tls.crt"));
    if (left_s > lifetime_s / 3 && left_s <= lifetime_s && secret_value(secret, "ca.crt") == authority.certificate &&
        secret_value(secret, "dns-names") == listed)
      return;
    const KeyPair issued = issue_server_certificate(authority, names, lifetime_s);
    write(name, secret, "kubernetes.io/tls",
          {{"tls.crt", issued.certificate},
           {"tls.key", issued.key},
           {"ca.crt", authority.certificate},
           {"dns-names", listed}});
  }

 private:
  /// The authority keeps its key, so clients can trust its old certificate until that expires.
  KeyPair reconcile_authority() const {
    const std::string name = name_of(cluster_) + "-ca";
    const Json secret = read(name);
    KeyPair authority{secret_value(secret, "tls.crt"), secret_value(secret, "tls.key")};
    if (seconds_left(authority.certificate) > kAuthorityLifetimeSeconds / 3) return authority;
    authority = issue_authority("Braid CA " + name_of(cluster_), authority.key, kAuthorityLifetimeSeconds);
    write(name, secret, "kubernetes.io/tls", {{"tls.crt", authority.certificate}, {"tls.key", authority.key}});
    return authority;
  }

  bool is_ours(const Json& secret) const {
    return field(secret, "metadata.labels").text(kMadeFor) == name_of(cluster_);
  }
  bool deletes_data() const { return text_at(cluster_, "spec.deletionPolicy") == "Delete"; }
  Json owners() const { return deletes_data() ? owned_by(cluster_) : Json(); }

  /// Also brings the owner of one of the operator's Secrets in line with the deletion policy.
  Json read(const std::string& name) const {
    Json secret = pass_.api.get(kSecrets, name);
    if (!is_ours(secret) || is_owned_by(secret, cluster_) == deletes_data()) return secret;
    return pass_.api.patch(kSecrets, name, Json::Object{{"metadata", Json::Object{{"ownerReferences", owners()}}}});
  }

  Json write(const std::string& name, const Json& existing, const char* type, const Json::Object& texts) const {
    if (existing != Json() && !is_ours(existing))
      fail("the Secret " + name + " exists, and the operator has not made it");
    const Json metadata = Json::Object{
        {"name", name}, {"labels", Json::Object{{kMadeFor, name_of(cluster_)}}}, {"ownerReferences", owners()}};
    const Json object = Json::Object{{"metadata", metadata}, {"type", type}, {"data", secret_data(texts)}};
    Json written = existing == Json() ? pass_.api.create(kSecrets, object) : pass_.api.patch(kSecrets, name, object);
    pass_.log(cluster_, "wrote the Secret " + name);
    return written;
  }

  const Pass& pass_;
  const Json& cluster_;
  const Workload workload_;
};

}  // namespace

std::string reconcile_secrets(const Pass& pass, const Json& cluster) {
  const ClusterSecrets secrets(pass, cluster);
  secrets.reconcile_certificate();
  return secrets.reconcile_credentials();
}

Json secret_data(const Json::Object& texts) {
  Json::Object data;
  for (const auto& [key, text] : texts) data.emplace_back(key, security::to_base64(text_of(text)));
  return data;
}

}  // namespace braid::cli::kubernetes
