// Braid, Apache-2.0.
//
// A client of Iceberg's REST catalog protocol, for one table.
#include "connect/http/aws_signature.hpp"
#include "connect/http/cloud_login.hpp"
#include "connect/iceberg/catalog.hpp"

namespace braid::connect::iceberg {
namespace {

using objects::percent_encoded;

Json::Array requirements_of(const Json& base) {
  using formats::number_in;
  const std::int64_t head = number_in(base, "current-snapshot-id");
  return {
      Json::Object{{"type", "assert-table-uuid"}, {"uuid", base.text("table-uuid")}},
      Json::Object{{"type", "assert-ref-snapshot-id"}, {"ref", "main"}, {"snapshot-id", head == -1 ? Json() : head}},
      Json::Object{{"type", "assert-current-schema-id"}, {"current-schema-id", number_in(base, "current-schema-id")}},
      Json::Object{{"type", "assert-last-assigned-field-id"},
                   {"last-assigned-field-id", number_in(base, "last-column-id")}},
      Json::Object{{"type", "assert-default-spec-id"}, {"default-spec-id", number_in(base, "default-spec-id")}}};
}

Json::Array updates_of(const TableChange& change) {
  Json::Array updates;
  const auto add = [&updates](const char* action, Json::Object update) {
    update.emplace_back("action", action);
    updates.emplace_back(std::move(update));
  };
  if (change.schema) {
    add("add-schema", {{"schema", *change.schema}, {"last-column-id", change.last_column_id}});
    add("set-current-schema", {{"schema-id", -1}});
  }
  if (change.snapshot) {
    add("add-snapshot", {{"snapshot", *change.snapshot}});
    add("set-snapshot-ref", {{"ref-name", "main"},
                             {"type", "branch"},
                             {"snapshot-id", formats::number_in(*change.snapshot, "snapshot-id")}});
  }
  if (!change.properties.empty()) add("set-properties", {{"updates", change.properties}});
  // Older servers accept only one ID in each of these.
  for (const std::int64_t id : change.expired_snapshots)
    add("remove-snapshots", {{"snapshot-ids", Json::Array(1, Json(id))}});
  return updates;
}

/// Returns the table's `config`, with the credentials of the longest prefix of its location in front.
Json vended_in(const Json& answer) {
  const std::string location = answer.find("metadata")->text("location") + '/';
  const Json* best = nullptr;
  for (const Json& each : answer.items("storage-credentials"))
    if (location.starts_with(each.text("prefix")) &&
        (!best || each.text("prefix").size() > best->text("prefix").size()))
      best = &each;
  Json::Object all;
  for (const Json* owner : {best, &answer})
    if (const Json* const config = owner ? owner->find("config") : nullptr; config && config->get<Json::Object>())
      all.insert(all.end(), config->get<Json::Object>()->begin(), config->get<Json::Object>()->end());
  return all;
}

class RestCatalog final : public Catalog {
 public:
  RestCatalog(const Task& task, Warehouse& warehouse)
      : task_(task),
        warehouse_(warehouse),
        name_(task.options.text(task.options.text("catalog.table").empty() ? "name" : "catalog.table")),
        token_(task.options.text("catalog.token")) {
    if (!option("catalog.credential").empty()) fetch_token();
    if (!option("catalog.signing_name").empty())
      aws_credentials_.emplace(Warehouse::s3_login(task.options), http::patience_of(task),
                               http::store_extras(task.options));
    const std::string& wanted = option("catalog.warehouse");
    const Json config =
        body_of(send("GET", wanted.empty() ? "v1/config" : "v1/config?warehouse=" + percent_encoded(wanted)));
    std::string prefix, levels;
    for (const char* part : {"defaults", "overrides"})
      if (const Json* it = config.find(part); it && it->find("prefix")) prefix = it->text("prefix");
    for (const std::string_view level : formats::parts_of(option("catalog.namespace"), ".")) {
      levels += (levels.empty() ? "" : "%1F") + percent_encoded(level);
      namespace_.emplace_back(level);
    }
    namespaces_path_ = "v1/" + (prefix.empty() ? "" : prefix + '/') + "namespaces";
    tables_path_ = namespaces_path_ + '/' + levels + "/tables";
  }

  std::optional<TableVersion> load() override {
    const http::HttpAnswer answer = send("GET", table_path());
    if (answer.status == 404) return std::nullopt;
    return version_of(answer);
  }

