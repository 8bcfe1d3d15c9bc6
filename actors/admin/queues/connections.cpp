// Braid, Apache-2.0.
#include "actors/admin/queues/connections.hpp"

#include <fmt/format.h>

#include <map>

namespace braid {
namespace {

std::string channel_name(const ClientFacts& client, std::uint16_t number) {
  return fmt::format("{} ({})", connection_name(client), number);
}

}  // namespace

std::string connection_name(const ClientFacts& client) {
  return peer_of(client) + " -> " + Address{client.local_ip, client.local_port}.text();
}

Json connection_json(const ClientFacts& client, const std::string& node) {
  std::map<std::string, std::string> said(client.properties.begin(), client.properties.end());
  said.try_emplace("connection_name", client.client_id);
  Json::Object properties;
  for (const auto& [name, value] : said) properties.emplace_back(name, value);
  Json::Object connection{{"name", connection_name(client)},
                          {"node", node},
                          {"vhost", client.vhost},
                          {"user", client.user},
                          {"state", "running"},
                          {"type", "network"},
                          {"protocol", client.version == "1.0" ? "AMQP 1-0" : "AMQP 0-9-1"},
                          {"channels", count_json(client.channel_count.value_or(0))},
                          {"host", client.local_ip},
                          {"port", std::int32_t{client.local_port}},
                          {"peer_host", client.peer_ip},
                          {"peer_port", std::int32_t{client.peer_port}},
                          {"ssl", client.encrypted},
                          {"timeout", count_json(client.keep_alive_s.value_or(0))},
                          {"send_pend", count_json(client.unsent_bytes)},
                          {"connected_at", client.connected_ms},
                          {"user_provided_name", said.at("connection_name")},
                          {"client_properties", std::move(properties)}};
  if (client.version == "1.0") connection.emplace_back("container_id", client.client_id);
  return connection;
}

Json channel_json(const ClientFacts& client, const ClientFacts::Channel& channel, const std::string& node) {
  return Json::Object{{"name", channel_name(client, channel.number)},
                      {"number", std::int32_t{channel.number}},
                      {"node", node},
                      {"vhost", client.vhost},
                      {"user", client.user},
                      {"state", "running"},
                      {"confirm", channel.confirms},
                      {"transactional", channel.transactional},
                      {"consumer_count", count_json(channel.consumers)},
                      {"messages_unacknowledged", count_json(channel.unacknowledged)},
                      {"messages_unconfirmed", count_json(channel.unconfirmed)},
                      {"prefetch_count", std::int32_t{channel.prefetch}},
                      {"global_prefetch_count", std::int32_t{channel.prefetch_all}},
                      {"connection_details", Json::Object{{"name", connection_name(client)},
                                                          {"peer_host", client.peer_ip},
                                                          {"peer_port", std::int32_t{client.peer_port}}}}};
}

Json consumer_json(const ClientFacts& client, const ClientFacts::Consumer& consumer, const std::string& node) {
  Json::Object object{{"consumer_tag", consumer.tag},
                      {"queue", Json::Object{{"name", consumer.queue}, {"vhost", client.vhost}}},
                      {"ack_required", consumer.acknowledges},
                      {"exclusive", consumer.exclusive},
                      {"prefetch_count", count_json(consumer.prefetch)},
                      {"consumer_timeout", consumer.timeout_ms},
                      {"arguments", Json::Object()},
                      {"channel_details", Json::Object{{"name", channel_name(client, consumer.channel)},
                                                       {"number", std::int32_t{consumer.channel}},
                                                       {"connection_name", connection_name(client)},
                                                       {"node", node},
                                                       {"user", client.user},
                                                       {"peer_host", client.peer_ip},
                                                       {"peer_port", std::int32_t{client.peer_port}}}}};
  if (!consumer.may_wait) object.emplace_back("active", true);
  return object;
}

}  // namespace braid
