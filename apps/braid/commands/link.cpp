// Braid, Apache-2.0.
//
// `braid link ...`: the links of an edge, and the sites of a cloud.
#include <algorithm>
#include <cmath>
#include <map>

#include "apps/braid/commands.hpp"
#include "apps/braid/table_options.hpp"
#include "config/units.hpp"

namespace braid::cli {
namespace {

const std::string api_links = "/api/v1/links", api_sites = "/api/v1/sites";

std::string link_path(const Call& call) {
  return api_links + '/' + escape_path(call.operands[0]);
}

/// An option may be repeated, and a list of topics may also have commas.
Json::Array topics_of_option(const Call& call, std::string_view option) {
  Json::Array topics;
  for (const std::string& each : call.all(option))
    for (const std::string_view topic : split(each, ',')) topics.emplace_back(topic);
  return topics;
}

Json::Object definition_of_options(const Call& call) {
  Json::Object link{{"name", call.operands[0]}};
  const auto field_of = [](std::string option) { return std::ranges::replace(option, '-', '_'), option; };
  for (const char* option :
       {"to", "user", "site", "proxy", "proxy-user", "start", "prefix", "rate", "keep-alive", "max-lag"})
    if (call.has(option)) link.emplace_back(field_of(option), call.text(option));
  for (const char* option : {"latest-first", "free-forwarded", "paused"})
    if (call.has(option)) link.emplace_back(field_of(option), true);
  for (const char* option : {"push", "pull"})
    if (call.has(option)) link.emplace_back(option, topics_of_option(call, option));
  if (const auto live = call.all("live"); !live.empty())
    link.emplace_back("live", Json::Array(live.begin(), live.end()));
  if (call.has("no-retained")) link.emplace_back("retained", false);
  for (const std::string option : {"password", "proxy-password"})
    if (call.has(option + "-file")) link.emplace_back(field_of(option), read_password(call.text(option + "-file")));
  for (const std::string field : {"ca", "certificate", "key"})
    if (call.has("remote-" + field)) link.emplace_back(field, read_text(call.text("remote-" + field)));
  std::map<std::string, Json> renamed, priorities;
  for (const auto& [topic, name] : call.pairs("rename")) renamed[topic] = name;
  for (const auto& [topic, number] : call.pairs("priority"))
    priorities[topic] = whole_number("priority", number, -1000, 1000);
  if (!renamed.empty()) link.emplace_back("rename", Json::Object(renamed.begin(), renamed.end()));
  if (!priorities.empty()) link.emplace_back("priority", Json::Object(priorities.begin(), priorities.end()));
  return link;
}

std::string lag_text(const Json& lag) {
  const std::int64_t records = number_of(lag, "lag_records");
  if (member_of(lag, "lag_records") == Json()) return "unknown";
  if (records == 0) return "0";
  return std::to_string(records) + " (" + rounded_size(number_of(lag, "lag_bytes")) + ", " +
         text_of(lag, "lag_seconds") + " s)";
}

std::string contact_text(const Json& item) {
  const std::int64_t ms = number_of(item, "last_contact");
  return ms == 0 ? "never" : format_moment(ms);
}

std::string skew_text(const Json& item) {
  if (member_of(item, "clock_skew_ms") == Json()) return "unknown";
  const std::int64_t seconds = std::lround(static_cast<double>(number_of(item, "clock_skew_ms")) / 1000);
  return seconds == 0 ? "0" : std::to_string(std::abs(seconds)) + (seconds > 0 ? " s ahead" : " s behind");
}

/// The columns that links and sites have in common.
Json::Object lag_columns(const Json& item) {
  const Json &push = member_of(item, "push"), &pull = member_of(item, "pull");
  std::string error = item.text("error");
  for (const Json* lag : {&push, &pull})
    if (error.empty()) error = lag->text("error");
  return {{"push_lag", lag_text(push)},
          {"pull_lag", lag_text(pull)},
          {"lost", number_of(push, "lost") + number_of(pull, "lost")},
          {"last_contact", contact_text(item)},
          {"clock", skew_text(item)},
          {"error", error}};
}

void link_create(Call& call) {
  const Json::Object link = definition_of_options(call);
  if (call.has("password-file") && call.text("to").find("http://") != std::string::npos)
    call.err << "warning: with http:// the password crosses the network unencrypted; use https://" << std::endl;
  const Json answer = call.has("replace") ? call.ask("PUT", link_path(call), link) : call.ask("POST", api_links, link);
  call.say(answer, (call.has("replace") ? "stored the link " : "created the link ") + call.operands[0] +
                       "; `braid link describe " + call.operands[0] + "` shows whether it has connected");
}

void link_list(Call& call) {
  const Json answer = call.ask("GET", api_links);
  Json::Array rows;
  for (const Json& link : answer.items("links")) {
    Json::Object row = lag_columns(link);
    row.insert(
        row.end(),
        {{"name", link.text("name")}, {"state", link.text("state")}, {"to", member_of(link, "definition").text("to")}});
    rows.emplace_back(std::move(row));
  }
  call.show_list(answer, rows, {"LINK=name", "state", "to", "push_lag", "pull_lag", "lost", "error"});
}

void link_describe(Call& call) {
  const Json link = call.ask("GET", link_path(call));
  call.show(link, [&] {
    std::vector<Row> facts{{"state", link.text("state")}};
    if (!link.text("error").empty()) facts.push_back({"error", link.text("error")});
    facts.insert(facts.end(), {{"known as", text_of(member_of(link, "site"))},
                               {"node", text_of(link, "node")},
                               {"last contact", contact_text(link)},
                               {"other clock", skew_text(link)},
                               {"sent", rounded_size(number_of(link, "sent_bytes"))},
                               {"received", rounded_size(number_of(link, "received_bytes"))}});
    for (const auto& [field, value] : *member_of(link, "definition").get<Json::Object>())
      if (field != "name") facts.push_back({field, field == "ca" || field == "certificate" ? "set" : text_of(value)});
    print_table(call.out, facts);
    print_section(
        call.out, link.items("topics"),
        {"topic", "direction", "remote_topic", "lag_records", "lag_bytes", "lag_seconds", "lost", "rejected", "error"});
  });
}

void link_change(Call& call) {
  const std::string verb(call.command.verb()), &name = call.operands[0];
  if (verb == "delete") call.confirm("Delete the link " + name + "?");
  const Json answer =
      verb == "delete" ? call.ask("DELETE", link_path(call)) : call.ask("POST", link_path(call) + '/' + verb);
  call.say(answer, verb + "d the link " + name);
}

void link_sites(Call& call) {
  const Json::Array sites = call.ask_all(with_query(api_sites, "search", call.text("search")), "sites");
  Json::Array rows;
  for (const Json& site : sites) {
    Json::Object row = lag_columns(site);
    for (const char* field : {"site", "tenant", "address"}) row.emplace_back(field, site.text(field));
    row.emplace_back("state", member_of(site, "connected") == Json(true) ? "connected" : "offline");
    rows.emplace_back(std::move(row));
  }
  call.show_list(
      Json::Object{{"sites", sites}}, rows,
      {"site", "tenant", "state", "address", "last_contact", "push_lag", "pull_lag", "lost", "clock", "error"});
}

void link_forget(Call& call) {
  const std::string& site = call.operands[0];
  call.confirm("Forget the site " + site + "? If it connects again, it sends all its records again.");
  call.say(call.ask("DELETE", with_query(api_sites + '/' + escape_path(site), "tenant", call.text("tenant"))),
           "forgot the site " + site);
}

void bridge_list(Call& call) {
  const Json answer = call.ask("GET", "/api/v1/bridges");
  Json::Array rows;
  for (const Json& bridge : answer.items("bridges")) {
    Json::Object row = *bridge.get<Json::Object>();
    row.insert(row.end(),
               {{"address", member_of(bridge, "definition").text("address")}, {"contact", contact_text(bridge)}});
    rows.emplace_back(std::move(row));
  }
  call.show_list(answer, rows, {"BRIDGE=name", "state", "address", "node", "LAST CONTACT=contact", "error"});
}

}  // namespace

std::vector<Command> link_commands(const Options& asking, const Options& listing, const Options& destroying) {
  const auto with = &SharedOptions::with;
  const Options of_link{
      {"--to URL",
       "The other broker's HTTP port, such as https://HOST; commas separate addresses that are tried in turn", true},
      {"--push TOPIC...", "Send this topic to the other broker"},
      {"--pull NAME...", "Receive this topic from the other broker"},
      {"--live FILTER...", "Exchange MQTT messages that belong to no topic, where the other side subscribes"},
      {"--start WHERE", "earliest (default) also copies the records that exist already, and latest only newer ones"},
      {"--no-retained", "Do not copy retained MQTT messages"},
      {"--user NAME", "The link's user at the other broker"},
      {"--password-file FILE", "Read that user's password from this file's first line; - is standard input"},
      {"--site NAME", "The name under which the other broker knows this one (default: the user)"},
      {"--remote-ca FILE", "CA certificates for verifying the other broker (default: the system's CAs)"},
      {"--remote-certificate FILE", "A client certificate for the other broker"},
      {"--remote-key FILE", "The private key of that certificate"},
      {"--proxy URL", "Connect through this HTTP proxy, such as http://HOST:3128"},
      {"--proxy-user NAME", "The link's user at that proxy"},
      {"--proxy-password-file FILE", "Read that user's password from this file's first line"},
      {"--prefix TEXT", "The other broker's topics have this prefix, such as plant7."},
      {"--rename NAME=REMOTE...", "This topic has another name at the other broker"},
      {"--priority NAME=N...", "A topic with a higher number is sent first (default 0)"},
      {"--rate SIZE", "Send at most this much a second in each direction, such as 32KB"},
      {"--latest-first", "Send each key's current value to live subscribers before a backlog"},
      {"--free-forwarded", "Delete pushed records here once the other broker has them"},
      {"--keep-alive DURATION", "The interval of pings; three without an answer end the connection (default 15s)"},
      {"--max-lag DURATION", "Report a health problem after this much lag or outage (default 5m)"},
      {"--paused", "Do not connect until the link is resumed"},
      {"--replace", "Replace the link if it exists; its passwords and key stay unless you give new ones"}};
  return {
      {"link create", "LINK", link_create,
       "Link this broker to another, which gets each record once and in order\n"
       "Run it at the edge, which opens the connection. A pushed topic is created if it does not exist.",
       "braid link create cloud --to https://braid.example --push sensors --pull commands --paused\n"
       "braid link create cloud --replace --to http://127.0.0.1:1 --push sensors,alarms --priority alarms=1 --rate "
       "32KB",
       with(asking, of_link)},
      {"link list", "", link_list, "List the links, with their state and lag", "braid link list", listing},
      {"link describe", "LINK", link_describe, "Show a link's definition, and the lag of each of its topics",
       "braid link describe cloud", asking},
      {"link pause", "LINK", link_change, "Disconnect a link; its records wait in their topics",
       "braid link pause cloud", asking},
      {"link resume", "LINK", link_change, "Resume a paused link", "braid link resume cloud", asking},
      {"link delete", "LINK", link_change,
       "Delete a link\n"
       "Both sides keep their positions, so a new link with the same name and site continues from there.",
       "braid link delete cloud --yes", destroying},
      {"link sites", "", link_sites, "List the sites that link to this broker, with their lag and last contact",
       "braid link sites", with(listing, {{"--search TEXT", "Only names that contain this text"}})},
      {"link forget", "SITE", link_forget, "Delete a retired site and its positions at this broker",
       "braid link forget plant7 --yes", with(destroying, {{"--tenant NAME", "The site's tenant"}})},
      {"link bridges", "", bridge_list, "List the MQTT bridges of the setting mqtt.bridges, with their state",
       "braid link bridges", listing},
  };
}

}  // namespace braid::cli
