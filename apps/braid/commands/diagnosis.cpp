// Braid, Apache-2.0.
//
// `braid doctor` and `braid debug bundle`.
#include <cstdio>
#include <numeric>

#include "actors/admin/upkeep/doctor.hpp"
#include "apps/braid/commands.hpp"
#include "apps/braid/files.hpp"
#include "apps/braid/protocols/kafka_client.hpp"
#include "model/compression.hpp"

namespace braid::cli {
namespace {

using Verdict = Finding::Verdict;

Finding compare_clocks(std::int64_t before_ms, std::int64_t theirs_ms, std::int64_t after_ms) {
  const std::int64_t apart_ms = std::max({before_ms - theirs_ms, theirs_ms - after_ms, std::int64_t{0}});
  if (apart_ms < 2000) return {"clock here", Verdict::fine, "agrees with the broker's"};
  return {"clock here", Verdict::warning,
          "is " + std::to_string(apart_ms / 1000) +
              " s from the broker's: record timestamps and retention will be off; run NTP"};
}

Finding follow_advertised(const Endpoint& dialled, const KafkaClient::Cluster& cluster, std::int32_t node) {
  const HostPort& address = cluster.advertised.at(node);
  const Endpoint told = dialled.at(address);
  const std::string says = "Kafka clients are sent to " + told.text() + " for node " + std::to_string(node);
  for (const auto& [other, its] : cluster.advertised)
    if (other != node && dialled.at(its).text() == told.text())
      return {"advertised address", Verdict::problem,
              says + ", as for node " + std::to_string(other) + ": change listeners.kafka.bind or kafka.advertised"};
  try {
    if (KafkaClient(told).describe_cluster().id != cluster.id) fail("another cluster answers there");
  } catch (const Failure& failure) {
    return {"advertised address", Verdict::problem, says + ", but " + failure.text + ": change kafka.advertised"};
  }
  if (is_loopback(address.host) && is_ip_address(dialled.address.host) && !is_loopback(dialled.address.host))
    return {"advertised address", Verdict::warning, says + ", a loopback address that other machines cannot use"};
  return {"advertised address", Verdict::fine, says + ", which reaches this broker"};
}

void examine_from_outside(Call& call, const std::function<void(const Finding&)>& note) {
  const Json health = parse_json(call.admin().exchange("GET", "/healthz").body).value_or({});
  if (health.items("problems").empty()) note({"health", Verdict::fine, "the broker reports that it is healthy"});
  for (const Json& problem : health.items("problems")) note({"health", Verdict::problem, text_of(problem)});
  if (!call.ask("GET", "/api/v1/ports").find(call.place().is_encrypted() ? "kafka_tls" : "kafka")) return;
  try {
    const Endpoint dialled = find_endpoint(call, "kafka");
    const auto cluster = KafkaClient(dialled).describe_cluster();
    for (const auto& each : cluster.advertised) note(follow_advertised(dialled, cluster, each.first));
  } catch (const Failure& failure) {
    note({"advertised address", Verdict::warning, "could not be fetched: " + failure.text});
  }
}

/// Any node answers for the whole cluster here, whereas a health report is about one node.
void examine_connectors_and_rules(Call& call, const std::function<void(const Finding&)>& note) {
  const Json connectors = parse_json(call.admin().exchange("GET", "/ext/connect/v1/connectors").body).value_or({});
  for (const Json& each : connectors.items("connectors")) {
    const std::string name = each.text("name");
    if (!each.text("error").empty())
      note({"connectors", member_of(each, "failing") == Json(true) ? Verdict::problem : Verdict::warning,
            name + " is " + each.text("state") + ": " + each.text("error")});
    for (const auto& [figure, what] : {std::pair{"dead_letters", " dead letters"},
                                       {"missed", " offsets that were deleted before it read them"},
                                       {"expiring", " unread offsets that retention will soon delete"}})
      if (const auto* count = member_of(each, figure).get<std::int64_t>(); count && *count > 0)
        note({"connectors", Verdict::warning, name + " has " + std::to_string(*count) + what});
    for (const Json& text : each.items("notes")) note({"connectors", Verdict::warning, name + ": " + text_of(text)});
  }
  const Json rules = parse_json(call.admin().exchange("GET", "/ext/rules/v1/rules").body).value_or({});
  for (const Json& each : rules.items("rules"))
    if (member_of(each, "failing") == Json(true))
      note({"rules", Verdict::problem, each.text("name") + " is failing: " + each.text("last_failure")});
}

Json::Array examine(Call& call) {
  Json::Array findings;
  const auto note = [&](const Finding& finding) { findings.push_back(finding.as_json()); };
  std::string absence =
      call.has("config") || call.has("set") ? "the broker was not contacted, because settings were given" : "";
  try {
    if (absence.empty()) call.admin().exchange("GET", "/livez");
  } catch (const Failure& failure) {
    if (failure.exit_code != exit_code::unhealthy || call.has("broker")) throw;
    absence = failure.text;
  }
  if (!absence.empty()) {
    note({"broker", Verdict::fine, "checking this machine instead: " + absence});
    for (const Finding& finding : examine_machine(load_named_settings(call).settings, wall_clock_ms())) note(finding);
    return findings;
  }
  const std::int64_t before_ms = wall_clock_ms();
  const Json answer = call.ask("POST", "/api/v1/doctor");
  findings.assign(answer.items("findings").begin(), answer.items("findings").end());
  note(compare_clocks(before_ms, number_of(answer, "time"), wall_clock_ms()));
  examine_from_outside(call, note);
  examine_connectors_and_rules(call, note);
  return findings;
}

/// In the ustar format, whose header has its numbers in octal.
void add_to_tar(std::string& tar, const std::string& name, const std::string& content) {
  constexpr std::size_t block = 512;
  char header[block] = {};
  name.copy(header, 99);
  std::snprintf(header + 100, 57, "0000600%c0000000%c0000000%c%011zo%c%011lo%c        ", 0, 0, 0,
                content.size() & 077777777777, 0, static_cast<unsigned long>(wall_clock_ms() / 1000) & 077777777777, 0);
  header[156] = '0';
  std::string_view("ustar\00000", 8).copy(header + 257, 8);
  std::snprintf(header + 148, 7, "%06o", std::accumulate(header, header + block, 0u) & 0777777);
  tar.append(header, block).append(content).append((block - content.size() % block) % block, '\0');
}

}  // namespace

void doctor(Call& call) {
  const Json::Array findings = examine(call);
  call.show_list(findings, {"check", "verdict", "finding"});
  for (const Json& finding : findings)
    if (finding.text("verdict") == "problem") call.exit_code = exit_code::unhealthy;
}

void debug_bundle(Call& call) {
  // None of these has a message, a user's secret or a setting that is one.
  constexpr std::pair<const char*, const char*> parts[] = {{"overview.json", "/api/v1/overview"},
                                                           {"health.json", "/healthz?verbose"},
                                                           {"cluster.json", "/api/v1/cluster"},
                                                           {"settings.json", "/api/v1/node/settings"},
                                                           {"log.txt", "/api/v1/log/lines"},
                                                           {"metrics.txt", "/metrics"},
                                                           {"topics.json", "/api/v1/topics?figures=true&limit=1000"},
                                                           {"groups.json", "/api/v1/groups?sort=lag&limit=1000"},
                                                           {"queues.json", "/api/v1/queues?sort=messages&limit=1000"},
                                                           {"exchanges.json", "/api/v1/exchanges?limit=1000"},
                                                           {"bindings.json", "/api/v1/bindings?limit=1000"},
                                                           {"policies.json", "/api/policies"},
                                                           {"clients.json", "/api/v1/clients?sort=unsent&limit=1000"},
                                                           {"sessions.json", "/api/v1/sessions?limit=1000"}};
  call.ask("GET", "/api/v1/log");  // who is not let in is told so, and gets no bundle of refusals
  std::string tar;
  Json::Array missing;
  const auto add = [&](const std::string& name, const std::string& content) {
    add_to_tar(tar, "braid-bundle/" + name, content);
  };
  for (const auto& [name, path] : parts) {
    const AdminClient::Answer answer = call.admin().exchange("GET", path);
    if (answer.status != 200 && std::string_view(name) != "health.json") missing.push_back(name);
    const auto json = parse_json(answer.body);
    add(name, json ? to_json(*json, true) + '\n' : answer.body);
  }
  try {
    add("doctor.json", to_json(examine(call), true) + '\n');
  } catch (const Failure& failure) {
    missing.push_back("doctor.json");
    add("doctor.json", to_json(failure.text) + '\n');
  }
  tar.append(1024, '\0');
  ByteWriter packed;
  if (!compress(Compression::gzip, tar, packed)) fail("not enough memory to compress the bundle");
  const std::string file = call.operands.empty() ? "braid-bundle.tar.gz" : call.operands[0];
  NewFile(file).append(packed.view());
  call.say(Json::Object{{"file", file}, {"refused", missing}},
           "wrote " + file + "; it contains the names of topics, queues and users, and client addresses" +
               (missing.empty() ? "" : "; the broker refused " + text_of(missing)));
}

}  // namespace braid::cli
