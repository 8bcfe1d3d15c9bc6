// Braid, Apache-2.0.
//
// Kafka's groups: how far they are behind, who reads what, and moving their offsets.
#include <fmt/format.h>

#include <set>

#include "actors/access/kafka_access.hpp"
#include "actors/admin/call/group_facts.hpp"
#include "actors/admin/call/positions.hpp"
#include "actors/admin/group_lag.hpp"
#include "actors/groups/coordinator_of.hpp"
#include "model/internal_topics.hpp"

namespace braid {
namespace {

using kafka::ErrorCode;

/// What who asks calls a topic that it may describe.
std::optional<std::string_view> visible_topic(const security::Rights& rights, std::string_view whole) {
  const auto said = name_within(rights.principal().tenant, whole);
  return said && rights.decide(Verb::describe, {Kind::topic, *said}) ? said : std::nullopt;
}

Json seconds_json(std::int64_t ms) {
  return Json(Json::Value(static_cast<double>(ms) / 1000));
}

struct GroupSum {
  ListedGroup group;
  std::size_t members = 0;
  std::set<std::string, std::less<>> topics = {};
  std::uint64_t records = 0;
  std::int64_t age_ms = 0, last_commit_ms = 0;

  void add(const security::Rights& rights, const GroupLag& lag) {
    const auto said = visible_topic(rights, lag.topic);
    if (!said) return;
    topics.emplace(*said);
    records += lag.records;
    age_ms = std::max(age_ms, lag.age_ms);
    last_commit_ms = std::max(last_commit_ms, lag.committed_at.value);
  }
  Json json(const security::Rights& rights) const {
    Json::Object object{{"name", name_within(rights.principal().tenant, group.group).value()},
                        {"kind", to_string(group.kind)},
                        {"protocol_type", group.protocol_type},
                        {"state", to_string(group.state)},
                        {"members", count_json(members)},
                        {"topics", Json::Array(topics.begin(), topics.end())}};
    object.emplace_back("lag", topics.empty() ? Json() : count_json(records));
    object.emplace_back("lag_seconds", topics.empty() ? Json() : seconds_json(age_ms));
    object.emplace_back("last_commit", last_commit_ms > 0 ? Json(last_commit_ms) : Json());
    return object;
  }
};

/// With an answer when that fails.
void measure(AdminCall& call, GroupList groups, bool with_ages, std::function<void(std::shared_ptr<GroupLags>)> then,
             AssignedTopics assigned = {}) {
  const auto measured = [&call, then](Result<GroupLags, AdminError> lags) {
    lags ? then(call.share<GroupLags>(std::move(*lags))) : call.fail(lags.error().code, lags.error().text);
  };
  measure_groups(&call, std::move(groups), with_ages, measured, std::move(assigned));
}

void add_assigned(AssignedTopics& assigned, const GroupFacts& facts) {
  for (const GroupFacts::Member& member : facts.members)
    for (const auto& each : member.assigned) assigned[facts.group.group].insert(each.first);
}

// -- the list ---------------------------------------------------------------------------------------------------------

struct GroupPage {
  security::Rights rights;
  Pager<GroupSum> pager;
  std::string topic;
  bool by_lag = false;
  GroupList groups = {};
  AssignedTopics assigned = {};

