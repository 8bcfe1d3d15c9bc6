// Braid, Apache-2.0.
//
// Users and permissions as RabbitMQ's management API has them (security/spellings/rabbitmq.hpp).
#include "actors/admin/routes.hpp"
#include "security/spellings/rabbitmq.hpp"

namespace braid {

namespace {

using security::Accounts;
using security::PermissionPlace;

AdminResponse no_such_object() {
  return rabbitmq_error(404, "Object Not Found", "Not Found");
}

void who_am_i(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  const security::Roles roles = request.rights.roles();
  reply({200,
         Json::Object{{"name", request.rights.principal().name}, {"tags", Json::Array(roles.begin(), roles.end())}},
         {}});
}

struct UserRoutes {
  static void list(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
    reply(made_elsewhere([accounts = request.accounts] {
      Json::Array users;
      accounts->each_user([&](std::string_view name, const security::User& user) {
        users.push_back(rabbitmq_user(name, user, false));
      });
      return users;
    }));
  }

  static void get(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
    const security::User* user = request.accounts->find_user(request.names[0]);
    reply(user ? AdminResponse{200, rabbitmq_user(request.names[0], *user, false), {}} : no_such_object());
  }

  static void put(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
    request.change_accounts(
        [name = request.names[0], body = request.body, iterations = request.iterations](Accounts& accounts) {
          const int status = accounts.find_user(name) ? 204 : 201;
          const auto done = put_rabbitmq_user(accounts, name, *body, iterations);
          return done ? AdminResponse{status, {}, {}} : rabbitmq_error(400, "bad_request", done.error());
        },
        std::move(reply));
  }

  static void remove(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
    request.change_accounts(
        [name = request.names[0]](Accounts& accounts) {
          return remove_with_rules(accounts, name) ? AdminResponse{204, {}, {}} : no_such_object();
        },
        std::move(reply));
  }
};

/// Paths name the virtual host, the user and the exchange in this order, as far as they name any.
template <bool of_topics>
struct PermissionRoutes {
  static PermissionPlace place_of(std::vector<std::string> names) {
    names.resize(3);
    return {of_topics, names[0], names[1], names[2]};
  }

  static void get(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
    AdminResponse response;
    response.make_body = [accounts = request.accounts, place = place_of(request.names)](AdminResponse& made) {
      Json::Array found = rabbitmq_permissions(*accounts, place);
      const bool is_one = !place.user.empty();
      if (is_one && found.empty()) made.status = 404;
      made.body = made.status == 404     ? no_such_object().body
                  : is_one && !of_topics ? found.front()
                                         : Json(std::move(found));
    };
    reply(std::move(response));
  }

  static void of_user(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
    if (!request.accounts->find_user(request.names[0])) return reply(no_such_object());
    reply(made_elsewhere([accounts = request.accounts, user = request.names[0]] {
      return rabbitmq_permissions(*accounts, {of_topics, {}, user});
    }));
  }

  static void put(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
    api.list_vhosts([request, reply](const Result<std::vector<VhostInfo>, AdminError>& all) {
      if (!all) return reply(rabbitmq_error(all.error()));
      if (std::none_of(all->begin(), all->end(), [&](const VhostInfo& each) { return each.name == request.names[0]; }))
        return reply(rabbitmq_error(400, "bad_request", "vhost_or_user_not_found"));
      request.change_accounts(
          [place = place_of(request.names), body = request.body](Accounts& accounts) {
            const auto is_new = put_rabbitmq_permission(accounts, place, *body);
            return is_new ? AdminResponse{*is_new ? 201 : 204, {}, {}}
                          : rabbitmq_error(400, "bad_request", is_new.error());
          },
          reply);
    });
  }

  static void remove(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
    request.change_accounts(
        [place = place_of(request.names)](Accounts& accounts) {
          return remove_rabbitmq_permission(accounts, place) ? AdminResponse{204, {}, {}} : no_such_object();
        },
        std::move(reply));
  }
};
using Permission = PermissionRoutes<false>;
using TopicPermission = PermissionRoutes<true>;

constexpr AdminRoute kRabbitmqAccountRoutes[] = {
    {"GET", "/api/whoami", kLogIn, who_am_i},
    {"GET", "/api/users", kLookAtCluster, UserRoutes::list},
    {"GET", "/api/users/*", kLookAtCluster, UserRoutes::get},
    // While a password is hashed, any change of accounts elsewhere undoes the work. And permissions name a virtual
    // host.
    at_shard_zero({"PUT", "/api/users/*", kAdminister, UserRoutes::put, AdminRoute::Body::needed}),
    {"DELETE", "/api/users/*", kAdminister, UserRoutes::remove},
    {"GET", "/api/users/*/permissions", kLookAtCluster, Permission::of_user},
    {"GET", "/api/vhosts/*/permissions", kLookAtCluster, Permission::get},
    {"GET", "/api/permissions", kLookAtCluster, Permission::get},
    {"GET", "/api/permissions/*/*", kLookAtCluster, Permission::get},
    at_shard_zero({"PUT", "/api/permissions/*/*", kAdminister, Permission::put, AdminRoute::Body::needed}),
    {"DELETE", "/api/permissions/*/*", kAdminister, Permission::remove},
    {"GET", "/api/users/*/topic-permissions", kLookAtCluster, TopicPermission::of_user},
    {"GET", "/api/vhosts/*/topic-permissions", kLookAtCluster, TopicPermission::get},
    {"GET", "/api/topic-permissions", kLookAtCluster, TopicPermission::get},
    {"GET", "/api/topic-permissions/*/*", kLookAtCluster, TopicPermission::get},
    at_shard_zero({"PUT", "/api/topic-permissions/*/*", kAdminister, TopicPermission::put, AdminRoute::Body::needed}),
    {"DELETE", "/api/topic-permissions/*/*", kAdminister, TopicPermission::remove},
    {"DELETE", "/api/topic-permissions/*/*/*", kAdminister, TopicPermission::remove},
};

}  // namespace

std::span<const AdminRoute> rabbitmq_account_routes() {
  return kRabbitmqAccountRoutes;
}

}  // namespace braid
