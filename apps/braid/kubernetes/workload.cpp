// Braid, Apache-2.0.
#include "apps/braid/kubernetes/workload.hpp"

#include "apps/braid/declarative/resource.hpp"
#include "apps/braid/kubernetes/api.hpp"
#include "apps/braid/output.hpp"
#include "security/crypto.hpp"

namespace braid::cli::kubernetes {
namespace {

using declarative::members_of;
using declarative::with_member;

constexpr int kClusterPort = 7400, kExternalKafkaPort = 9094;

Json literal(std::string_view json) {
  return *parse_json(json);
}

Json variable_from(const char* name, const char* path) {
  return Json::Object{{"name", name}, {"valueFrom", Json::Object{{"fieldRef", Json::Object{{"fieldPath", path}}}}}};
}

Json mount(const std::string& volume, const std::string& path, bool is_read_only = true) {
  return with_member(Json::Object{{"name", volume}, {"mountPath", path}}, "readOnly",
                     is_read_only ? Json(true) : Json());
}

Json secret_volume(const std::string& volume, const std::string& secret) {
  return Json::Object{{"name", volume}, {"secret", Json::Object{{"secretName", secret}, {"defaultMode", 0440}}}};
}

Json restricted_container() {
  return literal(
      R"({"allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true, "capabilities": {"drop": ["ALL"]}})");
}

/// Only the init container gets the service account's token.
Json service_account_volume() {
  return literal(R"({"name": "service-account", "projected": {"sources": [
      {"serviceAccountToken": {"path": "token", "expirationSeconds": 600}},
      {"configMap": {"name": "kube-root-ca.crt", "items": [{"key": "ca.crt", "path": "ca.crt"}]}},
      {"downwardAPI": {"items": [{"path": "namespace", "fieldRef": {"fieldPath": "metadata.namespace"}}]}}]}})");
}

Json::Object without_nulls(Json::Object object) {
  std::erase_if(object, [](const Json::Member& each) { return each.second == Json() || each.second == Json(""); });
  return object;
}

}  // namespace

Workload::Workload(const Json& cluster)
    : cluster_(cluster),
      spec_(field(cluster, "spec")),
      name_(name_of(cluster)),
      domain_(name_ + '.' + text_at(cluster, "metadata.namespace") + ".svc") {}

bool Workload::is_on(std::string_view path) const {
  return field(spec_, path) == Json(true);
}

bool Workload::has_plain_ports() const {
  return !is_on("tls.enabled") || is_on("tls.plainPorts");
}

Json::Object Workload::labels() const {
  return {{"app.kubernetes.io/name", "braid"}, {"app.kubernetes.io/instance", name_}};
}

std::string Workload::label_selector() const {
  return "app.kubernetes.io/name=braid,app.kubernetes.io/instance=" + name_;
}

Json Workload::metadata(const std::string& name, const Json::Object& more_labels) const {
  Json::Object all = labels();
  all.insert(all.end(), more_labels.begin(), more_labels.end());
  return Json::Object{{"name", name}, {"labels", std::move(all)}, {"ownerReferences", owned_by(cluster_)}};
}

std::string Workload::credentials_secret() const {
  const std::string given = spec_.text("credentialsSecret");
  return given.empty() ? name_ + "-credentials" : given;
}

std::string Workload::tls_secret() const {
  const std::string given = text_at(spec_, "tls.secretName");
  return !is_on("tls.enabled") ? "" : given.empty() ? name_ + "-tls" : given;
}

std::vector<std::string> Workload::dns_names() const {
  const std::string clients = name_ + "-clients", in_namespace = domain_.substr(name_.size());
  std::vector<std::string> names{"*." + domain_, "*." + domain_ + ".cluster.local", clients, clients + in_namespace,
                                 clients + in_namespace + ".cluster.local"};
  if (is_on("external.enabled")) names.push_back("*." + text_at(spec_, "external.domain"));
  for (const Json& name : field(spec_, "tls").items("dnsNames")) names.push_back(text_of(name));
  return names;
}

