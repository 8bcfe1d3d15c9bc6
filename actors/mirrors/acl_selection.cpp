// Braid, Apache-2.0.
#include "actors/mirrors/acl_selection.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "actors/mirrors/definition.hpp"
#include "codecs/mqtt/topic.hpp"
#include "model/reserved_topics.hpp"
#include "model/tenant.hpp"

namespace braid::mirrors {
namespace {

using security::Overlap;
using security::Pattern;
using security::SubjectRule;

constexpr std::size_t kMaxSelectedAcls = 5000;

std::string user_of_subject(const std::string& subject) {
  return subject.starts_with("user:") ? subject.substr(subject.find(':') + 1) : "";
}

SubjectRule with_names(SubjectRule acl, Pattern names) {
  acl.rule.names = std::move(names);
  return acl;
}

/// A variable such as %u may stand for any level.
bool may_overlap(const SubjectRule& acl, const std::string& tenant, const RouteSetting& route) {
  const security::PatternValues unknown;
  const std::string filter = mqtt_name_within(tenant, route.filter).value_or(route.filter);
  return acl.rule.names.overlap(filter, unknown) != Overlap::none;
}

}  // namespace

void MirroredNames::add_groups(const std::map<std::string, GroupOffsets>& of_source) {
  for (const auto& [group, offsets] : of_source)
    if (std::ranges::any_of(offsets, [this](const auto& each) { return topics.contains(each.first.first); }))
      groups.insert(group);
}

AclSelection::AclSelection(const MirroredNames& names, const AclContext& source, const AclContext& here)
    : names_(names), source_(source), here_(here) {
  for (const auto& [user, tenant] : source.tenants) all_tenants_.insert(tenant);
}

std::set<std::string> AclSelection::tenants_of(const std::string& subject) const {
  if (!subject.starts_with("user:")) return all_tenants_;
  const auto known = source_.tenants.find(user_of_subject(subject));
  return {known == source_.tenants.end() ? "" : known->second};
}

void AclSelection::narrow_names(const SubjectRule& acl, const std::string& tenant,
                                std::vector<SubjectRule>& into) const {
  const Pattern& pattern = acl.rule.names;
  const bool is_regex = pattern.form() == Pattern::Form::regex, is_topic = acl.rule.kind == security::Kind::topic;
  const std::string user = user_of_subject(acl.subject);
  // What such a deny matches depends on who asks.
  if (is_regex && !acl.rule.allows && user.empty() && pattern.text().find("{username}") != std::string::npos)
    return into.push_back(acl);
  const auto matches = [&](std::string_view name) {
    return pattern.overlap(name, {.user = user}) >= (acl.rule.allows ? Overlap::all : Overlap::some);
  };
  const std::set<std::string>& names = is_topic ? names_.topics : names_.groups;
  const std::string stem = whole_name(tenant, is_regex ? "" : pattern.text());
  for (auto at = names.lower_bound(stem); at != names.end() && at->starts_with(stem); ++at) {
    const std::string_view said = name_within(tenant, *at).value_or("");
    if (matches(said)) into.push_back(with_names(acl, Pattern::literal(std::string(said))));
    const auto original = is_topic && !acl.rule.allows ? source_of_dead_letters(said) : std::nullopt;
    if (original && matches(*original)) into.push_back(with_names(acl, Pattern::literal(std::string(*original))));
  }
}

void AclSelection::narrow_filter(const SubjectRule& acl, const std::string& tenant,
                                 std::vector<SubjectRule>& into) const {
  const std::string& filter = acl.rule.names.text();
  const std::string first(mqtt::first_level(filter)), whole = whole_name(tenant, first);
  const auto leads_into_mirror = [&](const RouteSetting& route) {
    return names_.topics.contains(route.topic) && may_overlap(acl, tenant, route);
  };
  const bool covers_dead_letters = !acl.rule.allows && names_.topics.contains(whole + std::string(kDeadLetterSuffix));
  if (names_.topics.contains(whole) || covers_dead_letters || first.find('%') != std::string::npos ||
      std::ranges::any_of(source_.routes, leads_into_mirror))
    return into.push_back(acl);
  if (!mqtt::has_wildcard(first)) return;
  for (const std::string& topic : names_.topics)
    if (const auto said = name_within(tenant, topic)) {
      const std::string_view level = acl.rule.allows ? *said : source_of_dead_letters(*said).value_or(*said);
      for (const std::string_view each : {*said, level})
        if (auto names =
                Pattern::make(Pattern::Form::filter, std::string(each) + (first == "#" ? "/#" : filter.substr(1))))
          into.push_back(with_names(acl, std::move(*names)));
    }
}

std::vector<SubjectRule> AclSelection::narrow(const SubjectRule& acl) const {
  using security::Kind;
  std::vector<SubjectRule> narrowed;
  for (const std::string& tenant : tenants_of(acl.subject)) {
    if (acl.rule.kind == Kind::mqtt) narrow_filter(acl, tenant, narrowed);
    if (acl.rule.kind == Kind::topic || acl.rule.kind == Kind::group) narrow_names(acl, tenant, narrowed);
  }
  return narrowed;
}

std::vector<std::string> AclSelection::topics_without_route(const SubjectRule& acl) const {
  std::vector<std::string> topics;
  const bool limits =
      !acl.rule.allows || acl.rule.verb == security::Verb::write || acl.rule.verb == security::Verb::all;
  if (acl.rule.kind != security::Kind::mqtt || !limits) return topics;
  for (const RouteSetting& route : source_.routes)
    if (names_.topics.contains(route.topic) && std::ranges::count(here_.routes, route) == 0)
      for (const std::string& tenant : tenants_of(acl.subject))
        if (const auto said = name_within(tenant, route.topic); said && may_overlap(acl, tenant, route))
          topics.emplace_back(*said);
  return topics;
}

std::string AclSelection::why_user_differs(const std::string& subject) const {
  const std::string user = user_of_subject(subject);
  const auto there = source_.tenants.find(user), here = here_.tenants.find(user);
  if (there == source_.tenants.end() || there->second == (here == here_.tenants.end() ? "" : here->second)) return {};
  return there->second.empty() ? "it has a tenant here, and none at the source"
                               : "create it here with --tenant " + there->second;
}

std::vector<SubjectRule> AclSelection::select(const std::vector<Json>& of_source,
                                              std::set<std::string>& problems) const {
  std::vector<SubjectRule> selected;
  std::set<std::pair<std::string, std::string>> withheld;  // Each is a topic and a subject.
  for (const Json& each : of_source) {
    const auto acl = security::read_rule(each);
    if (!acl) {
      problems.insert(fmt::format("the ACL {} is not copied: {}", to_json(each), acl.error()));
      continue;
    }
    std::ranges::move(narrow(*acl), std::back_inserter(selected));
    if (selected.size() > kMaxSelectedAcls) throw Failure("a mirror copies at most 5,000 ACLs");
    // A deny for a role or for everybody can narrow the allow of any subject.
    const bool limits_others = !acl->rule.allows && !acl->subject.starts_with("user:");
    for (const std::string& topic : topics_without_route(*acl)) {
      withheld.emplace(topic, limits_others ? "" : acl->subject);
      problems.insert(
          fmt::format("allows for the topic '{}' are not copied, because '{}' needs the source's routes here", topic,
                      to_string(acl->subject, acl->rule)));
    }
  }
  std::erase_if(selected, [&](const SubjectRule& acl) {
    if (!acl.rule.allows) return false;
    if (const std::string why = why_user_differs(acl.subject); !why.empty()) {
      problems.insert(fmt::format("the allows of {} are not copied: {}", acl.subject, why));
      return true;
    }
    // The limited user may also hold a role, or be one of everybody.
    const std::string& topic = acl.rule.names.text();
    const auto limited = withheld.lower_bound({topic, ""});
    return acl.rule.kind == security::Kind::topic && limited != withheld.end() && limited->first == topic &&
           (limited->second.empty() || !acl.subject.starts_with("user:") || withheld.contains({topic, acl.subject}));
  });
  return selected;
}

}  // namespace braid::mirrors
