// Braid, Apache-2.0.
//
// What the admin port answers, as tables of routes: a method, a path, what it needs, and a function from the request to
// an answer. Routes know neither sockets nor HTTP's framing, and never wait: an answer comes by a callback, on the loop
// of the connection. A new route is a line in one of the tables that `find_route` goes through.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "actors/admin/admin_api.hpp"
#include "actors/door/caller.hpp"
#include "config/json.hpp"
#include "persistence/catalog/topic.hpp"

namespace braid {

/// For an answer that comes piece by piece. Both of its ends are on one loop.
struct AdminOutlet {
  // The session's, from when it has the answer; never, if the client is gone by then.
  std::function<void(Bytes)> write;
  std::function<void(bool is_whole)> end;
  bool is_full = false;  ///< until `drained`
  // The writer's.
  std::function<void()> drained, closed;
};

struct AdminResponse {
  int status = 200;
  Json body;              ///< null: none
  std::string allow;      ///< with 405: the methods that the path has
  std::string text = {};  ///< instead of a body in JSON
  std::string_view text_type = {};
  /// Makes `body` or `text` where that takes long: runs on another thread, and must own what it touches.
  std::function<void(AdminResponse&)> make_body = {};
  std::optional<std::string> session = {};     ///< the secret for a cookie; an empty one takes the cookie back
  std::optional<schemas::Denial> denial = {};  ///< that the route has found, for the session to audit and to word
  bool is_problem = false;                     ///< the body is one of RFC 9457
  std::string location = {};                   ///< of what was made
  std::shared_ptr<AdminOutlet> outlet = {};    ///< the body follows, of `text_type`
  std::string tag = {};                        ///< its ETag (conditional.hpp)
  std::set<NodeId> unanswered = {};            ///< The result lacks the parts of these nodes.
  std::string fields = {};                     ///< Further header lines, each with its line break.
  std::string_view cache_control = "no-store";
  bool is_of_console = false;  ///< Any other answer is sandboxed, because users may have written it.
};

using AdminAnswer = std::function<void(AdminResponse)>;

/// For a list that may be long.
template <class Make>
AdminResponse made_elsewhere(Make make) {
  AdminResponse response;
  response.make_body = [make = std::move(make)](AdminResponse& made) { made.body = make(); };
  return response;
}

struct AdminRoute;
namespace http {
struct RequestHead;
}

struct AdminRequest {
  std::vector<std::string> names;  ///< what stood in the path where the route has a '*', decoded
  std::map<std::string, std::string> query;
  std::shared_ptr<const Json> body;  ///< JSON's null: none. Shared, since a large one takes long to copy
  security::Rights rights;
  security::AccountsRef accounts = {};  ///< for a route that needs the cluster
  /// The edit runs on another thread. Its answer goes out when it is in force; one from 400 on takes it back.
  std::function<void(std::function<AdminResponse(security::Accounts&)> edit, AdminAnswer)> change_accounts = {};
  std::uint32_t iterations = 0;  ///< for new passwords
  Caller* caller = nullptr;      ///< until the route returns
  std::string session = {};      ///< that it came with
  std::size_t body_bytes = 0;    ///< of memory
  const AdminRoute* route = nullptr;
  const http::RequestHead* head = nullptr;  ///< until the route returns

  const std::string& own_tenant() const { return rights.principal().tenant; }
};

/// What the session checks before a route is called.
struct Need {
  enum class Of : std::uint8_t {
    nothing,
    login,
    cluster,
    topic,    ///< that the path names, or else the body
    subject,  ///< of the Schema Registry, that the path names: the topic that it is of
  };
  Of of;
  Verb verb = Verb::all;
  bool admits_tenant_administrator = false;  ///< The route must then keep to `AdminRequest::own_tenant`.
  /// Admits RabbitMQ's tags, if the verb is `describe` both, and else `policymaker`. The route must then keep to
  /// `may_manage`.
  bool admits_tags = false;
};
inline constexpr Need kLookAtVhosts{Need::Of::cluster, Verb::describe, false, true},
    kMakePolicies{Need::Of::cluster, Verb::alter, false, true};
/// Whether the rights allow that verb on the whole cluster, or anything in that virtual host.
bool may_manage(const security::Rights& rights, Verb verb, std::string_view vhost);

inline constexpr Need kNothing{Need::Of::nothing}, kLogIn{Need::Of::login};
inline constexpr Need kLookAtCluster{Need::Of::cluster, Verb::describe}, kAdminister{Need::Of::cluster, Verb::alter};
inline constexpr Need kLookAtTenant{Need::Of::cluster, Verb::describe, true},
    kAdministerTenant{Need::Of::cluster, Verb::alter, true};

struct AdminRoute {
  enum class Body { none, optional, needed };
  static constexpr std::size_t kUsualBodyBytes = 256 << 10;
  static constexpr std::size_t kMessageBodyBytes = 2 << 20;  ///< a megabyte in base64, and its headers

