// Braid, Apache-2.0.
#include "connect/kafka/presets.hpp"

#include "connect/kafka/client.hpp"

namespace braid::connect {

std::vector<Preset> kafka_presets() {
  using enum Preset::Tried;
  using Usual = decltype(Preset::usual);
  const Driver *const sink = over_kafka::sink(), *const source = over_kafka::source();
  const Usual confluent{{"tls.enabled", "true"}}, msk{{"tls.enabled", "true"}, {"mechanism", "SCRAM-SHA-512"}};
  // Azure drops connections that are idle for four minutes, and tells nobody.
  const Usual from_hubs{
      {"tls.enabled", "true"}, {"user", "$ConnectionString"}, {"properties.connections.max.idle.ms", "180000"}};
  Usual to_hubs = from_hubs;
  to_hubs.emplace_back("compression", "none");
  constexpr std::string_view kafka = "Apache Kafka (long suite), else Braid";
  return {{"kafka", "Apache Kafka, or another Braid", sink, {}, {}, itself, kafka},
          {"kafka-source", "Apache Kafka, or another Braid", source, {}, {}, itself, kafka},
          {"redpanda", "Redpanda", sink, {{"mechanism", "SCRAM-SHA-256"}}, {}, stand_in, "Braid"},
          {"confluent", "Confluent Cloud, with an API key", sink, confluent, {}, stand_in, "Braid"},
          {"aws-msk", "Amazon MSK, with SCRAM or a certificate", sink, msk, {}, stand_in, "Braid"},
          {"azure-event-hubs", "Azure Event Hubs, with a connection string", sink, to_hubs, {}, stand_in, "Braid"},
          {"azure-event-hubs-source",
           "Azure Event Hubs, with a connection string",
           source,
           from_hubs,
           {},
           stand_in,
           "Braid"}};
}

}  // namespace braid::connect
