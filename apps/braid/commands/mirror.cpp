// Braid, Apache-2.0.
//
// `braid mirror ...` creates mirrors, shows them, and changes their direction.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <thread>
#include <vector>

#include "apps/braid/commands.hpp"
#include "apps/braid/table_options.hpp"
#include "config/name_pattern.hpp"
#include "config/units.hpp"

namespace braid::cli {
namespace {

const std::string api_mirrors = "/api/v1/mirrors";

std::string mirror_path(const Call& call) {
  return api_mirrors + '/' + escape_path(call.operands[0]);
}

Json::Object mirror_of_options(const Call& call) {
  Json::Object mirror{{"name", call.operands[0]}};
  const auto field_of = [](std::string option) { return std::ranges::replace(option, '-', '_'), option; };
  for (const char* option :
       {"from", "topics", "groups", "user", "mechanism", "registry", "registry-user", "interval", "max-lag",
        "token-url", "scope", "token-file", "region", "credentials", "credentials-url", "identity"})
    if (call.has(option)) mirror.emplace_back(field_of(option), call.text(option));
  for (const std::string field : {"ca", "certificate", "key"})
    if (call.has("remote-" + field)) mirror.emplace_back(field, call.text("remote-" + field));
  for (const std::string option : {"password", "registry-password"})
    if (call.has(option + "-file")) mirror.emplace_back(field_of(option), read_password(call.text(option + "-file")));
  for (const std::string field : {"acls", "schemas"})
    if (call.has("no-" + field)) mirror.emplace_back(field, false);
  if (call.has("follow-deletions") && call.has("keep-deleted"))
    fail_usage("give either --follow-deletions or --keep-deleted");
  if (call.has("follow-deletions") || call.has("keep-deleted"))
    mirror.emplace_back("deletions", call.has("follow-deletions"));
  return mirror;
}

std::string moment_or_never(const Json& mirror, std::string_view field) {
  return number_of(mirror, field) == 0 ? "never" : format_moment(number_of(mirror, field));
}

Json with_lag_as_text(const Json& item) {
  const bool is_unknown = member_of(item, "lag_records") == Json() && item.text("state") != "promoted";
  Json::Object row = *item.get<Json::Object>();
  row.emplace_back("lag", is_unknown ? Json("unknown") : member_of(item, "lag_records"));
  return row;
}

std::chrono::steady_clock::time_point deadline_of(Call& call) {
  return std::chrono::steady_clock::now() + std::chrono::milliseconds(call.duration_ms("timeout", 300'000));
}

/// Asks for an action that may be repeated, and does so while the mirror moves to another node.
void request_action(Call& call, const std::string& action, const Json& body = {}) {
  for (const auto deadline = deadline_of(call);; std::this_thread::sleep_for(std::chrono::milliseconds(100))) {
    const auto answer = call.admin().exchange("POST", mirror_path(call) + '/' + action, body);
    if (answer.status / 100 == 2) return;
    if (answer.status != 503 || std::chrono::steady_clock::now() > deadline) fail_refused(answer);
  }
}

/// Polls the mirror until `awaited` names nothing that it waits for.
Json await_mirror(Call& call, const std::function<std::string(const Json&)>& awaited) {
  const auto deadline = deadline_of(call);
  for (std::string reason = "the broker has not answered";;
       std::this_thread::sleep_for(std::chrono::milliseconds(100))) {
    const auto answer = call.admin().exchange("GET", mirror_path(call));
    if (answer.status != 200 && answer.status < 500) fail_refused(answer);
    Json mirror = parse_json(answer.body).value_or({});
    if (answer.status == 200) reason = awaited(mirror);
    if (reason.empty()) return mirror;
    if (!mirror.text("error").empty()) reason.append("; ").append(mirror.text("error"));
    if (std::chrono::steady_clock::now() > deadline)
      fail("gave up waiting, and the mirror goes on: " + reason, exit_code::unhealthy);
  }
}

void mirror_create(Call& call) {
  const Json::Object mirror = mirror_of_options(call);
  const Json answer =
      call.has("replace") ? call.ask("PUT", mirror_path(call), mirror) : call.ask("POST", api_mirrors, mirror);
  call.say(answer, (call.has("replace") ? "stored the mirror " : "created the mirror ") + call.operands[0] +
                       "; `braid mirror describe " + call.operands[0] + "` shows its progress");
}

void mirror_list(Call& call) {
  const Json answer = call.ask("GET", api_mirrors);
  Json::Array rows;
  for (const Json& mirror : answer.items("mirrors")) {
    Json::Object row = *with_lag_as_text(mirror).get<Json::Object>();
    row.emplace_back("from", member_of(mirror, "definition").text("from"));
    row.emplace_back("count", static_cast<std::int64_t>(mirror.items("topics").size()));
    rows.emplace_back(std::move(row));
  }
  call.show_list(answer, rows,
                 {"MIRROR=name", "state", "from", "TOPICS=count", "lag", "AGE (S)=newest_record_age_seconds", "error"});
}

void mirror_describe(Call& call) {
  const Json mirror = call.ask("GET", mirror_path(call));
  call.show(mirror, [&] {
    std::vector<Row> facts{{"state", mirror.text("state")}};
    if (!mirror.text("error").empty()) facts.push_back({"error", mirror.text("error")});
    for (const Json& each : mirror.items("problems")) facts.push_back({"problem", text_of(each)});
    facts.insert(facts.end(), {{"node", text_of(mirror, "node")},
                               {"last contact", moment_or_never(mirror, "last_contact")},
                               {"last sync", moment_or_never(mirror, "last_sync")},
                               {"synced groups", text_of(mirror, "groups")}});
    for (const auto& [field, value] : *member_of(mirror, "definition").get<Json::Object>())
      if (field != "name") facts.push_back({field, text_of(value)});
    print_table(call.out, facts);
    Json::Array topics;
    for (const Json& each : mirror.items("topics")) topics.push_back(with_lag_as_text(each));
    print_section(call.out, topics, {"TOPIC=name", "state", "lag", "AGE (S)=newest_record_age_seconds", "error"});
  });
}

void mirror_sync(Call& call) {
  const std::int64_t began_ms = number_of(call.ask("GET", mirror_path(call)), "time");
  const Json mirror = await_mirror(call, [began_ms](const Json& it) {
    if (it.text("state") == "promoted") fail("the mirror is promoted, and copies nothing more");
    return number_of(it, "last_sync") > began_ms ? "" : "not all group offsets have been copied";
  });
  call.say(mirror, "the mirror has the group offsets of " + moment_or_never(mirror, "last_sync"));
}

void mirror_verify(Call& call) {
  request_action(call, "verify");
  const Json mirror = await_mirror(call, [](const Json& it) {
    const Json verification = member_of(it, "verification");
    if (verification == Json()) fail("the mirror was changed or has moved to another node; verify it again");
    if (verification.text("state") == "failed") fail("cannot compare: " + verification.text("error"));
    return verification.text("state") == "running" ? "the comparison has not finished" : "";
  });
  const Json result = member_of(mirror, "verification");
  const std::span<const Json> differences = result.items("differences");
  call.show(result, [&] {
    for (const Json& each : differences) print_table(call.out, {{text_of(each)}});
    call.out << "compared " << counted(number_of(result, "topics"), "topic") << " and "
             << counted(number_of(result, "records"), "record") << (differences.empty() ? ": no difference\n" : "\n");
  });
  if (!differences.empty()) fail("found " + counted(std::ssize(differences), "difference"));
}

void mirror_open(Call& call) {
  const std::string verb(call.command.verb());
  if (verb == "failover")
    call.confirm("Open the topics of " + call.operands[0] + " for writing, without what has not been copied?");
  const auto pattern = NamePattern::compile(call.has("topics") ? call.text("topics") : ".*");
  if (!pattern) fail_usage("--topics: " + pattern.error());
  request_action(call, verb, call.has("topics") ? Json::Object{{"topics", call.text("topics")}} : Json::Object());
  Json::Array opened;
  const Json mirror = await_mirror(call, [&](const Json& it) -> std::string {
    opened.clear();
    if (member_of(it, "is_listing") == Json(true)) return "the source's topics have not been listed yet";
    for (const Json& topic : it.items("topics")) {
      if (!pattern->matches(topic.text("name")) || topic.text("state") == "waiting") continue;
      if (topic.text("state") == "stopped")
        fail(topic.text("name").append(" has stopped: ").append(topic.text("error")));
      if (topic.text("state") != "promoted")
        return topic.text("name") + " is not promoted yet, as when its source still gets records";
      const bool is_known = member_of(topic, "missing_records") != Json();
      opened.emplace_back(
          Json::Object{{"topic", topic.text("name")},
                       {"missing", is_known ? "at least " + text_of(topic, "missing_records") : "unknown"},
                       {"aborted_transactions", member_of(topic, "aborted_transactions")}});
    }
    return "";
  });
  call.show(mirror, [&] {
    if (verb == "failover") {
      print_items(call.out, opened, {"topic", "missing", "aborted_transactions"});
      call.out << "\nWhatever the source got after the last contact (" << moment_or_never(mirror, "last_contact")
               << ") is missing too.\n";
      if (member_of(mirror, "has_whole_transactions") == Json(false))
        call.out << "The mirror was behind, so a transaction may be committed in only some of its partitions.\n";
    }
    call.out << "opened " << counted(std::ssize(opened), "topic") << " for writing\n";
  });
  if (verb == "failover" || mirror.items("problems").empty()) return;
  std::string missing = "the copy is not whole:";
  for (const Json& each : mirror.items("problems")) missing.append("\n  ").append(text_of(each));
  fail(missing);
}

void print_reversal(std::ostream& out, const Json& plan) {
  std::vector<Row> rows{{"TOPIC", "WHAT HAPPENS", "OFFSETS THAT ARE CUT OFF"}};
  for (const Json& topic : plan.items("topics")) {
    std::string cut;
    for (const Json& each : topic.items("cut"))
      cut.append(cut.empty() ? "" : ", ")
          .append("partition ")
          .append(text_of(each, "partition"))
          .append(": ")
          .append(text_of(each, "from"))
          .append(" to ")
          .append(std::to_string(number_of(each, "to") - 1));
    const bool is_deleted = member_of(topic, "copied_again") == Json(true);
    rows.push_back({topic.text("name"), is_deleted ? "deleted and copied again" : "kept", cut.empty() ? "none" : cut});
  }
  print_table(out, rows);
}

void mirror_reverse(Call& call) {
  Json::Object request = mirror_of_options(call);
  request.emplace_back("dry_run", true);
  const Json plan = call.ask("POST", mirror_path(call) + "/reverse", request);
  if (call.has("dry-run")) return call.show(plan, [&] { print_reversal(call.out, plan); });
  print_reversal(call.err, plan);
  if (!call.has_terminal() && !call.has("yes")) fail("nothing was done; without a terminal, confirm with --yes");
  call.confirm("Make these topics read-only, cut off " + counted(number_of(plan, "cut"), "offset") +
               " permanently, and follow " + call.text("from") + "?");
  request.back() = {"cut", number_of(plan, "cut")};
  const Json answer = call.ask("POST", mirror_path(call) + "/reverse", request);
  await_mirror(call, [](const Json& it) -> std::string {
    for (const Json& topic : it.items("topics")) {
      if (topic.text("state") == "stopped")
        fail(topic.text("name").append(" has stopped: ").append(topic.text("error")));
      if (topic.text("state") == "reversing") return topic.text("name") + " does not follow yet";
    }
    return "";
  });
  call.say(answer, "this cluster now follows " + call.text("from"));
}

void mirror_delete(Call& call) {
  call.confirm("Delete the mirror " + call.operands[0] + "? Topics that are not promoted stay read-only.");
  call.say(call.ask("DELETE", mirror_path(call)), "deleted the mirror " + call.operands[0]);
}

}  // namespace

std::vector<Command> mirror_commands(const Options& asking, const Options& listing, const Options& destroying) {
  const auto with = &SharedOptions::with;
  const Options of_source{
      {"--groups PATTERN", "Copy the offsets of only these groups (default: all)"},
      {"--user NAME", "The mirror's user at the source"},
      {"--password-file FILE", "Read that user's password from this file's first line; - is standard input"},
      {"--remote-ca PATH",
       "A file on each node with CA certificates for verifying the source (default: the system's CAs)"},
      {"--remote-certificate PATH", "A file on each node with a client certificate for the source"},
      {"--remote-key PATH", "A file on each node with that certificate's private key"},
      {"--no-acls", "Do not copy ACLs"},
      {"--follow-deletions",
       "Delete the records and groups that the source deletes, and follow a shorter retention (default for a new "
       "mirror)"},
      {"--keep-deleted", "Keep those, as an archive does"},
      {"--no-schemas", "Do not copy schemas"},
      {"--interval DURATION", "How often topics, settings, schemas, ACLs and group offsets are copied (default 5s)"},
      {"--max-lag DURATION", "Report a health problem after this much lag or outage (default 5m)"}};
  const Options of_creation{
      {"--from URL",
       "kafka://HOST:PORT, kafkas://HOST:PORT for TLS, or another Braid's HTTP address; commas separate several nodes",
       true},
      {"--topics PATTERN", "A regular expression for the whole names of the topics", true},
      {"--mechanism NAME",
       "Kafka's SASL mechanism: PLAIN (default), SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or AWS_MSK_IAM"},
      {"--token-url URL", "For OAUTHBEARER: the issuer's token endpoint, where the user and password are a client's"},
      {"--scope SCOPE", "The scope to ask that endpoint for"},
      {"--token-file PATH", "A file on each node with the token for OAUTHBEARER, or with that of an AWS identity"},
      {"--region REGION", "For AWS_MSK_IAM: the cluster's region"},
      {"--credentials SOURCE",
       "For AWS_MSK_IAM: keys (default; the user and password), aws_web_identity, aws_container or aws_instance"},
      {"--credentials-url URL", "The endpoint of that source, if it is not the usual one"},
      {"--identity ARN", "The role to assume, for aws_web_identity"},
      {"--registry URL", "The source's Schema Registry (default: that of a source with an HTTP address)"},
      {"--registry-user NAME", "The user at that registry"},
      {"--registry-password-file FILE", "Read that user's password from this file's first line"},
      {"--replace", "Replace the mirror's whole definition if it exists"}};
  const Options waiting{{"--timeout DURATION", "Stop waiting after this long (default 5m)"}};
  const Options choosing =
      with(waiting, {{"--topics PATTERN", "Only these topics (default: all, and no new ones are copied)"}});
  return {
      {"mirror create", "MIRROR", mirror_create,
       "Copy topics from Kafka or another Braid with the same offsets\n"
       "Their settings, group offsets, schemas and ACLs follow. The copies are read-only until they are promoted.",
       "braid mirror create old --from kafka://127.0.0.1:1 --topics 'orders|billing.*'",
       with(asking, with(of_creation, of_source))},
      {"mirror list", "", mirror_list, "List the mirrors, with their state and lag", "braid mirror list", listing},
      {"mirror describe", "MIRROR", mirror_describe,
       "Show a mirror's definition, and the state and lag of each of its topics", "braid mirror describe old", asking},
      {"mirror sync", "MIRROR", mirror_sync,
       "Wait until the source's current group offsets are here\n"
       "Run it after stopping a group at the source, and before starting it here.",
       "braid mirror sync old --timeout 1s", with(asking, waiting)},
      {"mirror verify", "MIRROR", mirror_verify,
       "Compare the copy with its source, while both go on\n"
       "It compares topics, settings, offsets, a checksum of each record, groups, ACLs and schemas, and so reads all "
       "records again.",
       "braid mirror verify old", with(asking, waiting)},
      {"mirror promote", "MIRROR", mirror_open,
       "Wait until nothing is left to copy, and then open the topics for writing\n"
       "Stop the producers at the source first. It fails, and names what is missing, unless the copy is whole.",
       "braid mirror promote old --topics orders", with(asking, choosing)},
      {"mirror failover", "MIRROR", mirror_open,
       "Open the topics for writing at once, and report what may be missing\n"
       "It does not need the source. Transactions that are open in the copy are aborted.",
       "braid mirror failover old --yes", with(destroying, choosing)},
      {"mirror reverse", "MIRROR", mirror_reverse,
       "Make this former source follow the cluster whose mirror was promoted\n"
       "It shows what would be cut off here, and asks first.",
       "braid mirror reverse old --from http://127.0.0.1:1 --dry-run",
       with(destroying,
            with(with({{"--from URL", "The HTTP address of the cluster that has the mirror of this name", true},
                       {"--topics PATTERN", "Only these topics (default: the other mirror's pattern)"},
                       {"--dry-run", "Only show what would happen"}},
                      waiting),
                 of_source))},
      {"mirror delete", "MIRROR", mirror_delete,
       "Delete a mirror\n"
       "Topics that are not promoted stay read-only, and a new mirror of the same name continues them.",
       "braid mirror delete old --yes", destroying},
  };
}

}  // namespace braid::cli
