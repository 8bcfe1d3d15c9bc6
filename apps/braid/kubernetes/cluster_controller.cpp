// Braid, Apache-2.0.
#include "apps/braid/kubernetes/cluster_controller.hpp"

#include <sys/mman.h>
#include <unistd.h>
#include <algorithm>
#include <set>

#include "apps/braid/call.hpp"
#include "apps/braid/kubernetes/cluster_secrets.hpp"
#include "apps/braid/kubernetes/life_cycle.hpp"
#include "apps/braid/kubernetes/workload.hpp"
#include "config/units.hpp"

namespace braid::cli::kubernetes {
namespace {

constexpr int kMaxClusterNodes = 64, kProbeTimeoutSeconds = 5;
constexpr const char* kLeaving = "operator.braid/leaving";

/// Reads a quantity such as 50Gi. Returns 0 for anything else.
std::int64_t quantity_bytes(const std::string& text) {
  static const std::map<std::string, std::int64_t> units{
      {"", 1},           {"k", 1000},       {"M", 1000'000},   {"G", 1000'000'000}, {"T", 1000'000'000'000},
      {"Ki", 1LL << 10}, {"Mi", 1LL << 20}, {"Gi", 1LL << 30}, {"Ti", 1LL << 40},   {"Pi", 1LL << 50}};
  const std::size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
  const auto unit = units.find(text.substr(digits));
  const std::int64_t count = parse_integer(text.substr(0, digits)).value_or(0);
  return unit == units.end() || count > INT64_MAX / unit->second ? 0 : count * unit->second;
}

std::int64_t requested_bytes(const Json& claim) {
  return quantity_bytes(text_at(claim, "spec.resources.requests.storage"));
}

const Json& first_item(const Json& object, std::string_view list) {
  static const Json none;
  return object.items(list).empty() ? none : object.items(list).front();
}

/// A service mesh may have put its own container first.
const Json& item_named(const Json& object, std::string_view list, std::string_view name) {
  static const Json none;
  for (const Json& item : object.items(list))
    if (item.text("name") == name) return item;
  return none;
}

class ClusterPass {
 public:
  ClusterPass(const Pass& pass, const Json& cluster)
      : pass_(pass), api_(pass.api), cluster_(cluster), workload_(cluster) {}

  Readiness reconcile() {
    const Json existing = api_.get(kStatefulSets, name_of(cluster_));
    if (existing != Json() && !is_owned_by(existing, cluster_))
      return {"Conflict", "the StatefulSet " + name_of(cluster_) + " exists, and belongs to something else"};
    password_ = reconcile_secrets(pass_, cluster_);
    observe(existing);
    const int size = required_size(state_);
    apply_services(size);
    api_.apply(kBudgets, workload_.disruption_budget());
    if (const auto waiting = apply_stateful_set(existing, size)) return *waiting;
    const std::optional<Readiness> resizing = grow_volumes();
    const Step step = next_step(state_);
    if (!take(step)) return {step.reason, "the disruption budget does not allow a restart yet"};
    if (!step.reason.empty()) return {step.reason, step.message + detail_of(step)};
    if (pods_.size() > static_cast<std::size_t>(size)) return {"ScalingDown", "a removed node's pod is stopping"};
    return resizing.value_or(Readiness{std::string(kReconciled), "all nodes are in sync"});
  }

  Json::Object status_fields() const {
    const auto in_sync = std::ranges::count_if(state_.nodes, [](const NodeState& each) { return each.pod.is_in_sync; });
    return {{"replicas", static_cast<std::int64_t>(pods_.size())},
            {"readyReplicas", static_cast<std::int64_t>(in_sync)}};
  }

  ClusterAccess access;

 private:
  /// Returns nothing unless the name is `prefix` and the number of a node.
  static std::optional<int> ordinal(const std::string& name, const std::string& prefix) {
    const auto id = name.starts_with(prefix) ? parse_integer(name.substr(prefix.size())) : std::nullopt;
    return id && *id >= 0 && *id < kMaxClusterNodes ? std::optional(static_cast<int>(*id)) : std::nullopt;
  }

