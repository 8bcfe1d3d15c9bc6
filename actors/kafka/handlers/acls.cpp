// Braid, Apache-2.0.
//
// DescribeAcls, CreateAcls, DeleteAcls: the rules for topics, groups, transactional ids and the cluster, in Kafka's
// spelling. Beside "User:NAME" a principal may be "Role:NAME", and a host a range. Rules with regular expressions have
// no such spelling and are not seen here.
#include "actors/kafka/handlers/account_changes.hpp"
#include "actors/kafka/handlers/handlers.hpp"
#include "security/text.hpp"

namespace braid::kafka {

namespace {

using security::Pattern;
using security::Rule;
using Acl = DeleteAclsResponse::Acl;

constexpr std::int8_t kAnyAcl = 1, kMatchPattern = 2, kLiteralPattern = 3, kPrefixedPattern = 4, kDenyAcl = 2,
                      kAllowAcl = 3;
constexpr std::string_view kClusterName = "kafka-cluster";

std::optional<Acl> acl_of(std::string_view subject, const Rule& rule) {
  if (rule.kind >= Kind::mqtt || rule.names.form() == Pattern::Form::regex) return std::nullopt;
  const std::string_view type = subject == security::kEverybody ? "user" : security::take_until(subject, ':');
  Acl acl;
  acl.resource_type = static_cast<std::int8_t>(rule.kind);
  acl.resource_name = rule.kind == Kind::cluster ? Text(kClusterName)
                      : rule.names.has_all()     ? Text("*")
                                                 : Text(rule.names.text());
  acl.pattern_type =
      rule.names.form() == Pattern::Form::prefix && !rule.names.has_all() ? kPrefixedPattern : kLiteralPattern;
  acl.principal = (type == "user" ? "User:" : "Role:") + std::string(subject);
  acl.host = rule.from.text();
  acl.operation = static_cast<std::int8_t>(rule.verb);
  acl.permission_type = rule.allows ? kAllowAcl : kDenyAcl;
  return acl;
}

Outcome<std::string> add_acl(security::Accounts& accounts, const CreateAclsRequest::Creation& acl) {
  const auto kind = static_cast<Kind>(acl.resource_type);
  const auto verb = static_cast<Verb>(acl.operation);
  const bool literal = acl.resource_pattern_type == kLiteralPattern;
  if (kind < Kind::topic || kind > Kind::transactional_id)
    return Unexpected{"ACLs are supported for topics, groups, transactional ids and the cluster"};
  if (verb < Verb::all || verb > Verb::idempotent_write) return Unexpected{"there is no such operation"};
  if (acl.permission_type != kAllowAcl && acl.permission_type != kDenyAcl)
    return Unexpected{"the permission type must be ALLOW or DENY"};
  if (acl.resource_name.empty() || (!literal && acl.resource_pattern_type != kPrefixedPattern))
    return Unexpected{"the pattern type must be LITERAL or PREFIXED"};
  if (kind == Kind::cluster && acl.resource_name != kClusterName)
    return Unexpected{"the cluster's name must be kafka-cluster"};
  std::string_view name = acl.principal.view();
  const std::string_view type = security::take_until(name, ':');
  if (type != "User" && type != "Role") return Unexpected{"a principal must be User:NAME, User:* or Role:NAME"};
  const auto from = security::AddressRange::parse(acl.host.view());
  if (!from) return Unexpected{"a host must be *, an IP address or an address range"};
  const auto names =
      kind == Kind::cluster || (literal && acl.resource_name == "*")
          ? Pattern()
          : Pattern::make(literal ? Pattern::Form::literal : Pattern::Form::prefix, acl.resource_name.str());
  if (!names) return Unexpected{names.error()};
  const std::string subject = type == "Role"                 ? security::role_subject(name)
                              : name == security::kEverybody ? std::string(name)
                                                             : security::user_subject(name);
  return accounts.add_rule(subject, {kind, *names, verb, acl.permission_type == kAllowAcl, *from});
}

template <class Filter>
bool has_unknown(const Filter& filter) {
  return std::min({filter.resource_type_filter, filter.pattern_type_filter, filter.operation, filter.permission_type}) <
         kAnyAcl;
}

template <class Filter>
bool is_matched(const Filter& filter, const Acl& acl) {
  const auto same = [](std::int8_t wanted, std::int8_t is) { return wanted == kAnyAcl || wanted == is; };
  if (!same(filter.resource_type_filter, acl.resource_type) || !same(filter.operation, acl.operation) ||
      !same(filter.permission_type, acl.permission_type) ||
      (filter.principal_filter && *filter.principal_filter != acl.principal) ||
      (filter.host_filter &&
       security::AddressRange::parse(filter.host_filter->view()) != security::AddressRange::parse(acl.host.view())))
    return false;
  const std::optional<Text>& name = filter.resource_name_filter;
  if (filter.pattern_type_filter != kMatchPattern)
    return same(filter.pattern_type_filter, acl.pattern_type) && (!name || *name == acl.resource_name);
  // All that bear on a resource of that name.
  if (!name || acl.pattern_type == kPrefixedPattern) return !name || name->view().starts_with(acl.resource_name.view());
  return *name == acl.resource_name || acl.resource_name == "*";
}

}  // namespace

void describe_acls(Session& session, const Call& call, DescribeAclsRequest request) {
  const security::AccountsRef accounts = session.access().read_accounts();
  if (!accounts || has_unknown(request))
    return refuse<DescribeAclsResponse>(
        session, call, accounts ? ErrorCode::invalid_request : ErrorCode::cluster_authorization_failed);
  respond_with(session, call, SIZE_MAX, [accounts, request = std::move(request)] {
    std::map<std::tuple<std::int8_t, std::string, std::int8_t>, std::vector<DescribeAclsResponse::Acl>> found;
    accounts->each_rule([&](const std::string& subject, const Rule& rule) {
      if (const auto acl = acl_of(subject, rule); acl && is_matched(request, *acl))
        found[{acl->resource_type, acl->resource_name.str(), acl->pattern_type}].push_back(
            {acl->principal, acl->host, acl->operation, acl->permission_type});
    });
    DescribeAclsResponse response;
    for (auto& [of, acls] : found)
      response.resources.push_back({std::get<0>(of), Text(std::get<1>(of)), std::get<2>(of), std::move(acls)});
    return response;
  });
}

void create_acls(Session& session, const Call& call, CreateAclsRequest request) {
  std::vector<CreateAclsResponse::Result> results(request.creations.size());
  change_accounts(session, call, &CreateAclsResponse::results, std::move(results),
                  [request = std::move(request)](security::Accounts& accounts, auto& places) {
                    for (std::size_t i = 0; i < places.size(); ++i)
                      if (const auto added = add_acl(accounts, request.creations[i]); !added)
                        places[i] = {ErrorCode::invalid_request, Text(added.error())};
                  });
}

void delete_acls(Session& session, const Call& call, DeleteAclsRequest request) {
  std::vector<DeleteAclsResponse::Result> results(request.filters.size());
  change_accounts(session, call, &DeleteAclsResponse::filter_results, std::move(results),
                  [request = std::move(request)](security::Accounts& accounts, auto& places) {
                    std::map<std::string, std::set<Rule>> unwanted;
                    for (std::size_t i = 0; i < places.size(); ++i)
                      if (has_unknown(request.filters[i])) places[i].error_code = ErrorCode::invalid_request;
                    accounts.each_rule([&](const std::string& subject, const Rule& rule) {
                      const auto acl = acl_of(subject, rule);
                      int told = 0;  // ten bytes are another filter that matches all rules
                      for (std::size_t i = 0; acl && i < places.size() && told < kMostRepeats; ++i) {
                        if (!is_matched(request.filters[i], *acl)) continue;
                        places[i].matching_acls.push_back(*acl);
                        ++told;
                        unwanted[subject].insert(rule);
                      }
                    });
                    for (const auto& each : unwanted)
                      accounts.remove_rules(each.first, [&](const Rule& rule) { return each.second.contains(rule); });
                  });
}

}  // namespace braid::kafka
