// Braid, Apache-2.0.
//
// Virtual hosts, exchanges, queues, bindings and policies as resources. They are checked by the broker's own code
// before anything is applied.
#include <algorithm>

#include "actors/admin/amqp_table.hpp"
#include "actors/vhosts/definitions/policy.hpp"
#include "actors/vhosts/topology/vhost.hpp"
#include "apps/braid/declarative/kinds.hpp"
#include "apps/braid/declarative/policy_changes.hpp"
#include "apps/braid/declarative/target.hpp"
#include "config/units.hpp"

namespace braid::cli::declarative {
namespace {

constexpr std::size_t kMaxAmqpNameBytes = 255;

Field name_field() {
  return {"name", FieldType::text, {}, true};
}
Field vhost_field() {
  return {"vhost", FieldType::text, "/"};
}
Field arguments_field() {
  return {"arguments", FieldType::mapping, Json::Object()};
}

Json::Array ask_array(Target& target, const std::string& path) {
  const Json answer = target.admin().ask("GET", path);
  return answer.get<Json::Array>() ? *answer.get<Json::Array>() : Json::Array();
}

std::string path_in_vhost(const std::string& list, const Resource& resource) {
  return list + '/' + escape_path(resource.text("vhost")) + '/' + escape_path(resource.text("name"));
}

std::string id_of_vhost(const Resource& resource) {
  return id_of("vhost", {resource.get("vhost")});
}

/// Returns these fields with their defaults, which are not always those of the management API.
Json request_body(const Resource& resource, std::initializer_list<std::string_view> fields) {
  Json::Object body;
  for (const std::string_view field : fields) body.emplace_back(field, resource.get(field));
  return body;
}

Bytes encoded_table(const Json& object, const std::string& field) {
  auto table = to_table(object);
  if (!table) throw Invalid{field, table.error()};
  return std::move(*table);
}

Json arguments_with_type(const Resource& queue) {
  return with_member(queue.get("arguments"), "x-queue-type", queue.get("type"));
}

void check_amqp_name(const Resource& resource, const std::string& field) {
  const std::string text = resource.text(field);
  if (text.size() > kMaxAmqpNameBytes || text.find_first_of("\r\n") != std::string::npos)
    throw Invalid{field, "expected one line of at most 255 bytes"};
}

void check_unchanged(const Resource& wanted, const Resource* live) {
  if (!live) return;
  for (const Field& field : wanted.kind->fields)
    if (wanted.get(field.name) != live->get(field.name))
      throw Invalid{std::string(field.name), "it is " + to_json(live->get(field.name)) + " in the existing " +
                                                 std::string(wanted.kind->name) +
                                                 ", and cannot change; use a policy or another name"};
}

class VhostKind final : public Kind {
 public:
  VhostKind()
      : Kind("vhost", "vhosts", {"name"},
             {name_field(),
              {"description", FieldType::text, ""},
              {"tags", FieldType::text_list, Json::Array()},
              {"default_queue_type", FieldType::text, "classic"}}) {}

  std::vector<Resource> list(Target& target) const override {
    std::vector<Resource> all;
    for (const Json& each : ask_array(target, "/api/vhosts")) {
      Resource& vhost = all.emplace_back(make(typed(make(each).spec)));
      vhost.is_implicit = vhost.spec == Json(Json::Object{{"name", "/"}});
    }
    return all;
  }

  void put(Target& target, Change& change) const override {
    target.admin().ask("PUT", "/api/vhosts/" + escape_path(change.resource.text("name")),
                       request_body(change.resource, {"description", "tags", "default_queue_type"}));
  }

  void remove(Target& target, const Resource& live) const override {
    target.admin().ask("DELETE", "/api/vhosts/" + escape_path(live.text("name")));
  }

