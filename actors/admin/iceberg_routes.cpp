// Braid, Apache-2.0.
//
// The tables of the `iceberg` connectors, as a read-only Iceberg REST catalog. A user sees a table only with the right
// to read all of its topics.
#include <braid/extension.hpp>

#include <algorithm>

#include "actors/access/record_acls.hpp"
#include "actors/admin/routes.hpp"
#include "actors/hooks/hooks.hpp"
#include "actors/log/services.hpp"

namespace braid {
namespace {

constexpr std::string_view kTableNamespace = "braid";
constexpr std::size_t kTableMetadataDepth = 132;

/// It is a copy, since answers are made on another thread.
struct TableReader {
  explicit TableReader(const AdminRequest& request)
      : rights(request.rights), routes(request.caller->loop_services().settings.routes) {}

  security::Rights rights;
  RouteTable routes;
};

/// Returns a topic of the list that the user may not read as a whole, if there is one.
std::optional<std::string> forbidden_topic(const TableReader& reader, std::span<const Json> topics) {
  for (const Json& each : topics) {
    const std::string topic = each.get<std::string>() ? *each.get<std::string>() : "";
    // A connector's topics have whole names, whereas a tenant's ACLs are about its own.
    const auto said = name_within(reader.rights.principal().tenant, topic);
    if (!said || !RecordAcls(reader.rights, reader.routes).decide_whole(Verb::replay, *said)) return topic;
  }
  return std::nullopt;
}

/// Asks the extension `connect`. It keeps what it needs, so it can be used after its route has returned.
class ConnectorsClient {
 public:
  explicit ConnectorsClient(const AdminRequest& request) : home_(&request.caller->loop_services().loop) {
    if (const Hooks* hooks = request.caller->loop_services().hooks)
      for (const auto& each : hooks->extensions())
        if (each->name == "connect" && !each->is_disabled) {
          is_enabled_ = true;
          responder_ = each->find_responder(home_->index().value, {});
        }
  }

  /// The status is 404 if connectors are disabled.
  void get(const std::string& path, const std::function<void(const ext::Response&)>& done) const {
    if (!is_enabled_) return done({404});
    if (!responder_) return done({503, R"({"detail": "the connectors are starting; try again"})"});
    responder_->loop->post([answer = responder_->answer, home = home_, path, done] {
      answer({"GET", "/v1/connectors" + path, {}, {}, {}}, [home, done](ext::Response response) {
        home->post([done, response = std::move(response)] { done(response); });
      });
    });
  }

