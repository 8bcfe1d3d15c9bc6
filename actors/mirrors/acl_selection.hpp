// Braid, Apache-2.0.
//
// Chooses the ACLs of a source that apply to mirrored topics and groups, so that nobody may do more at the copy.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "actors/mirrors/source.hpp"
#include "config/json.hpp"
#include "config/settings.hpp"
#include "security/rule.hpp"

namespace braid::mirrors {

/// What gives one cluster's ACLs their meaning.
struct AclContext {
  std::map<std::string, std::string> tenants = {};  ///< These are by user. A user without a tenant has an empty one.
  std::vector<RouteSetting> routes = {};
};

/// The names include their tenants.
struct MirroredNames {
  std::set<std::string> topics, groups = {};

  /// Adds those that have an offset in one of the topics.
  void add_groups(const std::map<std::string, GroupOffsets>& of_source);
};

class AclSelection {
 public:
  /// It keeps references to its arguments.
  AclSelection(const MirroredNames& names, const AclContext& source, const AclContext& here);

  /// Returns one ACL for each mirrored name that this one covers, so that the copies grant nothing else.
  std::vector<security::SubjectRule> narrow(const security::SubjectRule& acl) const;
  /// Narrows all, and leaves out the allows that would give more here. It adds a sentence for each thing left out.
  std::vector<security::SubjectRule> select(const std::vector<Json>& of_source, std::set<std::string>& problems) const;

 private:
  /// An ACL's names are those of its holder's tenant, and a role can have holders in any.
  std::set<std::string> tenants_of(const std::string& subject) const;
  void narrow_names(const security::SubjectRule& acl, const std::string& tenant,
                    std::vector<security::SubjectRule>& into) const;
  void narrow_filter(const security::SubjectRule& acl, const std::string& tenant,
                     std::vector<security::SubjectRule>& into) const;
  /// Returns the mirrored topics whose keys the ACL limits at the source by a route that is missing here.
  std::vector<std::string> topics_without_route(const security::SubjectRule& acl) const;
  std::string why_user_differs(const std::string& subject) const;

  const MirroredNames& names_;
  const AclContext &source_, &here_;
  std::set<std::string> all_tenants_{""};
};

}  // namespace braid::mirrors
