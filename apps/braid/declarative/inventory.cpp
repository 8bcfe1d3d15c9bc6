// Braid, Apache-2.0.
#include "apps/braid/declarative/inventory.hpp"

#include "apps/braid/declarative/kinds.hpp"
#include "apps/braid/output.hpp"
#include "security/crypto.hpp"

namespace braid::cli::declarative {
namespace {

constexpr unsigned kInventoryRecords = 16;

std::string inventory_path() {
  return "/api/v1/topics/" + std::string(kInventoryTopic);
}

}  // namespace

Inventory::Inventory(AdminClient& admin, std::string owner) : admin_(admin), owner_(std::move(owner)) {
  const AdminClient::Answer topic = admin_.exchange("GET", inventory_path());
  if (topic.status == 404) return;
  if (topic.status != 200) fail_refused(topic);
  has_topic_ = true;
  const std::string messages = inventory_path() + "/messages?limit=1000&max_value_bytes=16777216";
  for (std::string after;;) {
    const Json page =
        admin_.ask("GET", after.empty() ? messages + "&from=start" : with_query(messages, "after", after));
    for (const Json& message : page.items("messages"))
      if (const std::string key = message.text("key"); key.substr(0, key.rfind('/')) == owner_)
        stored_[key] = message.text("value");
    after = page.text("next");
    if (member_of(page, "at_end") == Json(true) || after.empty()) break;
  }
  for (const auto& [key, value] : stored_) {
    const Json entries = parse_json(value).value_or({});
    for (const auto& [id, instance] : members_of(entries)) owned_[id] = scalar_text(instance).value_or("");
  }
}

void Inventory::record_intent(const Plan& plan) {
  for (const Change& change : plan.changes)
    if (change.action == Change::Action::create) owned_[change.resource.id] = "";
  save();
}

void Inventory::record_outcome(const Plan& plan) {
  for (const std::string& id : plan.vanished) owned_.erase(id);
  for (const Change& change : plan.changes) {
    if (change.action == Change::Action::create && change.is_done)
      owned_[change.resource.id] = change.resource.instance;
    else if (change.action == Change::Action::create || (change.action == Change::Action::remove && change.is_done))
      owned_.erase(change.resource.id);
  }
  save();
}

void Inventory::save() {
  std::map<std::string, Json::Object> records;
  for (const auto& [key, value] : stored_) records[key] = {};
  for (const auto& [id, instance] : owned_) {
    const auto hash = static_cast<unsigned char>(security::digest(security::Hash::sha256, id).front());
    records[owner_ + '/' + std::to_string(hash % kInventoryRecords)].emplace_back(id, instance);
  }
  for (const auto& [key, entries] : records) {
    const std::string value = to_json(entries);
    if (stored_[key] == value) continue;
    if (!has_topic_) {
      const Json::Object config{{"cleanup.policy", "compact"}, {"durability", "sync"}, {"segment.ms", "3600000"}};
      const AdminClient::Answer created = admin_.exchange(
          "POST", "/api/v1/topics", Json::Object{{"name", kInventoryTopic}, {"partitions", 1}, {"config", config}});
      if (created.status != 201 && created.status != 409) fail_refused(created);
      has_topic_ = true;
    }
    admin_.ask("POST", inventory_path() + "/messages", Json::Object{{"key", key}, {"value", value}});
    stored_[key] = value;
  }
}

}  // namespace braid::cli::declarative
