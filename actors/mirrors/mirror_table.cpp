// Braid, Apache-2.0.
#include "actors/mirrors/mirror_table.hpp"

#include <algorithm>
#include <cstddef>
#include <exception>
#include <utility>

#include "actors/extensions/broker_verbs.hpp"
#include "actors/mirrors/extension.hpp"

namespace braid::mirrors {
namespace {

constexpr std::size_t kMaxMirrors = 16;

using Refusal = std::optional<ext::Response>;

ext::Response json_response(const Json& body, int status = 200) {
  return {status, to_json(body), true};
}

/// `before` is null for a new mirror.
Json with_deletions(const Json& definition, const Json& before) {
  if (definition.find("deletions")) return definition;
  return with_member(definition, "deletions",
                     before == Json() || (before.find("deletions") && *before.find("deletions") == Json(true)));
}

ext::Response no_such_mirror(const std::string& name) {
  return {404, "there is no mirror '" + name + "'"};
}

}  // namespace

MirrorTable::MirrorTable(ext::Shard& shard)
    : shard_(shard),
      access_(BrokerVerbs::instance_of(shard).caller().deputy(), BrokerVerbs::instance_of(shard).services),
      anchor_{shard, BrokerVerbs::instance_of(shard), access_} {
  access_.reach_all_leaders();
  const std::string prefix = definition_key("");
  for (auto at = shard.state().lower_bound(prefix); at != shard.state().end() && at->first.starts_with(prefix); ++at) {
    const std::string name = at->first.substr(prefix.size());
    mirrors_.try_emplace(name, anchor_, name).first->second.start();
  }
  shard.on_request([this](const ext::Request& request, const Respond& respond) { answer(request, respond); });
}

MirrorTable::~MirrorTable() {
  if (planner_) planner_->close();
}

void MirrorTable::answer(const ext::Request& request, const Respond& respond) {
  if (request.method != kInternalMethod) return respond({404, "mirrors are managed at /api/v1/mirrors\n"});
  const Json whole = parse_json(request.body).value_or({}), body = whole.find("body") ? *whole.find("body") : Json();
  const std::string name = whole.text("name"), action = whole.text("action");
  if (action == "list") {
    Json::Array all;
    for (const auto& [each, mirror] : mirrors_) all.push_back(mirror.describe());
    return respond(json_response(Json::Object{{"mirrors", std::move(all)}}));
  }
  if (body.find("name") && body.text("name") != name) return respond({400, "name: it differs from the path's"});
  if (!mirrors_.contains(name) && mirrors_.size() + changes_.size() >= kMaxMirrors &&
      (action == "create" || action == "replace" || action == "reverse"))
    return respond({409, "a cluster has at most 16 mirrors"});
  if (action == "create" || action == "replace") return put(name, body, action == "replace", respond);
  if (action == "reverse") return plan(name, body, respond);
  if (!mirrors_.contains(name)) return respond(no_such_mirror(name));
  if (action == "verify") mirrors_.at(name).verify();
  if (action == "describe" || action == "verify") return respond(json_response(mirrors_.at(name).describe()));
  if (action == "delete") return remove(name, respond);
  order(name, body, action == "promote" ? TopicState::promoting : TopicState::failing_over, respond);
}

void MirrorTable::change(const std::string& name, Edit edit, const Respond& respond) {
  if (const auto found = mirrors_.find(name); found != mirrors_.end()) found->second.stop();
  ++changes_[name];
  const auto refusal = std::make_shared<Refusal>();
  const auto fill = [refusal, edit = std::move(edit)](ext::Transaction& transaction) { *refusal = edit(transaction); };
  shard_.commit(fill, [this, name, refusal, respond](const ext::Status& status) {
    const bool exists = shard_.state().contains(definition_key(name)), is_last = --changes_[name] == 0;
    if (is_last) changes_.erase(name);
    const bool is_new = exists && mirrors_.try_emplace(name, anchor_, name).second;
    if (!exists) mirrors_.erase(name);
    if (exists && is_last) mirrors_.at(name).start();
    if (*refusal || !status) return respond(refusal->value_or(ext::Response{503, status.text}));
    respond(exists ? json_response(mirrors_.at(name).describe(), is_new ? 201 : 200)
                   : json_response(Json::Object{{"deleted", name}}));
  });
}

void MirrorTable::put(const std::string& name, const Json& given, bool may_replace, const Respond& respond) {
  const Json definition = with_member(with_member(given, "name", name), "promoted", {});
  if (const auto read = read_definition(definition); !read) return respond({400, read.error()});
  const ext::Response exists{409, "the mirror '" + name + "' exists already"};
  if (!may_replace && mirrors_.contains(name)) return respond(exists);
  const auto edit = [=](ext::Transaction& transaction) -> Refusal {
    if (!may_replace && transaction.get(definition_key(name))) return exists;
    // An existing mirror goes on as it was unless it is told otherwise, since it may be an archive.
    const auto before = transaction.get(definition_key(name));
    transaction.put(promotion_key(name), std::nullopt);
    transaction.put(definition_key(name),
                    to_json(with_deletions(definition, before ? parse_json(*before).value_or({}) : Json())));
    return std::nullopt;
  };
  change(name, edit, respond);
}

void MirrorTable::remove(const std::string& name, const Respond& respond) {
  const auto edit = [this, name](ext::Transaction& transaction) -> Refusal {
    const TopicRecords records = stored_records(shard_, name);
    for (const auto& [topic, record] : records)
      if (record.state == TopicState::opening) return {{409, "the topic '" + topic + "' is just being promoted"}};
    for (const auto& [topic, record] : records) transaction.put(topic_key_prefix(name) + topic, std::nullopt);
    for (const auto key_of : {definition_key, acls_key, groups_key, promotion_key})
      transaction.put(key_of(name), std::nullopt);
    return std::nullopt;
  };
  change(name, edit, respond);
}

void MirrorTable::order(const std::string& name, const Json& body, TopicState state, const Respond& respond) {
  const bool is_for_all = !body.find("topics");
  const std::string text = is_for_all ? ".*" : body.text("topics");
  const auto pattern = NamePattern::compile(text);
  if (!pattern) return respond({400, "topics: " + pattern.error()});
  const auto edit = [this, name, is_for_all, state, text, pattern = *pattern,
                     known = mirrors_.at(name).progress().topics](ext::Transaction& transaction) -> Refusal {
    const Json definition = stored_json(shard_, definition_key(name));
    if (definition == Json()) return no_such_mirror(name);
    TopicRecords records = stored_records(shard_, name);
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
    const bool has_ended = definition.find("promoted") && !stored_json(shard_, promotion_key(name)).find("unlisted");
    if (state == TopicState::failing_over)
      transaction.put(promotion_key(name), std::nullopt);
    else if (!has_ended)
      transaction.put(promotion_key(name), to_json(Json::Object{{"topics", text}, {"unlisted", text}}));
    if (is_for_all) transaction.put(definition_key(name), to_json(with_member(definition, "promoted", true)));
    return std::nullopt;
  };
  change(name, edit, respond);
}

void MirrorTable::plan(const std::string& name, const Json& body, const Respond& respond) {
  if (!planner_) {
    planner_ = std::make_shared<LocalCluster>(anchor_);
    planning_thread_ = shard_.broker().start_thread();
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

void MirrorTable::reverse(const std::string& name, const Json& body, const Reversal& reversal, const Respond& respond) {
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
    const TopicRecords stored = stored_records(shard_, name);
    const bool has_other_source =
        stored_json(shard_, definition_key(name)).text("from") != reversal.definition.text("from");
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
                    to_json(with_deletions(reversal.definition, stored_json(shard_, definition_key(name)))));
    return std::nullopt;
  };
  change(name, edit,
         [answer, respond](const ext::Response& changed) { respond(changed.status < 300 ? answer(true) : changed); });
}

}  // namespace braid::mirrors
