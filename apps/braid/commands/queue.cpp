// Braid, Apache-2.0.
//
// `braid queue ...`, `braid exchange ...` and `braid binding ...`.
#include <algorithm>

#include "apps/braid/commands.hpp"
#include "config/units.hpp"

namespace braid::cli {
namespace {

std::string in_vhost(const std::string& list, const Call& call) {
  return list + "/" + escape_path(call.text("vhost", "/")) + "/";
}
std::string path_of_queue(const Call& call) {
  return in_vhost("/api/queues", call) + escape_path(call.operands[0]);
}
std::string path_of_exchange(const Call& call) {
  return in_vhost("/api/exchanges", call) + escape_path(call.operands[0]);
}
std::string path_of_binding(const Call& call) {
  return in_vhost("/api/bindings", call) + "e/" + escape_path(call.operands[0]) +
         (call.has("to-exchange") ? "/e/" : "/q/") + escape_path(call.operands[1]);
}

/// Narrowed by those of the options that the command has.
Json::Array ask_amqp_list(Call& call, const std::string& list) {
  std::string path = "/api/v1/" + list;
  for (const char* option : {"vhost", "search", "source", "destination"})
    path = with_query(path, option, call.text(option));
  return call.ask_all(path, list);
}

}  // namespace

Json::Object amqp_arguments(const Call& call, std::string_view option) {
  constexpr std::string_view numbers[] = {"message-ttl",      "expires",           "max-length",
                                          "max-length-bytes", "delivery-limit",    "consumer-timeout",
                                          "max-priority",     "delayed-retry-min", "delayed-retry-max"};
  Json::Object arguments;
  for (const auto& [name, text] : call.pairs(option)) {
    const auto rule = std::string_view(name).substr(name.starts_with("x-") ? 2 : 0);
    // What is no number where one is due goes as it is: the broker says what is wrong with it.
    if (const auto number = parse_integer(text); number && std::count(std::begin(numbers), std::end(numbers), rule))
      arguments.emplace_back(name, *number);
    else
      arguments.emplace_back(name, name == "x-single-active-consumer" ? parse_json(text).value_or(text) : Json(text));
  }
  return arguments;
}

void queue_list(Call& call) {
  call.show_list(ask_amqp_list(call, "queues"), {"QUEUE=name", "vhost", "type", "READY=messages_ready",
                                                 "UNACKNOWLEDGED=messages_unacknowledged", "consumers"});
}

void queue_create(Call& call) {
  call.say(call.ask("PUT", path_of_queue(call),
                    Json::Object{{"durable", true}, {"arguments", amqp_arguments(call, "argument")}}),
           "created queue " + call.operands[0]);
}

void queue_describe(Call& call) {
  const Json queue = call.ask("GET", path_of_queue(call));
  call.show(queue, [&] {
    print_members(call.out, queue,
                  {"QUEUE=name", "vhost", "type", "durable", "auto_delete", "exclusive", "arguments", "policy",
                   "READY=messages_ready", "READY BYTES=message_bytes_ready", "UNACKNOWLEDGED=messages_unacknowledged",
                   "OLDEST (SECONDS)=head_message_age_seconds", "consumers", "shard"});
    print_section(call.out, queue.items("consumer_details"),
                  {"CONSUMER=consumer_tag", "PREFETCH=prefetch_count", "ack_required"});
  });
}

void queue_purge(Call& call) {
  call.confirm("Delete all messages that are ready in " + call.operands[0] + "?");
  call.say(call.ask("DELETE", path_of_queue(call) + "/contents"), "purged queue " + call.operands[0]);
}

void queue_redrive(Call& call) {
  const std::int64_t wanted = call.number("count", INT32_MAX, 1);
  std::int64_t moved = 0, skipped = 0;
  std::map<std::string, std::int64_t> targets;
  bool more = true;
  std::string until;  // Without it, each call would also take those that have died again since the last.
  while (more && moved < wanted) {
    Json::Object body{{"dry_run", call.has("dry-run")}};
    if (call.has("count")) body.emplace_back("limit", wanted - moved);
    if (!until.empty()) body.emplace_back("until", until);
    if (call.has("to")) body.emplace_back("to", call.text("to"));
    if (const auto ids = call.all("id"); !ids.empty()) body.emplace_back("ids", Json::Array(ids.begin(), ids.end()));
    const Json answer =
        call.ask("POST", in_vhost("/api/v1/queues", call) + escape_path(call.operands[0]) + "/redrive", body);
    moved += number_of(answer, "moved");
    skipped = number_of(answer, "skipped");
    if (const auto* to = member_of(answer, "to").get<Json::Object>())
      for (const auto& target : *to) targets[target.first] += number_of(member_of(answer, "to"), target.first);
    more = member_of(answer, "more") == Json(true);
    if (call.has("dry-run") || number_of(answer, "moved") == 0) break;
    until = answer.text("until");
  }
  const bool is_unfinished = more && moved < wanted;
  if (is_unfinished && !call.has("dry-run")) call.exit_code = exit_code::error;
  const Json to = Json::Object(targets.begin(), targets.end());
  call.say(Json::Object{{"moved", moved}, {"skipped", skipped}, {"to", to}, {"applied", !call.has("dry-run")}},
           (call.has("dry-run") ? "would move " : "moved ") + counted(moved, "message") +
               (moved > 0 ? ": " + text_of(to) : "") + (skipped > 0 ? "; " + std::to_string(skipped) + " stay" : "") +
               (is_unfinished ? "; timed out before the rest was examined" : ""));
}

void queue_delete(Call& call) {
  call.confirm("Delete the queue " + call.operands[0] + " and its messages?");
  call.say(call.ask("DELETE", with_query(path_of_queue(call), "if-empty", call.has("if-empty") ? "true" : "")),
           "deleted queue " + call.operands[0]);
}

void exchange_list(Call& call) {
  call.show_list(ask_amqp_list(call, "exchanges"),
                 {"EXCHANGE=name", "vhost", "type", "durable", "bindings", "arguments"});
}

void exchange_create(Call& call) {
  const Json::Object body{
      {"type", call.text("type", "direct")}, {"durable", true}, {"arguments", amqp_arguments(call, "argument")}};
  call.say(call.ask("PUT", path_of_exchange(call), body), "created exchange " + call.operands[0]);
}

void exchange_delete(Call& call) {
  call.confirm("Delete the exchange " + call.operands[0] + " and its bindings?");
  call.say(call.ask("DELETE", path_of_exchange(call)), "deleted exchange " + call.operands[0]);
}

void binding_list(Call& call) {
  call.show_list(ask_amqp_list(call, "bindings"),
                 {"source", "destination", "KIND=destination_type", "routing_key", "vhost", "arguments"});
}

void binding_create(Call& call) {
  const Json::Object body{{"routing_key", call.text("routing-key")}, {"arguments", amqp_arguments(call, "argument")}};
  call.say(call.ask("POST", path_of_binding(call), body), "bound " + call.operands[1] + " to " + call.operands[0]);
}

void binding_delete(Call& call) {
  std::string list = with_query("/api/v1/bindings", "vhost", call.text("vhost", "/"));
  list = with_query(with_query(list, "source", call.operands[0]), "destination", call.operands[1]);
  std::int64_t deleted = 0;
  for (const Json& binding : call.ask_all(list, "bindings")) {
    if (binding.text("routing_key") != call.text("routing-key")) continue;
    if ((binding.text("destination_type") == "exchange") != call.has("to-exchange")) continue;
    call.ask("DELETE", path_of_binding(call) + "/" + escape_path(binding.text("properties_key")));
    ++deleted;
  }
  if (deleted == 0) fail("there is no such binding", exit_code::not_found);
  call.say(Json::Object{{"deleted", deleted}}, "deleted " + counted(deleted, "binding"));
}

}  // namespace braid::cli
