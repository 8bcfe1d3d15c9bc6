// Braid, Apache-2.0.
//
// `braid quota ...`, over Kafka's protocol, which has the words for them.
#include "apps/braid/commands.hpp"
#include "apps/braid/protocols/kafka_client.hpp"
#include "config/units.hpp"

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
  for (const char* kind : {"user", "client-id"})
    if (call.has(kind)) owner[kind] = call.text(kind);
  if (owner.empty()) fail_usage("expected --user or --client-id");
  std::map<std::string, std::optional<double>> rates;
  for (const std::string& word : call.operands) {
    const std::size_t equals = word.find('=');
    const auto rate = parse_size_bytes(word.substr(equals + 1));
    if (sets ? equals == std::string::npos || !rate : equals != std::string::npos)
      fail_usage((sets ? "expected RATE=NUMBER, not '" : "expected the name of a rate, not '") + word + "'");
    rates[word.substr(0, equals)] = sets ? std::optional(static_cast<double>(*rate)) : std::nullopt;
  }
  KafkaClient(find_endpoint(call, "kafka")).alter_quota(owner, rates);
  const Json of = Json::Object(owner.begin(), owner.end());
  call.say(Json::Object{{"of", of}}, "changed the quota of " + text_of(of));
}

}  // namespace braid::cli