 private:
  void validate(Resource& vhost, const ReadReference&) const override {
    check_amqp_name(vhost, "name");
    if (!amqp::queue_type(vhost.text("default_queue_type")))
      throw Invalid{"default_queue_type", "expected classic, quorum or stream"};
  }
};

std::string deletion_of_route(const Outlook& outlook, const Change& change, const std::string& exchange,
                              std::span<const Change> earlier) {
  if (change.action != Change::Action::remove) return {};
  const std::string messages = messages_routed_by(outlook, exchange, earlier);
  return messages.empty() ? "" : messages + " need it";
}

class ExchangeKind final : public Kind {
 public:
  ExchangeKind()
      : Kind("exchange", "exchanges", {"vhost", "name"},
             {name_field(),
              vhost_field(),
              {"type", FieldType::text, "direct"},
              {"durable", FieldType::boolean, true},
              {"auto_delete", FieldType::boolean, false},
              {"internal", FieldType::boolean, false},
              arguments_field()}) {}

  std::vector<std::string> needs(const Resource& exchange) const override {
    if (exchange.text("name").starts_with("amq.")) return {};
    return {id_of_vhost(exchange)};
  }
  std::string deletion_by(const Outlook& outlook, const Change& change,
                          std::span<const Change> earlier) const override {
    return deletion_of_route(outlook, change, change.resource.id, earlier);
  }

  std::vector<Resource> list(Target& target) const override {
    std::vector<Resource> all;
    for (const Json& each : ask_array(target, "/api/exchanges"))
      if (!each.text("name").empty())
        all.emplace_back(make(each)).is_implicit =
            each.text("name").starts_with("amq.") || member_of(each, "durable") == Json(false);
    return all;
  }

  void check(const Outlook&, Resource& wanted, const Resource* live) const override { check_unchanged(wanted, live); }

  void put(Target& target, Change& change) const override {
    target.admin().ask("PUT", path_in_vhost("/api/exchanges", change.resource),
                       request_body(change.resource, {"type", "durable", "auto_delete", "internal", "arguments"}));
  }

  void remove(Target& target, const Resource& live) const override {
    target.admin().ask("DELETE", path_in_vhost("/api/exchanges", live));
  }

 private:
  void validate(Resource& exchange, const ReadReference&) const override {
    check_amqp_name(exchange, "name");
    const std::string exchange_name = exchange.text("name"), type = exchange.text("type");
    if (exchange_name.starts_with("amq.")) throw Invalid{"name", "names that begin with amq. are reserved"};
    const auto known = amqp::exchange_type(type);
    if (!known) throw Invalid{"type", "unknown exchange type '" + type + "'"};
    exchange.set("type", amqp::name_of(*known));
    const Bytes arguments = encoded_table(exchange.get("arguments"), "arguments");
    amqp::ExchangeDeclaration declaration;
    declaration.name = exchange_name;
    declaration.type = type;
    declaration.arguments = amqp::Table(arguments.view());
    if (const auto refused = amqp::Vhost(exchange.text("vhost"), 0).declare_exchange(declaration))
      throw Invalid{"arguments", refused->text};
  }
};

class QueueKind final : public Kind {
 public:
  QueueKind()
      : Kind("queue", "queues", {"vhost", "name"},
             {name_field(),
              vhost_field(),
              {"type", FieldType::text},
              {"durable", FieldType::boolean, true},
              {"auto_delete", FieldType::boolean, false},
              arguments_field()}) {}

  std::vector<std::string> needs(const Resource& queue) const override { return {id_of_vhost(queue)}; }
  std::string deletion_by(const Outlook&, const Change& change, std::span<const Change>) const override {
    return change.action == Change::Action::remove ? "its messages are deleted with it" : "";
  }

  std::vector<Resource> list(Target& target) const override {
    std::vector<Resource> all;
    for (const Json& each : target.admin().ask_all("/api/v1/queues", "queues")) {
      Resource& queue = all.emplace_back(make(each));
      queue.set("arguments", with_member(queue.get("arguments"), "x-queue-type", {}));
      queue.is_implicit = member_of(each, "exclusive") == Json(true) || queue.get("durable") == Json(false) ||
                          queue.text("name").starts_with("amq.");
      queue.is_empty = to_json(member_of(each, "messages")) == "0";
    }
    return all;
  }

