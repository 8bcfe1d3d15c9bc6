// Braid, Apache-2.0.
#include "apps/braid/kubernetes/api.hpp"

#include <algorithm>

#include "apps/braid/call.hpp"
#include "security/crypto.hpp"

namespace braid::cli::kubernetes {
namespace {

constexpr int kApiTimeoutSeconds = 20;
constexpr std::size_t kMaxObjectDepth = 128;
constexpr const char* kJsonType = "application/json";

std::string service_account_file(const std::string& name) {
  return "/var/run/secrets/kubernetes.io/serviceaccount/" + name;
}

std::string read_service_account(const std::string& name) {
  const std::string text = read_text(service_account_file(name));
  return text.substr(0, text.find('\n'));
}

Place place_of_api_server() {
  const std::string host = from_environment("KUBERNETES_SERVICE_HOST");
  if (host.empty()) fail("this command runs in a Kubernetes pod, but KUBERNETES_SERVICE_HOST is not set");
  Place place;
  place.broker = "https://" + (host.find(':') == std::string::npos ? host : '[' + host + ']') + ':' +
                 from_environment("KUBERNETES_SERVICE_PORT");
  place.ca = service_account_file("ca.crt");
  place.token = read_service_account("token");
  place.answer_timeout_s = kApiTimeoutSeconds;
  return place;
}

Json accepted_object(const AdminClient::Answer& answer) {
  auto body = parse_json(answer.body, kMaxObjectDepth);
  if (answer.status / 100 == 2 && body) return std::move(*body);
  const std::string message = body ? body->text("message") : body.error();
  fail("the Kubernetes API answered with status " + std::to_string(answer.status) + ": " + message);
}

Json with_type(const ObjectType& type, const Json& object) {
  Json::Object members = *object.get<Json::Object>();
  members.insert(members.begin(), {{"apiVersion", type.api_version}, {"kind", type.kind}});
  return members;
}

Json::Member precondition_on(const Json& object) {
  return {"preconditions", Json::Object{{"uid", field(object, "metadata.uid")}}};
}

}  // namespace

Api::Api() : client_(place_of_api_server()), namespace_(read_service_account("namespace")) {}

std::string Api::path_of(const ObjectType& type, const std::string& name) const {
  return (type.api_version == "v1" ? "/api/" : "/apis/") + std::string(type.api_version) + "/namespaces/" + namespace_ +
         '/' + std::string(type.plural) + (name.empty() ? "" : '/' + name);
}

Json::Array Api::list(const ObjectType& type, const std::string& label_selector) {
  const std::string path = with_query(path_of(type) + "?limit=250", "labelSelector", label_selector);
  Json::Array all;
  for (std::string next;;) {
    const Json page = accepted_object(client_.send("GET", with_query(path, "continue", next), {}, {}));
    all.insert(all.end(), page.items("items").begin(), page.items("items").end());
    if ((next = text_at(page, "metadata.continue")).empty()) return all;
  }
}

Json Api::get(const ObjectType& type, const std::string& name) {
  const AdminClient::Answer answer = client_.send("GET", path_of(type, escape_path(name)), {}, {});
  return answer.status == 404 ? Json() : accepted_object(answer);
}

Json Api::get_node(const std::string& name) {
  return accepted_object(client_.send("GET", "/api/v1/nodes/" + escape_path(name), {}, {}));
}

Json Api::create(const ObjectType& type, const Json& object) {
  return accepted_object(
      client_.send("POST", path_of(type) + "?fieldManager=braid-operator", with_type(type, object), kJsonType));
}

Json Api::apply(const ObjectType& type, const Json& object) {
  return accepted_object(
      client_.send("PATCH", path_of(type, escape_path(name_of(object))) + "?fieldManager=braid-operator&force=true",
                   with_type(type, object), "application/apply-patch+yaml"));
}

Json Api::patch(const ObjectType& type, const std::string& name, const Json& changes) {
  return accepted_object(client_.send("PATCH", path_of(type, name) + "?fieldManager=braid-operator", changes,
                                      "application/merge-patch+json"));
}

void Api::remove(const ObjectType& type, const Json& object, std::string_view propagation) {
  const Json options = Json::Object{precondition_on(object), {"propagationPolicy", propagation}};
  const AdminClient::Answer answer = client_.send("DELETE", path_of(type, name_of(object)), options, kJsonType);
  if (answer.status != 404 && answer.status != 409) accepted_object(answer);
}

bool Api::evict(const Json& pod) {
  const Json eviction = Json::Object{{"apiVersion", "policy/v1"},
                                     {"kind", "Eviction"},
                                     {"metadata", Json::Object{{"name", name_of(pod)}}},
                                     {"deleteOptions", Json::Object{precondition_on(pod)}}};
  const AdminClient::Answer answer =
      client_.send("POST", path_of(kPods, name_of(pod) + "/eviction"), eviction, kJsonType);
  if (answer.status == 429) return false;
  accepted_object(answer);
  return true;
}

const Json& field(const Json& object, std::string_view path) {
  const Json* found = &object;
  for (const std::string_view name : split(path, '.')) found = &member_of(*found, name);
  return *found;
}

std::string text_at(const Json& object, std::string_view path) {
  const auto* text = field(object, path).get<std::string>();
  return text ? *text : "";
}

std::string name_of(const Json& object) {
  return text_at(object, "metadata.name");
}

bool is_terminating(const Json& object) {
  return field(object, "metadata.deletionTimestamp") != Json();
}

const Json& condition_of(const Json& object, std::string_view type) {
  static const Json none;
  for (const Json& condition : field(object, "status").items("conditions"))
    if (condition.text("type") == type) return condition;
  return none;
}

Json owned_by(const Json& owner) {
  return Json::Array{Json::Object{{"apiVersion", owner.text("apiVersion")},
                                  {"kind", owner.text("kind")},
                                  {"name", name_of(owner)},
                                  {"uid", field(owner, "metadata.uid")},
                                  {"controller", true}}};
}

bool is_owned_by(const Json& object, const Json& owner) {
  return std::ranges::any_of(field(object, "metadata").items("ownerReferences"),
                             [&](const Json& each) { return each.text("uid") == text_at(owner, "metadata.uid"); });
}

std::string secret_value(const Json& secret, std::string_view key) {
  return security::from_base64(field(secret, "data").text(key)).value_or("");
}

}  // namespace braid::cli::kubernetes
