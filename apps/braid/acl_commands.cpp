// Braid, Apache-2.0.
//
// `braid acl ...`: the rules. The broker reads and checks them; here they are only words.
#include "apps/braid/ask.hpp"
#include "apps/braid/commands.hpp"
#include "apps/braid/exit_codes.hpp"
#include "apps/braid/output.hpp"
#include "config/config_list.hpp"
#include "model/utf8.hpp"

namespace braid {

namespace {

const std::string api_rules = "/api/v1/rules", api_mosquitto = "/api/v1/mosquitto";

/// With what rules and questions about them have in common.
Json rule_object(Json::Object object, const RuleArguments& rule) {
  for (const auto& [name, value] : {std::pair{"resource", &rule.resource},
                                    {"from", &rule.from},
                                    {"vhost", &rule.vhost},
                                    {"exchange", &rule.exchange},
                                    {"client_id", &rule.client_id}})
    if (!value->empty()) object.emplace_back(name, *value);
  return object;
}

}  // namespace

int acl_change(const Arguments& arguments, std::ostream& out, std::ostream& err) {
  const RuleArguments& rule = arguments.rule;
  const bool removes = arguments.command == Command::acl_remove;
  const std::string effect = removes ? rule.effect : arguments.command == Command::acl_allow ? "allow" : "deny";
  const std::string subject =
      rule.subject == "*" || rule.subject.find(':') != std::string::npos ? rule.subject : "user:" + rule.subject;
  Json::Array rules;
  for (const std::string& verb : split_config_list(rule.verbs))
    rules.push_back(rule_object({{"effect", effect}, {"subject", subject}, {"verb", verb}}, rule));
  return ask_and_print(arguments, "POST", api_rules, to_json(Json::Object{{removes ? "remove" : "add", rules}}), out,
                       err, [&](const Json&) {
                         out << (removes ? "removed: " : "added: ") << effect << ' ' << subject << ' ' << rule.verbs
                             << ' ' << rule.resource << '\n';
                       });
}

int acl_list(const Arguments& arguments, std::ostream& out, std::ostream& err) {
  return ask_and_print(arguments, "GET", api_rules, {}, out, err, [&](const Json& answer) {
    std::vector<Row> rows{{"EFFECT", "SUBJECT", "VERB", "RESOURCE", "VHOST", "EXCHANGE", "FROM"}};
    for (const Json& rule : answer.items("rules")) {
      Row& row = rows.emplace_back();
      for (const char* field : {"effect", "subject", "verb", "resource", "vhost", "exchange", "from"})
        row.push_back(rule.text(field));
    }
    print_table(out, rows);
  });
}

int acl_test(const Arguments& arguments, std::ostream& out, std::ostream& err) {
  const RuleArguments& rule = arguments.rule;
  const auto client = AdminClient::to(arguments.broker, arguments.tls);
  if (!client) return complain(err, client.error());
  const auto answer = client->request("POST", api_rules + "/test",
                                      to_json(rule_object({{"user", rule.subject}, {"verb", rule.verbs}}, rule)));
  if (!answer) return complain(err, answer.error());
  const bool allowed = text_of(*answer, "allowed") == "true";
  if (arguments.output == OutputForm::table)
    print_table(out, {{(allowed ? "allowed: " : "denied: ") + answer->text("why")}});
  else
    print_json(out, arguments.output, *answer);
  return allowed ? exit_code::ok : exit_code::error;
}

int mosquitto_import(const Arguments& arguments, std::ostream& out, std::ostream& err) {
  const auto text = read_input(arguments.file);
  if (!text) return complain(err, text.error());
  if (!is_mqtt_utf8(*text)) return complain(err, {exit_code::error, "'" + arguments.file + "' is no text in UTF-8"});
  const Json body = Json::Object{{arguments.command == Command::user_import ? "passwords" : "acl", *text}};
  return ask_and_print(arguments, "POST", api_mosquitto, to_json(body), out, err,
                       [&](const Json& answer) { out << "took " << text_of(answer, "lines") << " lines\n"; });
}

int acl_export(const Arguments& arguments, std::ostream& out, std::ostream& err) {
  return ask_and_print(arguments, "GET", api_mosquitto, {}, out, err,
                       [&](const Json& answer) { out << answer.text("acl"); });
}

}  // namespace braid