 private:
  Loop* home_;
  bool is_enabled_ = false;
  std::optional<Extension::Responder> responder_;
};

AdminResponse catalog_unavailable(const ext::Response& response, const security::Rights& rights) {
  // The details can name servers and files.
  const bool shows_details = rights.decide(Verb::alter, kCluster).allowed;
  return iceberg_error(503, shows_details ? parse_json(response.body).value_or({}).text("detail")
                                          : "the table cannot be read now; `braid connect describe` may say why");
}

AdminResponse no_such_namespace() {
  return iceberg_error(404, "the only namespace is 'braid'", "NoSuchNamespaceException");
}

AdminResponse table_not_found(const std::string& name) {
  return iceberg_error(404, "there is no table 'braid." + name + "'", "NoSuchTableException");
}

AdminResponse table_denied(const std::string& topic) {
  AdminResponse response = iceberg_error(403, "no ACL allows reading the table's topics");
  response.denial = schemas::Denial{Verb::read, topic};
  return response;
}

Json namespace_json() {
  return Json::Array(1, Json(kTableNamespace));
}

// The signature of a route takes the answer by value.
// NOLINTBEGIN(performance-unnecessary-value-param)
void catalog_config(AdminApi&, const AdminRequest&, AdminAnswer reply) {
  const Json::Array endpoints{"GET /v1/{prefix}/namespaces", "GET /v1/{prefix}/namespaces/{namespace}",
                              "GET /v1/{prefix}/namespaces/{namespace}/tables",
                              "GET /v1/{prefix}/namespaces/{namespace}/tables/{table}"};
  reply({200, Json::Object{{"defaults", Json::Object()}, {"overrides", Json::Object()}, {"endpoints", endpoints}}, {}});
}

void list_namespaces(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  const auto parent = request.query.find("parent");
  const bool is_top = parent == request.query.end() || parent->second.empty();
  if (!is_top && parent->second != kTableNamespace) return reply(no_such_namespace());
  reply({200, Json::Object{{"namespaces", Json::Array(is_top ? 1 : 0, namespace_json())}}, {}});
}

void load_namespace(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  if (request.names[0] != kTableNamespace) return reply(no_such_namespace());
  reply({200, Json::Object{{"namespace", namespace_json()}, {"properties", Json::Object()}}, {}});
}

void list_tables(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  if (request.names[0] != kTableNamespace) return reply(no_such_namespace());
  ConnectorsClient(request).get("", [reply, reader = TableReader(request)](const ext::Response& response) {
    if (response.status != 200 && response.status != 404) return reply(catalog_unavailable(response, reader.rights));
    reply(made_elsewhere([body = response.body, reader] {
      const Json all = parse_json(body).value_or({});
      Json::Array tables;
      for (const Json& each : all.items("connectors"))
        if (each.find("table_topics") && !forbidden_topic(reader, each.items("table_topics")))
          tables.emplace_back(Json::Object{{"namespace", namespace_json()}, {"name", each.text("name")}});
      return Json::Object{{"identifiers", std::move(tables)}};
    }));
  });
}

/// The table may also hold rows of topics that its connector no longer reads, so those are checked too.
AdminResponse loaded_table(const std::string& body, const TableReader& reader) {
  AdminResponse response;
  response.make_body = [body, reader](AdminResponse& made) {
    const Json loaded = parse_json(body, kTableMetadataDepth).value_or({});
    if (const Json* table = loaded.find("table"); table && !forbidden_topic(reader, loaded.items("topics")))
      return void(made.body = *table);
    AdminResponse refusal = iceberg_error(403, "no ACL allows reading all topics that the table has rows of");
    made.status = refusal.status;
    made.body = std::move(refusal.body);
  };
  return response;
}

void load_catalog_table(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  const std::string& name = request.names[1];
  if (request.names[0] != kTableNamespace || name.empty() || name.find('/') != std::string::npos)
    return reply(table_not_found(name));
  const auto failure = [name, reader = TableReader(request)](const ext::Response& response) {
    return response.status == 404 ? table_not_found(name) : catalog_unavailable(response, reader.rights);
  };
  const ConnectorsClient connectors(request);
  // The ACLs are checked first, so that a user without the right causes no request to the store.
  connectors.get('/' + name + "/table-topics", [=, reader = TableReader(request)](const ext::Response& described) {
    if (described.status != 200) return reply(failure(described));
    if (const auto topic = forbidden_topic(reader, parse_json(described.body).value_or({}).items("topics")))
      return reply(table_denied(*topic));
    connectors.get('/' + name + "/table", [=](const ext::Response& loaded) {
      reply(loaded.status == 200 ? loaded_table(loaded.body, reader) : failure(loaded));
    });
  });
}
// NOLINTEND(performance-unnecessary-value-param)

constexpr AdminRoute kIcebergRoutes[] = {
    {"GET", "/iceberg/v1/config", kLogIn, catalog_config},
    {"GET", "/iceberg/v1/namespaces", kLogIn, list_namespaces},
    {"GET", "/iceberg/v1/namespaces/*", kLogIn, load_namespace},
    {"GET", "/iceberg/v1/namespaces/*/tables", kLogIn, list_tables},
    {"GET", "/iceberg/v1/namespaces/*/tables/*", kLogIn, load_catalog_table},
};

}  // namespace

std::span<const AdminRoute> iceberg_routes() {
  return kIcebergRoutes;
}

AdminResponse iceberg_error(int status, std::string message, std::string_view type) {
  if (type.empty())
    type = status == 401   ? "NotAuthorizedException"
           : status == 403 ? "ForbiddenException"
           : status == 404 ? "NotFoundException"
           : status == 405 ? "UnsupportedOperationException"
           : status >= 500 ? "ServiceUnavailableException"
                           : "BadRequestException";
  if (status == 405) message = "this catalog is read-only";
  const Json error = Json::Object{{"message", std::move(message)}, {"type", type}, {"code", status}};
  return {status, Json::Object{{"error", error}}, {}};
}

}  // namespace braid
