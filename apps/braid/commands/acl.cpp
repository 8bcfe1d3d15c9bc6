// Braid, Apache-2.0.
//
// `braid acl ...`: the rules. The broker reads and checks them; here they are only words.
#include "apps/braid/commands.hpp"
#include "config/config_list.hpp"

namespace braid::cli {
namespace {

const std::string api_rules = "/api/v1/rules", api_mosquitto = "/api/v1/mosquitto";

/// With what rules and questions about them have in common.
Json rule_object(Json::Object object, const Call& call) {
  object.emplace_back("resource", call.operands.back());
  for (const char* name : {"from", "vhost", "exchange"})
    if (call.has(name)) object.emplace_back(name, call.text(name));
  if (call.has("client-id")) object.emplace_back("client_id", call.text("client-id"));
  return object;
}

}  // namespace

void acl_change(Call& call) {
  const bool removes = call.command.verb() == "remove";
  const std::string effect = removes ? call.operands[0] : std::string(call.command.verb());
  const std::string &who = call.operands[removes ? 1 : 0], &verbs = call.operands[removes ? 2 : 1];
  const std::string subject = who == "*" || who.find(':') != std::string::npos ? who : "user:" + who;
  Json::Array rules;
  for (const std::string& verb : split_config_list(verbs))
    rules.push_back(rule_object({{"effect", effect}, {"subject", subject}, {"verb", verb}}, call));
  call.say(call.ask("POST", api_rules, Json::Object{{removes ? "remove" : "add", rules}}),
           (removes ? "removed: " : "added: ") + effect + ' ' + subject + ' ' + verbs + ' ' + call.operands.back());
}

void acl_list(Call& call) {
  const Json answer =
      Json::Object{{"rules", call.ask_all(with_query(api_rules, "search", call.text("search")), "rules")}};
  call.show_list(answer, answer.items("rules"),
                 call.form() == OutputForm::name
                     ? Columns{"subject"}
                     : Columns{"effect", "subject", "OPERATION=verb", "resource", "vhost", "exchange", "from"});
}

void acl_test(Call& call) {
  const Json answer = call.ask("POST", api_rules + "/test",
                               rule_object({{"user", call.operands[0]}, {"verb", call.operands[1]}}, call));
  const bool allowed = member_of(answer, "allowed") == Json(true);
  call.say(answer, (allowed ? "allowed: " : "denied: ") + answer.text("why"));
  if (!allowed) call.exit_code = exit_code::error;
}

void warn_of_skipped_users(Call& call, const Json& answer) {
  for (const Json& name : answer.items("skipped"))
    print_table(call.err, {{"warning: skipped the user " + text_of(name) + ", who exists here and has a role"}});
}

void mosquitto_import(Call& call) {
  const std::string text = read_text(call.operands[0]);
  const Json answer =
      call.ask("POST", api_mosquitto, Json::Object{{call.command.noun() == "user" ? "passwords" : "acl", text}});
  warn_of_skipped_users(call, answer);
  call.say(answer, "took " + text_of(answer, "lines") + " lines");
}

void acl_export(Call& call) {
  const Json answer = call.ask("GET", api_mosquitto);
  call.show(answer, [&] { call.out << answer.text("acl"); });
}

}  // namespace braid::cli
