// Braid, Apache-2.0.
//
// The commands that change no topic: settings of the cluster and of groups, quotas of clients, definitions of
// protocols.
#include <algorithm>

#include "persistence/catalog/applier.hpp"
#include "persistence/catalog/commands_generated.h"
#include "persistence/catalog/definitions.hpp"
#include "persistence/catalog/digest.hpp"

namespace braid {
namespace {

using flatbuffers::GetStringView;

constexpr std::size_t max_quota_edits = 16;
constexpr std::size_t max_resource_edits = 64, max_resource_name_bytes = 1024;
/// Every client that asks is held against each of them.
constexpr std::size_t max_subscriptions = 32;
constexpr std::size_t max_definition_bytes = 4u << 20;

std::span<const std::uint8_t> span(const flatbuffers::Vector<std::uint8_t>& bytes) {
  return {bytes.data(), bytes.size()};
}

ChangeOutcome refused(std::string reason) {
  return {Errc::invalid_setting, std::move(reason)};
}

}  // namespace

Applier::Verdict Applier::apply(const catalog_wire::SetClusterSettings& command, ApplyResult& result) {
  const ClusterSettings before = settings_;
  for (const auto* edit : *command.edits()) {
    const auto value = edit->value() ? std::optional(GetStringView(edit->value())) : std::nullopt;
    if (auto problem = store_setting(GetStringView(edit->key()), value)) {
      result.error = Errc::invalid_setting;
      result.reason = std::move(*problem);
      return Verdict::undo;
    }
  }
  if (command.validate_only()) return Verdict::undo;
  if (settings_.topic_defaults != before.topic_defaults ||
      in_force(settings_.shared, defaults_) != in_force(before.shared, defaults_))
    topic_defaults_changed(before, result);
  return Verdict::keep;
}

std::optional<std::string> Applier::store_setting(std::string_view key, std::optional<std::string_view> value) {
  if (auto done = set_cluster_setting(settings_, key, value); !done) return done.error();
  if (read_setting_.bind(1, key).step()) {
    state_.digest -= digest_of_setting(key, read_setting_.text(0));
    read_setting_.reset();
  }
  if (value) {
    write_setting_.bind(1, key).bind(2, *value).bind(3, static_cast<std::int64_t>(state_.applied_index)).run();
    state_.digest += digest_of_setting(key, *value);
  } else {
    delete_setting_.bind(1, key).run();
  }
  return std::nullopt;
}

/// A topic is immutable, its settings included: those that are others now become new ones, and every loop hears of it.
void Applier::topic_defaults_changed(const ClusterSettings& before, ApplyResult& result) {
  for (auto& topic : topics_.load_all()) {
    const auto old = before.of_topic(topic->config, defaults_);
    if (old && *old == topic->settings) continue;
    TopicOutcome outcome{.name = topic->name, .id = topic->id, .reason = {}, .topic = nullptr};
    outcome.event = TopicEvent::altered;
    outcome.topic = std::move(topic);
    result.topics.push_back(std::move(outcome));
  }
}

Applier::Verdict Applier::apply(const catalog_wire::AlterClientQuotas& command, ApplyResult& result) {
  auto quotas = std::make_shared<ClientQuotas>(*quotas_);
  for (const auto* change : *command.changes()) result.changes.push_back(alter(*change, *quotas));
  quotas_ = std::move(quotas);
  return command.validate_only() ? Verdict::undo : Verdict::keep;
}

ChangeOutcome Applier::alter(const catalog_wire::QuotaChange& change, ClientQuotas& quotas) {
  const auto entity = decode_quota_entity(GetStringView(change.entity()));
  if (!entity) return refused("the quota's entity cannot be read");
  if (auto problem = quota_entity_problem(*entity); !problem.empty()) return refused(std::move(problem));
  if (change.edits()->size() > max_quota_edits) return refused("too many quotas at once");
  for (const auto* edit : *change.edits())
    if (auto problem = quota_value_problem(*entity, GetStringView(edit->key()), edit->remove() ? 1 : edit->value());
        !problem.empty())
      return refused(std::move(problem));

  ClientQuotas after = {};
  if (const auto known = quotas.find(*entity); known != quotas.end()) after.insert(*known);
  const bool is_new = after.empty();
  for (const auto* edit : *change.edits())
    set_quota(after, *entity, GetStringView(edit->key()), edit->remove() ? std::nullopt : std::optional(edit->value()));
  if (is_new && !after.empty() && static_cast<std::int64_t>(quotas.size()) >= settings_.max_client_quotas)
    return refused("the cluster may have at most " + std::to_string(settings_.max_client_quotas) + " quotas");

  const std::string stored = encode_quota_entity(*entity);
  for (const auto* edit : *change.edits()) {
    const std::string_view key = GetStringView(edit->key());
    if (const auto known = quotas.find(*entity); known != quotas.end())
      if (const auto old = known->second.find(key); old != known->second.end())
        state_.digest -= digest_of_quota(stored, key, encode_quota_value(old->second));
    if (edit->remove()) {
      delete_quota_.bind(1, stored).bind(2, key).run();
      set_quota(quotas, *entity, key, std::nullopt);
      continue;
    }
    const std::string value = encode_quota_value(edit->value());
    write_quota_.bind(1, stored).bind(2, key).bind(3, value).run();
    state_.digest += digest_of_quota(stored, key, value);
    set_quota(quotas, *entity, key, edit->value());
  }
  return {};
}

Applier::Verdict Applier::apply(const catalog_wire::AlterResourceConfigs& command, ApplyResult& result) {
  auto resources = std::make_shared<ResourceConfigs>(*resources_);
  for (const auto* change : *command.changes()) result.changes.push_back(alter(*change, *resources));
  resources_ = std::move(resources);
  return command.validate_only() ? Verdict::undo : Verdict::keep;
}

ChangeOutcome Applier::alter(const catalog_wire::ResourceConfigChange& change, ResourceConfigs& resources) {
  const ResourceKind kind{change.kind()};
  const std::string name = change.name()->str();
  if (resource_config_table(kind).empty()) return refused("there is no such kind of resource");
  if (name.empty() || name.size() > max_resource_name_bytes)
    return refused("what has settings has a name of 1 to " + std::to_string(max_resource_name_bytes) + " bytes");
  if (change.edits()->size() > max_resource_edits) return refused("too many settings at once");
  const ResourceConfig& before = resources.find(kind, name);
  ResourceConfig after = change.replace() ? ResourceConfig() : before;
  for (const auto* edit : *change.edits()) {
    after.erase(edit->key()->str());
    if (!edit->value()) continue;
    auto value = normalize_resource_config(kind, GetStringView(edit->key()), GetStringView(edit->value()));
    if (!value) return refused(value.error());
    after.emplace(edit->key()->str(), *std::move(value));
  }
  ResourceConfigs::ByName& all = resources.of(kind);
  const bool of_group = kind == ResourceKind::group;
  const std::size_t most = of_group ? static_cast<std::size_t>(settings_.max_configured_groups) : max_subscriptions;
  if (before.empty() && !after.empty() && all.size() >= most)
    return refused("the cluster may have at most " + std::to_string(most) +
                   (of_group ? " groups with settings" : " subscriptions"));

  const std::int64_t number = change.kind();
  delete_resource_.bind(1, number).bind(2, name).run();
  for (const auto& [key, value] : before) state_.digest -= digest_of_resource(number, name, key, value);
  for (const auto& [key, value] : after) {
    write_resource_.bind(1, number).bind(2, name).bind(3, key).bind(4, value).run();
    state_.digest += digest_of_resource(number, name, key, value);
  }
  if (after.empty())
    all.erase(name);
  else
    all[name] = std::make_shared<const ResourceConfig>(std::move(after));
  return {};
}

template <class Command>
bool Applier::is_as_expected(const Command& command, ApplyResult& result) {
  if (!command.expected()) return true;
  for (const auto* expected : *command.expected()) {
    std::optional<Bytes> found;
    if (read_definition_.bind(1, std::int64_t{expected->kind()}).bind_blob(2, span(*expected->key())).step()) {
      found = Bytes::copy(read_definition_.blob(0));
      read_definition_.reset();
    }
    const auto* value = expected->value();
    if (found ? value && std::ranges::equal(found->span(), span(*value)) : !value) continue;
    result.error = Errc::overloaded;
    result.reason = "it was changed concurrently; try again";
    return false;
  }
  return true;
}
template bool Applier::is_as_expected(const catalog_wire::DeleteTopics&, ApplyResult&);

Applier::Verdict Applier::apply(const catalog_wire::AlterDefinitions& command, ApplyResult& result) {
  if (!is_as_expected(command, result)) return Verdict::undo;
  for (const auto* edit : *command.edits()) {
    const auto key = span(*edit->key());
    if (edit->kind() >= kDefinitionKinds || key.empty() || key.size() > max_definition_bytes ||
        (edit->value() && edit->value()->size() > max_definition_bytes)) {
      result.error = Errc::invalid_setting;
      result.reason = "a definition is of no known kind, or too large";
      return Verdict::undo;
    }
    const std::int64_t kind = edit->kind();
    const DefinitionKind of{edit->kind()};
    auto* const followed = of == DefinitionKind::account   ? &result.accounts
                           : of == DefinitionKind::cluster ? &result.facts
                                                           : nullptr;
    if (read_definition_.bind(1, kind).bind_blob(2, key).step()) {
      state_.digest -= digest_of_definition(edit->kind(), key, read_definition_.blob(0));
      if (followed && !edit->value())
        followed->push_back({Bytes::copy(key), Bytes::copy(read_definition_.blob(0)), true});
      read_definition_.reset();
    }
    if (edit->value()) {
      const auto value = span(*edit->value());
      write_definition_.bind(1, kind).bind_blob(2, key).bind_blob(3, value).run();
      state_.digest += digest_of_definition(edit->kind(), key, value);
      if (followed) followed->push_back({Bytes::copy(key), Bytes::copy(value)});
    } else {
      delete_definition_.bind(1, kind).bind_blob(2, key).run();
    }
  }
  return Verdict::keep;
}

}  // namespace braid
