// Braid, Apache-2.0.
//
// Users, ACLs and quotas as resources.
#include <algorithm>
#include <cmath>

#include "apps/braid/declarative/kinds.hpp"
#include "apps/braid/declarative/target.hpp"
#include "config/units.hpp"
#include "model/tenant.hpp"
#include "model/utf8.hpp"
#include "persistence/catalog/client_quotas.hpp"
#include "security/password.hpp"
#include "security/rule.hpp"

namespace braid::cli::declarative {
namespace {

class UserKind final : public Kind {
 public:
  UserKind()
      : Kind("user", "users", {"name"},
             {{"name", FieldType::text, {}, true},
              {"password", FieldType::text},
              {"roles", FieldType::text_list, Json::Array()},
              kept_field("tenant", FieldType::text, ""),
              kept_field("disabled", FieldType::boolean, false)}) {}

  std::vector<Resource> list(Target& target) const override {
    std::vector<Resource> all;
    for (const Json& user : target.admin().ask_all("/api/v1/users", "users"))
      all.push_back(make(with_member(user, "password", {})));
    return all;
  }

  /// The password is compared with the broker's salted keys, so that no hash has to be stored anywhere else.
  void check(const Outlook& outlook, Resource& wanted, const Resource* live) const override {
    if (!live || wanted.secret.empty()) return;
    const Json& stored = outlook.target.stored_user(wanted.text("name"));
    security::Password password;
    password.keys[0] = security::ScramKeys::parse(security::Hash::sha256, stored.text("scram_sha_256"));
    if (password.is_set() && password.matches(wanted.secret)) wanted.secret.clear();
  }

  void put(Target& target, Change& change) const override {
    const Resource& user = change.resource;
    Json::Object body;
    for (const char* field : {"name", "roles", "tenant", "disabled"}) body.emplace_back(field, user.get(field));
    if (!user.secret.empty()) body.emplace_back("password", user.secret);
    if (change.action == Change::Action::create)
      target.admin().ask("POST", "/api/v1/users", body);
    else
      target.admin().ask("PATCH",
                         with_query("/api/v1/users/" + escape_path(user.text("name")), "keep_connections",
                                    target.keeps_connections ? "true" : ""),
                         body);
  }

  void remove(Target& target, const Resource& live) const override {
    target.admin().ask("DELETE", "/api/v1/users/" + escape_path(live.text("name")));
  }

 private:
  void validate(Resource& user, const ReadReference& read) const override {
    const std::string expected = "expected 1 to 255 bytes without control characters, and not *";
    if (!security::is_valid_name(user.text("name"))) throw Invalid{"name", expected};
    for (const Json& role : user.spec.items("roles"))
      if (!security::is_valid_name(*role.get<std::string>())) throw Invalid{"roles", expected};
    if (!user.text("tenant").empty() && !is_valid_tenant(user.text("tenant")))
      throw Invalid{"tenant", "expected 1 to 64 letters, digits and '-'"};
    if (!user.spec.find("password")) return;
    if (!is_reference(user.text("password")))
      throw Invalid{"password", "a secret must be a reference: ${env:NAME} or ${file:PATH}"};
    user.secret = read("password", user.text("password"));
    user.secret.resize(std::min(user.secret.size(), user.secret.find_first_of("\r\n")));
    if (user.secret.empty() || !is_mqtt_utf8(user.secret))
      throw Invalid{"password", "its first line is empty or not valid UTF-8"};
    user.set("password", {});
  }
};

/// A declaration lists operations. Each of them is one resource, as it is one ACL on the broker.
class AclKind final : public Kind {
 public:
  AclKind()
      : Kind("acl", "acls", {},
             {{"effect", FieldType::text, "allow"},
              {"subject", FieldType::text, {}, true},
              {"operations", FieldType::text_list, {}, true},
              {"resource", FieldType::text, {}, true},
              {"vhost", FieldType::text, ""},
              {"exchange", FieldType::text, ""},
              {"from", FieldType::text, ""}}) {}

  std::vector<Resource> declare(const Json& given, const ReadReference&) const override {
    const Resource declared = make(typed(given));
    if (declared.spec.items("operations").empty()) throw Invalid{"operations", "expected at least one"};
    std::vector<Resource> all;
    for (const Json& operation : declared.spec.items("operations")) {
      const auto read = security::read_rule(rule_of(declared, operation));
      if (!read && read.error().starts_with("verb: ")) throw Invalid{"operations", read.error().substr(6)};
      if (!read) throw Invalid{"", read.error()};
      if (const std::string error = typing_error_in(*read); !error.empty()) throw Invalid{"", error};
      all.push_back(resource_of(security::to_json_object(read->subject, read->rule)));
    }
    return all;
  }

  /// Deleting a user or a virtual host deletes the ACLs that name it.
  std::vector<std::string> needs(const Resource& acl) const override {
    std::vector<std::string> ids;
    if (acl.text("subject").starts_with("user:")) ids.push_back(id_of("user", {acl.text("subject").substr(5)}));
    if (!acl.text("vhost").empty()) ids.push_back(id_of("vhost", {acl.get("vhost")}));
    return ids;
  }
  bool has_optional_needs() const override { return true; }

  std::vector<Resource> list(Target& target) const override {
    std::vector<Resource> all;
    for (const Json& rule : target.admin().ask_all("/api/v1/rules", "rules")) all.push_back(resource_of(rule));
    return all;
  }

