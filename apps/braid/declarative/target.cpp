// Braid, Apache-2.0.
#include "apps/braid/declarative/target.hpp"

namespace braid::cli::declarative {

KafkaClient& Target::kafka() {
  if (!kafka_ && !place_.token.empty() && place_.password.empty())
    fail("quotas use the Kafka port, where this command cannot use a token; set BRAID_USER and BRAID_PASSWORD");
  return kafka_ ? *kafka_ : kafka_.emplace(find_endpoint(place_, admin_, "kafka"));
}

const Json& Target::stored_user(const std::string& name) {
  if (!stored_users_) {
    const Json definitions = admin_.ask("GET", "/api/definitions");
    stored_users_.emplace();
    for (const Json& user : definitions.items("users")) (*stored_users_)[user.text("name")] = member_of(user, "braid");
  }
  return (*stored_users_)[name];
}

std::map<std::string, Resource>& Target::live(const Kind& kind) {
  if (const auto found = live_.find(&kind); found != live_.end()) return found->second;
  std::map<std::string, Resource> listed;
  for (const Resource& resource : kind.list(*this)) listed.emplace(resource.id, resource);
  return live_[&kind] = std::move(listed);
}

const Resource* Target::find(const std::string& id) {
  const Kind* kind = kind_of(id);
  if (!kind) return nullptr;
  const auto& all = live(*kind);
  const auto found = all.find(id);
  return found == all.end() ? nullptr : &found->second;
}

}  // namespace braid::cli::declarative
