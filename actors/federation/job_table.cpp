// Braid, Apache-2.0.
#include "actors/federation/job_table.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cassert>

#include "runtime/log.hpp"

namespace braid::federation {

void JobTable::add_kind(JobKind kind, std::unique_ptr<JobManager> manager) {
  Json::Object definitions = manager->configured();
  managers_[kind] = std::move(manager);
  const std::string prefix = definition_key(kind, "");
  const ext::Shard::State& state = host_.shard.state();
  for (auto at = state.lower_bound(prefix); !prefix.empty() && at != state.end() && at->first.starts_with(prefix); ++at)
    definitions.emplace_back(at->first.substr(prefix.size()), host_.stored(at->first));
  for (auto& [name, definition] : definitions)
    if (is_home_of(kind, name)) start({kind, name}, std::move(definition));
}

bool JobTable::is_home_of(JobKind kind, const std::string& name) const {
  return selector_of(scope_of(kind, name)) % host_.shard.count() == host_.shard.index();
}

Job* JobTable::find(JobKind kind, const std::string& name) const {
  const auto found = entries_.find({kind, name});
  return found == entries_.end() ? nullptr : found->second.job.get();
}

Json JobTable::definition(JobKind kind, const std::string& name) const {
  const auto found = entries_.find({kind, name});
  return found == entries_.end() ? Json() : found->second.definition;
}

// -- running ----------------------------------------------------------------------------------------------------------

void JobTable::start(const Key& key, Json definition) {
  const auto& [kind, name] = key;
  assert(is_home_of(kind, name) && "a job runs at one shard only");
  Entry& entry = entries_[key];
  assert(!entry.is_running);
  if (!entry.job) entry.job = managers_.at(kind)->make_job(name);
  entry.definition = std::move(definition);
  const std::string why = why_disabled(host_.instance.services.settings, kind);
  entry.is_running = why.empty();
  if (entry.is_running)
    entry.job->start(entry.definition);
  else
    entry.problems = {host_.instance.extension.add_problem(
        fmt::format("the {} {} does not run, since {}", facts_of(kind).name, name, why))};
  if (!timer_.running()) timer_ = host_.instance.after(0, [this] { tick(); });
}

void JobTable::tick() {
  constexpr std::int64_t kTickMs = 250;
  if (entries_.empty()) return;
  timer_ = host_.instance.after(kTickMs, [this] { tick(); });
  for (auto& [key, entry] : entries_) {
    if (!entry.is_running) continue;
    std::vector<ext::Lease> problems;
    for (const std::string& each : entry.job->tick()) {
      const std::string sentence = fmt::format("the {} {} {}", facts_of(key.first).name, key.second, each);
      if (entry.problems.empty()) BRAID_LOG_LIMITED(warning, "link", {}, "{}", sentence);
      problems.push_back(host_.instance.extension.add_problem(sentence));
    }
    entry.problems = std::move(problems);
  }
}

void JobTable::change(JobKind kind, const std::string& name, Edit edit, const Respond& respond) {
  const Key key{kind, name};
  const auto early_answer = std::make_shared<std::optional<ext::Response>>();
  const auto fill = [this, key, early_answer, edit = std::move(edit)](ext::Transaction& transaction) {
    *early_answer = edit(transaction);
    const auto found = entries_.find(key);
    if (!*early_answer && found != entries_.end() && std::exchange(found->second.is_running, false))
      found->second.job->stop();
  };
  host_.shard.commit(fill, [this, key, early_answer, respond](const ext::Status& status) {
    if (*early_answer) return respond(**early_answer);
    Json stored = host_.stored(definition_key(key.first, key.second));
    const bool exists = stored != Json(), is_new = !entries_.contains(key);
    exists ? start(key, std::move(stored)) : void(entries_.erase(key));
    if (!status) return respond({503, status.text});
    respond(exists ? describe(key.first, key.second, is_new ? 201 : 200)
                   : json_response(Json::Object{{"deleted", key.second}}));
  });
}

// -- requests ---------------------------------------------------------------------------------------------------------

bool JobTable::serve(const ext::Request& request, const Respond& respond) {
  if (request.path != kJobsPath)
    return std::ranges::any_of(managers_, [&](const auto& each) { return each.second->serve(request, respond); });
  take(JobRequest::decode(request.body), respond);
  return true;
}

void JobTable::take(const JobRequest& request, const Respond& respond) {
  const KindFacts& facts = facts_of(request.kind);
  if (request.action == "list" || request.action == "definitions") {
    Json::Array all;
    for (const auto& [key, entry] : entries_)
      if (key.first == request.kind)
        all.push_back(request.action == "list" ? description(key, entry) : shown_definition(key, entry));
    return respond(json_response(Json::Object{{std::string(facts.plural), std::move(all)}}));
  }
  if (request.action == "adopt") return adopt(request, respond);
  const bool exists = entries_.contains({request.kind, request.name});
  if (!exists && !request.may_add()) return respond(no_such_job(request.kind, request.name));
  if (request.action == "describe") return respond(describe(request.kind, request.name));
  if (request.body.find("name") && request.body.text("name") != request.name)
    return respond({400, "name: it differs from the path's"});
  if (exists && request.action == "create")
    return respond({409, fmt::format("the {} '{}' exists already", facts.name, request.name)});
  if (!exists && request.others.size() >= facts.limit)
    return respond({409, fmt::format("a cluster has at most {} {}", facts.limit, facts.plural)});
  managers_.at(request.kind)->act(request, respond);
}

/// The body has the keys and values of a job that version 0.1.0 has stored elsewhere (migration.hpp).
void JobTable::adopt(const JobRequest& request, const Respond& respond) {
  const auto edit = [request](ext::Transaction& transaction) -> std::optional<ext::Response> {
    if (transaction.get(definition_key(request.kind, request.name))) return ext::Response();
    for (const auto& [key, value] : *request.body.get<Json::Object>()) transaction.put(key, request.body.text(key));
    return std::nullopt;
  };
  change(request.kind, request.name, edit, respond);
}

ext::Response JobTable::describe(JobKind kind, const std::string& name, int status) const {
  const Key key{kind, name};
  return json_response(description(key, entries_.at(key)), status);
}

Json JobTable::shown_definition(const Key& key, const Entry& entry) {
  Json shown = entry.definition;
  for (const std::string_view field : facts_of(key.first).hidden) shown = with_member(shown, field, {});
  return shown;
}

Json JobTable::description(const Key& key, const Entry& entry) const {
  JobStatus status = entry.job->status();
  if (std::string why = why_disabled(host_.instance.services.settings, key.first); !why.empty())
    status.error = std::move(why);
  Json::Object all{{"name", key.second},
                   {"state", status.state},
                   {"error", text_or_null(status.error)},
                   {"node", host_.shard.node()},
                   {"last_contact", time_or_null(status.last_contact_ms)}};
  all.insert(all.end(), status.details.begin(), status.details.end());
  all.emplace_back("definition", shown_definition(key, entry));
  return all;
}

}  // namespace braid::federation
