// Braid, Apache-2.0.
//
// What there is of RabbitMQ's management API, in its paths, bodies and answers, so that what operators have written for
// it (scripts, Terraform) goes on working: virtual hosts, policies, operator policies, and all definitions at once.
// Beside them our own lists of the first three, which have pages.
#include <algorithm>
#include <optional>

#include "actors/admin/conditional.hpp"
#include "actors/admin/definitions_json.hpp"
#include "actors/admin/paging.hpp"
#include "security/spellings/rabbitmq.hpp"

namespace braid {
namespace {

AdminResponse object_not_found() {
  return rabbitmq_error(404, "Object Not Found", "Not Found");
}
AdminResponse bad_rabbitmq_request(std::string reason) {
  return rabbitmq_error(400, "bad_request", std::move(reason));
}
/// 201 for what is new, 204 for what was changed or deleted; `done` says whether there was anything to do it to.
AdminResponse after_put(const Result<bool, AdminError>& done) {
  return done ? AdminResponse{*done ? 201 : 204, Json(), {}} : rabbitmq_error(done.error());
}
AdminResponse after_delete(const Result<bool, AdminError>& done) {
  if (!done) return rabbitmq_error(done.error());
  return *done ? AdminResponse{204, Json(), {}} : object_not_found();
}

bool has_vhost(const Policies& all, const std::string& vhost) {
  return std::find(all.vhosts.begin(), all.vhosts.end(), vhost) != all.vhosts.end();
}

AdminResponse not_its_vhost(const security::Rights& rights) {
  return denial_at("/api/vhosts", rights.principal().name, "the user has no permissions in that vhost");
}

/// Only there is amq.topic connected to MQTT and to topics.
bool may_lead_into_topics(const PolicyInfo& policy) {
  const auto& keys = policy.definition;
  return policy.vhost == "/" && (keys.contains("dead-letter-exchange") || keys.contains("dead-letter-routing-key") ||
                                 keys.contains("alternate-exchange"));
}

/// Operator policies are the same under paths of their own.
template <bool of_operator>
struct PolicyRoutes {
  static void list(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
    api.list_policies(
        of_operator, [vhosts = request.names, rights = request.rights, reply](const Result<Policies, AdminError>& all) {
          if (!all) return reply(rabbitmq_error(all.error()));
          if (!vhosts.empty() && !may_manage(rights, Verb::describe, vhosts[0])) return reply(not_its_vhost(rights));
          if (!vhosts.empty() && !has_vhost(*all, vhosts[0])) return reply(object_not_found());
          Json::Array list;
          for (const PolicyInfo& policy : all->policies)
            if (vhosts.empty() ? may_manage(rights, Verb::describe, policy.vhost) : policy.vhost == vhosts[0])
              list.push_back(to_json_object(policy));
          reply({200, Json(std::move(list)), {}});
        });
  }
  static void get(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
    if (!may_manage(request.rights, Verb::describe, request.names[0])) return reply(not_its_vhost(request.rights));
    api.list_policies(of_operator, [names = request.names, reply](const Result<Policies, AdminError>& all) {
      if (!all) return reply(rabbitmq_error(all.error()));
      for (const PolicyInfo& policy : all->policies)
        if (policy.vhost == names[0] && policy.name == names[1]) return reply(tagged(to_json_object(policy)));
      reply(object_not_found());
    });
  }
  static void put(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
    if (!may_manage(request.rights, Verb::alter, request.names[0])) return reply(not_its_vhost(request.rights));
    auto policy = read_policy(*request.body, request.names[0], request.names[1], of_operator);
    if (policy && may_lead_into_topics(*policy) && !request.rights.decide(Verb::alter, kCluster) &&
        !request.rights.decide_all_topics(Verb::write))
      return reply(denial_at(
          "/api/policies", request.rights.principal().name,
          "in the vhost '/', dead letters and alternate exchanges need the permission to write to all topics"));
    api.list_policies(of_operator, [&api, policy, reply](const Result<Policies, AdminError>& all) {
      if (!all) return reply(rabbitmq_error(all.error()));
      if (!policy) return reply(bad_rabbitmq_request(policy.error()));
      if (!has_vhost(*all, policy->vhost)) return reply(object_not_found());
      api.set_policy(*policy, [reply](const Result<bool, AdminError>& done) { reply(after_put(done)); });
    });
  }
  static void remove(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
    if (!may_manage(request.rights, Verb::alter, request.names[0])) return reply(not_its_vhost(request.rights));
    api.delete_policy(request.names[0], request.names[1], of_operator,
                      [reply](const Result<bool, AdminError>& done) { reply(after_delete(done)); });
  }
};

/// A virtual host runs on every node that is up.
Json vhost_states(AdminApi& api) {
  const Json cluster = api.describe_cluster();
  Json::Object states;
  for (const Json& node : cluster.items("nodes"))
    states.emplace_back("braid@" + to_json(*node.find("id")),
                        node.text("state") == "unreachable" ? "nodedown" : "running");
  return states;
}

Json with_cluster_state(const Json& vhost, const Json& states) {
  Json::Object object = *vhost.get<Json::Object>();
  object.emplace_back("cluster_state", states);
  return object;
}

void list_vhosts(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  api.list_vhosts([reply, states = vhost_states(api),
                   rights = request.rights](const Result<std::vector<VhostInfo>, AdminError>& all) {
    if (!all) return reply(rabbitmq_error(all.error()));
    Json::Array list;
    for (const VhostInfo& vhost : *all)
      if (may_manage(rights, Verb::describe, vhost.name))
        list.push_back(with_cluster_state(to_json_object(vhost), states));
    reply({200, Json(std::move(list)), {}});
  });
}

/// `key_of` is empty for what is to be left out.
template <class Thing, class KeyOf>
AdminResponse page_of_named(std::string list, const PageWish& wish, std::vector<Thing> things, KeyOf key_of) {
  return page_made_elsewhere<const Thing*>(
      std::move(list), wish,
      [all = std::make_shared<const std::vector<Thing>>(std::move(things)), key_of](auto& pager) {
        for (const Thing& each : *all)
          if (const std::string key = key_of(each); !key.empty() && pager.wish.matches(each.name))
            pager.offer(key, [&] { return &each; });
      },
      [](const std::string&, const Thing* thing) { return to_json_object(*thing); });
}

void page_vhosts(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  const auto wish = page_wish_of(request);
  if (!wish) return reply(wish.error());
  api.list_vhosts([wish = *wish, reply](Result<std::vector<VhostInfo>, AdminError> all) {
    reply(all ? page_of_named("vhosts", wish, std::move(*all), std::mem_fn(&VhostInfo::name))
              : error_response(all.error()));
  });
}

void page_policies(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  const auto wish = page_wish_of(request);
  if (!wish) return reply(wish.error());
  const CallArguments given = *read_arguments(request);
  api.list_policies(
      given.flag("operator"), [wish = *wish, vhost = given.text("vhost"), reply](Result<Policies, AdminError> all) {
        if (!all) return reply(error_response(all.error()));
        if (!vhost.empty() && !has_vhost(*all, vhost))
          return reply(error_response(404, "unknown_vhost", "there is no virtual host '" + vhost + "'"));
        reply(page_of_named("policies", wish, std::move(all->policies), [vhost](const PolicyInfo& policy) {
          return vhost.empty() || policy.vhost == vhost ? policy.name + '\n' + policy.vhost : "";
        }));
      });
}

void get_vhost(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  if (!may_manage(request.rights, Verb::describe, request.names[0])) return reply(not_its_vhost(request.rights));
  api.list_vhosts([name = request.names[0], states = vhost_states(api),
                   reply](const Result<std::vector<VhostInfo>, AdminError>& all) {
    if (!all) return reply(rabbitmq_error(all.error()));
    for (const VhostInfo& vhost : *all)
      if (vhost.name == name) {
        AdminResponse response = tagged(to_json_object(vhost));
        response.body = with_cluster_state(response.body, states);
        return reply(std::move(response));
      }
    reply(object_not_found());
  });
}

void put_vhost(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  const auto vhost = read_vhost(*request.body, request.names[0]);
  if (!vhost) return reply(bad_rabbitmq_request(vhost.error()));
  api.set_vhost(*vhost, [reply](const Result<bool, AdminError>& done) { reply(after_put(done)); });
}

void delete_vhost(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  api.delete_vhost(request.names[0], [request, reply](const Result<bool, AdminError>& done) {
    if (!done || !request.accounts->ever_had_users()) return reply(after_delete(done));
    // Else whoever had the old one would have the next of its name. Also if it is gone: a first try may end here.
    request.change_accounts(
        [vhost = request.names[0]](security::Accounts& accounts) {
          const auto is_its = [&](const security::Rule& rule) { return rule.vhost == vhost && vhost != "*"; };
          security::Accounts(accounts).each_rule([&](const std::string& subject, const security::Rule& rule) {
            if (is_its(rule)) accounts.remove_rules(subject, is_its);
          });
          return after_delete(true);  // an error would take the change back
        },
        [reply, was_there = *done](AdminResponse response) {
          reply(response.status < 400 ? after_delete(was_there) : std::move(response));
        });
  });
}

std::optional<std::string> vhost_of(const AdminRequest& request) {
  if (request.names.empty()) return {};
  return request.names[0];
}

void get_definitions(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  api.export_definitions(vhost_of(request), [reply, accounts = request.names.empty() ? request.accounts : nullptr](
                                                Result<Json, AdminError> all) {
    if (!all) return reply(rabbitmq_error(all.error()));
    AdminResponse response{200, std::move(*all), {}};
    if (accounts)
      response.make_body = [accounts](AdminResponse& made) {
        Json::Object object = *made.body.get<Json::Object>();
        export_accounts(*accounts, object);
        made.body = std::move(object);
      };
    reply(std::move(response));
  });
}

void post_definitions(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  const auto left_out = std::make_shared<std::vector<std::string>>();
  // Not the request itself: a large body must not fall on the loop.
  const auto body = std::make_shared<std::shared_ptr<const Json>>(request.body);
  const auto import_rest = [&api, body, vhost = vhost_of(request), left_out, reply](const AdminResponse& so_far) {
    if (so_far.status >= 400) return reply(so_far);
    api.import_definitions(std::move(*body), vhost,
                           [left_out, reply](const Result<std::vector<std::string>, AdminError>& more) {
                             if (!more) return reply(rabbitmq_error(more.error()));
                             Json::Array list(left_out->begin(), left_out->end());
                             list.insert(list.end(), more->begin(), more->end());
                             reply(list.empty() ? AdminResponse{204, Json(), {}}
                                                : AdminResponse{200, Json::Object{{"left_out", std::move(list)}}, {}});
                           });
  };
  if (vhost_of(request) || !security::has_accounts(*request.body)) return import_rest({});
  request.change_accounts(
      [all = request.body, iterations = request.iterations, left_out](security::Accounts& accounts) {
        const auto done = import_accounts(accounts, *all, iterations, *left_out);
        return done ? AdminResponse() : bad_rabbitmq_request(done.error());
      },
      import_rest);
}

/// Of an export, which has everything that a cluster defines.
constexpr std::size_t kDefinitionsBytes = 64u << 20;

using Policy = PolicyRoutes<false>;
using OperatorPolicy = PolicyRoutes<true>;
constexpr auto kNeeded = AdminRoute::Body::needed;

constexpr AdminRoute kRabbitmqRoutes[] = {
    {"GET", "/api/v1/vhosts", kLookAtCluster, page_vhosts},
    {"GET", "/api/v1/policies", kLookAtCluster, page_policies},
    {"GET", "/api/vhosts", kLookAtVhosts, list_vhosts},
    {"GET", "/api/vhosts/*", kLookAtVhosts, get_vhost},
    {"PUT", "/api/vhosts/*", kAdminister, put_vhost, AdminRoute::Body::optional},
    {"DELETE", "/api/vhosts/*", kAdminister, delete_vhost},
    {"GET", "/api/definitions", kAdminister, get_definitions},
    {"GET", "/api/definitions/*", kAdminister, get_definitions},
    {"POST", "/api/definitions", kAdminister, post_definitions, kNeeded, kDefinitionsBytes},
    {"POST", "/api/definitions/*", kAdminister, post_definitions, kNeeded, kDefinitionsBytes},
    {"GET", "/api/policies", kLookAtVhosts, Policy::list},
    {"GET", "/api/policies/*", kLookAtVhosts, Policy::list},
    {"GET", "/api/policies/*/*", kLookAtVhosts, Policy::get},
    {"PUT", "/api/policies/*/*", kMakePolicies, Policy::put, kNeeded},
    {"DELETE", "/api/policies/*/*", kMakePolicies, Policy::remove},
    {"GET", "/api/operator-policies", kLookAtCluster, OperatorPolicy::list},
    {"GET", "/api/operator-policies/*", kLookAtCluster, OperatorPolicy::list},
    {"GET", "/api/operator-policies/*/*", kLookAtCluster, OperatorPolicy::get},
    {"PUT", "/api/operator-policies/*/*", kAdminister, OperatorPolicy::put, kNeeded},
    {"DELETE", "/api/operator-policies/*/*", kAdminister, OperatorPolicy::remove},
};

}  // namespace

std::span<const AdminRoute> rabbitmq_routes() {
  return kRabbitmqRoutes;
}

}  // namespace braid
