// Braid, Apache-2.0.
//
// `braid policy ...` and `braid vhost ...`, over the paths that RabbitMQ's management API has for them.
#include "apps/braid/commands.hpp"

namespace braid::cli {
namespace {

std::string path_of_policies(const Call& call) {
  return (call.has("operator") ? "/api/operator-policies/" : "/api/policies/") + escape_path(call.text("vhost", "/"));
}
std::string path_of_policy(const Call& call) {
  return path_of_policies(call) + "/" + escape_path(call.operands[0]);
}
std::string policy_named(const Call& call) {
  return (call.has("operator") ? "operator policy " : "policy ") + call.operands[0];
}

void show_array(Call& call, const Json& answer, const Columns& columns) {
  call.show_list(answer.get<Json::Array>() ? *answer.get<Json::Array>() : Json::Array(), columns);
}

}  // namespace

void policy_set(Call& call) {
  const Json::Object body{{"pattern", call.text("pattern")},
                          {"definition", amqp_arguments(call, "define")},
                          {"priority", call.number("priority", 0, INT32_MIN)},
                          {"apply-to", call.text("apply-to", "all")}};
  const auto answer =
      call.admin().exchange("PUT", path_of_policy(call), body, call.has("new") ? AdminClient::kNothingThere : "");
  if (answer.status >= 300) fail_refused(answer);
  call.say(parse_json(answer.body).value_or({}), "set " + policy_named(call));
}

void policy_list(Call& call) {
  show_array(call, call.ask("GET", path_of_policies(call)),
             {"POLICY=name", "pattern", "apply-to", "priority", "definition"});
}

void policy_delete(Call& call) {
  call.say(call.ask("DELETE", path_of_policy(call)), "deleted " + policy_named(call));
}

void vhost_create(Call& call) {
  const std::string& name = call.operands[0];
  const auto answer = call.admin().exchange("PUT", "/api/vhosts/" + escape_path(name), {}, AdminClient::kNothingThere);
  if (answer.status >= 300 && answer.status != 412) fail_refused(answer);
  call.say({}, answer.status == 412 ? "the vhost " + name + " exists already" : "created vhost " + name);
}

void vhost_list(Call& call) {
  show_array(call, call.ask("GET", "/api/vhosts"), {"VHOST=name"});
}

void vhost_delete(Call& call) {
  call.confirm("Delete the virtual host " + call.operands[0] + " and everything in it?");
  call.say(call.ask("DELETE", "/api/vhosts/" + escape_path(call.operands[0])), "deleted vhost " + call.operands[0]);
}

}  // namespace braid::cli