  void put(Target& target, Change& change) const override { send(target, "add", change.resource); }
  void remove(Target& target, const Resource& live) const override { send(target, "remove", live); }

 private:
  static Json rule_of(const Resource& acl, const Json& operation) {
    Json::Object rule{{"verb", operation}};
    for (const char* field : {"effect", "subject", "resource", "vhost", "exchange", "from"})
      if (!acl.text(field).empty()) rule.emplace_back(field, acl.get(field));
    return rule;
  }

  Resource resource_of(const Json& rule) const {
    Resource acl = make(with_member(rule, "operations", Json::Array{rule.text("verb")}));
    acl.id = id_of(name, {acl.get("effect"), acl.get("subject"), rule.text("verb"), acl.get("resource"),
                          acl.get("vhost"), acl.get("exchange"), acl.get("from")});
    // A deny is added before an allow and removed after it, so no client has more rights in between.
    acl.rank = acl.text("effect") == "deny" ? 0 : 1;
    return acl;
  }

  static void send(Target& target, const char* list, const Resource& acl) {
    target.admin().ask("POST", "/api/v1/rules",
                       Json::Object{{list, Json::Array{rule_of(acl, acl.spec.items("operations").front())}}});
  }
};

class QuotaKind final : public Kind {
 public:
  QuotaKind()
      : Kind("quota", "quotas", {},
             {{"user", FieldType::text},
              {"client_id", FieldType::text},
              {"tenant", FieldType::text},
              {"ip", FieldType::text},
              {"limits", FieldType::text_map, {}, true}}) {}

  std::vector<Resource> list(Target& target) const override {
    std::vector<Resource> all;
    for (const auto& [owner, limits] : target.kafka().describe_quotas()) all.push_back(resource_of(owner, limits));
    return all;
  }

  void put(Target& target, Change& change) const override {
    std::map<std::string, std::optional<double>> limits;
    for (const auto& [limit, value] : members_of(member_of(change.before, "limits"))) limits[limit] = std::nullopt;
    for (const auto& [limit, value] : members_of(change.resource.get("limits"))) limits[limit] = amount_of(value);
    target.kafka().alter_quota(owner_of(change.resource), limits);
  }

  void remove(Target& target, const Resource& live) const override {
    std::map<std::string, std::optional<double>> limits;
    for (const auto& [limit, value] : members_of(live.get("limits"))) limits[limit] = std::nullopt;
    target.kafka().alter_quota(owner_of(live), limits);
  }

 private:
  void validate(Resource& quota, const ReadReference&) const override {
    const KafkaClient::QuotaOwner owner = owner_of(quota);
    if (owner.empty()) throw Invalid{"", "expected user, client_id, tenant or ip"};
    QuotaEntity entity;
    for (const auto& [type, who] : owner) entity[type] = who == "*" ? std::nullopt : std::optional(who);
    if (const std::string problem = quota_entity_problem(entity); !problem.empty()) throw Invalid{"", problem};
    std::map<std::string, double> limits;
    for (const auto& [limit, value] : members_of(quota.get("limits"))) {
      const auto amount = amount_of(value);
      const std::string problem =
          amount ? quota_value_problem(entity, limit, *amount) : "expected a number, a size or unlimited";
      if (!problem.empty()) throw Invalid{"limits." + limit, problem};
      limits[limit] = *amount;
    }
    if (limits.empty()) throw Invalid{"limits", "expected at least one"};
    quota = resource_of(owner, limits);
  }

  static std::optional<double> amount_of(const Json& value) {
    const std::string text = scalar_text(value).value_or("");
    if (text == "unlimited") return -1;
    if (const auto size = parse_size_bytes(text)) return static_cast<double>(*size);
    return decode_quota_value(text);
  }

  static KafkaClient::QuotaOwner owner_of(const Resource& quota) {
    KafkaClient::QuotaOwner owner;
    for (const std::string field : {"user", "client_id", "tenant", "ip"})
      if (quota.spec.find(field)) owner[field == "client_id" ? "client-id" : field] = quota.text(field);
    return owner;
  }

  Resource resource_of(const KafkaClient::QuotaOwner& owner, const std::map<std::string, double>& limits) const {
    constexpr double kLargestExact = 9e15;
    Json::Object spec, amounts;
    std::vector<Json> parts;
    for (const auto& [type, who] : owner) {
      spec.emplace_back(type == "client-id" ? "client_id" : type, who);
      parts.insert(parts.end(), {spec.back().first, who});
    }
    for (const auto& [limit, amount] : limits) {
      const bool is_whole = std::floor(amount) == amount && amount < kLargestExact;
      amounts.emplace_back(limit, amount < 0 ? Json("unlimited")
                                  : is_whole ? Json(static_cast<std::int64_t>(amount))
                                             : Json(Json::Value(amount)));
    }
    spec.emplace_back("limits", std::move(amounts));
    Resource quota = make(spec);
    quota.id = id_of(name, parts);
    return quota;
  }
};

}  // namespace

const Kind& user_kind() {
  static const UserKind kind;
  return kind;
}

const Kind& acl_kind() {
  static const AclKind kind;
  return kind;
}

const Kind& quota_kind() {
  static const QuotaKind kind;
  return kind;
}

}  // namespace braid::cli::declarative
