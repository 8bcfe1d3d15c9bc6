// Braid, Apache-2.0.
#include "actors/mirrors/acls.hpp"

#include <cstddef>
#include <string_view>
#include <utility>

#include "security/rule.hpp"

namespace braid::mirrors {
namespace {

constexpr std::size_t kAclsAtOnce = 200, kMaxAcls = 5000;

/// Equal ACLs give equal texts.
std::string text_of_acl(const Json& acl, const std::string& resource) {
  const auto from = security::AddressRange::parse(acl.find("from") ? acl.text("from") : "*");
  return to_json(Json::Object{{"effect", acl.text("effect")},
                              {"subject", acl.text("subject")},
                              {"verb", acl.text("verb")},
                              {"resource", resource},
                              {"from", from ? from->text() : acl.text("from")}});
}

std::set<std::string> narrowed(const std::vector<Json>& acls, const std::set<std::string>& resources) {
  std::set<std::string> texts;
  for (const Json& acl : acls) {
    const std::string pattern = acl.text("resource");
    const bool is_prefix = pattern.ends_with('*');
    const std::string stem = pattern.substr(0, pattern.size() - (is_prefix ? 1 : 0));
    for (auto at = resources.lower_bound(stem);
         at != resources.end() && (is_prefix ? at->starts_with(stem) : *at == stem); ++at)
      // A group's name can end in a star, which would make a prefix of it.
      if (!at->ends_with('*')) texts.insert(text_of_acl(acl, *at));
    if (texts.size() > kMaxAcls) throw Failure("a mirror copies at most 5,000 ACLs");
  }
  return texts;
}

void change(LocalCluster& local, const char* how, const std::vector<std::string>& acls) {
  Json::Array part;
  for (std::size_t i = 0; i < acls.size(); ++i) {
    part.push_back(parse_json(acls[i]).value_or({}));
    if (part.size() == kAclsAtOnce || i + 1 == acls.size())
      local.ask({"POST", {"api", "v1", "rules"}, {}, Json::Object{{how, std::exchange(part, {})}}});
  }
}

}  // namespace

AclFollower::AclFollower(std::string key, const Json& stored) : key_(std::move(key)) {
  for (const Json& acl : stored.items("added"))
    if (const auto* const text = acl.get<std::string>()) added_.insert(*text);
}

void AclFollower::follow(const std::vector<Json>& of_source, const std::set<std::string>& resources,
                         LocalCluster& local) {
  const std::set<std::string> wanted = narrowed(of_source, resources);
  if (wanted.empty() && added_.empty()) return;
  std::set<std::string> present, with_new = added_;
  for (const Json& acl : local.list("rules")) present.insert(text_of_acl(acl, acl.text("resource")));

  // Denies come first and go last, so that no step allows more than both sides do.
  std::vector<std::string> missing, outdated;
  for (auto acl = wanted.rbegin(); acl != wanted.rend(); ++acl)
    if (!present.contains(*acl)) missing.push_back(*acl);
  with_new.insert(missing.begin(), missing.end());
  store(with_new, local);
  change(local, "add", missing);

  for (const std::string& acl : added_) {
    if (wanted.contains(acl) || !resources.contains(parse_json(acl).value_or({}).text("resource"))) continue;
    with_new.erase(acl);
    if (present.contains(acl)) outdated.push_back(acl);
  }
  change(local, "remove", outdated);
  store(std::move(with_new), local);
}

void AclFollower::store(std::set<std::string> added, LocalCluster& local) {
  if (added == added_) return;
  local.store(key_, Json::Object{{"added", Json::Array(added.begin(), added.end())}});
  added_ = std::move(added);
}

}  // namespace braid::mirrors