Json::Object Workload::addresses() const {
  const std::string host = name_ + "-clients" + domain_.substr(name_.size());
  const bool has_tls = is_on("tls.enabled");
  Json::Object all{{"host", host},
                   {"kafka", host + (has_tls ? ":9093" : ":9092")},
                   {"mqtt", has_tls ? "mqtts://" + host + ":8883" : "mqtt://" + host + ":1883"},
                   {"amqp", has_tls ? "amqps://" + host + ":5671" : "amqp://" + host + ":5672"},
                   {"http", has_tls ? "https://" + host + ":8443" : "http://" + host + ":8080"}};
  if (!is_on("external.enabled")) return all;
  std::string seeds;
  for (int id = 0; id < 3; ++id)
    seeds += (id == 0 ? "" : ",") + pod_name(id) + '.' + text_at(spec_, "external.domain") + ':' +
             std::to_string(kExternalKafkaPort);
  all.emplace_back("kafka-external", seeds);
  return all;
}

std::vector<Workload::Port> Workload::client_ports() const {
  std::vector<Port> ports;
  if (has_plain_ports())
    ports = {{"mqtt", "tcp", 1883}, {"amqp", "tcp", 5672}, {"kafka", "tcp", 9092}, {"http", "http", 8080}};
  if (is_on("tls.enabled"))
    ports.insert(
        ports.end(),
        {{"mqtts", "tls", 8883}, {"amqps", "tls", 5671}, {"kafka-tls", "tls", 9093}, {"https", "https", 8443}});
  return ports;
}

Json Workload::service(const std::string& name, const char* role, const std::vector<Port>& ports,
                       Json::Object spec) const {
  Json::Array list;
  for (const Port& port : ports)
    list.emplace_back(Json::Object{{"name", port.name}, {"port", port.number}, {"appProtocol", port.protocol}});
  spec.emplace_back("ports", std::move(list));
  return Json::Object{{"metadata", metadata(name, {{std::string(kServiceRole), role}})}, {"spec", std::move(spec)}};
}

std::vector<Json> Workload::services(int size) const {
  std::vector<Port> of_nodes = client_ports();
  of_nodes.push_back({"cluster", "tcp", kClusterPort});
  std::vector<Json> all{service(name_, "nodes", of_nodes,
                                {{"clusterIP", "None"}, {"publishNotReadyAddresses", true}, {"selector", labels()}}),
                        service(name_ + "-clients", "clients", client_ports(), {{"selector", labels()}})};
  const std::vector<Port> external =
      is_on("tls.enabled")
          ? std::vector<Port>{{"mqtts", "tls", 8883},
                              {"amqps", "tls", 5671},
                              {"kafka-external", "tls", kExternalKafkaPort}}
          : std::vector<Port>{
                {"mqtt", "tcp", 1883}, {"amqp", "tcp", 5672}, {"kafka-external", "tcp", kExternalKafkaPort}};
  for (int id = 0; is_on("external.enabled") && id < size; ++id) {
    const Json made =
        service(pod_name(id) + "-external", "external", external,
                {{"type", field(spec_, "external.type")},
                 {"publishNotReadyAddresses", true},
                 {"selector", with_member(labels(), "statefulset.kubernetes.io/pod-name", pod_name(id))}});
    const Json annotations =
        with_member(field(spec_, "external.annotations"), "external-dns.alpha.kubernetes.io/hostname",
                    pod_name(id) + '.' + text_at(spec_, "external.domain"));
    all.push_back(with_member(made, "metadata", with_member(field(made, "metadata"), "annotations", annotations)));
  }
  return all;
}

Json Workload::disruption_budget() const {
  return Json::Object{
      {"metadata", metadata(name_)},
      {"spec", Json::Object{{"maxUnavailable", 1}, {"selector", Json::Object{{"matchLabels", labels()}}}}}};
}