  void check(const Outlook& outlook, Resource& wanted, const Resource* live) const override {
    if (!wanted.spec.find("type"))
      wanted.set("type", live ? live->get("type") : outlook.find(id_of_vhost(wanted))->get("default_queue_type"));
    check_unchanged(wanted, live);
    if (const auto rules = amqp::check_queue(definition_of(wanted), "queue '" + wanted.text("name") + "'", false);
        !rules)
      throw Invalid{"arguments", rules.error().text};
  }

  void put(Target& target, Change& change) const override {
    const Resource& queue = change.resource;
    target.admin().ask(
        "PUT", path_in_vhost("/api/queues", queue),
        with_member(request_body(queue, {"durable", "auto_delete"}), "arguments", arguments_with_type(queue)));
  }

  void remove(Target& target, const Resource& live) const override {
    target.admin().ask("DELETE", path_in_vhost("/api/queues", live));
  }

 private:
  void validate(Resource& queue, const ReadReference&) const override {
    check_amqp_name(queue, "name");
    if (queue.text("name").starts_with("amq.")) throw Invalid{"name", "names that begin with amq. are reserved"};
    if (queue.get("arguments").find("x-queue-type")) throw Invalid{"arguments.x-queue-type", "use the field 'type'"};
    if (queue.spec.find("type") && !amqp::queue_type(queue.text("type")))
      throw Invalid{"type", "expected classic, quorum or stream"};
  }
};

class BindingKind final : public Kind {
 public:
  BindingKind()
      : Kind("binding", "bindings", {"vhost", "source", "destination_type", "destination", "routing_key", "arguments"},
             {{"source", FieldType::text, {}, true},
              {"destination", FieldType::text, {}, true},
              {"destination_type", FieldType::text, "queue"},
              vhost_field(),
              {"routing_key", FieldType::text, ""},
              arguments_field()}) {}

  std::vector<std::string> needs(const Resource& binding) const override {
    std::vector<std::string> ids{id_of_vhost(binding)};
    // A virtual host that is still to be created has its built-in exchanges from the start.
    const std::set<std::string> built_in{"amq.direct", "amq.fanout", "amq.topic", "amq.headers", "amq.match"};
    if (!built_in.contains(binding.text("source"))) ids.push_back(id_of_source(binding));
    if (!built_in.contains(binding.text("destination"))) ids.push_back(id_of_destination(binding));
    return ids;
  }
  std::string deletion_by(const Outlook& outlook, const Change& change,
                          std::span<const Change> earlier) const override {
    return deletion_of_route(outlook, change, id_of_source(change.resource), earlier);
  }

  std::vector<Resource> list(Target& target) const override {
    std::vector<Resource> all;
    for (const Json& each : ask_array(target, "/api/bindings")) {
      if (each.text("source").empty()) continue;
      Resource& binding = all.emplace_back(make(each));
      binding.instance = each.text("properties_key");
      for (const std::string& id : {id_of_source(binding), id_of_destination(binding)}) {
        const Resource* end = target.find(id);
        const bool is_built_in = end && end->kind == &exchange_kind() && end->text("name").starts_with("amq.");
        if (!end || (end->is_implicit && !is_built_in)) binding.is_implicit = true;
      }
    }
    return all;
  }

  void check(const Outlook& outlook, Resource& wanted, const Resource*) const override {
    const Resource* source = outlook.find(id_of_source(wanted));
    if (source && source->text("type") == "x-consistent-hash" &&
        parse_integer(wanted.text("routing_key")).value_or(0) < 1)
      throw Invalid{"routing_key", "a binding of an x-consistent-hash exchange has its weight as the key"};
  }

  void put(Target& target, Change& change) const override {
    target.admin().ask("POST", path_of(change.resource), request_body(change.resource, {"routing_key", "arguments"}));
  }

  void remove(Target& target, const Resource& live) const override {
    target.admin().ask("DELETE", path_of(live) + '/' + escape_path(live.instance));
  }

 private:
  void validate(Resource& binding, const ReadReference&) const override {
    check_amqp_name(binding, "routing_key");
    if (binding.text("destination_type") != "queue" && binding.text("destination_type") != "exchange")
      throw Invalid{"destination_type", "expected queue or exchange"};
    encoded_table(binding.get("arguments"), "arguments");
    const std::set<std::string> matches{"all", "any", "all-with-x", "any-with-x"};
    if (const Json& given = binding.get("arguments"); given.find("x-match") && !matches.contains(given.text("x-match")))
      throw Invalid{"arguments.x-match", "expected all, any, all-with-x or any-with-x"};
  }

