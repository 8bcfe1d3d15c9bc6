// Braid, Apache-2.0.
#include "actors/access/kafka_access.hpp"

#include <fmt/format.h>

#include "actors/access/services.hpp"
#include "actors/door/caller_view.hpp"
#include "actors/groups/coordinator_of.hpp"
#include "actors/log/health/node_health.hpp"
#include "cluster/member_link.hpp"
#include "cluster/shards/lane.hpp"
#include "model/internal_topics.hpp"
#include "model/names.hpp"

namespace braid::kafka {

Access::Access(Caller caller, Services& services)
    : ConnectionAccess(std::move(caller), services), services_(services) {}

bool Access::allow_whole(Verb verb, std::string_view topic) {
  if (is_unlimited() || (verb != Verb::read && verb != Verb::write)) return allow(verb, {Kind::topic, topic});
  return note(verb, {Kind::topic, topic}, acls().decide_whole(verb == Verb::read ? Verb::replay : verb, topic));
}

OpenTopic Access::open_records(Verb verb, std::string_view name) {
  if (is_unlimited()) return opened(ClientTopics(services_.directory).find(name));
  Grant given = grant(verb, name);
  if (!given) {
    note(verb == Verb::replay ? Verb::read : verb, {Kind::topic, name}, acls().decide_some(verb, name));
    return opened(nullptr, ErrorCode::topic_authorization_failed);
  }
  OpenTopic open = opened(ClientTopics(services_.directory).find(whole_name(tenant(), name)));
  open.grant_ = std::move(given);
  return open;
}

OpenTopic Access::open_topic_of_group(Verb verb, std::string_view group, std::string_view name) {
  const security::Decision of_topic = rights().decide_topic(Verb::read, name);
  if (!allow(Verb::read, {Kind::group, group}) ||
      (of_topic.is_forbidden() && !note(Verb::read, {Kind::topic, name}, of_topic)))
    return opened(nullptr, ErrorCode::topic_authorization_failed);
  OpenTopic open = opened(ClientTopics(services_.directory).find(whole_topic(name)));
  if (verb == Verb::read && !is_unlimited()) open.grant_ = acls().grant_of_retries();
  return open;
}

OpenTopic Access::open_limited(Verb verb, std::string_view name) {
  if (!allow_whole(verb, name)) return opened(nullptr, ErrorCode::topic_authorization_failed);
  return opened(ClientTopics(services_.directory).find(whole_name(tenant(), name)));
}

OpenTopic Access::open_topic(Verb verb, const TopicId& id) {
  TopicRef topic = ClientTopics(services_.directory).find(id);
  const auto said = topic ? name_within(tenant(), topic->name) : std::nullopt;
  if (!said) return opened(nullptr, ErrorCode::unknown_topic_id);
  return allow_whole(verb, *said) ? opened(std::move(topic)) : opened(nullptr, ErrorCode::topic_authorization_failed);
}

TopicList Access::list_topics() const {
  TopicList list;
  list.rights_ = rights();
  ClientTopics(services_.directory).for_each([&](const TopicRef& topic) {
    list.all_.push_back(topic);
    list.things_ += 1 + topic->partitions.size();
  });
  return list;
}

std::string Access::whole_topic(std::string_view name) const {
  return tenant().empty() || !is_valid_topic_name(name) ? std::string(name) : whole_name(tenant(), name);
}

Access::Coordinator Access::find_coordinator(std::string_view topic, std::string_view key) const {
  // The leader of shard 0 creates the topic of transactions when the first producer comes.
  const ShardId shard = find_coordinator_shard(services_, topic, whole_name(tenant(), key)).value_or(ShardId{0});
  const NodeId node = services_.leader_of(shard);
  return {node, services_.is_leader_of(shard) || member_status()->is_in_reach(node)};
}

OpenGroup Access::open_group_on_any_node(Verb verb, std::string_view name) {
  if (!allow(verb, {Kind::group, name})) return {{}, {}, ErrorCode::group_authorization_failed};
  OpenGroup group{whole_name(tenant(), name), {}};
  if (group.name.size() > INT16_MAX) return {{}, {}, ErrorCode::invalid_group_id};  // its records could not be written
  group.coordinator = coordinator_of(services_, services_.coordinators, group.name);
  return group;
}

OpenGroup Access::open_group(Verb verb, std::string_view name) {
  OpenGroup group = open_group_on_any_node(verb, name);
  if (group.coordinator && services_.is_replicated() &&
      !services_.is_leader_of(*find_coordinator_shard(services_, kOffsetsTopic, group.name)))
    return {std::move(group.name), {}, ErrorCode::not_coordinator};
  return group;
}

bool Access::is_node_leaving() const {
  return services_.health && services_.health->is_stopping() && services_.is_replicated();
}

OpenGroup Access::open_group_to_join(std::string_view name) {
  OpenGroup group = open_group(Verb::read, name);
  if (group.coordinator && is_node_leaving()) return {std::move(group.name), {}, ErrorCode::not_coordinator};
  return group;
}

OpenGroup Access::open_group_as_member(std::string_view name) {
  const bool gives_notice = is_node_leaving() && std::exchange(is_owed_notice_, false);
  return gives_notice ? open_group_to_join(name) : open_group(Verb::read, name);
}

void Access::keep_visible(GroupsListed& listed) const {
  const security::Rights& own = rights();
  const bool all = own.decide(Verb::describe, kCluster).allowed;
  std::erase_if(listed.groups, [&](const ListedGroup& each) {
    const auto said = name_within(tenant(), each.group);
    if (!said) return true;
    const security::Decision decision = own.decide(Verb::describe, {Kind::group, *said});
    return all ? decision.is_forbidden() : !decision;
  });
  if (!tenant().empty())
    for (ListedGroup& each : listed.groups) each.group.erase(0, tenant().size() + 1);
}

MayDescribeRef Access::topic_filter() {
  const std::uint64_t now = rights_version();
  if (std::exchange(topic_filter_version_, now) != now || !topic_filter_)
    topic_filter_ = std::make_shared<const MayDescribe>([own = rights()](std::string_view said) {
      return own.decide(Verb::describe, {Kind::topic, said}).allowed;
    });
  return topic_filter_;
}

std::function<ErrorCode(std::string_view)> Access::read_refusals() const {
  if (is_unlimited()) return nullptr;
  return [own = rights(), routes = services_.routes](std::string_view whole) {
    const auto said = name_within(own.principal().tenant, whole);
    if (!said) return ErrorCode::unknown_topic_id;
    return RecordAcls(own, routes).decide_whole(Verb::replay, *said) ? ErrorCode::none
                                                                     : ErrorCode::topic_authorization_failed;
  };
}

OpenTransaction Access::open_transaction(Verb verb, std::string_view id) {
  if (!allow(verb, {Kind::transactional_id, id})) return {{}, {}, ErrorCode::transactional_id_authorization_failed};
  std::string whole = whole_name(tenant(), id);
  if (id.empty() || whole.size() > INT16_MAX) return {{}, {}, ErrorCode::invalid_request};
  // Those of an extension's shards are its own: a client could fence it, or commit half of its transaction.
  if (verb != Verb::describe && whole.starts_with(kExtensionTopics) &&
      !whole.starts_with(fmt::format("{}{}.", kExtensionTopics, CallerView(*this).protocol())))
    return {{}, {}, ErrorCode::transactional_id_authorization_failed};
  return find_transaction(std::move(whole), ErrorCode::invalid_producer_id_mapping);
}

OpenTransaction Access::find_transaction(std::string whole, ErrorCode without_topic) const {
  const auto shard = find_coordinator_shard(services_, kTransactionsTopic, whole);
  if (services_.transaction_coordinators.empty() || !services_.is_leader_of(shard.value_or(ShardId{0})))
    return {std::move(whole), {}, ErrorCode::not_coordinator};
  if (!shard) return {std::move(whole), {}, without_topic};
  return {std::move(whole), services_.transaction_coordinators[services_.loop_of(*shard)],
          ErrorCode::coordinator_not_available};
}

CreateTopics Access::create_transactions_topic() const {
  CreateTopics create;
  NewTopic& topic = create.topics.emplace_back();
  topic.name = kTransactionsTopic;
  topic.partitions = services_.settings.kafka_protocol.offsets_partitions;
  topic.internal = true;
  topic.config = {{"retention.ms", "-1"}, {"retention.bytes", "-1"}, {"durability", "sync"}};
  return create;
}

std::optional<Interface<Answers<WriteMarker, TransactionAnswer>>> Access::write_markers() {
  if (!may(Verb::cluster_action, kCluster) && !allow(Verb::alter, kCluster)) return std::nullopt;
  return services_.transaction_coordinators.at(services_.loop.index().value);
}

std::vector<Interface<Answers<MeasureLogs, LogsMeasured>>> Access::measure_logs() {
  if (!allow(Verb::describe, kCluster)) return {};
  return {services_.hosts.begin(), services_.hosts.end()};
}

namespace {
/// No more are asked for than there are to be, and what is in memory has one.
bool counts_replicas(const Topic& topic) {
  return topic.settings.min_in_sync_replicas > 1 && topic.settings.durability != Durability::memory;
}
}  // namespace

bool Access::has_fewer_in_sync(const Topic& topic) const {
  const auto least = static_cast<std::size_t>(topic.settings.min_in_sync_replicas);
  if (!counts_replicas(topic)) return false;
  if (services_.lane && services_.lane->lacks_in_sync(least)) return true;
  // This loop may lead nothing, or only shards that were filled early.
  const auto status = member_status();
  if (!status || !status->default_set) return false;
  const auto is_in_reach = [&](NodeId node) { return status->is_in_reach(node); };
  // A node that grows from alone goes on as before.
  if (const cluster::DefaultSet& data = *status->default_set; data.copies.size() < 2)
    return data.was_second_filled && (data.is_second_behind || !std::ranges::all_of(data.moving, is_in_reach));
  // One that is being filled does not vote yet, and is missing all the same. So is one that was removed.
  const std::size_t needed = std::min(least, std::max(status->default_set->copies.size(), status->replicas));
  if (status->default_set->in_sync.size() >= needed) return false;
  // The catalog has who is in sync with all leaders: of two borrowers that do not reach each other, neither.
  const auto lanes = services_.member->lanes();
  return !lanes || !lanes->followers ||
         static_cast<std::size_t>(std::ranges::count_if(lanes->followers->in_sync, is_in_reach)) < needed;
}

bool Access::has_fewer_in_sync(const Topic& topic, ShardId shard) const {
  if (!counts_replicas(topic)) return false;
  const cluster::ReplicaSet* set = services_.loans->set_of(shard);
  if (!set) return has_fewer_in_sync(topic);
  const auto status = member_status();
  const auto in_sync =
      std::ranges::count_if(set->found.in_sync, [&](NodeId node) { return status->is_in_reach(node); });
  return in_sync < topic.settings.min_in_sync_replicas && static_cast<std::size_t>(in_sync) < status->replicas;
}

bool Access::has_lost_second_copy(const Topic& topic) const {
  const auto status = counts_replicas(topic) ? member_status() : nullptr;
  return status && status->default_set && status->default_set->was_second_filled &&
         status->default_set->is_second_behind;
}

void Access::direct(cluster::Direction direction, cluster::MemberLink::Done done) {
  if (!allow(Verb::alter, kCluster)) return done({Errc::invalid_setting, "no ACL allows this operation"});
  services_.member->visit([direction, answered = services_.member->back_to(services_.loop, std::move(done))](
                              cluster::MemberRequests& member) { member.direct(direction, answered); });
}

void Access::remove_node(NodeId node, cluster::MemberLink::Done done) {
  if (!allow(Verb::alter, kCluster)) return done({Errc::invalid_setting, "no ACL allows this operation"});
  services_.member->visit([node, answered = services_.member->back_to(services_.loop, std::move(done))](
                              cluster::MemberRequests& member) { member.remove_node(node, false, answered); });
}

bool Access::can_catch_up() const {
  const auto status = services_.member->status();
  return status && status->replica.leader;
}

void Access::catch_up(std::function<void()> done) {
  constexpr std::int64_t longest_wait_ms = 1000;
  const auto once = [held = std::make_shared<std::function<void()>>(std::move(done))] {
    if (*held) std::exchange(*held, nullptr)();
  };
  Loop& loop = services_.loop;
  // All timers that are due together are one handler.
  const TimerId late = loop.after(longest_wait_ms, [once, &loop] { loop.post(once); });
  services_.read_barrier->wait([once, &loop, late](const cluster::MemberAnswer&) {
    loop.cancel(late);
    once();
  });
}

}  // namespace braid::kafka