  TableVersion create(const Schema& schema, const Partitioning& partitioning) override {
    Json::Object request{{"name", name_},
                         {"schema", schema.json(0)},
                         {"partition-spec", Json::Object{{"spec-id", 0}, {"fields", partitioning.fields_json()}}},
                         {"properties", Json::Object{{"format-version", "2"}}}};
    if (!warehouse_.follows_catalog()) request.emplace_back("location", warehouse_.table_location());
    if (const http::HttpAnswer answer = send("POST", tables_path_, request); answer.status != 404)
      return version_of(answer);
    if (const auto made = send("POST", namespaces_path_, Json::Object{{"namespace", namespace_}}); made.status != 409)
      body_of(made);
    return version_of(send("POST", tables_path_, request));
  }

  TableVersion commit(const TableVersion& base, const TableChange& change) override {
    return version_of(
        send("POST", table_path(),
             Json::Object{{"requirements", requirements_of(base.metadata)}, {"updates", updates_of(change)}}),
        true);
  }

 private:
  const std::string& option(std::string_view name) const { return task_.options.text(name); }
  std::string table_path() const { return tables_path_ + '/' + percent_encoded(name_); }

  static Json body_of(const http::HttpAnswer& answer) {
    if (!answer.is_done()) throw Unavailable("the catalog answered with " + http::summary_of(answer));
    auto body = parse_json(answer.body.view(), kMostJsonDepth);
    if (!body) throw Unavailable("the catalog's answer is not JSON");
    return std::move(*body);
  }

  TableVersion version_of(const http::HttpAnswer& answer, bool is_of_commit = false) {
    const Json body = body_of(answer);
    const Json* metadata = body.find("metadata");
    if (!metadata || !metadata->get<Json::Object>()) throw Unavailable("the catalog's answer has no table metadata");
    if (warehouse_.follows_catalog() && !is_of_commit) warehouse_.follow(metadata->text("location"), vended_in(body));
    return {body.text("metadata-location"), *metadata};
  }

  /// OAuth 2's client credentials flow.
  void fetch_token() {
    const std::string &credential = option("catalog.credential"), &url = option("catalog.oauth.url");
    const std::size_t colon = credential.find(':');
    std::string form = "grant_type=client_credentials&scope=" + percent_encoded(option("catalog.oauth.scope")) +
                       "&client_secret=" + percent_encoded(credential.substr(colon + 1));
    if (colon != std::string::npos) form += "&client_id=" + percent_encoded(credential.substr(0, colon));
    const auto answer = http::exchange(task_,
                                       {"POST",
                                        url.empty() ? http::address_of(option("catalog.url"), "v1/oauth/tokens") : url,
                                        {"Content-Type: application/x-www-form-urlencoded"}},
                                       form);
    token_ = answer.is_done() ? http::json_of(answer).text("access_token") : "";
    if (token_.empty()) throw Unavailable("the catalog gave no token: status " + std::to_string(answer.status));
  }

  void sign(http::HttpRequest& request, std::string_view body) {
    const auto it = aws_credentials_->get();
    if (!it) throw Unavailable(it.error().text);
    http::sign_for_aws(request, body,
                       {option("region"), option("catalog.signing_name"), it->user, it->secret, it->session_token},
                       wall_clock_ms());
  }

  http::HttpAnswer send(const char* method, const std::string& path, const std::optional<Json>& body = {}) {
    const auto attempt = [&] {
      http::HttpRequest request{method, http::address_of(option("catalog.url"), path)};
      if (!token_.empty()) request.headers.push_back("Authorization: Bearer " + token_);
      if (warehouse_.follows_catalog()) request.headers.emplace_back("X-Iceberg-Access-Delegation: vended-credentials");
      const std::string text = body ? to_json(*body) : "";
      if (aws_credentials_) sign(request, text);
      if (!body) return http::exchange(task_, std::move(request));
      request.headers.emplace_back("Content-Type: application/json");
      return http::exchange(task_, std::move(request), text);
    };
    http::HttpAnswer answer = attempt();
    const bool has_expired = answer.status == 401 || answer.status == 419;
    if (!has_expired || option("catalog.credential").empty()) return answer;
    fetch_token();
    return attempt();
  }

  const Task& task_;
  Warehouse& warehouse_;
  std::optional<objects::Credentials> aws_credentials_;
  const std::string name_;
  std::string token_, namespaces_path_, tables_path_;
  Json::Array namespace_;
};

}  // namespace

std::unique_ptr<Catalog> open_rest_catalog(const Task& task, Warehouse& warehouse) {
  return std::make_unique<RestCatalog>(task, warehouse);
}

}  // namespace braid::connect::iceberg
