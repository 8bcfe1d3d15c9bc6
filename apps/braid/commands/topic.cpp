// Braid, Apache-2.0.
//
// `braid topic ...` and `braid group ...`.
#include "apps/braid/commands.hpp"
#include "config/units.hpp"

namespace braid::cli {
namespace {

const std::string api_topics = "/api/v1/topics", api_groups = "/api/v1/groups";

std::string path_below(const std::string& list, const Call& call) {
  return list + "/" + escape_path(call.operands[0]);
}

Json::Object topic_changes(const Call& call) {
  Json::Object body, config;
  if (call.has("partitions")) body.emplace_back("partitions", call.number("partitions", 0, 1));
  for (const auto& [name, value] : call.pairs("config")) config.emplace_back(name, value);
  for (const std::string& name : call.all("reset")) config.emplace_back(name, Json());
  if (!config.empty()) body.emplace_back("config", std::move(config));
  return body;
}

/// Of a request that moves something to a place in some partitions.
Json::Object move_request(const Call& call, const char* position) {
  Json::Object body{{position, broker_position(call.text(position))}};
  Json::Array partitions;
  for (const std::string& text : call.all("partition")) partitions.push_back(whole_number("partition", text, 0));
  if (!partitions.empty()) body.emplace_back("partitions", std::move(partitions));
  return body;
}

/// If somebody is asked, the offsets that are moved are those that the question was about. `list` names them in an
/// answer.
Json move_after_preview(Call& call, const std::string& path, Json::Object body, std::string_view list,
                        const std::function<std::string(const Json&)>& question) {
  const bool asks = call.has_terminal() && !call.has("yes") && !call.has("dry-run");
  body.emplace_back("dry_run", asks || call.has("dry-run"));
  Json answer = call.ask("POST", path, body);
  if (!asks) return answer;
  call.confirm(question(answer));
  return call.ask("POST", path, Json::Object{{"offsets", member_of(answer, list)}});
}

void print_moves(Call& call, std::span<const Json> moves, const Columns& columns) {
  print_items(call.out, moves, columns);
  if (call.has("dry-run")) call.out << "nothing was changed\n";
}

const Columns partition_columns{"partition", "log_start", "end", "bytes", "shard", "leader", "replicas", "in_sync"};

}  // namespace

void topic_create(Call& call) {
  Json::Object body = topic_changes(call);
  body.emplace_back("name", call.operands[0]);
  const Json topic = call.ask("POST", api_topics, body);
  call.say(topic,
           "created topic " + topic.text("name") + " with " + counted(number_of(topic, "partitions"), "partition"));
}

void topic_alter(Call& call) {
  Json::Object body = topic_changes(call);
  if (body.empty()) fail_usage("expected --partitions, --config or --reset");
  body.emplace_back("dry_run", call.has("dry-run"));
  call.say(call.ask("PATCH", path_below(api_topics, call), body),
           (call.has("dry-run") ? "could change topic " : "changed topic ") + call.operands[0]);
}

void topic_list(Call& call) {
  // The forms for scripts list all topics, and have figures only on request.
  const bool is_table = call.form() == OutputForm::table;
  std::string path = with_query(api_topics, "search", call.text("search"));
  path = with_query(path, "figures", is_table || call.has("stats") ? "true" : "");
  Json::Array topics = call.ask_all(path, "topics");
  if (!is_table) return call.show_list(topics, {"TOPIC=name"});
  if (!call.has("all")) std::erase_if(topics, [](const Json& it) { return member_of(it, "internal") == Json(true); });
  for (Json& topic : topics) {
    Json::Object fields = *topic.get<Json::Object>();
    if (topic.find("bytes")) fields.emplace_back("size", rounded_size(number_of(topic, "bytes")));
    topic = std::move(fields);
  }
  call.show_list(topics, {"TOPIC=name", "partitions", "records", call.has("stats") ? "bytes" : "size", "config"});
}

void topic_describe(Call& call) {
  const Json answer = call.ask("GET", path_below(api_topics, call));
  call.show(answer, [&] {
    print_members(call.out, member_of(answer, "topic"), {"TOPIC=name", "id", "partitions", "internal"});
    print_section(call.out, answer.items("partitions"), partition_columns);
    std::vector<Row> settings{{"SETTING", "VALUE", ""}};
    if (const auto* all = member_of(answer, "settings").get<Json::Object>())
      for (const auto& [name, entry] : *all)
        if (const bool is_default = text_of(entry, "default") == "true"; !is_default || call.has("all"))
          settings.push_back({name, text_of(entry, "value"), is_default ? "default" : "set"});
    if (settings.size() == 1) settings = {{"All settings have their defaults, which --all shows."}};
    print_table(call.out << '\n', settings);
  });
}

void topic_partitions(Call& call) {
  const Json answer = call.ask("GET", path_below(api_topics, call));
  call.show_list(member_of(answer, "partitions"), answer.items("partitions"), partition_columns);
}

void topic_trim(Call& call) {
  const Json answer = move_after_preview(call, path_below(api_topics, call) + "/trim", move_request(call, "before"),
                                         "partitions", [&](const Json& preview) {
                                           return "Delete " + counted(number_of(preview, "records"), "record") +
                                                  " of " + call.operands[0] + "?";
                                         });
  call.show(answer, [&] { print_moves(call, answer.items("partitions"), {"partition", "from", "to"}); });
}

void topic_delete(Call& call) {
  call.confirm("Delete the topic " + call.operands[0] + " and everything in it?");
  call.say(call.ask("DELETE", path_below(api_topics, call)), "deleted topic " + call.operands[0]);
}

void group_list(Call& call) {
  const std::string path =
      with_query(with_query(api_groups, "search", call.text("search")), "topic", call.text("topic"));
  call.show_list(call.ask_all(path, "groups"),
                 {"GROUP=name", "kind", "state", "members", "lag", "lag_seconds", "topics"});
}

void group_describe(Call& call) {
  const Json answer = call.ask("GET", path_below(api_groups, call));
  call.show(answer, [&] {
    Json group = member_of(answer, "group");
    if (const auto* fields = group.get<Json::Object>(); fields && answer.find("shard")) {
      Json::Object with_shard = *fields;
      with_shard.emplace_back("shard", member_of(answer, "shard"));
      group = std::move(with_shard);
    }
    if (const std::int64_t commit_ms = number_of(group, "last_commit"); commit_ms > 0) {
      Json::Object with_time = *group.get<Json::Object>();
      with_time.emplace_back("committed_at", format_moment(commit_ms));
      group = std::move(with_time);
    }
    print_members(call.out, group, {"GROUP=name", "kind", "state", "lag", "lag_seconds", "committed_at", "shard"});
    print_section(call.out, answer.items("members"), {"MEMBER=id", "client_id", "host", "assigned"});
    print_section(call.out, answer.items("offsets"),
                  {"topic", "partition", "committed", "end", "lag", "lag_seconds", "member"});
  });
}

void group_seek(Call& call) {
  Json::Object body = move_request(call, "to");
  if (call.has("topic")) body.emplace_back("topic", call.text("topic"));
  const Json answer =
      move_after_preview(call, path_below(api_groups, call) + "/seek", body, "offsets", [&](const Json& preview) {
        print_items(call.err, preview.items("offsets"), {"topic", "partition", "from", "to", "lag"});
        return "Move the offsets of " + call.operands[0] + "?";
      });
  call.show(answer, [&] { print_moves(call, answer.items("offsets"), {"topic", "partition", "from", "to", "lag"}); });
}

void group_delete(Call& call) {
  call.confirm("Delete the group " + call.operands[0] + " and its offsets?");
  call.say(call.ask("DELETE", path_below(api_groups, call)), "deleted group " + call.operands[0]);
}

}  // namespace braid::cli
