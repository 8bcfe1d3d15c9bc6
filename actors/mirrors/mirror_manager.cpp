// Braid, Apache-2.0.
#include "actors/mirrors/mirror_manager.hpp"

#include <algorithm>
#include <cstddef>
#include <exception>
#include <utility>

#include "actors/mirrors/reversal.hpp"
#include "actors/mirrors/running_mirror.hpp"

namespace braid::mirrors {
namespace {

using federation::JobKind;
using federation::json_response;
using federation::Respond;
using Refusal = std::optional<ext::Response>;

/// `before` is null for a new mirror.
Json with_deletions(const Json& definition, const Json& before) {
  if (definition.find("deletions")) return definition;
  return with_member(definition, "deletions",
                     before == Json() || (before.find("deletions") && *before.find("deletions") == Json(true)));
}

class MirrorManager final : public federation::JobManager {
 public:
  explicit MirrorManager(federation::JobTable& table) : table_(table), host_(table.host()) {}
  MirrorManager(const MirrorManager&) = delete;
  ~MirrorManager() override {
    if (planner_) planner_->close();
  }

  std::unique_ptr<federation::Job> make_job(const std::string& name) override {
    return std::make_unique<RunningMirror>(host_, name);
  }
  void act(const federation::JobRequest& request, const Respond& respond) override;

 private:
  RunningMirror& mirror(const std::string& name) const {
    return static_cast<RunningMirror&>(*table_.find(JobKind::mirror, name));
  }
  void put(const std::string& name, const Json& given, const Respond& respond);
  void remove(const std::string& name, const Respond& respond);
  void order(const std::string& name, const Json& body, TopicState state, const Respond& respond);
  void plan(const std::string& name, const Json& body, const Respond& respond);
  void reverse(const std::string& name, const Json& body, const Reversal& reversal, const Respond& respond);