Json::Array Workload::arguments() const {
  const std::string bind = spec_.text("bindAddress");
  std::map<std::string, std::string> settings{
      {"node.id", "$(POD_INDEX)"},
      {"cluster.service", domain_},
      {"cluster.secret", "${file:/run/braid/credentials/cluster-secret}"},
      {"security.admin_password", "${file:/run/braid/credentials/admin-password}"},
      {"storage.path", "/var/lib/braid/data"},  // The top of a volume has a lost+found.
      {"log.format", "json"},
      {"listeners.cluster.bind", bind}};
  for (const std::string protocol : {"mqtt", "kafka", "amqp", "http"}) {
    settings["listeners." + protocol + ".bind"] = bind;
    if (!has_plain_ports()) settings["listeners." + protocol + ".port"] = "off";
  }
  // By itself, Braid would count the machine's cores instead of the pod's.
  if (field(spec_, "resources.requests.cpu") != Json()) settings["node.loops"] = "$(POD_CORES)";
  if (is_on("zones.enabled")) settings["node.rack"] = "${file:/run/braid/zone/name}";
  if (is_on("tls.enabled")) {
    settings["tls.certificate"] = "/run/braid/tls/tls.crt";
    settings["tls.key"] = "/run/braid/tls/tls.key";
  }
  for (const auto& [name, value] : members_of(field(spec_, "settings")))
    settings[name] = declarative::scalar_text(value).value_or(to_json(value));
  if (is_on("external.enabled")) {
    const auto given = field(spec_, "settings").items("listeners.more");
    Json::Array listeners(given.begin(), given.end());
    listeners.emplace_back(Json::Object{
        {"advertised", "$(POD_NAME)." + text_at(spec_, "external.domain") + ':' + std::to_string(kExternalKafkaPort)},
        {"bind", bind},
        {"name", "external"},
        {"port", kExternalKafkaPort},
        {"protocol", "kafka"},
        {"tls", is_on("tls.enabled")}});
    settings["listeners.more"] = to_json(listeners);
  }
  Json::Array words{"serve"};
  for (const auto& [name, value] : settings)
    words.emplace_back(std::string("--set=").append(name).append("=").append(value));
  return words;
}

Json::Array Workload::environment() const {
  Json::Array all{variable_from("POD_NAME", "metadata.name"),
                  variable_from("POD_INDEX", "metadata.labels['apps.kubernetes.io/pod-index']"),
                  literal(R"({"name": "POD_CORES", "valueFrom": {"resourceFieldRef": {"resource": "requests.cpu"}}})")};
  all.insert(all.end(), spec_.items("env").begin(), spec_.items("env").end());
  return all;
}

Json Workload::broker_container(Json::Array mounts) const {
  Json::Array ports;
  const auto add_port = [&](const std::string& name, int number) {
    ports.emplace_back(Json::Object{{"name", name}, {"containerPort", number}});
  };
  for (const Port& port : client_ports()) add_port(port.name, port.number);
  add_port("cluster", kClusterPort);
  if (is_on("external.enabled")) add_port("kafka-external", kExternalKafkaPort);
  const auto probe = [&](const char* path, int period_s, int failures) {
    const Json::Object request{{"path", path},
                               {"port", has_plain_ports() ? "http" : "https"},
                               {"scheme", has_plain_ports() ? "HTTP" : "HTTPS"}};
    return Json::Object{
        {"httpGet", request}, {"periodSeconds", period_s}, {"failureThreshold", failures}, {"timeoutSeconds", 5}};
  };
  const Json pause = Json::Object{{"sleep", Json::Object{{"seconds", field(spec_, "preStopSeconds")}}}};
  // A node does not answer while it reads its journals, which gets ten minutes.
  return without_nulls(
      {{"name", "braid"},
       {"image", spec_.text("image")},
       {"args", arguments()},
       {"env", environment()},
       {"resources", field(spec_, "resources")},
       {"ports", std::move(ports)},
       {"startupProbe", probe("/livez", 2, 300)},
       {"livenessProbe", probe("/livez", 10, 60)},
       {"readinessProbe", probe("/readyz?in_sync", 2, 3)},
       {"lifecycle", number_of(spec_, "preStopSeconds") > 0 ? Json::Object{{"preStop", pause}} : Json()},
       {"securityContext", restricted_container()},
       {"volumeMounts", std::move(mounts)}});
}

Json Workload::zone_container() const {
  return Json::Object{
      {"name", "zone"},
      {"image", spec_.text("image")},
      {"args", Json::Array{"pod-zone", "$(NODE_NAME)", "/run/braid/zone/name"}},
      {"env", Json::Array{variable_from("NODE_NAME", "spec.nodeName")}},
      {"resources", literal(R"({"requests": {"cpu": "100m", "memory": "64Mi"}, "limits": {"memory": "64Mi"}})")},
      {"securityContext", restricted_container()},
      {"volumeMounts", Json::Array{mount("zone", "/run/braid/zone", false),
                                   mount("service-account", "/var/run/secrets/kubernetes.io/serviceaccount")}}};
}

