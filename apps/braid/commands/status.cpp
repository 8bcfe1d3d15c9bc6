// Braid, Apache-2.0.
//
// `braid status` shows what the console's overview shows.
#include <string>
#include <vector>

#include "apps/braid/commands.hpp"

namespace braid::cli {
namespace {

std::string describe_nodes(const Json& cluster) {
  std::int64_t up = 0;
  std::string others;
  for (const Json& node : cluster.items("nodes")) {
    if (node.text("state") == "up") {
      ++up;
      continue;
    }
    others.append("; node ")
        .append(text_of(node, "id"))
        .append(node.text("state") == "waiting" ? " is waiting" : " is down");
  }
  return std::to_string(up) + " of " + std::to_string(cluster.items("nodes").size()) + " up" + others;
}

std::string describe_uptime(std::int64_t seconds) {
  if (seconds < 120) return counted(seconds, "second");
  if (seconds < 7200) return counted(seconds / 60, "minute");
  return seconds < 172'800 ? counted(seconds / 3600, "hour") : counted(seconds / 86'400, "day");
}

std::vector<Row> summary_rows(const Json& overview, const Json& cluster) {
  const Json& counts = member_of(overview, "counts");
  const Json& disk = member_of(overview, "disk");
  const Json& memory = member_of(overview, "memory");
  std::vector<Row> rows{{"health", overview.items("problems").empty() ? "ok" : "unhealthy"}};
  for (const Json& problem : overview.items("problems")) rows.push_back({"problem", text_of(problem)});
  rows.push_back({"nodes", describe_nodes(cluster)});
  rows.push_back({"resources", counted(number_of(counts, "topics"), "topic") + ", " +
                                   counted(number_of(counts, "queues"), "queue") + ", " +
                                   counted(number_of(counts, "sessions"), "persistent session")});
  rows.push_back({"this node", text_of(overview, "node") + ", version " + overview.text("version") + ", up for " +
                                   describe_uptime(number_of(overview, "uptime_seconds"))});
  const bool knows_free = member_of(disk, "free_bytes") != Json();
  rows.push_back({"its disk", rounded_size(number_of(disk, "stored_bytes")) + " stored" +
                                  (knows_free ? ", " + rounded_size(number_of(disk, "free_bytes")) + " free" : "")});
  rows.push_back({"its memory", rounded_size(number_of(memory, "used_bytes")) + " of a budget of " +
                                    rounded_size(number_of(memory, "budget_bytes"))});
  return rows;
}

std::vector<Row> protocol_rows(const Json::Object& protocols) {
  std::vector<Row> rows{{"PROTOCOL", "PORTS", "CLIENTS", "MESSAGES IN", "MESSAGES OUT"}};
  for (const auto& [name, traffic] : protocols) {
    std::string ports;
    for (const Json& listener : traffic.items("listeners")) {
      ports.append(ports.empty() ? "" : ", ");
      ports.append(member_of(listener, "port") == Json() ? "a Unix socket" : text_of(listener, "port"));
      ports.append(member_of(listener, "tls") == Json(true) ? " (TLS)" : "");
    }
    rows.push_back({name, ports.empty() ? "not listening" : ports, text_of(traffic, "connections"),
                    text_of(traffic, "messages_in"), text_of(traffic, "messages_out")});
  }
  return rows;
}

}  // namespace

void status(Call& call) {
  const Json overview = call.ask("GET", "/api/v1/overview");
  const Json cluster = call.ask("GET", "/api/v1/cluster");
  call.show(Json::Object{{"overview", overview}, {"cluster", cluster}}, [&] {
    print_table(call.out, summary_rows(overview, cluster));
    if (const auto* protocols = member_of(overview, "protocols").get<Json::Object>())
      print_table(call.out << '\n', protocol_rows(*protocols));
  });
  if (!overview.items("problems").empty()) call.exit_code = exit_code::unhealthy;
}

}  // namespace braid::cli
