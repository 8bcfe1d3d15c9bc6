// Braid, Apache-2.0.
//
// The Kubernetes objects that make up a BraidCluster. The Helm chart renders the same objects when it installs no
// operator, and a test compares the two. The API server has filled in the spec's defaults.
#pragma once

#include "config/json.hpp"

namespace braid::cli::kubernetes {

/// A pod carries the hash of the template that it was made from in this annotation.
inline constexpr std::string_view kTemplateHash = "operator.braid/template-hash";
/// This label tells the services of a cluster apart: nodes, clients or external.
inline constexpr std::string_view kServiceRole = "operator.braid/service";

class Workload {
 public:
  explicit Workload(const Json& cluster);

  /// Selects the cluster's pods, claims and services.
  std::string label_selector() const;
  std::string pod_name(int id) const { return name_ + '-' + std::to_string(id); }
  std::string pod_host(int id) const { return pod_name(id) + '.' + domain_; }
  std::string credentials_secret() const;
  /// Returns an empty text without TLS.
  std::string tls_secret() const;
  /// The names that the brokers' certificate must cover.
  std::vector<std::string> dns_names() const;
  /// The addresses for clients, by their keys in a user's Secret.
  Json::Object addresses() const;

  Json pod_template() const;
  Json stateful_set(int size) const;
  std::vector<Json> services(int size) const;
  Json disruption_budget() const;

 private:
  struct Port {
    std::string name, protocol;
    int number;
  };

  bool is_on(std::string_view path) const;
  bool has_plain_ports() const;
  Json::Object labels() const;
  Json metadata(const std::string& name, const Json::Object& more_labels = {}) const;
  std::vector<Port> client_ports() const;
  Json service(const std::string& name, const char* role, const std::vector<Port>& ports, Json::Object spec) const;
  Json::Array arguments() const;
  Json::Array environment() const;
  Json broker_container(Json::Array mounts) const;
  Json zone_container() const;

  const Json &cluster_, &spec_;
  const std::string name_, domain_;
};

}  // namespace braid::cli::kubernetes
