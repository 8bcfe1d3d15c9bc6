// Braid, Apache-2.0.
//
// `braid connect ...`: the calls of the extension `connect`, and their rows of the table. What needs no broker, the
// types and the check of a file, is done here.
#include <chrono>
#include <thread>

#include "apps/braid/commands.hpp"
#include "apps/braid/files.hpp"
#include "config/suggest.hpp"
#include "config/units.hpp"
#include "connect/runtime/plan.hpp"

namespace braid::cli {
namespace {

constexpr std::size_t most_connector_file_bytes = 128 << 10;
constexpr std::chrono::milliseconds follow_logs_every(500);

/// As a compiler would.
[[noreturn]] void fail_with_mistakes(Call& call, std::span<const connect::Mistake> mistakes) {
  for (const connect::Mistake& each : mistakes)
    print_table(call.err, {{call.operands[0] + ':' + std::to_string(each.line) + ':' + std::to_string(each.column) +
                            ": " + (each.option.empty() ? "" : each.option + ": ") + each.text}});
  fail(counted(std::ssize(mistakes), "error") + "; `braid connect plugins TYPE` lists the options");
}

Json ask_connect(Call& call, const std::string& method, const std::string& path, const Json& body = {}) {
  const AdminClient::Answer answer = call.admin().exchange(method, "/ext/connect/v1/" + path, body);
  const Json said = parse_json(answer.body).value_or({});
  if (answer.status == 200) return said;
  if (answer.status == 404 && said.text("code") == "not_found")
    fail("connectors are disabled by the setting extensions.connect.enabled");
  std::vector<connect::Mistake> mistakes;
  for (const Json& each : said.items("mistakes"))
    mistakes.push_back({each.text("option"), each.text("text"), static_cast<int>(number_of(each, "line")),
                        static_cast<int>(number_of(each, "column"))});
  if (!mistakes.empty()) fail_with_mistakes(call, mistakes);
  fail_refused(answer);
}

std::string connector_path(const Call& call, const std::string& rest = {}) {
  return "connectors/" + escape_path(call.operands[0]) + rest;
}

Json connector_file(const Call& call) {
  return Json::Object{{"text", read_text(call.operands[0], most_connector_file_bytes)}};
}

void say_result(Call& call, const Json& answer) {
  call.say(answer, call.operands[0] + " is " + answer.text("result"));
}

void connect_plugins(Call& call) {
  Json::Array all;
  std::vector<std::string_view> names;
  for (const connect::Preset& each : connect::presets()) {
    all.push_back(connect::preset_json(each, false));
    names.push_back(each.name);
  }
  if (call.operands.empty()) return call.show_list(all, {"type", "direction", "family", "tried", "about"});
  const connect::Preset* const preset = connect::find_preset(call.operands[0]);
  if (const std::string near(nearest_name(call.operands[0], names)); !preset)
    fail("there is no type '" + call.operands[0] + (near.empty() ? "'" : "'; did you mean '" + near + "'?"),
         exit_code::not_found);
  const Json it = connect::preset_json(*preset, true);
  call.show_list(it, it.items("options"), {"option", "kind", "REQUIRED=needed", "DEFAULT=usual", "about"});
}

void warn_of_problems(Call& call, std::span<const Json> connectors) {
  for (const Json& each : connectors)
    if (each.find("problem"))
      print_table(call.err, {{"warning: " + each.text("name") + " cannot start: " + each.text("problem")}});
}

/// What the broker says about its secrets, folders and libraries. Null if it cannot be asked.
Json check_at_broker(Call& call, const std::string& file) try {
  const AdminClient::Answer answer =
      call.admin().exchange("POST", "/ext/connect/v1/validate", Json::Object{{"text", file}});
  return answer.status == 200 ? parse_json(answer.body).value_or({}) : Json();
} catch (const Failure&) {
  if (call.has("broker")) throw;
  return {};
}

void connect_validate(Call& call) {
  call.take_file_operand();
  const std::string file = read_text(call.operands[0], most_connector_file_bytes);
  const auto plans = connect::read_plans(file);
  if (!plans) fail_with_mistakes(call, plans.error());
  const Json checked = call.has("offline") ? Json() : check_at_broker(call, file);
  Json::Array all(checked.items("connectors").begin(), checked.items("connectors").end());
  if (all.empty())
    for (const connect::PlanRef& each : *plans) all.push_back(Json::Object{{"name", each->name}, {"result", "valid"}});
  call.show_list(all, {"name", "result"});
  warn_of_problems(call, all);
}

void connect_probe(Call& call) {
  const std::string& said = call.operands[0];
  const Json answer = said == "-" || exists(said) ? ask_connect(call, "POST", "probe", connector_file(call))
                                                  : ask_connect(call, "POST", connector_path(call, "/probe"));
  Json::Array all;
  for (const Json& each : answer.items("connectors")) {
    if (!each.text("error").empty()) call.exit_code = exit_code::error;
    for (const Json& note : each.items("notes"))
      print_table(call.err, {{"warning: " + each.text("name") + ": " + text_of(note)}});
    all.push_back(Json::Object{{"name", each.text("name")},
                               {"result", each.text("error").empty() ? "reached" : "failed"},
                               {"error", each.text("error")}});
  }
  call.show_list(all, {"name", "result", "error"});
}

void connect_apply(Call& call) {
  call.take_file_operand();
  const Json answer = ask_connect(call, "POST", call.has("new") ? "apply?new=true" : "apply", connector_file(call));
  call.show_list(answer, answer.items("connectors"), {"name", "result"});
  warn_of_problems(call, answer.items("connectors"));
}

void connect_list(Call& call) {
  const Json answer = ask_connect(call, "GET", "connectors");
  call.show_list(answer, answer.items("connectors"),
                 {"name", "type", "state", "lag", "messages", "dead_letters", "error"});
}

void connect_describe(Call& call) {
  const Json it = ask_connect(call, "GET", connector_path(call));
  call.show(it, [&] {
    print_members(call.out, it,
                  {"name", "type", "direction", "state", "error", "notes", "node", "lag", "messages", "filtered",
                   "dead_letters", "failures", "missed", "gaps", "ignored_fields", "overflow_fields"});
    Json::Array settings;
    for (const auto& [name, value] : connect::settings_from(member_of(it, "settings")).value_or(connect::Settings()))
      settings.push_back(Json::Object{{"option", name}, {"value", value}});
    print_section(call.out, settings, {"option", "value"});
    print_section(call.out, it.items("tasks"), {"task", "state", "error"});
    print_section(call.out, it.items("positions"),
                  it.text("direction") == "sink" ? Columns{"topic", "partition", "position", "end", "lag"}
                                                 : Columns{"task", "position"});
  });
}

/// The command's verb is the call's.
void connect_order(Call& call) {
  say_result(call, ask_connect(call, "POST", connector_path(call, '/' + std::string(call.command.verb()))));
}

void connect_reset(Call& call) {
  if (call.has("to") == call.has("position")) fail_usage("expected either --to or, for a source, --position");
  const std::string to = call.text("to");
  const auto ago_ms = to.starts_with('-') ? parse_duration_ms(to.substr(1)) : std::nullopt;
  Json::Object where{{"topic", call.text("topic")}, {"position", call.text("position")}};
  if (ago_ms || parse_moment_ms(to))
    where.emplace_back("time", ago_ms ? format_moment(wall_clock_ms() - *ago_ms) : to);
  else if (const auto offset = parse_integer(to))
    where.emplace_back("offset", *offset);
  else
    where.emplace_back("to", to);
  for (const char* option : {"partition", "task"})
    if (call.has(option)) where.emplace_back(option, call.number(option, 0, 0));
  call.confirm("Move the position of " + call.operands[0] + "? Messages will be repeated or skipped.");
  say_result(call, ask_connect(call, "POST", connector_path(call, "/reset"), where));
}

void connect_logs(Call& call) {
  for (std::int64_t last = 0;; std::this_thread::sleep_for(follow_logs_every)) {
    const Json answer = ask_connect(call, "GET", connector_path(call, "/logs?after=" + std::to_string(last)));
    const auto lines = answer.items("lines");
    if (!lines.empty() || !call.has("follow"))
      call.show(answer, [&] { print_items(call.out, lines, {"time", "level", "text"}, false); });
    if (!call.has("follow")) return;
    if (!lines.empty()) last = number_of(lines.back(), "number");
    call.out.flush();
  }
}

std::string topic_of_dead_letters(Call& call) {
  return ask_connect(call, "GET", connector_path(call)).text("dead_letter_topic");
}

/// Empty when it has never had one.
std::string path_of_dead_letters(Call& call, const std::string& topic) {
  const std::string path = "/api/v1/topics/" + escape_path(topic);
  return call.admin().exchange("GET", path).status == 404 ? "" : path;
}

void connect_letters(Call& call) {
  const std::string path = path_of_dead_letters(call, topic_of_dead_letters(call)),
                    limit = std::to_string(call.number("count", 100, 1, 1000));
  const Json page = path.empty() ? Json() : call.ask("GET", path + "/messages?from=start&limit=" + limit);
  Json::Array letters;
  for (const Json& each : page.items("messages")) {
    std::map<std::string, std::string> headers;
    for (const Json& header : each.items("headers")) headers[header.text("name")] = header.text("value");
    letters.push_back(Json::Object{{"topic", headers["dead-topic"]},
                                   {"partition", parse_integer(headers["dead-partition"]).value_or(-1)},
                                   {"offset", parse_integer(headers["dead-offset"]).value_or(-1)},
                                   {"reason", headers["dead-reason"]},
                                   {"key", member_of(each, "key")},
                                   {"value", member_of(each, "value")}});
  }
  call.show_list(letters, {"topic", "partition", "offset", "reason", "key", "value"});
}

void connect_discard(Call& call) {
  const std::string topic = topic_of_dead_letters(call), path = path_of_dead_letters(call, topic);
  const Json all = ask_connect(call, "GET", "connectors");
  for (const Json& each : all.items("connectors"))
    if (!path.empty() && each.text("dead_letter_topic") == topic && each.text("name") != call.operands[0])
      fail(topic + " also holds the dead letters of " + each.text("name") + "; `braid topic trim " + topic +
           " --before end` deletes all");
  const Json replaying = member_of(ask_connect(call, "GET", connector_path(call)), "replaying");
  if (const auto* left = replaying.get<std::int64_t>(); left && *left > 0)
    fail("some of them are still being replayed: try again later; `braid topic trim " + topic +
         " --before end` deletes them too");
  call.confirm("Delete all records in the dead-letter topic of " + call.operands[0] + "?");
  const Json answer = path.empty() ? Json::Object{} : call.ask("POST", path + "/trim", Json::Object{{"before", "end"}});
  call.say(answer, "the dead letters of " + call.operands[0] + " are deleted");
}

void connect_delete(Call& call) {
  call.confirm("Delete the connector " + call.operands[0] + " and its positions?");
  say_result(call, ask_connect(call, "DELETE", connector_path(call)));
}

void connect_reference(Call& call) {
  call.out << connect::reference_of_presets();
}

}  // namespace

std::vector<Command> connect_commands(const Options& asking, const Options& listing, const Options& destroying) {
  const auto beside = [](const Options& shared, Options own) {
    return own.insert(own.end(), shared.begin(), shared.end()), own;
  };
  const Option file{"-f, --file FILE", "The file, in place of the operand; - is standard input"};
  Options printing;
  for (const Option& each : listing)
    if (each.name == "output" || each.name == "no-headers") printing.push_back(each);
  return {
      {"connect plugins", "[TYPE]", connect_plugins, "List the connector types, or the options of one type",
       "braid connect plugins\n"
       "braid connect plugins postgresql",
       printing},
      {"connect validate", "[FILE]", connect_validate,
       "Validate a connector file\n"
       "If a broker answers, it also warns of a missing secret, folder or library. The target is not contacted.",
       "braid connect validate archive.yaml", beside(listing, {file, {"--offline", "Do not contact a broker"}})},
      {"connect probe", "WHAT", connect_probe,
       "Test the connection and authentication to the remote system, without changing anything\n"
       "WHAT is a file, or the name of an existing connector. The exit code is 1 if the test fails.",
       "braid connect probe archive.yaml", listing},
      {"connect apply", "[FILE]", connect_apply,
       "Create or update the connectors in a file\n"
       "An existing connector keeps its positions. One that cannot start is stored, and reported in a warning.",
       "braid connect apply -f archive.yaml",
       beside(listing, {file, {"--new", "Fail for each connector that exists, and leave it as it is"}})},
      {"connect list", "", connect_list, "List the connectors, with their state and lag", "braid connect list",
       listing},
      {"connect describe", "CONNECTOR", connect_describe, "Show a connector's settings, tasks and positions",
       "braid connect describe archive", asking},
      {"connect pause", "CONNECTOR", connect_order, "Stop a connector's tasks; new messages wait",
       "braid connect pause archive", asking},
      {"connect reset", "CONNECTOR", connect_reset, "Move a connector's positions",
       "braid connect reset archive --to earliest --yes\n"
       "braid connect reset archive --to -1h --topic sensors --partition 0 --yes",
       beside(destroying,
              {{"--to WHERE", "earliest, latest, an offset, -1h, or 2031-05-01T12:00:00Z; for a source only earliest"},
               {"--topic TOPIC", "Only this topic"},
               {"-p, --partition N", "Only this partition"},
               {"--position TEXT", "For a source: a position from `braid connect describe`"},
               {"--task N", "For a source: the task whose position to move"}})},
      {"connect resume", "CONNECTOR", connect_order, "Resume a connector from its positions",
       "braid connect resume archive", asking},
      {"connect continue", "CONNECTOR", connect_order,
       "Let a connector go on that holds before a run of refused messages\n"
       "The refused messages of its backlog become dead letters.",
       "braid connect continue archive", asking},
      {"connect restart", "CONNECTOR", connect_order, "Restart a connector's tasks, and reload its secrets",
       "braid connect restart archive", asking},
      {"connect logs", "CONNECTOR", connect_logs, "Show a connector's last 100 events", "braid connect logs archive",
       beside(asking, {{"-f, --follow", "Keep printing new events"}})},
      {"connect dead-letters", "CONNECTOR", connect_letters,
       "Show a connector's dead letters with their reasons, oldest first", "braid connect dead-letters archive",
       beside(listing, {{"-n, --count N", "Maximum number to show (default 100)"}})},
      {"connect replay", "CONNECTOR", connect_order,
       "Retry the dead letters that have not been replayed yet\n"
       "A message that fails again becomes a new dead letter.",
       "braid connect replay archive", asking},
      {"connect discard", "CONNECTOR", connect_discard, "Delete a connector's dead letters",
       "braid connect discard archive --yes", destroying},
      {"connect delete", "CONNECTOR", connect_delete, "Delete a connector and its positions, but not its topics",
       "braid connect delete archive --yes", destroying},
      {"connect reference", "", connect_reference, "Print the reference tables of all types and options",
       "braid connect reference"},
  };
}

}  // namespace braid::cli