  NodeState& node(int id) {
    const auto index = static_cast<std::size_t>(id);
    if (state_.nodes.size() <= index) state_.nodes.resize(index + 1);
    return state_.nodes[index];
  }

  void observe(const Json& stateful_set) {
    state_.replicas = static_cast<int>(number_of(field(cluster_, "spec"), "replicas"));
    state_.current_size =
        static_cast<int>(std::min<std::int64_t>(number_of(field(stateful_set, "spec"), "replicas"), kMaxClusterNodes));
    state_.recreates = text_at(cluster_, "spec.updateStrategy") == "Recreate";
    node(std::max({state_.replicas, state_.current_size, 1}) - 1);
    for (const Json& claim : api_.list(kClaims, workload_.label_selector()))
      if (const auto id = ordinal(name_of(claim), "data-" + name_of(cluster_) + '-')) {
        claims_[*id] = claim;
        node(*id).claim = {true, is_terminating(claim), text_at(claim, "status.phase") == "Lost",
                           field(claim, "metadata.annotations").find(kLeaving) != nullptr};
      }
    const Json wanted = workload_.pod_template();
    for (const Json& pod : api_.list(kPods, workload_.label_selector()))
      if (const auto id = ordinal(name_of(pod), name_of(cluster_) + '-')) observe_pod(*id, pod, wanted);
    observe_members();
    access.connection = workload_.addresses();
    if (const std::string secret = workload_.tls_secret(); !secret.empty() && !authority_in(secret).text.empty())
      access.connection.emplace_back("ca.crt", authority_in(secret).text);
  }

  void observe_pod(int id, const Json& pod, const Json& wanted) {
    pods_[id] = pod;
    PodState& state = node(id).pod;
    const Json& ready = condition_of(pod, "Ready");
    const std::int64_t since_ms = parse_moment_ms(ready.text("lastTransitionTime")).value_or(INT64_MAX);
    state.exists = true;
    state.is_terminating = is_terminating(pod);
    state.is_scheduled = !text_at(pod, "spec.nodeName").empty();
    state.is_ready = ready.text("status") == "True";
    state.is_settled = since_ms <= wall_clock_ms() - 1000 * number_of(field(cluster_, "spec"), "minReadySeconds");
    state.is_outdated = field(pod, "metadata.annotations").text(kTemplateHash) !=
                        field(wanted, "metadata.annotations").text(kTemplateHash);
    // An admission webhook may have rewritten the image of a pod that is up to date.
    state.has_old_image = state.is_outdated && broker_of(pod).text("image") != text_at(cluster_, "spec.image");
    if (state.is_terminating || text_at(pod, "status.podIP").empty()) return;
    Place place = place_of(id);
    place.user.clear();
    try {
      state.is_in_sync = AdminClient(place).send("GET", "/readyz?in_sync", {}, {}).status == 200;
      state.answers = true;
    } catch (const Failure& failure) {
      errors_[id] = failure.text;
    }
  }

  /// Asks the nodes that are in sync first, because the others may know less.
  void observe_members() {
    for (const bool is_in_sync : {true, false})
      for (const auto& [id, pod] : pods_) try {
          if (!node(id).pod.answers || node(id).pod.is_in_sync != is_in_sync || node(id).claim.is_leaving) continue;
          const Json status = AdminClient(place_of(id)).ask("GET", "/api/v1/cluster");
          if (member_of(status, "has_majority") != Json(true) || status.text("state") == "waiting") continue;
          return record_members(id, status);
        } catch (const Failure& failure) {
          status_error_ = failure.text.substr(0, failure.text.find("; set BRAID_"));
        }
  }