  /// As Kafka has it: who may describe the cluster sees all that are not forbidden.
  void keep_wanted() {
    const bool sees_all = rights.decide(Verb::describe, kCluster).allowed;
    std::erase_if(groups, [&](const ListedGroup& each) {
      const auto said = name_within(rights.principal().tenant, each.group);
      if (!said || !pager.wish.matches(*said)) return true;
      const security::Decision decision = rights.decide(Verb::describe, {Kind::group, *said});
      return sees_all ? decision.is_forbidden() : !decision;
    });
  }
  /// `lags` are in the order of the groups.
  void choose(const GroupLags& lags) {
    auto lag = lags.begin();
    for (const ListedGroup& group : std::exchange(groups, {})) {
      GroupSum sum{group};
      for (; lag != lags.end() && lag->group == group.group; ++lag) sum.add(rights, *lag);
      if (topic.empty() || sum.topics.contains(topic))
        pager.offer(by_lag ? falling_key(sum.records) + group.group : group.group, [&] { return GroupSum{group}; });
    }
    for (const auto& [key, sum] : pager.things) groups.push_back(sum.group);
  }
};

void show_groups(AdminCall& call, const std::shared_ptr<GroupPage>& page) {
  const auto count_members = [&call, page, at = page->pager.things.begin()](std::size_t,
                                                                            const AdminAgent::Then& next) mutable {
    GroupSum& sum = at++->second;
    if (sum.group.state == GroupState::empty) return next();
    describe_group(call, sum.group.group, [&sum, page, next](const GroupFacts& facts) {
      add_assigned(page->assigned, facts);
      sum.members = facts.members.size();
      next();
    });
  };
  const auto answer = [&call, page](const std::shared_ptr<GroupLags>& lags) {
    call.answer_page("groups", page->pager.total, page->by_lag ? std::nullopt : page->pager.next(), [page, lags] {
      Json::Array list;
      auto lag = lags->begin();
      for (auto& [key, sum] : page->pager.things) {
        for (; lag != lags->end() && lag->group == sum.group.group; ++lag) sum.add(page->rights, *lag);
        list.push_back(sum.json(page->rights));
      }
      return list;
    });
  };
  call.one_by_one(page->groups.size(), count_members,
                  [=, &call] { measure(call, page->groups, true, answer, page->assigned); });
}

void page_groups(AdminCall& call) {
  const auto wish = call.page_wish();
  if (!wish) return;
  const auto page = call.share<GroupPage>(GroupPage{call.caller.rights(), Pager<GroupSum>(*wish),
                                                    call.given.text("topic"), call.given.text("sort") == "lag"});
  const auto choose = [&call, page](const std::shared_ptr<GroupLags>& lags) {
    call.elsewhere([page, lags] { page->choose(*lags); }, [&call, page] { show_groups(call, page); });
  };
  list_groups(&call, [=, &call](Result<GroupList, AdminError> all) {
    if (!all) return call.fail(all.error().code, all.error().text);
    page->groups = std::move(*all);
    const auto measured = std::make_shared<GroupList>();
    call.elsewhere(
        [page, measured] {
          page->keep_wanted();
          if (page->by_lag || !page->topic.empty()) *measured = page->groups;
        },
        [=, &call] { measure(call, std::move(*measured), false, choose); });
  });
}

// -- one group --------------------------------------------------------------------------------------------------------

/// False: it is denied, and that is answered.
bool open_group(AdminCall& call, Verb verb, kafka::OpenGroup& group) {
  group = call.access<kafka::Access>().open_group_on_any_node(verb, call.names[0]);
  if (group.is_denied())
    call.deny(verb, {Kind::group, call.names[0]});
  else if (call.names[0].empty())
    call.invalid("the group name must not be empty");
  else if (!group.coordinator)
    call.fail(Errc::overloaded, "groups are still being loaded");
  else
    return true;
  return false;
}

void refuse_group(AdminCall& call, ErrorCode error) {
  if (error == ErrorCode::group_id_not_found)
    return call.fail(404, "unknown_group", "there is no group '" + call.names[0] + "'");
  if (error == ErrorCode::non_empty_group || error == ErrorCode::unknown_member_id)
    return call.fail(409, "group_not_empty", "the group has members");
  call.fail(Errc::overloaded, fmt::format("its coordinator says: {}", to_string(error)));
}

Json group_json(const security::Rights& rights, const GroupFacts& facts, const GroupLags& lags,
                std::optional<ShardId> shard) {
  GroupSum sum{facts.group, facts.members.size()};
  Json::Array members, offsets;
  std::map<OffsetKey, std::string> readers;
  for (const GroupFacts::Member& member : facts.members) {
    Json::Object assigned;
    for (const auto& [topic, partitions] : member.assigned) {
      if (const auto said = visible_topic(rights, topic))
        assigned.emplace_back(*said, Json::Array(partitions.begin(), partitions.end()));
      for (const std::int32_t partition : partitions) readers[{topic, partition}] = member.id;
    }
    Json::Object object{{"id", member.id},
                        {"client_id", member.client_id},
                        {"host", member.host},
                        {"assigned", std::move(assigned)},
                        {"instance", Json()}};
    if (member.instance) object.back().second = *member.instance;
    members.push_back(std::move(object));
  }
  for (const GroupLag& lag : lags) {
    sum.add(rights, lag);
    const auto said = visible_topic(rights, lag.topic);
    if (!said) continue;
    Json::Object object{{"topic", *said},
                        {"partition", lag.partition},
                        {"committed", lag.committed.value < 0 ? Json() : Json(lag.committed.value)},
                        {"end", lag.end.value},
                        {"lag", count_json(lag.records)},
                        {"lag_seconds", seconds_json(lag.age_ms)},
                        {"member", Json()}};
    if (const auto reader = readers.find({lag.topic, lag.partition}); reader != readers.end())
      object.back().second = reader->second;
    offsets.push_back(std::move(object));
  }
  Json::Object whole{{"group", sum.json(rights)}, {"members", std::move(members)}, {"offsets", std::move(offsets)}};
  if (shard) whole.emplace_back("shard", std::int64_t{shard->value});
  return whole;
}

void show_group(AdminCall& call) {
  kafka::OpenGroup group;
  if (!open_group(call, Verb::describe, group)) return;
  describe_group(call, group.name, [&call](GroupFacts& found) {
    if (found.group.state == GroupState::dead) return refuse_group(call, ErrorCode::group_id_not_found);
    const auto facts = call.share<GroupFacts>(std::move(found));
    AssignedTopics assigned;
    add_assigned(assigned, *facts);
    const auto answer = [&call, facts](const std::shared_ptr<GroupLags>& lags) {
      const auto shard = call.services.is_replicated()
                             ? find_coordinator_shard(call.services, kOffsetsTopic, facts->group.group)
                             : std::nullopt;
      call.answer(made_elsewhere(
          [facts, lags, shard, rights = call.caller.rights()] { return group_json(rights, *facts, *lags, shard); }));
    };
    measure(call, {facts->group}, true, answer, std::move(assigned));
  });
}

void remove_group(AdminCall& call) {
  kafka::OpenGroup group;
  if (!open_group(call, Verb::remove, group)) return;
  call.inquire<GroupError>(*group.coordinator, DeleteGroup{group.name}, [&call](const GroupError& done) {
    if (done.error != ErrorCode::none) return refuse_group(call, done.error);
    call.answer(Json::Object{{"deleted", call.names[0]}});
  });
}

// -- seeking ----------------------------------------------------------------------------------------------------------

struct Seek {
  /// One commit, so that all offsets move or none.
  static constexpr std::size_t kMostPartitions = 2000;
  kafka::OpenGroup group;
  bool of_share_group = false;
  std::vector<TopicPlace> places;
};

void commit_seek(AdminCall& call, const std::shared_ptr<Seek>& seek) {
  const bool applies = !call.given.flag("dry_run");
  const AdminResponse report = made_elsewhere([seek, applies, tenant = std::string(call.caller.tenant())] {
    Json::Array offsets;
    for (const TopicPlace& place : seek->places) {
      Json::Object object{{"topic", name_within(tenant, place.topic->name).value()},
                          {"topic_id", format_topic_id(place.topic->id)},
                          {"partition", place.partition},
                          {"to", place.at.value},
                          {"lag", place.end.value - place.at.value},
                          {"from", Json()}};
      if (place.base) object.back().second = place.base->value;
      offsets.push_back(std::move(object));
    }
    return Json::Object{{"offsets", std::move(offsets)}, {"applied", applies}};
  });
  if (!applies) return call.answer(report);
  call.caller.note_change("seek " + to_string(Resource{Kind::group, call.names[0]}) + " to " +
                          (call.given.has("to") ? call.given.text("to") : "the given offsets"));
  CommitOffsets commit;
  commit.group = seek->group.name;
  commit.of_share_group = seek->of_share_group;
  for (const TopicPlace& place : seek->places) {
    CommittedOffset& offset =
        commit.offsets.emplace_back(OffsetKey{place.topic->name, place.partition}, CommittedOffset{}).second;
    offset.offset = place.at;
    offset.committed = call.loop().wall_clock();
    offset.topic_id = place.topic->id;
  }
  call.inquire<OffsetsCommitted>(*seek->group.coordinator, std::move(commit),
                                 [&call, report](const OffsetsCommitted& done) {
                                   for (const ErrorCode error : done.errors)
                                     if (error != ErrorCode::none) return refuse_group(call, error);
                                   call.answer(report);
                                 });
}

/// Without a topic: all partitions of the topics in which the group has committed. False: that is not possible, and is
/// answered.
bool choose_places(AdminCall& call, Seek& seek, const OffsetsFetched& fetched) {
  if (!seek.places.empty()) {
    const std::map<OffsetKey, CommittedOffset> known(fetched.offsets.begin(), fetched.offsets.end());
    for (TopicPlace& place : seek.places)
      if (const auto at = known.find({place.topic->name, place.partition});
          at != known.end() && at->second.offset.value >= 0)
        place.base = at->second.offset;
    const auto listed = call.given.body().items("offsets");
    for (std::size_t i = 0; i < listed.size(); ++i) {
      const std::optional<Offset> base = seek.places[i].base;
      if (const Json* from = listed[i].find("from"); from && *from != (base ? Json(base->value) : Json()))
        return call.fail(412, "out_of_date", "the group has committed other offsets meanwhile"), false;
    }
    return true;
  }
  std::map<std::string, std::map<std::int32_t, Offset>> committed_by_topic;
  for (const auto& [key, committed] : fetched.offsets)
    if (committed.offset.value >= 0) committed_by_topic[key.topic][key.partition] = committed.offset;
  for (const auto& [name, committed] : committed_by_topic) {
    const TopicRef topic = call.services.directory.find(name);
    const auto said = visible_topic(call.caller.rights(), name);
    if (!said || !topic) continue;
    if (!call.allow(Verb::read, {Kind::topic, *said})) return false;
    if (seek.places.size() + topic->partitions.size() > Seek::kMostPartitions) {
      call.invalid(fmt::format("the group reads more than {} partitions", Seek::kMostPartitions), "name a topic");
      return false;
    }
    for (std::int32_t partition = 0; partition < std::ssize(topic->partitions); ++partition) {
      const auto at = committed.find(partition);
      seek.places.push_back({topic, partition, at == committed.end() ? std::nullopt : std::optional(at->second)});
    }
  }
  if (seek.places.empty())
    call.fail(404, "unknown_group", "the group '" + call.names[0] + "' has committed nothing", "name a topic");
  return !seek.places.empty();
}

/// Adds the places that the call names by "topic" or "offsets". False: that is not possible, and is answered.
bool add_named_places(AdminCall& call, Seek& seek) {
  const auto open = [&call](const std::string& said) {
    return call.allow(Verb::read, {Kind::topic, said}) ? find_topic(call, said) : nullptr;
  };
  if (call.given.has("topic")) {
    const TopicRef topic = open(call.given.text("topic"));
    auto places = topic ? places_of(call, topic, Seek::kMostPartitions) : std::nullopt;
    if (places) seek.places = std::move(*places);
    return places.has_value();
  }
  if (call.given.has("partitions")) return call.invalid("'partitions' requires a topic", "set 'topic'"), false;
  if (call.given.body().items("offsets").size() > Seek::kMostPartitions)
    return call.invalid(fmt::format("'offsets' has more than {} items", Seek::kMostPartitions)), false;
  for (const Json& each : call.given.body().items("offsets")) {
    const TopicRef topic = open(each.text("topic"));
    const auto place = topic ? listed_place(call, topic, each) : std::nullopt;
    if (!place) return false;
    seek.places.push_back(*place);
  }
  return true;
}

void seek_group(AdminCall& call) {
  const auto seek = call.share<Seek>();
  const auto position = open_group(call, Verb::read, seek->group) ? LogPosition::of_move(call, "to") : std::nullopt;
  if (!position || !add_named_places(call, *seek)) return;
  FetchOffsets fetch{seek->group.name, seek->places.empty(), {}};
  for (const TopicPlace& place : seek->places) fetch.keys.push_back({place.topic->name, place.partition});
  describe_group(call, seek->group.name, [=, &call](const GroupFacts& facts) mutable {
    if (!facts.members.empty() && !call.given.flag("dry_run")) return refuse_group(call, ErrorCode::non_empty_group);
    fetch.of_share_group = seek->of_share_group = facts.group.kind == GroupKind::share;
    call.inquire<OffsetsFetched>(*seek->group.coordinator, fetch, [=, &call](const OffsetsFetched& fetched) {
      if (fetched.error != ErrorCode::none) return refuse_group(call, fetched.error);
      if (choose_places(call, *seek, fetched))
        locate(call, seek->places, *position, [&call, seek] { commit_seek(call, seek); });
    });
  });
}

constexpr AdminRoute kGroupRoutes[] = {
    {"GET", "/api/v1/groups", kLogIn, task<page_groups>},
    {"GET", "/api/v1/groups/*", kLogIn, task<show_group>},
    {"DELETE", "/api/v1/groups/*", kLogIn, task<remove_group>},
    {"POST", "/api/v1/groups/*/seek", kLogIn, task<seek_group>, AdminRoute::Body::needed, 1 << 20},
};

}  // namespace

std::span<const AdminRoute> group_routes() {
  return kGroupRoutes;
}

}  // namespace braid
