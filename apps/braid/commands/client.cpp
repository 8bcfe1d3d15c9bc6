// Braid, Apache-2.0.
//
// `braid client ...`, `braid session ...` and `braid trace message`.
#include "apps/braid/commands.hpp"

namespace braid::cli {
namespace {

std::string path_of_session(const Call& call) {
  return with_query("/api/v1/sessions/" + escape_path(call.operands[0]), "tenant", call.text("tenant"));
}

}  // namespace

void client_list(Call& call) {
  const std::string path = with_query("/api/v1/clients", "protocol", call.text("protocol"));
  call.show_list(call.ask_all(with_query(path, "search", call.text("search")), "clients"),
                 {"id", "protocol", "client_id", "user", "peer", "unsent_bytes"});
}

void client_describe(Call& call) {
  const Json client = call.ask("GET", "/api/v1/clients/" + escape_path(call.operands[0]));
  call.show(client, [&] {
    print_members(call.out, client,
                  {"id", "protocol", "version", "software", "client_id", "user", "tenant", "peer", "encrypted",
                   "unsent_bytes", "waiting", "in_flight", "dropped", "vhost", "channels", "consumers", "reads"});
  });
}

void client_kick(Call& call) {
  call.say(call.ask("DELETE", "/api/v1/clients/" + escape_path(call.operands[0])), "kicked client " + call.operands[0]);
}

void session_list(Call& call) {
  call.show_list(call.ask_all(with_query("/api/v1/sessions", "search", call.text("search")), "sessions"),
                 {"client_id", "connected", "subscriptions", "waiting", "expiry_seconds", "tenant"});
}

void session_describe(Call& call) {
  const Json session = call.ask("GET", path_of_session(call));
  call.show(session, [&] {
    print_members(call.out, session,
                  {"client_id", "tenant", "connected", "client", "expiry_seconds", "waiting", "will"});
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
  const Json answer = call.ask("GET", with_query(path, "vhost", call.text("vhost")));
  Json::Array receivers;
  for (const Json& step : answer.items("steps"))
    if (member_of(step, "gets") == Json(true)) receivers.push_back(step);
  if (call.form() == OutputForm::name) return call.show_list(receivers, {"name"});
  call.show_list(answer, answer.items("steps"), {"kind", "name", "gets", "why"});
}

}  // namespace braid::cli
