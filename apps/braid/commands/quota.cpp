// Braid, Apache-2.0.
//
// `braid quota ...`, over Kafka's protocol, which has the words for them. Usage comes over HTTP.
#include "apps/braid/commands.hpp"
#include "apps/braid/protocols/kafka_client.hpp"
#include "config/units.hpp"
#include "model/usage/resource.hpp"

namespace braid::cli {

void quota_list(Call& call) {
  Json::Array all;
  for (const auto& [owner, rates] : KafkaClient(find_endpoint(call, "kafka")).describe_quotas()) {
    Json::Object values;
    for (const auto& [name, rate] : rates) values.emplace_back(name, Json::Value(rate));
    all.push_back(Json::Object{{"of", Json::Object(owner.begin(), owner.end())}, {"rates", values}});
  }
  call.show_list(all, {"of", "rates"});
}

void quota_change(Call& call) {
  const bool sets = call.command.verb() == "set";
  KafkaClient::QuotaOwner owner;
  for (const char* kind : {"user", "client-id", "tenant"})
    if (call.has(kind)) owner[kind] = call.text(kind);
  if (owner.empty()) fail_usage("expected --user, --client-id or --tenant");
  std::map<std::string, std::optional<double>> rates;
  for (const std::string& word : call.operands) {
    const std::size_t equals = word.find('=');
    std::optional<double> rate;
    if (const auto size = parse_size_bytes(word.substr(equals + 1))) rate = static_cast<double>(*size);
    if (word.starts_with("max_") && word.ends_with("=unlimited")) rate = -1;
    if (sets ? equals == std::string::npos || !rate : equals != std::string::npos)
      fail_usage((sets ? "expected RATE=NUMBER, not '" : "expected the name of a rate, not '") + word + "'");
    rates[word.substr(0, equals)] = sets ? rate : std::nullopt;
  }
  KafkaClient(find_endpoint(call, "kafka")).alter_quota(owner, rates);
  const Json of = Json::Object(owner.begin(), owner.end());
  call.say(Json::Object{{"of", of}}, "changed the quota of " + text_of(of));
}

void quota_usage(Call& call) {
  const bool of_users = call.has("users");
  const Json answer =
      of_users ? Json::Object{{"all",
                               call.ask_all(with_query("/api/v1/usage/users", "tenant", call.text("tenant")), "users")}}
               : call.ask("GET", "/api/v1/usage/tenants");
  Json::Array rows;
  for (const Json& account : answer.items(of_users ? "all" : "tenants")) {
    if (call.has("tenant") && account.text("tenant") != call.text("tenant")) continue;
    const Json used = member_of(account, "used"), limits = member_of(account, "limits");
    for (const usage::ResourceInfo& each : usage::kResources) {
      const Json *amount = used.find(each.name()), *limit = limits.find(each.name());
      if (!amount || (*amount == Json(0) && !limit)) continue;
      Json::Object row{{"tenant", account.text("tenant")},
                       {"resource", each.name()},
                       {"used", *amount},
                       {"limit", limit ? *limit : Json()}};
      if (of_users) row.emplace(row.begin(), "user", account.text("user"));
      rows.push_back(std::move(row));
    }
  }
  call.show_list(rows, of_users ? Columns{"user", "tenant", "resource", "used", "limit"}
                                : Columns{"tenant", "resource", "used", "limit"});
}

}  // namespace braid::cli
