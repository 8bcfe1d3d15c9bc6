// Braid, Apache-2.0.
//
// `braid client ...`, `braid session ...` and `braid trace ...`.
#include <ctime>

#include "apps/braid/commands.hpp"

namespace braid::cli {
namespace {

std::string path_of_clients(const Call& call) {
  return call.has("here") ? "/api/v1/nodes/self/clients" : "/api/v1/clients";
}

std::string path_of_session(const Call& call) {
  return with_query("/api/v1/sessions/" + escape_path(call.operands[0]), "tenant", call.text("tenant"));
}

/// "12:04:05.123  deliver      mqtt   pump-7  sensors/1"
std::string step_line(const Json& step) {
  const auto padded = [](std::string text, std::size_t width) {
    return text.append(width - std::min(width, text.size()) + 2, ' ');
  };
  const std::time_t seconds = number_of(step, "time") / 1000;
  std::tm local{};
  char clock[16] = {};
  std::strftime(clock, sizeof clock, "%T.", ::localtime_r(&seconds, &local));
  const std::string who = step.text("client_id").empty() ? step.text("peer") : step.text("client_id");
  std::string line = padded(clock + std::to_string(1000 + number_of(step, "time") % 1000).substr(1), 0) +
                     padded(step.text("step"), 11) + padded(text_of(member_of(step, "protocol")), 5) +
                     padded(who.empty() ? "-" : who, 21) + step.text("destination");
  for (const char* name : {"routing_key", "partition", "offset", "outcome"})
    if (step.find(name)) line.append("  ").append(name).append("=").append(text_of(step, name));
  return step.find("partition") ? line + "  messages=" + text_of(step, "messages") : line;
}

}  // namespace

void client_list(Call& call) {
  const std::string path = with_query(path_of_clients(call), "protocol", call.text("protocol"));
  const std::string found = with_query(path, "search", call.text("search"));
  Columns columns{"id", "protocol", "client_id", "user", "peer", "unsent_bytes"};
  if (call.has("slow")) columns.push_back("late_ms");
  call.show_list(call.ask_all(with_query(found, "slow", call.has("slow") ? "true" : ""), "clients"), columns);
}

void client_describe(Call& call) {
  const Json client = call.ask("GET", path_of_clients(call) + "/" + escape_path(call.operands[0]));
  call.show(client, [&] {
    print_members(call.out, client,
                  {"id", "protocol", "version", "software", "client_id", "user", "tenant", "peer", "encrypted",
                   "unsent_bytes", "waiting", "in_flight", "dropped", "vhost", "channels", "consumers", "reads"});
  });
}

void client_kick(Call& call) {
  call.say(call.ask("DELETE", path_of_clients(call) + "/" + escape_path(call.operands[0])),
           "kicked client " + call.operands[0]);
}

void session_list(Call& call) {
  call.show_list(call.ask_all(with_query("/api/v1/sessions", "search", call.text("search")), "sessions"),
                 {"client_id", "connected", "subscriptions", "waiting", "expiry_seconds", "tenant"});
}

void session_describe(Call& call) {
  const Json session = call.ask("GET", path_of_session(call));
  call.show(session, [&] {
    print_members(call.out, session,
                  {"client_id", "tenant", "connected", "client", "expiry_seconds", "waiting", "will", "shard"});
    print_section(call.out, session.items("filters"), {"filter", "qos"});
  });
}

void session_delete(Call& call) {
  call.confirm("Delete the session of " + call.operands[0] + " and what waits in it?");
  call.say(call.ask("DELETE", path_of_session(call)), "deleted the session of " + call.operands[0]);
}

void trace_message(Call& call) {
  std::string path = with_query("/api/v1/trace", call.has("exchange") ? "routing_key" : "name", call.operands[0]);
  if (call.has("exchange"))
    path = with_query(path, "exchange", call.text("exchange").empty() ? "amq.default" : call.text("exchange"));
  for (const char* option : {"vhost", "topic", "as", "payload"}) path = with_query(path, option, call.text(option));
  const Json answer = call.ask("GET", path);
  Json::Array receivers;
  for (const Json& step : answer.items("steps"))
    if (member_of(step, "gets") == Json(true)) receivers.push_back(step);
  if (call.form() == OutputForm::name) return call.show_list(receivers, {"name"});
  call.show_list(answer, answer.items("steps"), {"kind", "name", "gets", "why"});
  if (call.form() == OutputForm::table)
    call.out << "The message " << answer.text("name") << " would be " << answer.text("verdict") << ".\n";
}

void trace_start(Call& call) {
  const std::string path = with_query("/api/v1/trace/steps", "name", call.operands.empty() ? "" : call.operands[0]);
  std::int64_t left = call.number("count", INT64_MAX, 1, INT64_MAX);
  call.admin().follow(
      with_query(path, "client_id", call.text("client-id")), [&](std::string_view event, const Json& data) {
        if (event == "problem") fail(data.text("detail"));
        if (event == "ready") call.err << "waiting for messages" << std::endl;
        if (event == "dropped")
          call.err << counted(number_of(data, "messages"), "step") << " skipped: too many at once\n";
        if (event == "unanswered")
          for (const Json& node : data.items("nodes")) call.err << "node " << to_json(node) << " does not answer\n";
        if (!event.empty()) return true;
        if (call.form() == OutputForm::json)
          call.out << to_json(data) << '\n';
        else if (call.form() == OutputForm::yaml)
          call.out << "---\n" << to_yaml(data);
        else
          print_table(call.out, {{call.form() == OutputForm::name ? data.text("destination") : step_line(data)}});
        return call.out.flush() && --left > 0;
      });
}

}  // namespace braid::cli
