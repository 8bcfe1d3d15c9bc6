// Braid, Apache-2.0.
#include "apps/braid/kubernetes/resource_controller.hpp"

#include <algorithm>
#include <array>

#include "apps/braid/declarative/inventory.hpp"
#include "apps/braid/declarative/kinds.hpp"
#include "apps/braid/declarative/manifest.hpp"
#include "apps/braid/declarative/plan.hpp"
#include "apps/braid/declarative/target.hpp"
#include "apps/braid/kubernetes/cluster_secrets.hpp"
#include "security/crypto.hpp"

namespace braid::cli::kubernetes {
namespace {

using declarative::members_of;
using declarative::with_member;

constexpr const char* kFinalizer = "operator.braid/delete-from-broker";
/// The owner under which `braid apply` sees what the custom resources declare.
constexpr const char* kOperatorOwner = "(operator)";

struct CustomKind {
  std::string_view kind, plural;
  std::string_view declares;  ///< The name of a declarative::Kind.

  ObjectType type() const { return {kApiVersion, kind, plural}; }
};

/// In the order in which they are applied.
constexpr std::array kCustomKinds{CustomKind{"BraidVirtualHost", "braidvirtualhosts", "vhost"},
                                  CustomKind{"BraidUser", "braidusers", "user"},
                                  CustomKind{"BraidQuota", "braidquotas", "quota"},
                                  CustomKind{"BraidTopic", "braidtopics", "topic"},
                                  CustomKind{"BraidSchema", "braidschemas", "schema"},
                                  CustomKind{"BraidExchange", "braidexchanges", "exchange"},
                                  CustomKind{"BraidQueue", "braidqueues", "queue"},
                                  CustomKind{"BraidBinding", "braidbindings", "binding"},
                                  CustomKind{"BraidPolicy", "braidpolicies", "policy"},
                                  CustomKind{"BraidACL", "braidacls", "acl"},
                                  CustomKind{"BraidConnector", "braidconnectors", "connector"},
                                  CustomKind{"BraidRule", "braidrules", "rule"},
                                  CustomKind{"BraidSettings", "braidsettings", "setting"}};

std::string snake_case(const std::string& name) {
  std::string converted;
  for (const char c : name)
    converted += c >= 'A' && c <= 'Z' ? std::string{'_', static_cast<char>(c - 'A' + 'a')} : std::string{c};
  return converted;
}

/// Returns the spec as the items that a file of `braid apply` would have.
Json::Array items_of(const declarative::Kind& kind, const Json& object) {
  const Json& spec = field(object, "spec");
  if (&kind == &declarative::acl_kind()) return {spec.items("acls").begin(), spec.items("acls").end()};
  if (&kind == &declarative::setting_kind()) {
    Json::Array items;
    for (const auto& [name, value] : members_of(field(spec, "settings")))
      items.emplace_back(Json::Object{{"name", name}, {"value", value}});
    return items;
  }
  const std::set<std::string> of_operator{"cluster",        "deletionPolicy", "deleteMessages",
                                          "passwordSecret", "secretName",     "options"};
  Json item = Json::Object(members_of(field(spec, "options")));
  for (const auto& [name, value] : members_of(spec))
    if (!of_operator.contains(name)) item = with_member(item, snake_case(name), value);
  const char* naming = &kind == &declarative::schema_kind() ? "subject" : "name";
  if (&kind != &declarative::binding_kind() && &kind != &declarative::quota_kind() && !spec.find(naming))
    item = with_member(item, naming, name_of(object));
  return {item};
}

/// Whoever may write a custom resource must not get at the operator's own files and environment.
[[noreturn]] std::string refuse_reference(const std::string& field, const std::string&) {
  throw declarative::Invalid{field, "the operator does not resolve references"};
}

std::set<std::string> managed_by(const Json& object) {
  std::set<std::string> ids;
  for (const Json& id : field(object, "status").items("managed")) ids.insert(text_of(id));
  return ids;
}

/// Thrown to end the work on a resource with this condition.
struct NotReady {
  Readiness readiness;
};

void check_problems(const std::vector<declarative::Problem>& problems) {
  if (!problems.empty()) throw NotReady{{"Invalid", problems.front().text}};
}

class ResourcePass {
 public:
  ResourcePass(const Pass& pass, const std::map<std::string, ClusterAccess>& clusters)
      : pass_(pass), clusters_(clusters) {}

