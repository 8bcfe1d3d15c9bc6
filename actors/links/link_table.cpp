// Braid, Apache-2.0.
#include "actors/links/link_table.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "actors/access/topic_creation.hpp"
#include "config/secrets.hpp"

namespace braid::links {
namespace {

constexpr char kDefinitionKey = 'D';

Json with_field(const Json& object, std::string_view name, const Json& value) {
  Json::Object members = object.get<Json::Object>() ? *object.get<Json::Object>() : Json::Object();
  std::erase_if(members, [&](const Json::Member& each) { return each.first == name; });
  if (value != Json()) members.emplace_back(name, value);
  return members;
}

ext::Response invalid_link(const InvalidField& invalid) {
  return {400, invalid.field.empty() ? invalid.reason : invalid.field + ": " + invalid.reason};
}

ext::Response no_such_link(const std::string& name) {
  return {404, fmt::format("there is no link '{}'", name)};
}

}  // namespace

std::string link_request(LinkAction action, const std::string& name, const Json& definition) {
  return to_json(
      Json::Object{{"action", static_cast<std::int64_t>(action)}, {"name", name}, {"definition", definition}});
}

LinkTable::LinkTable(ext::Shard& shard, ExtensionInstance& instance, Connector& connector)
    : shard_(shard),
      instance_(instance),
      topics_(instance.caller().deputy(), instance.services),
      surroundings_{shard, instance, topics_, connector} {
  topics_.reach_all_leaders();
  const ext::Shard::State& state = shard.state();
  for (auto at = state.lower_bound(std::string(1, kDefinitionKey));
       at != state.end() && at->first.starts_with(kDefinitionKey); ++at) {
    const std::string name = at->first.substr(1);
    auto link = read_definition(stored_definition(name));
    if (link)
      links_.try_emplace(name, surroundings_, name).first->second.set_definition(std::move(*link));
    else
      shard.keep<ext::Lease>(instance.extension.add_problem(
          fmt::format("the stored link {} is invalid, and does not run: {}", name, invalid_link(link.error()).body)));
  }
}

Json LinkTable::stored_definition(const std::string& name) const {
  const auto found = shard_.state().find(kDefinitionKey + name);
  return found == shard_.state().end() ? Json() : parse_json(found->second).value_or({});
}

Json LinkTable::describe(const std::string& name) const {
  const Json shown = with_field(with_field(stored_definition(name), "password", {}), "key", {});
  Json::Object link = links_.at(name).describe();
  link.emplace_back("definition", shown);
  return link;
}

void LinkTable::take_request(const Json& request, const Respond& respond) {
  const auto action = static_cast<LinkAction>(integer_in(request, "action"));
  const std::string name = request.text("name");
  if (action == LinkAction::list) {
    Json::Array all;
    for (const auto& [each, link] : links_) all.push_back(describe(each));
    return respond({200, to_json(Json::Object{{"links", std::move(all)}}), true});
  }
  if (action == LinkAction::create || action == LinkAction::replace || action == LinkAction::check)
    return validate(action, name, request.find("definition") ? *request.find("definition") : Json(), respond);
  if (action == LinkAction::remove) return remove(name, respond);
  if (!links_.contains(name)) return respond(no_such_link(name));
  if (action == LinkAction::describe) return respond({200, to_json(describe(name)), true});
  put(action, name, {}, respond);
}

Json LinkTable::completed(const std::string& name, const Json& given) const {
  if (!given.get<Json::Object>()) return given;
  const Json stored = stored_definition(name);
  Json all = with_field(given, "name", name);
  const auto keep = [&](std::string_view secret, std::string_view owner) {
    if (!given.find(secret) && stored.find(secret) && given.text(owner) == stored.text(owner))
      all = with_field(all, secret, *stored.find(secret));
  };
  keep("password", "user");
  keep("key", "certificate");
  return all;
}

void LinkTable::validate(LinkAction action, const std::string& name, const Json& given, const Respond& respond) {
  if (given.find("name") && given.text("name") != name) return respond({400, "name: it differs from the path's"});
  for (const std::string field : {"password", "key"})
    if (std::string problem = secret_problem(given.text(field)); !problem.empty())
      return respond(invalid_link({field, std::move(problem)}));
  const Json definition = completed(name, given);
  const auto link = read_definition(definition);
  if (!link) return respond(invalid_link(link.error()));
  if (const auto conflict = find_conflict(action, *link)) return respond(*conflict);
  const auto error = std::make_shared<std::string>();
  const auto check_certificates = [error, link = *link] {
    if (const auto context = make_tls_context(link); !context) *error = context.error();
  };
  shard_.offload(check_certificates, [=, this, link = *link] {
    if (!error->empty()) return respond({400, *error});
    if (action == LinkAction::check) {
      const Json stored = stored_definition(name);
      const bool differ = stored.text("password") != link.password || stored.text("key") != link.key;
      return respond({200, to_json(Json::Object{{"secrets_differ", differ}}), true});
    }
    create_sources(link, 0, [=, this](const std::string& failure) {
      failure.empty() ? put(action, name, definition, respond) : respond({400, "push: " + failure});
    });
  });
}

std::optional<ext::Response> LinkTable::find_conflict(LinkAction action, const Definition& link) const {
  const bool exists = links_.contains(link.name);
  if (exists && action == LinkAction::create) return {{409, fmt::format("the link '{}' exists already", link.name)}};
  if (!exists && links_.size() >= kMaxLinks) return {{409, fmt::format("a cluster has at most {} links", kMaxLinks)}};
  for (const auto& [name, running] : links_) {
    const Definition& other = running.definition();
    if (name == link.name || (!link.free_forwarded && !other.free_forwarded)) continue;
    for (const Flow& flow : link.push)
      if (std::ranges::count(other.push, flow.source, &Flow::source) != 0)
        return {{409, fmt::format("the link '{}' also pushes '{}', so free_forwarded would delete records that one of "
                                  "the two has not sent",
                                  name, flow.source)}};
  }
  return std::nullopt;
}

/// MQTT messages are stored only if their topic exists, so a missing source would lose them without an error.
void LinkTable::create_sources(const Definition& link, std::size_t next,
                               const std::function<void(const std::string&)>& done) {
  while (next < link.push.size() && topics_.open_topic(Verb::describe, link.push[next].source)) ++next;
  if (next == link.push.size()) return done({});
  create_topic(
      instance_, topics_, link.push[next].source, instance_.services.settings.kafka_protocol.default_partitions, false,
      [=, this](const std::string& error) { error.empty() ? create_sources(link, next + 1, done) : done(error); });
}

void LinkTable::put(LinkAction action, const std::string& name, const Json& definition, const Respond& respond) {
  const bool only_switches = action == LinkAction::pause || action == LinkAction::resume;
  const auto outcome = std::make_shared<Result<Definition, ext::Response>>(Unexpected{no_such_link(name)});
  const auto is_changed = std::make_shared<bool>(false);
  const auto fill = [=, this](ext::Transaction& transaction) {
    const Json stored = stored_definition(name);
    if (only_switches && stored == Json()) return;
    const Json wanted =
        only_switches ? with_field(stored, "paused", action == LinkAction::pause ? Json(true) : Json()) : definition;
    auto link = read_definition(wanted);
    const auto refusal = link ? find_conflict(action, *link) : invalid_link(link.error());
    if (refusal) return void(*outcome = Unexpected{*refusal});
    *outcome = std::move(*link);
    *is_changed = wanted != stored;
    if (*is_changed) transaction.put(kDefinitionKey + name, to_json(wanted));
  };
  shard_.commit(fill, [=, this](const ext::Status& status) {
    if (!*outcome) return respond(outcome->error());
    if (!status) return respond({503, status.text});
    const auto [link, is_new] = links_.try_emplace(name, surroundings_, name);
    if (is_new || *is_changed) link->second.set_definition(**outcome);
    respond({is_new ? 201 : 200, to_json(describe(name)), true});
  });
}

/// The positions of the pulled topics stay, so that a link of the same name continues where this one has stopped.
void LinkTable::remove(const std::string& name, const Respond& respond) {
  const auto existed = std::make_shared<bool>(false);
  const auto fill = [=](ext::Transaction& transaction) {
    *existed = transaction.get(kDefinitionKey + name).has_value();
    if (!*existed) return;
    transaction.put(kDefinitionKey + name, std::nullopt);
    transaction.put(EdgeLink::progress_key(name), std::nullopt);
  };
  shard_.commit(fill, [=, this](const ext::Status& status) {
    if (!*existed) return respond(no_such_link(name));
    if (!status) return respond({503, status.text});
    links_.erase(name);
    respond({200, to_json(Json::Object{{"deleted", name}}), true});
  });
}

}  // namespace braid::links
