// Braid, Apache-2.0.
#include "actors/mirrors/acls.hpp"

#include <cstddef>
#include <string_view>
#include <utility>

#include "config/shared_settings.hpp"
#include "security/rule.hpp"

namespace braid::mirrors {
namespace {

using security::SubjectRule;

constexpr std::size_t kAclsAtOnce = 200;

/// By their texts, which are equal for equal ACLs.
using Acls = std::map<std::string, SubjectRule>;

void put_acl(Acls& into, const SubjectRule& acl) {
  const Json object = to_json_object(acl.subject, acl.rule);
  into.emplace(to_json(with_member(object, "from", acl.rule.from.text())), acl);
}

/// Denies, and the ACLs for MQTT topics that narrow a writer, come first and go last. So no step allows more than both
/// sides do.
bool limits(const SubjectRule& acl) {
  return !acl.rule.allows || acl.rule.kind == security::Kind::mqtt;
}
int rank_of(const SubjectRule& acl) {
  return !acl.rule.allows ? 0 : limits(acl) ? 1 : 2;
}

/// Returns the reason for each ACL that is refused.
std::map<std::string, std::string> change(LocalCluster& local, const char* how, std::span<const std::string> acls) {
  if (acls.empty()) return {};
  if (acls.size() <= kAclsAtOnce) {
    Json::Array part;
    for (const std::string& each : acls) part.push_back(parse_json(each).value_or({}));
    const auto answer = local.exchange({"POST", {"api", "v1", "rules"}, {}, Json::Object{{how, std::move(part)}}});
    if (answer.is_done()) return {};
    if (answer.status >= 500) throw Failure("the ACLs here: " + answer.reason());
    if (acls.size() == 1) return {{acls.front(), answer.reason()}};
  }
  auto refused = change(local, how, acls.first(acls.size() / 2));
  refused.merge(change(local, how, acls.subspan(acls.size() / 2)));
  return refused;
}

AclContext read_acl_context(JsonApi& api) {
  AclContext context;
  for (const Json& user : api.list("users")) context.tenants[user.text("name")] = user.text("tenant");
  const Json settings = api.ask({"GET", {"api", "v1", "settings"}});
  for (const Json& each : settings.items("settings")) {
    if (each.text("setting") != "routes") continue;
    const auto value = parse_shared_setting("routes", each.text("value"));
    if (!value) throw Failure("the setting routes cannot be read: " + value.error());
    context.routes = in_force({{"routes", *value}}, Settings()).routes;
  }
  return context;
}

/// The ACLs of the source that apply here.
struct WantedAcls {
  WantedAcls(Source& source, const MirroredNames& names, LocalCluster& local, std::set<std::string>& problems)
      : of_source(source.acls()),
        there(source.api() ? read_acl_context(*source.api()) : AclContext()),
        here(source.api() ? read_acl_context(local) : AclContext()),
        selection(names, there, here) {
    for (const SubjectRule& acl : selection.select(of_source, problems)) put_acl(acls, acl);
  }

  const std::vector<Json> of_source;
  const AclContext there, here;
  const AclSelection selection;
  Acls acls;
};

Acls read_own_acls(LocalCluster& local) {
  Acls own;
  for (const Json& each : local.list("rules"))
    if (const auto acl = security::read_rule(each)) put_acl(own, *acl);
  return own;
}

}  // namespace

std::set<std::string> compare_acls(Source& source, const MirroredNames& names, LocalCluster& local) {
  std::set<std::string> differences;
  const WantedAcls wanted(source, names, local, differences);
  const Acls own = read_own_acls(local);
  for (const auto& [text, acl] : wanted.acls)
    if (!own.contains(text)) differences.insert("the ACL '" + to_string(acl.subject, acl.rule) + "' is missing here");
  return differences;
}

AclFollower::AclFollower(std::string key, const Json& stored) : key_(std::move(key)) {
  for (const Json& acl : stored.items("added"))
    if (const auto* const text = acl.get<std::string>()) added_.insert(*text);
}

void AclFollower::follow(Source& source, const MirroredNames& names, LocalCluster& local,
                         std::set<std::string>& problems) {
  WantedAcls selected(source, names, local, problems);
  Acls& wanted = selected.acls;
  if (wanted.empty() && added_.empty()) return;
  const Acls present = read_own_acls(local);
  std::set<std::string> with_new = added_, unlimited;
  for (const auto& [text, acl] : wanted)
    if (!present.contains(text)) with_new.insert(text);
  store(with_new, local);

  for (const int rank : {0, 1, 2}) {
    // A subject whose limit is missing here keeps no allow. Any subject may hold a role.
    std::erase_if(wanted, [&](const auto& each) {
      const std::string& subject = each.second.subject;
      return rank_of(each.second) >= rank && each.second.rule.allows && !unlimited.empty() &&
             (unlimited.contains(subject) || !subject.starts_with("user:") || !unlimited.begin()->starts_with("user:"));
    });
    std::vector<std::string> missing;
    for (const auto& [text, acl] : wanted)
      if (rank_of(acl) == rank && !present.contains(text)) missing.push_back(text);
    for (const auto& [text, reason] : change(local, "add", missing)) {
      const SubjectRule& acl = wanted.at(text);
      problems.insert("the ACL '" + to_string(acl.subject, acl.rule) + "' is not copied" +
                      (limits(acl) ? ", nor are the allows that it limits: " : ": ") + reason);
      if (limits(acl)) unlimited.insert(acl.subject);
    }
  }

  for (const int rank : {2, 1, 0}) {
    std::vector<std::string> outdated;
    for (const std::string& text : added_) {
      const auto acl = security::read_rule(parse_json(text).value_or({}));
      // The ACLs of a promoted topic are this cluster's own.
      if (!acl || rank_of(*acl) != rank || wanted.contains(text) || selected.selection.narrow(*acl).empty()) continue;
      with_new.erase(text);
      if (present.contains(text)) outdated.push_back(text);
    }
    for (const auto& [text, reason] : change(local, "remove", outdated)) with_new.insert(text);
  }
  store(std::move(with_new), local);
}

void AclFollower::store(std::set<std::string> added, LocalCluster& local) {
  if (added == added_) return;
  local.store(key_, Json::Object{{"added", Json::Array(added.begin(), added.end())}});
  added_ = std::move(added);
}

}  // namespace braid::mirrors