  void reconcile_kind(const CustomKind& custom, bool resyncs) {
    objects_ = pass_.api.list(custom.type());
    managers_.clear();
    for (const Json& object : objects_)
      for (const std::string& id : managed_by(object)) managers_of(object, id).insert(name_of(object));
    for (const Json& object : objects_) try {
        if (resyncs || is_due(object)) reconcile(custom, object);
      } catch (const Failure& failure) {
        pass_.log(object, failure.text);
      }
    for (const auto& [managed, managers] : managers_)
      if (!managers.empty()) declared_[managed.first].insert(managed.second);
  }

  /// Tells `braid apply` what it must not prune, on the clusters where it is used.
  void record_declarations() {
    for (const auto& [name, cluster] : clusters_) try {
        if (!cluster.place || unavailable_.contains(name)) continue;
        declarative::Inventory inventory(targets_.try_emplace(name, *cluster.place).first->second.admin(),
                                         kOperatorOwner);
        inventory.declare(declared_[name], true);
        if (inventory.exists()) inventory.save();
      } catch (const Failure& failure) {
        pass_.log(Json::Object{{"kind", "BraidCluster"}, {"metadata", Json::Object{{"name", name}}}}, failure.text);
      }
  }

 private:
  static bool is_due(const Json& object) {
    return is_terminating(object) || condition_of(object, "Ready").text("status") != "True" ||
           field(object, "status.observedGeneration") != field(object, "metadata.generation");
  }

  static bool deletes(const Json& object) { return text_at(object, "spec.deletionPolicy") == "Delete"; }

  std::set<std::string>& managers_of(const Json& object, const std::string& id) {
    return managers_[{text_at(object, "spec.cluster"), id}];
  }

  void reconcile(const CustomKind& custom, const Json& object) {
    std::set<std::string> managed = managed_by(object);
    Readiness readiness{std::string(kReconciled), "the broker has it as declared"};
    try {
      if (is_terminating(object)) return finalize(custom, object);
      set_finalizer(custom, object, deletes(object));
      apply(custom, object, managed);
    } catch (const NotReady& not_ready) {
      readiness = not_ready.readiness;
    } catch (const Failure& failure) {
      readiness = {"Failed", failure.text};
      // A broker that does not answer would make each further resource wait as long.
      if (failure.exit_code == exit_code::unhealthy) unavailable_.insert(text_at(object, "spec.cluster"));
    }
    pass_.report(custom.type(), object, readiness, {{"managed", Json::Array(managed.begin(), managed.end())}});
  }

  declarative::Target& target_of(const Json& object) {
    const std::string name = text_at(object, "spec.cluster");
    const auto cluster = clusters_.find(name);
    if (cluster == clusters_.end()) throw NotReady{{"ClusterNotFound", "there is no BraidCluster " + name}};
    if (!cluster->second.place || unavailable_.contains(name))
      throw NotReady{{"ClusterNotReady", "the BraidCluster " + name + " does not serve"}};
    return targets_.try_emplace(name, *cluster->second.place).first->second;
  }

  /// Returns what this resource manages, except what another one declares too.
  declarative::Owned owned_by_it(const Json& object) {
    declarative::Owned owned;
    for (const std::string& id : managed_by(object))
      if (managers_of(object, id).size() == 1 && id != "vhost /") owned[id] = "";
    return owned;
  }