  static std::string id_of_source(const Resource& binding) {
    return id_of("exchange", {binding.get("vhost"), binding.get("source")});
  }
  static std::string id_of_destination(const Resource& binding) {
    return id_of(binding.text("destination_type"), {binding.get("vhost"), binding.get("destination")});
  }
  static std::string path_of(const Resource& binding) {
    return "/api/bindings/" + escape_path(binding.text("vhost")) + "/e/" + escape_path(binding.text("source")) +
           (binding.text("destination_type") == "queue" ? "/q/" : "/e/") + escape_path(binding.text("destination"));
  }
};

class PolicyKind final : public Kind {
 public:
  PolicyKind()
      : Kind("policy", "policies", {"vhost", "name", "type"},
             {name_field(),
              vhost_field(),
              {"type", FieldType::text, "regular"},
              {"pattern", FieldType::text, ""},
              {"apply_to", FieldType::text, "all"},
              {"priority", FieldType::integer, 0},
              {"definition", FieldType::mapping, {}, true}}) {}

  std::vector<std::string> needs(const Resource& policy) const override { return {id_of_vhost(policy)}; }
  std::string deletion_by(const Outlook& outlook, const Change& change,
                          std::span<const Change> earlier) const override {
    return deletion_by_policy_change(outlook, change, earlier);
  }

  std::vector<Resource> list(Target& target) const override {
    std::vector<Resource> all;
    for (const char* type : {"regular", "operator"})
      for (const Json& each : ask_array(target, list_of(type)))
        all.push_back(make(with_member(with_member(each, "apply_to", each.text("apply-to")), "type", type)));
    return all;
  }

  void put(Target& target, Change& change) const override {
    const Resource& policy = change.resource;
    target.admin().ask(
        "PUT", path_in_vhost(list_of(policy.text("type")), policy),
        with_member(request_body(policy, {"pattern", "priority", "definition"}), "apply-to", policy.get("apply_to")));
  }

  void remove(Target& target, const Resource& live) const override {
    target.admin().ask("DELETE", path_in_vhost(list_of(live.text("type")), live));
  }

 private:
  void validate(Resource& policy, const ReadReference&) const override {
    if (policy.text("type") != "regular" && policy.text("type") != "operator")
      throw Invalid{"type", "expected regular or operator"};
    policy_of(policy);
  }

  static std::string list_of(const std::string& type) {
    return type == "operator" ? "/api/operator-policies" : "/api/policies";
  }
};

}  // namespace

std::shared_ptr<const amqp::Policy> policy_of(const Resource& policy) {
  const auto applies_to = amqp::policy_target(policy.text("apply_to"));
  if (!applies_to)
    throw Invalid{"apply_to", "expected all, queues, exchanges, classic_queues, quorum_queues or streams"};
  const auto made =
      amqp::Policy::make({policy.text("vhost"), policy.text("name"), policy.text("pattern"), *applies_to,
                          static_cast<std::int32_t>(number_of(policy.spec, "priority")),
                          encoded_table(policy.get("definition"), "definition"), policy.text("type") == "operator"});
  if (!made) throw Invalid{"", made.error()};
  return *made;
}

amqp::QueueDefinition definition_of(const Resource& queue) {
  return {queue.get("durable") == Json(true), false, queue.get("auto_delete") == Json(true),
          encoded_table(arguments_with_type(queue), "arguments")};
}

const Kind& vhost_kind() {
  static const VhostKind kind;
  return kind;
}

const Kind& exchange_kind() {
  static const ExchangeKind kind;
  return kind;
}

const Kind& queue_kind() {
  static const QueueKind kind;
  return kind;
}

const Kind& binding_kind() {
  static const BindingKind kind;
  return kind;
}

const Kind& policy_kind() {
  static const PolicyKind kind;
  return kind;
}

}  // namespace braid::cli::declarative
