// Braid, Apache-2.0.
#include "actors/member/first_commands.hpp"

#include "actors/door/follower.hpp"
#include "actors/log/spill/partition_pool.hpp"
#include "config/check.hpp"
#include "model/byte_io.hpp"
#include "model/internal_topics.hpp"

namespace braid::member {

TopicId random_topic_id(Loop& loop) {
  TopicId id;
  store_big(id.bytes.data(), loop.random());
  store_big(id.bytes.data() + 8, loop.random());
  return id;
}

Bytes create_own_topics(const Settings& settings, std::uint32_t state_shards, Loop& loop) {
  CreateTopics own;
  const TopicConfig forever{{"retention.ms", "-1"}, {"retention.bytes", "-1"}, {"durability", "sync"}};
  const auto add = [&](std::string_view name, std::int32_t partitions, const TopicConfig& config) {
    own.topics.push_back({std::string(name), random_topic_id(loop), partitions, config, true, {}});
  };
  // These first: the catalog places the others by them.
  for (const std::string_view each_shard : {kQueuesTopic, kSessionsTopic}) {
    add(each_shard, static_cast<std::int32_t>(state_shards), forever);
    for (std::uint32_t shard = 0; shard < state_shards; ++shard) own.topics.back().placement.emplace_back(shard);
  }
  add(kOffsetsTopic, settings.kafka_protocol.offsets_partitions, forever);
  add(kRetainedTopic, 1, forever);
  add(kSpillTopic, 1, spill_config());
  return encode(own);
}

Bytes create_own_topics(const Settings& settings, const CatalogState& state, Loop& loop) {
  return create_own_topics(settings, state_shards_of(state.shards), loop);
}

Bytes share_settings(const Settings& own, const SharedSettings& shared) {
  SetClusterSettings command;
  for (const Setting& setting : settings_table())
    if (setting.is_shared && !shared.contains(setting.name))
      command.edits.push_back({std::string(setting.name), shared_setting_text(setting, setting.get(own))});
  return command.edits.empty() ? Bytes() : encode(command);
}

Administrator Administrator::with(std::string name, const std::string& password, const Settings& settings) {
  return {std::move(name),
          {.password = security::Password::of(password, settings.security.scram_iterations),
           .roles = {std::string(security::kAdministrator)}}};
}

std::optional<Administrator> Administrator::first(const Settings& settings, const security::Accounts& accounts) {
  const std::string& chosen = settings.security.admin_password;
  if ((!needs_login(settings) && chosen.empty()) || accounts.has_administrator()) return std::nullopt;
  const std::string password = chosen.empty() ? security::random_word() : chosen;
  Administrator made = with("admin", password, settings);
  if (chosen.empty()) made.random_password = password;
  made.requires_login = needs_login(settings);
  return made;
}

bool Administrator::is_in(const security::Accounts& accounts) const {
  const security::User* found = accounts.find_user(name);
  return found && found->serial == user.serial;
}

Result<Bytes, std::string> Administrator::command(const security::Accounts& accounts) const {
  security::Accounts after = accounts;
  if (const auto put = after.put_user(name, user); !put) return Unexpected{put.error()};
  after.has_required_login |= requires_login;
  return encode(accounts_command(accounts, after));
}

}  // namespace braid::member