  /// Returns what `braid apply` and the other objects of this kind declare, also those that are in conflict.
  declarative::Declarers declared_elsewhere(const declarative::Kind& kind, const Json& object) {
    declarative::Declarers all = declarative::Inventory(target_of(object).admin(), kOperatorOwner).declared_by_others();
    for (const Json& other : objects_) {
      const bool is_beside = text_at(other, "spec.cluster") == text_at(object, "spec.cluster");
      if (!is_beside || name_of(other) == name_of(object) || is_terminating(other)) continue;
      declarative::Manifest manifest;
      for (const Json& item : items_of(kind, other)) manifest.add({&kind, item}, refuse_reference);
      for (const declarative::Resource& resource : manifest.resources)
        all.emplace(resource.id, other.text("kind") + '/' + name_of(other));
    }
    return all;
  }

  declarative::Scope scope_of(const declarative::Kind& kind, const Json& object,
                              const std::set<std::string>& declared) {
    using enum declarative::Pruning;
    const bool is_allowed = field(object, "spec.deleteMessages") == Json(true);
    // An edit that drops an ACL, a binding or a setting takes it away, whatever is to happen when the resource goes.
    const bool is_list = &kind == &declarative::acl_kind() || &kind == &declarative::binding_kind() ||
                         &kind == &declarative::setting_kind();
    // `Delete` is about the messages of the object itself. Policies and settings have none, but delete those of others.
    const bool deletes_own = deletes(object) && &kind != &declarative::policy_kind() && !is_list;
    const auto pruning = !deletes(object) && !is_list ? off
                         : deletes_own || is_allowed  ? delete_messages
                                                      : keep_messages;
    declarative::Scope scope{owned_by_it(object), {}, pruning, is_allowed, "deleteMessages: true"};
    std::erase_if(scope.owned, [&](const auto& each) { return declared.contains(each.first); });
    if (pruning != off && !scope.owned.empty()) scope.others = declared_elsewhere(kind, object);
    return scope;
  }

  std::vector<declarative::Resource> declare(const declarative::Kind& kind, const Json& object) {
    declarative::Manifest manifest;
    for (const Json& item : items_of(kind, object)) manifest.add({&kind, item}, refuse_reference);
    check_problems(manifest.problems);
    for (const declarative::Resource& resource : manifest.resources) {
      if (resource.id == "user admin") throw NotReady{{"Invalid", "the user admin belongs to the operator"}};
      const std::set<std::string>& managers = managers_of(object, resource.id);
      if (&kind != &declarative::acl_kind() && !managers.empty() && !managers.contains(name_of(object)))
        throw NotReady{{"Conflict", object.text("kind") + '/' + *managers.begin() + " manages the " + resource.id}};
    }
    return std::move(manifest.resources);
  }

  void apply(const CustomKind& custom, const Json& object, std::set<std::string>& managed) {
    const declarative::Kind& kind = *declarative::kind_of(custom.declares);
    std::vector<declarative::Resource> wanted = declare(kind, object);
    declarative::Target& target = target_of(object);
    if (&kind == &declarative::user_kind()) wanted.front().secret = write_user_secret(object, wanted.front());
    std::set<std::string> declared;
    for (const declarative::Resource& resource : wanted) declared.insert(resource.id);
    declarative::Plan plan = make_plan(target, wanted, scope_of(kind, object, declared));
    check_problems(plan.problems);

    if (!std::ranges::includes(managed, declared)) {
      managed.insert(declared.begin(), declared.end());
      const Json status = Json::Object{{"managed", Json::Array(managed.begin(), managed.end())}};
      pass_.api.patch(custom.type(), name_of(object) + "/status", Json::Object{{"status", status}});
      for (const std::string& id : declared) managers_of(object, id).insert(name_of(object));
    }
    run(object, target, plan);
    for (const std::string& id : managed)
      if (!declared.contains(id)) managers_of(object, id).erase(name_of(object));
    managed = std::move(declared);
  }