  federation::JobTable& table_;
  const federation::JobHost& host_;
  std::shared_ptr<LocalCluster> planner_;
  std::shared_ptr<ext::Thread> planning_thread_;
};

void MirrorManager::act(const federation::JobRequest& request, const Respond& respond) {
  const std::string &action = request.action, &name = request.name;
  if (action == "create" || action == "replace") return put(name, request.body, respond);
  if (action == "reverse") return plan(name, request.body, respond);
  if (action == "delete") return remove(name, respond);
  if (action != "verify")
    return order(name, request.body, action == "promote" ? TopicState::promoting : TopicState::failing_over, respond);
  mirror(name).verify();
  respond(table_.describe(JobKind::mirror, name));
}

void MirrorManager::put(const std::string& name, const Json& given, const Respond& respond) {
  const Json definition = with_member(with_member(given, "name", name), "promoted", {});
  if (const auto read = read_definition(definition); !read) return respond({400, read.error()});
  const auto edit = [=](ext::Transaction& transaction) -> Refusal {
    // An existing mirror goes on as it was unless it is told otherwise, since it may be an archive.
    const auto before = transaction.get(definition_key(name));
    transaction.put(promotion_key(name), std::nullopt);
    transaction.put(definition_key(name),
                    to_json(with_deletions(definition, before ? parse_json(*before).value_or({}) : Json())));
    return std::nullopt;
  };
  table_.change(JobKind::mirror, name, edit, respond);
}

void MirrorManager::remove(const std::string& name, const Respond& respond) {
  const auto edit = [this, name](ext::Transaction& transaction) -> Refusal {
    const TopicRecords records = stored_records(host_.shard, name);
    for (const auto& [topic, record] : records)
      if (record.state == TopicState::opening) return {{409, "the topic '" + topic + "' is just being promoted"}};
    for (const auto& [topic, record] : records) transaction.put(topic_key_prefix(name) + topic, std::nullopt);
    for (const auto key_of : {definition_key, acls_key, groups_key, promotion_key, transactions_key})
      transaction.put(key_of(name), std::nullopt);
    return std::nullopt;
  };
  table_.change(JobKind::mirror, name, edit, respond);
}

void MirrorManager::order(const std::string& name, const Json& body, TopicState state, const Respond& respond) {
  const bool is_for_all = !body.find("topics");
  const std::string text = is_for_all ? ".*" : body.text("topics");
  const auto pattern = NamePattern::compile(text);
  if (!pattern) return respond({400, "topics: " + pattern.error()});
  const auto edit = [this, name, is_for_all, state, text, pattern = *pattern,
                     known = mirror(name).progress().topics](ext::Transaction& transaction) -> Refusal {
    const Json definition = host_.stored(definition_key(name));
    if (definition == Json()) return federation::no_such_job(JobKind::mirror, name);
    TopicRecords records = stored_records(host_.shard, name);
    std::erase_if(records, [&](const auto& each) { return !pattern.matches(each.first); });
    if (records.empty()) return {{409, "the mirror has no such topic"}};
    for (const auto& [topic, record] : records)
      if (record.state == TopicState::reversing ||
          (state == TopicState::promoting && record.state == TopicState::stopped))
        return {{409, "the topic '" + topic + "' is " + std::string(to_string(record.state)) +
                          (record.error.empty() ? "" : ", so only a failover can open it: " + record.error)}};
    for (auto& [topic, record] : records) {
      if (record.state >= state) continue;
      record.state = state;
      if (known.contains(topic)) record.source_ends = known.at(topic).source_ends;
      transaction.put(topic_key_prefix(name) + topic, to_json(record.json()));
    }
    // The source may have topics that the mirror has not seen yet. A mirror that has ended does not look again.
    const bool has_ended = definition.find("promoted") && !host_.stored(promotion_key(name)).find("unlisted");
    if (state == TopicState::failing_over)
      transaction.put(promotion_key(name), std::nullopt);
    else if (!has_ended)
      transaction.put(promotion_key(name), to_json(Json::Object{{"topics", text}, {"unlisted", text}}));
    if (is_for_all) transaction.put(definition_key(name), to_json(with_member(definition, "promoted", true)));
    return std::nullopt;
  };
  table_.change(JobKind::mirror, name, edit, respond);
}

void MirrorManager::plan(const std::string& name, const Json& body, const Respond& respond) {
  if (!planner_) {
    planner_ = std::make_shared<LocalCluster>(host_);
    planning_thread_ = host_.shard.broker().start_thread();
  }
  Json request = with_member(body, "name", name);
  for (const char* field : {"dry_run", "cut", "promoted"}) request = with_member(request, field, {});
  const auto outcome = std::make_shared<Result<Reversal, std::string>>(Unexpected{"the reversal was not planned"});
  const auto work = [outcome, request, local = planner_] {
    try {
      *outcome = plan_reversal(request, *local);
    } catch (const std::exception& failure) {
      *outcome = Unexpected{std::string(failure.what())};
    }
  };
  planning_thread_->run(work, [this, name, body, outcome, respond] {
    *outcome ? reverse(name, body, **outcome, respond) : respond({400, outcome->error()});
  });
}

void MirrorManager::reverse(const std::string& name, const Json& body, const Reversal& reversal,
                            const Respond& respond) {
  if (const auto read = read_definition(reversal.definition); !read) return respond({400, read.error()});
  const auto answer = [reversal](bool is_applied) {
    return json_response(Json::Object{{"topics", reversal.topics}, {"cut", reversal.cut}, {"applied", is_applied}});
  };
  if (body.find("dry_run") && *body.find("dry_run") == Json(true)) return respond(answer(false));
  const bool deletes =
      std::ranges::any_of(reversal.records, [](const auto& each) { return each.second.is_copied_again; });
  if (deletes && (!body.find("cut") || integer_of(body, "cut") < reversal.cut))
    return respond({409, "this would cut off " + std::to_string(reversal.cut) +
                             " offsets, which is more than `cut` allows; stop the producers here first"});
  const auto edit = [this, name, reversal](ext::Transaction& transaction) -> Refusal {
    const TopicRecords stored = stored_records(host_.shard, name);
    const bool has_other_source = host_.stored(definition_key(name)).text("from") != reversal.definition.text("from");
    const auto copied =
        std::ranges::find_if(stored, [](const auto& each) { return each.second.state != TopicState::promoted; });
    if (copied != stored.end() && has_other_source)
      return {{409, "the mirror '" + name + "' here still copies '" + copied->first + "' from another source"}};
    for (const auto& [topic, record] : reversal.records)
      // A topic that follows already has the other cluster's newer records, and must not lose them.
      if (!stored.contains(topic) || !stored.at(topic).is_copying())
        transaction.put(topic_key_prefix(name) + topic, to_json(record.json()));
    transaction.put(promotion_key(name), std::nullopt);
    transaction.put(definition_key(name),
                    to_json(with_deletions(reversal.definition, host_.stored(definition_key(name)))));
    return std::nullopt;
  };
  table_.change(JobKind::mirror, name, edit, [answer, respond](const ext::Response& changed) {
    respond(changed.status < 300 ? answer(true) : changed);
  });
}

}  // namespace

std::unique_ptr<federation::JobManager> make_mirror_manager(federation::JobTable& table) {
  return std::make_unique<MirrorManager>(table);
}

}  // namespace braid::mirrors
