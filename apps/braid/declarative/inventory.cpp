// Braid, Apache-2.0.
#include "apps/braid/declarative/inventory.hpp"

#include "apps/braid/declarative/kinds.hpp"
#include "apps/braid/output.hpp"
#include "security/crypto.hpp"

namespace braid::cli::declarative {
namespace {

constexpr unsigned kInventoryRecords = 16;
/// The key of a record is `OWNER/NUMBER` for what was created, and has this prefix too for what is declared.
constexpr std::string_view kDeclaredPrefix = "declared by ";

std::string inventory_key(const std::string& list, const std::string& id) {
  const auto hash = static_cast<unsigned char>(security::digest(security::Hash::sha256, id).front());
  return list + '/' + std::to_string(hash % kInventoryRecords);
}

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
  std::map<std::string, std::string> newest;
  for (std::string after;;) {
    const Json page =
        admin_.ask("GET", after.empty() ? messages + "&from=start" : with_query(messages, "after", after));
    for (const Json& message : page.items("messages")) newest[message.text("key")] = message.text("value");
    after = page.text("next");
    if (member_of(page, "at_end") == Json(true) || after.empty()) break;
  }
  for (const auto& [key, value] : newest) take_record(key, value);
}

void Inventory::take_record(const std::string& key, const std::string& value) {
  const std::string list = key.substr(0, key.rfind('/'));
  const bool is_of_declared = list != owner_ && list.starts_with(kDeclaredPrefix);
  const std::string owner = list.substr(is_of_declared ? kDeclaredPrefix.size() : 0);
  if (owner == owner_) stored_[key] = value;
  const Json entries = parse_json(value).value_or({});
  for (const auto& [id, instance] : members_of(entries)) {
    if (!is_of_declared)
      (owner == owner_ ? owned_ : owned_by_others_)[id] = scalar_text(instance).value_or("");
    else if (owner == owner_)
      declared_.insert(id);
    else
      declared_by_others_.emplace(id, owner);
  }
}

void Inventory::declare(const std::set<std::string>& ids, bool is_all) {
  if (is_all) declared_.clear();
  declared_.insert(ids.begin(), ids.end());
  for (const std::string& id : ids)
    if (const auto created = owned_by_others_.find(id); created != owned_by_others_.end()) owned_.insert(*created);
}

void Inventory::record_intent(const Plan& plan) {
  for (const Change& change : plan.changes)
    if (change.action == Change::Action::create) owned_[change.resource.id] = "";
  save();
}

void Inventory::record_outcome(const Plan& plan) {
  for (const std::string& id : plan.vanished) owned_.erase(id);
  using enum Change::Action;
  for (const Change& change : plan.changes) {
    const std::string& id = change.resource.id;
    const bool is_handed_over = declared_by_others_.contains(id) && owned_by_others_.contains(id);
    if (change.action == create && change.is_done)
      owned_[id] = change.resource.instance;
    else if (change.action == create || (change.action == remove && change.is_done) ||
             (change.action == keep && is_handed_over))
      owned_.erase(id);
  }
  save();
}

void Inventory::save() {
  std::map<std::string, Json::Object> records;
  for (const auto& [key, value] : stored_) records[key] = {};
  for (const auto& [id, instance] : owned_) records[inventory_key(owner_, id)].emplace_back(id, instance);
  for (const std::string& id : declared_)
    records[inventory_key(std::string(kDeclaredPrefix) + owner_, id)].emplace_back(id, "");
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
