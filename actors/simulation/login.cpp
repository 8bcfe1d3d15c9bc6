// Braid, Apache-2.0.
#include "actors/simulation/login.hpp"

#include <fmt/core.h>

#include "config/json.hpp"
#include "security/crypto.hpp"

namespace braid::simulation {
namespace {

std::string right_password_of(const ClientPlan& client) {
  return "the password of " + client.name;
}

using Allow = std::function<void(const char* verb, const std::string& resource)>;

void allow_amqp(const Scenario& scenario, const ClientPlan& client, const Allow& allow) {
  if (!client.exchange.empty()) allow(client.publishes ? "write" : "read", "exchange:" + client.exchange);
  if (client.publishes && !client.exchange.empty()) return;
  const std::string queue = "queue:" + client.address + (client.has_transient_queue() ? ".*" : "");
  allow("configure", queue);
  const bool has_dead_letters = scenario.rejecter_of(client.address) != nullptr;
  if (client.publishes || has_dead_letters) allow("write", "exchange:amq.default");
  if (!client.publishes || has_dead_letters) allow("read", queue);
  if (client.exchange.empty()) return;
  allow("write", queue);
  client.is_bound_to_topics() ? allow("read", "mqtt:#") : allow("configure", "exchange:" + client.exchange);
}

void allow_client(const Scenario& scenario, const ClientPlan& client, const Allow& allow) {
  const char* const verb = client.publishes ? "write" : "read";
  if (client.protocol == Protocol::amqp) return allow_amqp(scenario, client, allow);
  if (client.protocol == Protocol::mqtt) {
    allow(verb, "mqtt:" + std::string(client.filter()));
    if (!client.publishes || !scenario.topics.contains(client.topic())) return;
  }
  allow(verb, "topic:" + client.topic());
  if (client.transactions) allow("write", "transactional_id:" + client.name);
  if (!client.group.empty()) allow("read", "group:" + client.group);
  if (client.sharing == Sharing::share) allow("alter_configs", "group:" + client.group);
}

}  // namespace

std::string password_of(const ClientPlan& client) {
  return client.denial == Denial::password ? "a wrong password" : right_password_of(client);
}

std::string plain_login(std::string_view user, std::string_view password) {
  return fmt::format("{0}{1}{0}{2}", '\0', user, password);
}

std::string authorization_line(std::string_view user, std::string_view password) {
  return "Authorization: Basic " + security::to_base64(fmt::format("{}:{}", user, password)) + "\r\n";
}

std::deque<SetupRequest> requests_for_users(const Scenario& scenario) {
  std::deque<SetupRequest> requests;
  Json::Array rules;
  for (const ClientPlan& client : scenario.clients) {
    const std::string password = right_password_of(client);
    requests.push_back({"POST /api/v1/users", to_json(Json::Object{{"name", client.name}, {"password", password}})});
    if (client.protocol == Protocol::rocketmq)
      requests.push_back(
          {"POST /api/v1/users/" + client.name + "/secret-key", to_json(Json::Object{{"secret_key", password}})});
    if (client.denial == Denial::acls) continue;
    allow_client(scenario, client, [&](const char* verb, const std::string& resource) {
      rules.emplace_back(Json::Object{
          {"effect", "allow"}, {"subject", "user:" + client.name}, {"verb", verb}, {"resource", resource}});
    });
  }
  requests.push_back({"POST /api/v1/rules", to_json(Json::Object{{"add", rules}})});
  return requests;
}

}  // namespace braid::simulation
