// Braid, Apache-2.0.
#include "actors/access/rocketmq_access.hpp"

#include <fmt/format.h>

#include "actors/access/built_in_shards.hpp"
#include "actors/access/services.hpp"
#include "codecs/rocketmq/names.hpp"
#include "model/murmur2.hpp"

namespace braid::rocketmq {
namespace {

Result<kafka::OpenTopic, Refusal> checked(kafka::OpenTopic topic, std::string_view name) {
  if (topic && !topic->internal) return topic;
  name = name.substr(0, kMaxNameBytes);
  if (topic.is_denied())
    return Unexpected{Refusal{ResponseCode::no_permission, fmt::format("no ACL allows this for the topic '{}'", name)}};
  return Unexpected{Refusal{ResponseCode::no_topic, fmt::format("the topic '{}' does not exist", name)}};
}

Unexpected<Refusal> invalid_group() {
  return Unexpected{Refusal{ResponseCode::invalid_parameter,
                            "a group's name must have 1 to 255 letters, digits, '_', '-', '%' and '|'"}};
}

}  // namespace

Access::Access(Caller caller, Services& services) : log_(std::move(caller), services), services_(services) {
  log_.reach_all_leaders();
}

Result<kafka::OpenTopic, Refusal> Access::open_topic(Verb verb, std::string_view name) {
  const auto group =
      verb == Verb::read || verb == Verb::write || verb == Verb::describe ? group_of_retry_topic(name) : std::nullopt;
  if (group && !is_valid_group(*group)) return invalid_group();
  const std::string topic = braid_topic_of(name);
  if (group) return checked(log_.open_topic_of_group(verb, *group, topic), name);
  if (verb == Verb::read) return checked(log_.open_records(Verb::replay, topic), name);
  return checked(verb == Verb::write ? log_.open_records(verb, topic) : log_.open_topic(verb, topic), name);
}

Result<kafka::OpenTopic, Refusal> Access::open_dead_letters(const std::string& group) {
  const std::string name = std::string(kDeadLetterPrefix) + group;
  return checked(log_.open_topic_of_group(Verb::write, group, braid_topic_of(name)), name);
}

std::optional<Refusal> Access::check_retry(std::span<const Message> messages) {
  if (log_.is_unlimited()) return std::nullopt;
  for (const Message& each : messages) {
    const std::string original = braid_topic_of(find_property(each.properties, property::retry_topic));
    if (original.empty() || !log_.open_records(Verb::replay, original))
      return Refusal{ResponseCode::no_permission, "RETRY_TOPIC must name a topic that this user may read"};
  }
  return std::nullopt;
}

Result<OpenQueue, Refusal> Access::open_queue(Verb verb, std::string_view topic, std::int64_t id) {
  auto open = open_topic(verb, topic);
  if (!open) return Unexpected{open.error()};
  const auto partition = id >= 0 && id <= INT32_MAX ? open->partition(static_cast<std::int32_t>(id)) : std::nullopt;
  if (!partition)
    return Unexpected{Refusal{ResponseCode::system_error, fmt::format("the topic '{}' has no queue {}", topic, id)}};
  return OpenQueue{{std::string(topic), static_cast<std::int32_t>(id)}, std::move(*open), *partition};
}

Result<OpenQueue, Refusal> Access::open_partition(std::uint64_t id) {
  const auto place = services_.directory.find_partition(PartitionId{id});
  const auto name = place ? name_within(log_.tenant(), place->topic->name) : std::nullopt;
  // The error does not name a topic that the client may not read.
  if (name)
    if (auto queue = open_queue(Verb::read, rocketmq_topic_of(*name), place->index.value)) return queue;
  return Unexpected{Refusal{ResponseCode::system_error, "no topic that this user may read has a message with this id"}};
}

Result<OpenGroup, Refusal> Access::open_group(Verb verb, std::string_view name) {
  if (!is_valid_group(name)) return invalid_group();
  kafka::OpenGroup group = log_.open_group_on_any_node(verb, name);
  if (group.is_denied())
    return Unexpected{Refusal{ResponseCode::no_permission, fmt::format("no ACL allows this for the group '{}'", name)}};
  return OpenGroup{std::string(name), group.name, consumer_group_key(group.name), std::move(group.coordinator)};
}

Result<OpenGroup, Refusal> Access::open_producer_group(std::string_view name) {
  if (!is_valid_group(name)) return invalid_group();
  const std::string whole = whole_name(log_.tenant(), name);
  return OpenGroup{std::string(name), whole, producer_group_key(log_.has_name() ? log_.principal().name : "", whole)};
}

void Access::send_to_state(const std::string& key, std::optional<std::uint32_t> shard, std::string request,
                           std::function<void(ext::Response)> done) {
  const Extension* const extension = find_built_in(services_, kStateExtension);
  if (!extension)
    return services_.loop.post([done = std::move(done)] {
      done({503, "this requires extensions.rocketmq_state.enabled"});
    });
  ask_built_in_shard(services_, *extension, shard.value_or(murmur2(key)),
                     {kStateMethod, key, {}, std::move(request), {}}, std::move(done));
}

void Access::leave_group(const OpenGroup& group, std::int64_t token) {
  send_to_state(group.key, std::nullopt, encode_request(Leave{token}), [](const ext::Response&) {});
}

void Access::list_groups(PinnedBase& self, std::function<void(Result<std::vector<GroupView>, std::string>)> done) {
  struct Listing {
    std::size_t missing;
    std::vector<GroupView> groups = {};
    std::string error = {};
  };
  const Extension* const extension = find_built_in(services_, kStateExtension);
  const auto listing = std::make_shared<Listing>(Listing{extension ? count_built_in_shards(services_, *extension) : 0});
  if (listing->missing == 0) return done(listing->groups);
  const auto take = self.guard([this, listing, done = std::move(done)](const ext::Response& answer) {
    auto part = answer.status == 200 ? decode_fields<List::Reply>(answer.body) : std::nullopt;
    if (!part) listing->error = "not all groups are available now; try again";
    for (GroupView& each : part.value_or(List::Reply())) {
      each.name = std::string(name_within(log_.tenant(), each.name).value_or(""));
      if (is_valid_group(each.name) && log_.may(Verb::describe, {Kind::group, each.name}))
        listing->groups.push_back(std::move(each));
    }
    if (--listing->missing == 0)
      listing->error.empty() ? done(std::move(listing->groups)) : done(Unexpected{listing->error});
  });
  for (std::uint32_t shard = 0; shard < listing->missing; ++shard)
    send_to_state(consumer_group_key(log_.tenant()), shard, encode_request(List()), take);
}

}  // namespace braid::rocketmq
