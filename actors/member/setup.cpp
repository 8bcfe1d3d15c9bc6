// Braid, Apache-2.0.
#include "actors/member/setup.hpp"

#include <fmt/format.h>

#include <cmath>

#include "config/shared_settings.hpp"
#include "model/crc32c.hpp"
#include "objects/directory_mark.hpp"

namespace braid::member {
namespace {

/// Who does not name a setting has its default. Who does not name a directory could not look, or is too old to.
constexpr std::string_view kDirectoryAt = "which directory they have at ";

/// As when one file of settings is copied to all nodes.
std::vector<std::string> shared_addresses(const std::vector<cluster::KafkaEndpoints>& brokers,
                                          const cluster::Roster& roster) {
  std::map<std::string, std::set<std::int32_t>> nodes_at;
  for (const cluster::KafkaEndpoints& each : brokers)
    for (const auto& [_, address] : each.more)
      if (roster.card_of(each.node)) nodes_at[address].insert(each.node.value);
  std::vector<std::string> all;
  for (const auto& [address, nodes] : nodes_at)
    if (nodes.size() > 1)
      all.push_back(fmt::format("nodes {} advertise {} in listeners.more: each needs an address of its own",
                                fmt::join(nodes, ", "), address));
  return all;
}

std::map<std::uint32_t, std::set<std::int32_t>> nodes_by_value(const std::vector<cluster::Borrower>& words,
                                                               const cluster::Roster& roster, const std::string& name) {
  std::map<std::uint32_t, std::set<std::int32_t>> alike;
  for (const cluster::Borrower& word : words)
    if (roster.card_of(word.node) && (name.starts_with(kDirectoryAt) ? word.setup.contains(name) : !word.setup.empty()))
      alike[word.setup.contains(name) ? word.setup.at(name) : 0].insert(word.node.value);
  return alike;
}

}  // namespace

cluster::Setup setup_of(const Settings& settings, std::uint64_t memory_budget_bytes) {
  if (!cluster::traits_of(settings).is_journal) return {};
  // Like machines differ a little, so it is the nearest power of two.
  cluster::Setup setup{{"limits.memory_budget_bytes", std::lround(std::log2(memory_budget_bytes))}};
  const auto add = [&sums = setup](const char* name, const std::string& text) {
    sums[name] = crc32c(text, sums[name]);
  };
  for (const char* name : {"mqtt.session_durability", "mqtt.queue_qos0", "mqtt.bridge_topics"})
    if (const Setting& it = *find_setting(name); it.get(settings) != it.get(Settings()))
      add(name, shared_setting_text(it, it.get(settings)));
  for (const std::string& file : settings.extensions.load)
    if (!is_built_in_extension(file)) add("extensions", file.substr(file.rfind('/') + 1));
  for (const NamedListener& it : settings.more_listeners)
    if (!it.advertised.empty()) setup["which of listeners.more they advertise"] += crc32c(it.name, it.tls);
  for (const StoreSetting& it : settings.tier.stores) {
    setup["tier.stores"] += crc32c(it.name + it.url + it.prefix);
    if (it.kind != StoreKind::directory) continue;
    if (const auto mark = objects::mark_of_directory(it.url)) setup[std::string(kDirectoryAt) + it.url] = *mark;
  }
  return setup;
}

std::set<std::string> differing_settings(const std::vector<cluster::Borrower>& words, const cluster::Roster& roster) {
  std::set<std::string> names;
  for (const cluster::Borrower& word : words)
    for (const auto& [name, _] : word.setup) names.insert(name);
  std::erase_if(names, [&](const std::string& name) { return nodes_by_value(words, roster, name).size() < 2; });
  return names;
}

std::vector<std::string> differences(const std::vector<cluster::Borrower>& words,
                                     const std::vector<cluster::KafkaEndpoints>& brokers,
                                     const cluster::Roster& roster) {
  std::vector<std::string> all = shared_addresses(brokers, roster);
  for (const std::string& name : differing_settings(words, roster)) {
    std::set<std::string> sides;
    for (const auto& [_, nodes] : nodes_by_value(words, roster, name))
      sides.insert(fmt::format("{}", fmt::join(nodes, ", ")));
    all.push_back(fmt::format("nodes differ in {}: {}", name, fmt::join(sides, " against ")));
  }
  return all;
}

}  // namespace braid::member