  void record_members(int asked, const Json& status) {
    state_.has_majority = true;
    for (const Json& each : status.items("nodes")) {
      // A node that has joined from outside the StatefulSet is not the operator's to manage.
      const auto id = ordinal(text_of(each, "id"), "");
      if (!id || !each.text("address").starts_with(workload_.pod_name(*id) + '.')) continue;
      if (each.text("role") != "leaving")
        node(*id).member = {true, each.text("state") == "up", each.text("drain"), each.text("shards")};
      if (each.text("shards") == "leader" && node(*id).pod.is_in_sync && !node(*id).claim.is_leaving) asked = *id;
    }
    access.place = place_of(asked);
    access.place->answer_timeout_s = Place().answer_timeout_s;
    for (const auto& [secret, authority] : authorities_)
      if (authority.file && authority.file->path() == access.place->ca) access.ca_file = authority.file;
  }

  static const Json& broker_of(const Json& pod) { return item_named(field(pod, "spec"), "containers", "braid"); }

  struct Authority {
    std::string text;
    std::shared_ptr<MemoryFile> file;  ///< Null if the Secret has no ca.crt, so that the system's authorities count.
  };

  const Authority& authority_in(const std::string& secret) {
    if (const auto found = authorities_.find(secret); found != authorities_.end()) return found->second;
    const std::string text = secret_value(api_.get(kSecrets, secret), "ca.crt");
    return authorities_[secret] = {text, text.empty() ? nullptr : std::make_shared<MemoryFile>(text)};
  }

  /// A pod is reached as its own spec says, which differs from the cluster's while TLS is being turned on or off.
  Place place_of(int id) {
    const Json& pod = pods_.at(id);
    Place place;
    place.broker = workload_.pod_host(id) + ":8080";
    if (item_named(broker_of(pod), "ports", "http") == Json()) {
      place.broker = "https://" + workload_.pod_host(id) + ":8443";
      const auto& file =
          authority_in(text_at(item_named(field(pod, "spec"), "volumes", "tls"), "secret.secretName")).file;
      if (file) place.ca = file->path();
    }
    place.user = "admin";
    place.password = password_;
    place.answer_timeout_s = kProbeTimeoutSeconds;
    return place;
  }

  void apply_services(int size) {
    const std::vector<Json> wanted = workload_.services(size);
    for (const Json& service : wanted) api_.apply(kServices, service);
    for (const Json& service : api_.list(kServices, workload_.label_selector()))
      if (is_owned_by(service, cluster_) && std::ranges::count(wanted, name_of(service), name_of) == 0)
        api_.remove(kServices, service);
  }

  /// Returns why pods must not be touched yet, if so.
  std::optional<Readiness> apply_stateful_set(const Json& existing, int size) {
    const Json wanted = workload_.stateful_set(size);
    const Json& claim = first_item(field(existing, "spec"), "volumeClaimTemplates");
    const Json& wanted_claim = first_item(field(wanted, "spec"), "volumeClaimTemplates");
    const bool has_other_claim = requested_bytes(claim) != requested_bytes(wanted_claim) ||
                                 field(claim, "spec.storageClassName") != field(wanted_claim, "spec.storageClassName");
    if (existing != Json() && (has_other_claim || is_terminating(existing))) {
      // A claim template cannot change, so the StatefulSet is replaced while its pods keep running.
      if (!is_terminating(existing)) api_.remove(kStatefulSets, existing, "Orphan");
      return Readiness{"Resizing", "the StatefulSet is being replaced; its pods keep running"};
    }
    const Json applied = api_.apply(kStatefulSets, wanted);
    // A pod that is deleted before the controller has seen the new template would return with the old one.
    if (number_of(field(applied, "status"), "observedGeneration") < number_of(field(applied, "metadata"), "generation"))
      return Readiness{"Updating", "Kubernetes has not acted on the StatefulSet's change yet"};
    return std::nullopt;
  }