  void run(const Json& object, declarative::Target& target, declarative::Plan& plan) const {
    using enum declarative::Change::Action;
    carry_out(target, plan);
    for (const declarative::Change& change : plan.changes)
      if (change.is_done)
        pass_.log(object, (change.action == create   ? "created "
                           : change.action == update ? "updated "
                                                     : "deleted ") +
                              change.resource.id);
  }

  void finalize(const CustomKind& custom, const Json& object) {
    if (deletes(object) && clusters_.contains(text_at(object, "spec.cluster")) && !managed_by(object).empty()) {
      declarative::Target& target = target_of(object);
      const declarative::Scope scope = scope_of(*declarative::kind_of(custom.declares), object, {});
      declarative::Plan plan = make_plan(target, {}, scope);
      run(object, target, plan);
      for (const declarative::Change& change : plan.changes)
        if (!change.is_done && !scope.others.contains(change.resource.id)) throw NotReady{{"InUse", change.why}};
    }
    for (const std::string& id : managed_by(object)) managers_of(object, id).erase(name_of(object));
    set_finalizer(custom, object, false);
  }

  void set_finalizer(const CustomKind& custom, const Json& object, bool is_wanted) const {
    const auto present = field(object, "metadata").items("finalizers");
    Json::Array finalizers(present.begin(), present.end());
    if ((std::erase(finalizers, Json(kFinalizer)) > 0) == is_wanted) return;
    if (is_wanted) finalizers.emplace_back(kFinalizer);
    const Json metadata =
        Json::Object{{"resourceVersion", field(object, "metadata.resourceVersion")}, {"finalizers", finalizers}};
    pass_.api.patch(custom.type(), name_of(object), Json::Object{{"metadata", metadata}});
  }

  /// Returns the password. A generated one is in the Secret before the broker has it, so it cannot get lost.
  std::string write_user_secret(const Json& object, const declarative::Resource& user) const {
    std::string name = text_at(object, "spec.secretName");
    if (name.empty()) name = name_of(object);
    const Json existing = pass_.api.get(kSecrets, name);
    if (existing != Json() && !is_owned_by(existing, object))
      throw NotReady{{"Conflict", "the Secret " + name + " belongs to something else; choose another secretName"}};
    std::string password = secret_value(existing, "password");
    if (const Json& source = field(object, "spec.passwordSecret"); source != Json()) {
      password = secret_value(pass_.api.get(kSecrets, source.text("name")), source.text("key"));
      password.resize(std::min(password.size(), password.find_first_of("\r\n")));
      if (password.empty())
        throw NotReady{
            {"SecretNotFound", "there is no Secret " + source.text("name") + " with the key " + source.text("key")}};
    }
    if (password.empty()) password = security::random_word();
    Json::Object texts = clusters_.at(text_at(object, "spec.cluster")).connection;
    texts.insert(texts.end(), {{"username", user.get("name")}, {"password", password}});
    const Json data = declarative::canonical(secret_data(texts));
    if (declarative::canonical(field(existing, "data")) != data)
      pass_.api.apply(kSecrets,
                      Json::Object{{"metadata", Json::Object{{"name", name}, {"ownerReferences", owned_by(object)}}},
                                   {"data", data}});
    return password;
  }

  const Pass& pass_;
  const std::map<std::string, ClusterAccess>& clusters_;
  std::map<std::string, declarative::Target> targets_;
  std::set<std::string> unavailable_;
  Json::Array objects_;                                    ///< The custom resources of the current kind.
  std::map<std::string, std::set<std::string>> declared_;  ///< The ids that the earlier kinds manage, by cluster.
  /// The custom resources of the current kind that manage something, by its cluster and id.
  std::map<std::pair<std::string, std::string>, std::set<std::string>> managers_;
};

}  // namespace

void reconcile_resources(const Pass& pass, const std::map<std::string, ClusterAccess>& clusters, bool resyncs) {
  ResourcePass current(pass, clusters);
  for (const CustomKind& custom : kCustomKinds) current.reconcile_kind(custom, resyncs);
  if (resyncs) current.record_declarations();
}

}  // namespace braid::cli::kubernetes
