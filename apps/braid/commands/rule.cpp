// Braid, Apache-2.0.
//
// `braid rule ...`: the calls of the extension `rules`, and their rows of the table.
#include <algorithm>

#include "apps/braid/commands.hpp"

namespace braid::cli {
namespace {

const std::string rules_api = "/ext/rules/v1/";

/// A text of several lines, without other control characters.
void print_lines(std::ostream& out, std::string_view text, std::string_view indent) {
  for (std::size_t at = 0, end = 0; at < text.size(); at = end + 1) {
    end = std::min(text.find('\n', at), text.size());
    print_table(out, {{std::string(indent).append(text.substr(at, end - at))}});
  }
}

/// `file` is what a mistake in the rules is said to be in.
Json ask_rules(Call& call, const std::string& method, const std::string& path, const Json& body = {},
               const std::string& file = {}) {
  const AdminClient::Answer answer = call.admin().exchange(method, rules_api + path, body);
  const Json said = parse_json(answer.body, 256).value_or({});
  if (answer.status == 200) return said;
  const std::string code = said.text("code"), detail = said.text("detail");
  if (answer.status == 404 && code == "not_found")
    fail("SQL rules are disabled by the setting extensions.rules.enabled");
  if (said.find("excerpt")) print_lines(call.err, said.text("excerpt"), "");
  if (code == "invalid_rule" && call.has("sql")) fail(detail.substr(detail.find(": ") + 2));  // its line is ours
  if (code == "invalid_rule" || code == "failed_test") fail((file.empty() ? "" : file + ", ") + detail);
  fail_refused(answer);
}

std::string rule_path(const Call& call) {
  return "rules/" + escape_path(call.operands[0]);
}

Json message_of_options(const Call& call, const std::string& topic) {
  Json::Object fields{{"topic", topic}}, headers;
  if (call.has("payload")) fields.emplace_back("payload", call.text("payload"));
  for (const auto& [name, value] : call.pairs("header")) headers.emplace_back(name, value);
  fields.emplace_back("headers", std::move(headers));
  for (const auto& [name, value] : call.pairs("field")) {
    const bool is_text = name != "qos" && name != "retain" && name != "timestamp" && name != "node";
    fields.emplace_back(name, is_text ? Json(value) : parse_json(value).value_or(value));
  }
  return fields;
}

void print_trial(std::ostream& out, const Json& result) {
  print_table(out, {{result.text("rule") + ": " + result.text("outcome") + "; " + result.text("why")}});
  for (const Json& reason : result.items("reasons")) {
    if (number_of(reason, "item") > 0)
      print_lines(out, "item " + text_of(reason, "item") + ": " + reason.text("values"), "  ");
    print_lines(out, reason.text("excerpt"), "    ");
  }
  for (const Json& row : result.items("rows")) print_lines(out, to_json(row), "  row     ");
  for (const Json& action : result.items("actions")) print_lines(out, to_json(action), "  action  ");
}

void rule_list(Call& call) {
  Json::Array all;
  for (std::string after;;) {
    const Json page =
        ask_rules(call, "GET", with_query(with_query("rules", "after", after), "search", call.text("search")));
    all.insert(all.end(), page.items("rules").begin(), page.items("rules").end());
    if ((after = page.text("next")).empty()) break;
  }
  call.show_list(all, {"RULE=name", "state", "from", "passed", "failed", "sent", "tenant"});
}

void rule_show(Call& call) {
  const Json rule = ask_rules(call, "GET", rule_path(call));
  call.show(rule, [&] {
    print_members(call.out, rule, {"state", "passed", "failed", "sent", "not_json", "last_failure"});
    print_lines(call.out << '\n', rule.text("text"), "");
  });
}

void rule_apply(Call& call) {
  call.take_file_operand();
  const Json answer = ask_rules(call, "POST", call.has("new") ? "apply?new=true" : "apply",
                                Json::Object{{"text", read_text(call.operands[0])}}, call.operands[0]);
  call.show_list(answer, answer.items("rules"), {"RULE=name", "change"});
}

void rule_change(Call& call) {
  const std::string verb(call.command.verb()), &name = call.operands[0];
  if (verb == "delete") call.confirm("Delete the rule " + name + "?");
  const Json answer = verb == "delete" ? ask_rules(call, "DELETE", rule_path(call))
                                       : ask_rules(call, "POST", rule_path(call) + "/" + verb);
  call.say(answer, verb + "d the rule " + name);
}

void rule_test(Call& call) {
  if (call.operands.size() + call.options.count("rule") + call.options.count("sql") != 1)
    fail_usage("expected one of FILE, --rule and --sql");
  if (!call.has("topic") && (call.has("payload") || call.has("header") || call.has("field") || call.has("sql")))
    fail_usage("a message requires --topic");
  Json::Object body;
  if (call.has("rule")) body.emplace_back("name", call.text("rule"));
  if (!call.operands.empty()) body.emplace_back("text", read_text(call.operands[0]));
  if (call.has("sql")) {
    std::string text = "name: sql\nsql: |-\n  ";
    for (const char each : call.text("sql")) text += each == '\n' ? "\n  " : std::string(1, each);
    body.emplace_back("text", text + "\n");
  }
  if (call.has("topic")) body.emplace_back("message", message_of_options(call, call.text("topic")));
  const Json answer = ask_rules(call, "POST", "test", body, call.operands.empty() ? "" : call.operands[0]);
  if (!call.has("topic") && answer.items("tests").empty())
    fail("the file has no 'tests'; give a message with --topic and --payload");
  for (const Json& each : answer.items(call.has("topic") ? "results" : "tests"))
    if (each.text("outcome") == "failed" || member_of(each, "passed") == Json(false)) call.exit_code = exit_code::error;
  if (!call.has("topic")) return call.show_list(answer, answer.items("tests"), {"rule", "line", "passed", "why"});
  if (call.form() == OutputForm::name) return call.show_list(answer, answer.items("results"), {"rule"});
  call.show(answer, [&] {
    for (const Json& each : answer.items("results")) print_trial(call.out, each);
  });
}

void rule_explain(Call& call) {
  const Json body =
      Json::Object{{"message", message_of_options(call, call.operands[0])}, {"tenant", call.text("tenant")}};
  const Json answer = ask_rules(call, "POST", "explain", body);
  call.show_list(answer, answer.items("rules"), {"rule", "gets", "why"});
}

}  // namespace

std::vector<Command> rule_commands(const Options& asking, const Options& listing, const Options& destroying) {
  const auto beside = [](const Options& shared, Options own) {
    return own.insert(own.end(), shared.begin(), shared.end()), own;
  };
  const Options of_message = beside(
      listing, {{"--payload TEXT", "The message's payload"},
                {"-H, --header NAME=VALUE...", "A header of the message"},
                {"--field NAME=VALUE...", "Another field of the message, such as clientid, qos, exchange or queue"}});
  return {
      {"rule apply", "[FILE]", rule_apply,
       "Create or replace the rules in a file, if their tests pass\n"
       "All rules are applied, or none. The command waits until they are active. The broker needs the extension "
       "`rules`.",
       "braid rule apply -f hot.yaml",
       beside(listing, {{"-f, --file FILE", "The file, in place of the operand; - is standard input"},
                        {"--new", "Fail if one of the rules exists"}})},
      {"rule list", "", rule_list, "List the rules, with their statistics on this node", "braid rule list",
       beside(listing, {{"--search TEXT", "Only names that contain this text"}})},
      {"rule show", "RULE", rule_show, "Show a rule's definition, statistics and last failure", "braid rule show hot",
       asking},
      {"rule test", "[FILE]", rule_test,
       "Run the tests in a rule file, or try a rule on a message without sending anything\n"
       "The exit code is 1 if a test or the rule fails.",
       "braid rule test hot.yaml\n"
       "braid rule test --rule hot --topic sensors/7 --payload '{\"t\": 21}'\n"
       "braid rule test --sql 'SELECT upper(payload) AS loud FROM \"#\"' --topic a --payload hello",
       beside(of_message, {{"--rule RULE", "An existing rule, instead of a file"},
                           {"--sql TEXT", "A SQL statement, instead of a file"},
                           {"--topic NAME", "The message's MQTT topic, Braid topic or routing key"}})},
      {"rule explain", "NAME", rule_explain,
       "Show which rules a message would match, and the result of each\n"
       "NAME is an MQTT topic, a Braid topic or a routing key. Without --payload, only FROM is evaluated.",
       "braid rule explain sensors/7 --payload '{\"t\": 35}'",
       beside(of_message, {{"--tenant NAME", "The tenant of the publishing client"}})},
      {"rule disable", "RULE", rule_change, "Disable a rule", "braid rule disable hot", asking},
      {"rule enable", "RULE", rule_change, "Enable a disabled rule", "braid rule enable hot", asking},
      {"rule delete", "RULE", rule_change, "Delete a rule", "braid rule delete hot --yes", destroying},
  };
}

}  // namespace braid::cli