  std::string_view method, path;
  Need need;
  /// `api` outlives the answer, which has to come exactly once.
  void (*answer)(AdminApi& api, const AdminRequest& request, AdminAnswer reply);
  Body body = Body::none;
  std::size_t max_body_bytes = kUsualBodyBytes;
  bool runs_at_shard_zero = false;  ///< It is forwarded (forward/forwarder.hpp), though the rest of its table is not.
};

constexpr AdminRoute at_shard_zero(AdminRoute route) {
  route.runs_at_shard_zero = true;
  return route;
}

/// In a table, for a task (call/call.hpp).
template <void (*begin)(AdminCall&)>
void task(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  api.begin({.begin = begin, .calls_leaders = true}, request, std::move(reply));
}
template <void (*begin)(AdminCall&)>
void upkeep_task(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  api.begin({.begin = begin, .is_upkeep = true}, request, std::move(reply));
}
/// It fails on any node but the leader of shard 0.
template <void (*begin)(AdminCall&)>
void shard_zero_task(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  api.begin({.begin = begin, .needs_services = true}, request, std::move(reply));
}
template <void (*begin)(AdminCall&)>
void task_of_any_node(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  api.begin({begin}, request, std::move(reply));
}

/// The tables.
std::span<const AdminRoute> health_routes();
std::span<const AdminRoute> node_routes();
std::span<const AdminRoute> member_routes();
std::span<const AdminRoute> cluster_routes();
std::span<const AdminRoute> topic_routes();
std::span<const AdminRoute> rabbitmq_routes();
std::span<const AdminRoute> account_routes();
std::span<const AdminRoute> login_routes();
std::span<const AdminRoute> rabbitmq_account_routes();
std::span<const AdminRoute> quota_routes();
std::span<const AdminRoute> schema_routes();
std::span<const AdminRoute> iceberg_routes();
std::span<const AdminRoute> overview_routes();
std::span<const AdminRoute> history_routes();
std::span<const AdminRoute> client_routes();
std::span<const AdminRoute> session_routes();
std::span<const AdminRoute> group_routes();
std::span<const AdminRoute> mqtt_routes();
std::span<const AdminRoute> topic_change_routes();
std::span<const AdminRoute> topic_message_routes();
std::span<const AdminRoute> queue_routes();
std::span<const AdminRoute> queue_message_routes();
std::span<const AdminRoute> redrive_routes();
std::span<const AdminRoute> exchange_routes();
std::span<const AdminRoute> binding_routes();
std::span<const AdminRoute> rabbitmq_broker_routes();
std::span<const AdminRoute> rabbitmq_node_health_routes();
std::span<const AdminRoute> rabbitmq_data_health_routes();
std::span<const AdminRoute> upkeep_routes();
std::span<const AdminRoute> backup_routes();
std::span<const AdminRoute> storage_routes();
std::span<const AdminRoute> trace_routes();
std::span<const AdminRoute> passage_routes();
std::span<const AdminRoute> place_routes();
std::span<const AdminRoute> extension_routes();
std::span<const AdminRoute> federation_routes();
std::span<const AdminRoute> mirror_routes();
std::span<const AdminRoute> stream_token_routes();
/// The same for each path under /ext/ and /in/, whose rest they get as their one name; their body is any text. Null:
/// not that method.
const AdminRoute* route_to_extension(std::string_view method, std::string_view path);
inline bool is_extension_path(std::string_view path) {
  return path.starts_with("/ext/") || path.starts_with("/in/");
}
/// Of all of them.
std::vector<const AdminRoute*> all_routes();

struct FoundRoute {
  const AdminRoute* route;  ///< null: there is none, and `refusal` says why
  std::vector<std::string> names;
  AdminResponse refusal;
  bool asks_cluster = false;  ///< else it is about this node, and answers whatever the others do
  bool runs_at_shard_zero = false;
};
/// `path` as it came, without the query. HEAD finds what GET finds.
FoundRoute find_route(std::string_view method, std::string_view path);

/// Also `a=b&c=d` of a query; nothing when something in it is not in percent form.
std::optional<std::map<std::string, std::string>> parse_query(std::string_view query);

/// Nothing when it is not in percent form.
std::optional<std::string> unescaped(std::string_view text, bool plus_is_blank = false);
/// All but letters, digits and "-._" in percent form.
std::string escaped(std::string_view text);

inline Json count_json(std::uint64_t count) {
  return static_cast<std::int64_t>(count);
}

/// Names these nodes in a header, and in the member `unanswered_nodes` if the path is one of Braid's own.
AdminResponse with_unanswered(AdminResponse response, std::string_view path, std::set<NodeId> nodes);

int status_of(Errc code);
/// A problem of RFC 9457. Without a hint it gets the one that its code always has, if there is one.
AdminResponse error_response(int status, std::string_view code, std::string message, std::string hint = {});
AdminResponse error_response(const AdminError& error);
/// As RabbitMQ's management API words it: {"error": ..., "reason": ...}.
AdminResponse rabbitmq_error(int status, std::string_view error, std::string reason);
AdminResponse rabbitmq_error(const AdminError& error);
/// As Confluent's Schema Registry words it: {"error_code": ..., "message": ...}.
AdminResponse registry_error(int status, std::string message);
bool is_registry_path(std::string_view path);
bool is_rabbitmq_path(std::string_view path);
inline constexpr std::string_view kRegistryType = "application/vnd.schemaregistry.v1+json";
/// As the Iceberg REST catalog words it: {"error": {"message": ..., "type": ..., "code": ...}}.
AdminResponse iceberg_error(int status, std::string message, std::string_view type = {});
inline bool is_iceberg_path(std::string_view path) {
  return path.starts_with("/iceberg/");
}
/// One of the four, as clients of the path expect it.
AdminResponse error_at(std::string_view path, int status, std::string_view code, std::string message,
                       std::string hint = {});
/// 401 for who has not said who it is, else 403.
AdminResponse denial_at(std::string_view path, const std::string& user, std::string message);

/// Adds the members `leader`, `replicas` and `in_sync`.
void add_assignment(Json::Object& object, const cluster::Assignment& assignment);
Json to_json_object(const TopicInfo& topic);
TopicInfo info_of(const Topic& topic);

/// Kafka's form of a topic id: 16 bytes in base64url, without padding.
std::string format_topic_id(const TopicId& id);

}  // namespace braid
