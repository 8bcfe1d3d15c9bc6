// Braid, Apache-2.0.
#include "actors/rocketmq/memberships.hpp"

#include "actors/access/topic_creation.hpp"
#include "actors/rocketmq/handlers.hpp"
#include "actors/rocketmq/offsets.hpp"
#include "actors/rocketmq/pulls.hpp"
#include "codecs/rocketmq/names.hpp"
#include "codecs/rocketmq/records.hpp"

namespace braid::rocketmq {
namespace {

/// Clients send a heartbeat every 30 seconds.
constexpr std::int64_t kHeartbeatTimeoutMs = 120'000, kJoinAgainMs = 200, kWatchTimeoutMs = kWatchMs + 2000;
constexpr std::size_t kMaxGroups = 256, kMaxBytes = 4 << 20, kBytesOfMembership = 1024,
                      kMaxInflatedBytes = 2 * kMaxFrameBytes;
/// Every Java client has this group, and none sends transactional messages in it.
constexpr std::string_view kInnerProducer = "CLIENT_INNER_PRODUCER";

}  // namespace

Json subscription_json(const Subscription& subscription) {
  return Json::Object{{"topic", subscription.topic},
                      {"subString", subscription.expression},
                      {"expressionType", subscription.type.empty() ? "TAG" : subscription.type},
                      {"subVersion", subscription.version}};
}

Subscription read_subscription(const Json& json) {
  const Json* const version = json.find("subVersion");
  return {json.text("topic"), json.text("expressionType"), json.text("subString"),
          version && version->get<std::int64_t>() ? *version->get<std::int64_t>() : 0};
}

const Memberships::Membership* Memberships::find(const OpenGroup& group) const {
  const auto found = memberships_.find(group.key);
  return found == memberships_.end() ? nullptr : &found->second;
}

Memberships::Membership* Memberships::find(const std::string& key, std::int64_t token) {
  const auto found = memberships_.find(key);
  return found == memberships_.end() || found->second.token != token ? nullptr : &found->second;
}

/// One group's refusal does not keep the client out of its other groups.
void Memberships::take_heartbeat(const Call& call, const Command& request) {
  const auto body = session_.read_json(call, request);
  if (!body) return;
  const Member client{body->text("clientID"), session_.peer(), request.language, request.version};
  const auto consumers = body->items("consumerDataSet"), producers = body->items("producerDataSet");
  if (client.client_id.empty() || client.client_id.size() > kMaxNameBytes ||
      consumers.size() + producers.size() > kMaxGroups)
    return session_.refuse(call, {ResponseCode::invalid_parameter,
                                  "a heartbeat needs a clientID of 1 to 255 bytes, and at most 256 groups"});
  session_.set_client_id(client.client_id);
  const auto left = std::make_shared<std::pair<std::size_t, std::optional<Refusal>>>(
      1 + consumers.size() + producers.size(), std::nullopt);
  const Done done = [this, call, left](std::optional<Refusal> refusal) {
    if (refusal) left->second = std::move(refusal);
    if (--left->first == 0) left->second ? session_.refuse(call, *left->second) : session_.respond(call);
  };
  for (const Json& each : consumers) add_consumer(each, client, done);
  for (const Json& each : producers) {
    const auto group = session_.access.open_producer_group(each.text("groupName"));
    group && group->name != kInnerProducer ? update(*group, client, done) : done(std::nullopt);
  }
  done(std::nullopt);
}

void Memberships::add_consumer(const Json& described, Member member, const Done& done) {
  const auto group = session_.access.open_group(Verb::read, described.text("groupName"));
  if (!group) return done(group.error());
  member.is_pushed = described.text("consumeType") != "CONSUME_ACTIVELY";
  member.is_broadcasting = described.text("messageModel").starts_with('B');
  member.starts_from = described.text("consumeFromWhere").substr(0, kMaxNameBytes);
  for (const Json& each : described.items("subscriptionDataSet"))
    member.subscriptions.push_back(read_subscription(each));
  std::ranges::sort(member.subscriptions, {}, &Subscription::topic);
  const std::string retries = std::string(kRetryPrefix) + group->name;
  const bool needs_topic = std::ranges::count(member.subscriptions, retries, &Subscription::topic) != 0 &&
                           !session_.access.open_topic(Verb::read, retries);
  update(*group, std::move(member), [=, this](std::optional<Refusal> refusal) {
    if (refusal || !needs_topic) return done(std::move(refusal));
    create_topic_of_group(
        session_, session_.access.log(), group->name, braid_topic_of(retries), [done](const std::string& error) {
          done(error.empty() ? std::nullopt : std::optional(Refusal{ResponseCode::system_error, error}));
        });
  });
}

void Memberships::add_producer(const OpenGroup& group) {
  const Membership* const known = find(group);
  update(group, known ? known->member : Member{session_.peer(), session_.peer()}, [](const std::optional<Refusal>&) {});
}

void Memberships::update(const OpenGroup& group, Member member, const Done& done) {
  const Membership* const known = find(group);
  const std::string encoded = encode_fields(member);
  if (known && known->is_joined && encode_fields(known->member) == encoded) {
    memberships_.at(group.key).heard_ms = session_.loop().now_ms();
    return done(std::nullopt);
  }
  std::vector<std::shared_ptr<const Filter>> filters;
  std::size_t bytes = kBytesOfMembership + encoded.size();
  for (const Subscription& each : member.subscriptions) {
    auto filter = Filter::parse(each.type, each.expression);
    if (!filter) return done(Refusal{ResponseCode::invalid_filter, filter.error()});
    bytes += filters.emplace_back(std::make_shared<const Filter>(std::move(*filter)))->memory_bytes();
  }
  const std::size_t all_bytes = memory_.bytes() - (known ? known->bytes : 0) + bytes;
  if (all_bytes > kMaxBytes || (!known && memberships_.size() >= kMaxGroups))
    return done(Refusal{ResponseCode::system_error,
                        "a connection may have 256 groups, whose subscriptions take at most 4 MiB"});
  memory_.set(all_bytes);
  Membership& membership =
      memberships_.try_emplace(group.key, Membership{group, static_cast<std::int64_t>(session_.loop().random() >> 1)})
          .first->second;
  membership.heard_ms = session_.loop().now_ms();
  membership.member = std::move(member);
  membership.filters = std::move(filters);
  membership.bytes = bytes;
  join(membership, done);
}

void Memberships::join(Membership& membership, const Done& done) {
  membership.is_joined = false;
  membership.requested_ms = session_.loop().now_ms();
  const auto joined = [this, done, key = membership.group.key, token = membership.token,
                       number = ++membership.request](const auto& config) {
    if (Membership* const it = find(key, token); it && it->request == number && config) {
      it->is_joined = true;
      it->config = *config;
      watch(*it);
    }
    done(config ? std::nullopt : std::optional(Refusal{ResponseCode::system_error, config.error()}));
  };
  session_.access.ask_state<Join>(session_, membership.group, {membership.token, membership.member}, joined);
}

void Memberships::watch(Membership& membership) {
  membership.requested_ms = session_.loop().now_ms();
  const auto answered = [this, key = membership.group.key, token = membership.token,
                         number = ++membership.request](const auto& news) {
    Membership* const it = find(key, token);
    if (!it) return;
    const bool is_member = news && news->is_member;
    if (is_member) it->config = news->config;
    if (is_member) pass_on(it->group, *news);
    if (it->request != number) return;
    if (is_member) return watch(*it);
    session_.loop().after(kJoinAgainMs, session_.guard([=, this] {
      if (Membership* const still = find(key, token); still && still->request == number)
        join(*still, [](const auto&) {});
    }));
  };
  session_.access.ask_state<Watch>(session_, membership.group, {membership.token}, answered);
}

void Memberships::pass_on(const OpenGroup& group, const News& news) {
  if (news.have_members_changed) session_.notify(RequestCode::consumers_changed, {{"consumerGroup", group.name}});
  for (const QueueOffset& each : news.resets) {
    session_.offsets().note_reset(group.name, each);
    session_.pulls().interrupt(group.name, each.queue);
  }
  for (const TransactionCheck& check : news.checks) {
    // The shard repeats a check that has no outcome.
    if (!session_.may_deliver()) return;
    const auto header = read_batch_header(check.batch);
    if (!header) continue;
    const PlainBatch batch{*header, batch_records(check.batch, *header, kMaxInflatedBytes).value_or(Bytes())};
    const Page page = make_page(
        std::span(&batch, 1),
        {.topic = check.queue.topic, .queue = check.queue.id, .store_host = session_.store_host(), .max_messages = 1});
    if (page.entries.empty()) continue;
    const std::int64_t physical = Location{.offset = check.id}.physical();
    const Message message = decode_stored(page.messages);
    const std::string unique_key(find_property(message.properties, property::unique_key));
    ByteWriter body;
    encode_stored(
        body, message, message.body.view(),
        {check.queue.topic, check.queue.id, 0, physical, session_.loop().wall_clock().value, &session_.store_host()});
    session_.notify(RequestCode::check_transaction,
                    {{"topic", check.queue.topic},
                     {"commitLogOffset", std::to_string(physical)},
                     {"tranStateTableOffset", "0"},
                     {"msgId", unique_key},
                     {"transactionId", unique_key},
                     {"offsetMsgId", message_id(session_.store_host(), physical)},
                     {"bname", kBrokerName}},
                    body.finish());
  }
}

void Memberships::unregister(const Call& call, const Command& request) {
  const std::string_view producers = request.text("producerGroup"), consumers = request.text("consumerGroup");
  if (const auto group = session_.access.open_producer_group(producers)) leave(group->key);
  leave(consumer_group_key(whole_name(session_.access.log().tenant(), consumers)));
  session_.respond(call);
}

void Memberships::leave(const std::string& key) {
  const auto gone = memberships_.extract(key);
  if (!gone) return;
  memory_.set(memory_.bytes() - gone.mapped().bytes);
  session_.access.leave_group(gone.mapped().group, gone.mapped().token);
}

void Memberships::leave_all() {
  while (!memberships_.empty()) leave(std::string(memberships_.begin()->first));
}

void Memberships::tick() {
  const std::int64_t now_ms = session_.loop().now_ms();
  for (auto at = memberships_.begin(); at != memberships_.end();) {
    Membership& it = (at++)->second;
    const bool is_denied = it.group.key.starts_with(consumer_group_key("")) &&
                           !session_.access.log().may(Verb::read, {Kind::group, it.group.name});
    if (is_denied || now_ms - it.heard_ms > kHeartbeatTimeoutMs)
      leave(std::string(it.group.key));
    else if (now_ms - it.requested_ms > (it.is_joined ? kWatchTimeoutMs : kWatchTimeoutMs / 4))
      join(it, [](const auto&) {});
  }
}

std::shared_ptr<const Filter> Memberships::find_filter(const OpenGroup& group, const std::string& topic,
                                                       std::int64_t version) const {
  const Membership* const it = find(group);
  if (!it) return nullptr;
  const std::vector<Subscription>& all = it->member.subscriptions;
  const auto found = std::ranges::lower_bound(all, topic, {}, &Subscription::topic);
  const bool is_current = found != all.end() && found->topic == topic && found->version >= version;
  return is_current ? it->filters[static_cast<std::size_t>(found - all.begin())] : nullptr;
}

std::optional<Refusal> Memberships::check_consuming(const OpenGroup& group) const {
  const Membership* const it = find(group);
  if (it && !it->config.may_consume) return Refusal{ResponseCode::no_permission, "the group's consumeEnable is off"};
  if (it && it->member.is_broadcasting && !it->config.may_broadcast)
    return Refusal{ResponseCode::no_permission, "the group's consumeBroadcastEnable is off"};
  return std::nullopt;
}

bool Memberships::starts_from_time(const OpenGroup& group) const {
  const Membership* const it = find(group);
  return it && it->member.starts_from == "CONSUME_FROM_TIMESTAMP";
}

std::int32_t Memberships::max_retries(const OpenGroup& group) const {
  const Membership* const it = find(group);
  return (it ? it->config : GroupConfig()).max_retries;
}

void Memberships::note_orderly(const OpenGroup& group) {
  if (const auto it = memberships_.find(group.key); it != memberships_.end()) it->second.is_orderly = true;
}

bool Memberships::is_orderly(const OpenGroup& group) const {
  const Membership* const it = find(group);
  return it && it->is_orderly;
}

void Memberships::describe(ClientFacts& facts, bool with_details) const {
  facts.subscriptions = 0;
  for (const auto& [key, it] : memberships_)
    for (const Subscription& each : it.member.subscriptions) {
      ++*facts.subscriptions;
      if (with_details && facts.filters.size() < ClientFacts::kMostDetails)
        facts.filters.push_back(it.group.name + ": " + each.topic + ' ' + each.expression);
    }
}

}  // namespace braid::rocketmq
