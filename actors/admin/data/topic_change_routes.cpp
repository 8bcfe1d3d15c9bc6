// Braid, Apache-2.0.
//
// Changing a topic that is there: its settings, its partitions, where its logs begin.
#include "actors/admin/call/positions.hpp"
#include "config/topic_changes.hpp"
#include "model/reserved_topics.hpp"

namespace braid {
namespace {

/// False: it was refused, and that is answered.
bool is_applied(AdminCall& call, const TopicsApplied& applied) {
  if (applied.error != Errc::none)
    call.fail(applied.error, applied.reason);
  else if (const TopicOutcome& outcome = applied.topics.at(0); outcome.error != Errc::none)
    call.fail(outcome.error, outcome.reason);
  else
    return true;
  return false;
}

void alter_topic(AdminCall& call) {
  const std::string& said = call.names[0];
  const Json* config = call.given.body().find("config");
  const auto partitions = static_cast<std::int32_t>(call.given.number("partitions", 0));
  if (!config && partitions == 0) return call.invalid("there is nothing to change", "give 'config' or 'partitions'");
  if ((config && !call.allow(Verb::alter_configs, {Kind::topic, said})) ||
      (partitions != 0 && !call.allow(Verb::alter, {Kind::topic, said})))
    return;
  const TopicRef topic = find_topic(call, said);
  if (!topic) return;
  TopicConfigChange change{topic->name, {}};
  for (const auto& [name, value] : config ? *config->get<Json::Object>() : Json::Object()) {
    change.edits.push_back({name, std::nullopt});
    if (value != Json())
      change.edits.back().value = value.get<std::string>() ? *value.get<std::string>() : to_json(value);
    const std::string why =
        call.caller.check_topic_setting(said, name, change.edits.back().value.value_or(""), topic->settings.mirror);
    if (!why.empty())
      return name == kMirrorSetting ? call.fail(Errc::invalid_setting, why) : call.fail(403, "denied", why);
  }
  for (const ConfigEdit& edit : change.edits)
    if (!call.given.flag("dry_run"))
      call.caller.note_setting(to_string(Resource{Kind::topic, said}), edit.key, edit.value);
  // Partitions cannot be taken back, so both changes are tried before either is made.
  TopicInfo& changed = call.keep<TopicInfo>(info_of(*topic));
  std::string_view& deletion = call.keep<std::string_view>();
  const auto step = [=, &call, &changed, &deletion](std::size_t i, const AdminAgent::Then& next) {
    const bool tries = i < 2;
    const auto have = [=, &call, &changed, &deletion](const TopicsApplied& applied) {
      if (!is_applied(call, applied)) return;
      if (const TopicRef now = applied.topics[0].topic; now && i % 2 == 0) {
        changed.config = now->config;
        deletion = deletion_by_change(topic->settings, now->settings);
      }
      if (i % 2 == 1) changed.partitions = partitions;
      next();
    };
    if (i % 2 == 0 && !change.edits.empty())
      return call.inquire<TopicsApplied>(call.services.catalog, AlterTopicConfig{{change}, tries}, have);
    if (i % 2 == 1 && partitions != 0 && std::cmp_not_equal(partitions, topic->partitions.size()))
      return call.inquire<TopicsApplied>(call.services.catalog,
                                         CreatePartitions{{{topic->name, partitions, {}}}, tries}, have);
    next();
  };
  call.one_by_one(call.given.flag("dry_run") ? 2 : 4, step, [&call, &changed, &deletion] {
    changed.name = call.names[0];
    Json::Object answer = *to_json_object(changed).get<Json::Object>();
    if (!deletion.empty()) answer.emplace_back("can_delete", deletion);
    call.answer(std::move(answer));
  });
}

void trim_topic(AdminCall& call) {
  constexpr std::size_t most_partitions = 10'000;
  const auto position = LogPosition::of_move(call, "before");
  const TopicRef topic = position ? find_topic(call, call.names[0]) : nullptr;
  if (!topic) return;
  if (topic->internal) return call.invalid("the topic belongs to the broker");
  if (!topic->settings.mirror.empty())
    return call.invalid("the topic is a read-only copy of a mirror", "trim the topic at its source");
  if (topic->settings.compacts() && !topic->settings.deletes_old())
    return call.invalid("records of this topic are removed only by compaction", "add delete to its cleanup.policy");
  auto wanted = call.given.has("offsets") ? std::vector<TopicPlace>() : places_of(call, topic, most_partitions);
  if (!wanted) return;
  for (const Json& each : call.given.body().items("offsets")) {
    const auto place = listed_place(call, topic, each);
    if (!place) return;
    wanted->push_back(*place);
  }
  const auto places = call.share<std::vector<TopicPlace>>(std::move(*wanted));
  const bool applies = !call.given.flag("dry_run");
  const auto trim_one = [&call, places](std::size_t i, const AdminAgent::Then& next) {
    const TopicPlace& place = (*places)[i];
    if (place.at == place.start) return next();
    call.inquire_partition(place.id(), DeleteRecords{place.at}, [&call, next](const RecordsDeleted& deleted) {
      deleted.error == Errc::none ? next() : call.fail(deleted.error, {});
    });
  };
  const auto report = [places, applies] {
    Json::Array partitions;
    std::int64_t records = 0;
    for (const TopicPlace& place : *places) {
      partitions.push_back(Json::Object{{"partition", place.partition},
                                        {"from", place.start.value},
                                        {"to", place.at.value},
                                        {"topic_id", format_topic_id(place.topic->id)}});
      records += place.at.value - place.start.value;
    }
    return Json::Object{{"partitions", std::move(partitions)}, {"records", records}, {"applied", applies}};
  };
  locate(call, *places, *position, [=, &call] {
    call.one_by_one(applies ? places->size() : 0, trim_one, [&call, report] { call.answer(made_elsewhere(report)); });
  });
}

constexpr AdminRoute kTopicChangeRoutes[] = {
    {"PATCH", "/api/v1/topics/*", kLogIn, task_of_any_node<alter_topic>, AdminRoute::Body::needed},
    {"POST",
     "/api/v1/topics/*/trim",
     {Need::Of::topic, Verb::remove},
     task<trim_topic>,
     AdminRoute::Body::needed,
     1 << 20},
};

}  // namespace

std::span<const AdminRoute> topic_change_routes() {
  return kTopicChangeRoutes;
}

}  // namespace braid