Json Workload::pod_template() const {
  Json::Array volumes{secret_volume("credentials", credentials_secret())};
  Json::Array mounts{mount("data", "/var/lib/braid", false), mount("credentials", "/run/braid/credentials")};
  if (is_on("tls.enabled")) {
    volumes.push_back(secret_volume("tls", tls_secret()));
    mounts.push_back(mount("tls", "/run/braid/tls"));
  }
  const auto spread_over = [&](const char* key, const Json& otherwise) {
    return Json::Object{{"topologyKey", key},
                        {"maxSkew", 1},
                        {"whenUnsatisfiable", otherwise},
                        {"labelSelector", Json::Object{{"matchLabels", labels()}}}};
  };
  Json::Array spreads{spread_over("kubernetes.io/hostname", "DoNotSchedule")};
  const bool has_zones = is_on("zones.enabled");
  if (has_zones) {
    volumes.insert(volumes.end(), {literal(R"({"name": "zone", "emptyDir": {}})"), service_account_volume()});
    mounts.push_back(mount("zone", "/run/braid/zone"));
    spreads.emplace_back(spread_over("topology.kubernetes.io/zone", field(spec_, "zones.whenUnsatisfiable")));
  }
  int number = 0;
  for (const Json& secret : spec_.items("secretMounts")) {
    const std::string volume = "secret-" + std::to_string(number++);
    volumes.push_back(secret_volume(volume, text_of(secret)));
    mounts.push_back(mount(volume, "/run/secrets/" + text_of(secret)));
  }
  const Json spec = without_nulls(
      {{"enableServiceLinks", false},
       {"automountServiceAccountToken", false},
       {"serviceAccountName", field(spec_, "serviceAccountName")},
       {"terminationGracePeriodSeconds", 60 + number_of(spec_, "preStopSeconds")},
       {"securityContext", literal(R"({"runAsNonRoot": true, "fsGroup": 10001, "fsGroupChangePolicy": "OnRootMismatch",
                                       "seccompProfile": {"type": "RuntimeDefault"}})")},
       {"imagePullSecrets", field(spec_, "imagePullSecrets")},
       {"nodeSelector", field(spec_, "nodeSelector")},
       {"tolerations", field(spec_, "tolerations")},
       {"priorityClassName", field(spec_, "priorityClassName")},
       {"topologySpreadConstraints", std::move(spreads)},
       {"initContainers", has_zones ? Json::Array{zone_container()} : Json()},
       {"containers", Json::Array{broker_container(std::move(mounts))}},
       {"volumes", std::move(volumes)}});

  // Nodes encrypt and authenticate their own traffic, and must reach each other before they are ready.
  Json annotations = Json::Object(members_of(field(spec_, "podAnnotations")));
  for (const char* key :
       {"traffic.sidecar.istio.io/excludeInboundPorts", "traffic.sidecar.istio.io/excludeOutboundPorts",
        "config.linkerd.io/skip-inbound-ports", "config.linkerd.io/skip-outbound-ports"})
    annotations = with_member(
        annotations, key, std::to_string(kClusterPort) + (annotations.find(key) ? ',' + annotations.text(key) : ""));
  const std::string hash = security::digest(security::Hash::sha256, to_json(spec) + to_json(annotations));
  annotations = with_member(annotations, kTemplateHash, security::to_base64(hash.substr(0, 12)));
  return Json::Object{{"metadata", Json::Object{{"labels", labels()}, {"annotations", annotations}}}, {"spec", spec}};
}

Json Workload::stateful_set(int size) const {
  const Json claim = Json::Object{
      {"metadata", Json::Object{{"name", "data"}}},
      {"spec", without_nulls({{"accessModes", Json::Array{"ReadWriteOnce"}},
                              {"storageClassName", field(spec_, "storage.className")},
                              {"resources",
                               Json::Object{{"requests", Json::Object{{"storage", field(spec_, "storage.size")}}}}}})}};
  const Json retention = Json::Object{{"whenDeleted", field(spec_, "deletionPolicy")}, {"whenScaled", "Retain"}};
  return Json::Object{{"metadata", metadata(name_)},
                      {"spec", Json::Object{{"serviceName", name_},
                                            {"replicas", size},
                                            {"podManagementPolicy", "Parallel"},
                                            {"updateStrategy", Json::Object{{"type", "OnDelete"}}},
                                            {"persistentVolumeClaimRetentionPolicy", retention},
                                            {"selector", Json::Object{{"matchLabels", labels()}}},
                                            {"template", pod_template()},
                                            {"volumeClaimTemplates", Json::Array{claim}}}}};
}

}  // namespace braid::cli::kubernetes
