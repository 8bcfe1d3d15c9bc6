// Braid, Apache-2.0.
//
// `braid cluster ...` and `braid node ...`.
#include "actors/node/broker.hpp"
#include "apps/braid/ask.hpp"
#include "apps/braid/commands.hpp"
#include "apps/braid/exit_codes.hpp"
#include "apps/braid/output.hpp"

namespace braid {
namespace {

std::string known_text(const Json& object, std::string_view name) {
  const std::string text = text_of(object, name);
  return text.empty() || text == "null" ? "-" : text;
}

void print_nodes(std::ostream& out, std::span<const Json> nodes) {
  std::vector<Row> rows{{"NODE", "ADDRESS", "ROLE", "STATE", "CATALOG", "SHARDS"}};
  for (const Json& node : nodes)
    rows.push_back({text_of(node, "id"), known_text(node, "address"), node.text("role"), node.text("state"),
                    known_text(node, "catalog_index"), text_of(node, "shards")});
  print_table(out, rows);
}

std::string node_path(const Arguments& arguments) {
  return "/api/v1/nodes/" + (arguments.cluster.node ? std::to_string(*arguments.cluster.node) : "self");
}

}  // namespace

int cluster_status(const Arguments& arguments, std::ostream& out, std::ostream& err) {
  return ask_and_print(arguments, "GET", "/api/v1/cluster", {}, out, err, [&](const Json& answer) {
    std::vector<Row> rows{{"cluster", known_text(answer, "cluster_id")},
                          {"state", answer.text("state")},
                          {"leader", known_text(answer, "leader")},
                          {"term", known_text(answer, "term")}};
    for (const Json& problem : answer.items("problems"))
      if (const auto* text = problem.get<std::string>()) rows.push_back({"problem", *text});
    print_table(out, rows);
    out << '\n';
    print_nodes(out, answer.items("nodes"));
  });
}

int cluster_join_token(const Arguments& arguments, std::ostream& out, std::ostream& err) {
  const ClusterArguments& given = arguments.cluster;
  const std::string body = to_json(Json::Object{{"valid_for", given.valid_for}, {"host", given.host}});
  return ask_and_print(arguments, "POST", "/api/v1/cluster/join-tokens", body, out, err, [&](const Json& answer) {
    print_table(out, {{answer.text("token")}});
    print_table(err, {{"For " + given.valid_for + " new nodes that reach " + answer.text("address") +
                       " join with: braid serve --set node.id=ID --set cluster.join_token=TOKEN"}});
  });
}

int cluster_recover(const Arguments& arguments, std::ostream& out, std::ostream& err) {
  const auto loaded = load_or_complain(arguments, err);
  if (!loaded) return exit_code::error;
  const std::string& path = loaded->settings.storage.path;
  if (!arguments.cluster.by_force)
    return complain(
        err, {exit_code::error, "this makes " + path +
                                    " the data of a node alone. Changes of topics, users, rules and settings that had "
                                    "not reached it are lost, and some that nobody was told of may take effect; and so "
                                    "it is with messages, queues and sessions. The other nodes have "
                                    "to be emptied before they start again. If that is meant, say --force"});
  if (const auto left = leave_lost_cluster(loaded->settings); !left)
    return complain(err, {exit_code::error, left.error()});
  out << path
      << " is the data of a node alone: start it without seeds, and let others join it (`braid cluster join-token`)\n";
  return exit_code::ok;
}

int node_list(const Arguments& arguments, std::ostream& out, std::ostream& err) {
  return ask_and_print(arguments, "GET", "/api/v1/nodes", {}, out, err,
                       [&](const Json& answer) { print_nodes(out, answer.items("nodes")); });
}

int node_status(const Arguments& arguments, std::ostream& out, std::ostream& err) {
  return ask_and_print(arguments, "GET", node_path(arguments), {}, out, err, [&](const Json& node) {
    print_nodes(out, {&node, 1});
    if (!node.text("note").empty()) print_table(out, {{node.text("note")}});
  });
}

int node_remove(const Arguments& arguments, std::ostream& out, std::ostream& err) {
  return ask_and_print(arguments, "DELETE", node_path(arguments) + (arguments.cluster.by_force ? "?force=true" : ""),
                       {}, out, err,
                       [&](const Json& answer) { out << "removed node " << text_of(answer, "removed") << '\n'; });
}

}  // namespace braid