  /// A volume that cannot grow is reported, but holds nothing else up.
  std::optional<Readiness> grow_volumes() {
    const std::string size = text_at(cluster_, "spec.storage.size");
    std::optional<Readiness> pending;
    for (const auto& [id, claim] : claims_) try {
        if (id >= state_.replicas || is_terminating(claim) || text_at(claim, "status.phase") != "Bound" ||
            quantity_bytes(text_at(claim, "status.capacity.storage")) >= quantity_bytes(size))
          continue;
        if (!pending) pending = {"Resizing", "the volume of " + name_of(claim) + " has not grown to " + size + " yet"};
        if (requested_bytes(claim) >= quantity_bytes(size)) continue;
        const Json resources = Json::Object{{"requests", Json::Object{{"storage", size}}}};
        api_.patch(kClaims, name_of(claim), Json::Object{{"spec", Json::Object{{"resources", resources}}}});
        pass_.log(cluster_, "requested " + size + " for " + name_of(claim));
      } catch (const Failure& failure) {
        pending = {"ResizeFailed", failure.text};
      }
    return pending;
  }

  void set_leaving(int id, const Json& value) {
    const Json metadata =
        Json::Object{{"uid", field(claims_.at(id), "metadata.uid")}, {"annotations", Json::Object{{kLeaving, value}}}};
    api_.patch(kClaims, name_of(claims_.at(id)), Json::Object{{"metadata", metadata}});
  }

  /// Returns false if the disruption budget forbids the step.
  bool take(const Step& step) {
    using enum Step::Action;
    const std::string path = "/api/v1/nodes/" + std::to_string(step.node);
    switch (step.action) {
      case none:
        break;
      case mark_leaving:
        set_leaving(step.node, "true");
        break;
      case cancel_leaving:
        AdminClient(access.place.value()).ask("DELETE", path + "/drain");
        set_leaving(step.node, {});
        break;
      case drain:
        AdminClient(access.place.value()).ask("PUT", path + "/drain");
        break;
      case remove_node:
        AdminClient(access.place.value()).ask("DELETE", path);
        break;
      case delete_claim:
        api_.remove(kClaims, claims_.at(step.node));
        break;
      case delete_pod:
        api_.remove(kPods, pods_.at(step.node));
        break;
      case evict_pod:
        return api_.evict(pods_.at(step.node));
      case delete_pods_of_old_image:
        for (const auto& [id, pod] : pods_)
          if (node(id).pod.has_old_image) api_.remove(kPods, pod);
        break;
    }
    return true;
  }

  /// Adds the cause where a wait may be due to the operator's own connection, or to the scheduler.
  std::string detail_of(const Step& step) {
    if (step.action != Step::Action::none) return {};
    if (!state_.has_majority && !status_error_.empty()) return ": " + status_error_;
    if (pods_.contains(step.node))
      if (const Json& scheduled = condition_of(pods_.at(step.node), "PodScheduled");
          scheduled.text("status") == "False")
        return ": " + scheduled.text("message");
    return errors_.contains(step.node) ? ": " + errors_.at(step.node) : "";
  }

  const Pass& pass_;
  Api& api_;
  const Json& cluster_;
  const Workload workload_;
  std::string password_, status_error_;
  ClusterState state_;
  std::map<int, Json> pods_, claims_;
  std::map<int, std::string> errors_;
  std::map<std::string, Authority> authorities_;
};

}  // namespace

MemoryFile::MemoryFile(const std::string& text) : descriptor_(::memfd_create("braid", MFD_CLOEXEC)) {
  if (descriptor_ >= 0 && ::write(descriptor_, text.data(), text.size()) == std::ssize(text)) return;
  if (descriptor_ >= 0) ::close(descriptor_);
  fail("cannot create a file in memory");
}

MemoryFile::~MemoryFile() {
  ::close(descriptor_);
}

ClusterAccess reconcile_cluster(const Pass& pass, const Json& cluster) {
  ClusterPass current(pass, cluster);
  Readiness readiness;
  try {
    readiness = current.reconcile();
  } catch (const Failure& failure) {
    readiness = {"Failed", failure.text};
  }
  pass.report(kClusters, cluster, readiness, current.status_fields());
  const std::set<std::string> changing{"Updating", "Rolling", "ScalingUp", "ScalingDown", "VolumeLost"};
  current.access.is_changing = changing.contains(readiness.reason);
  return std::move(current.access);
}

}  // namespace braid::cli::kubernetes
