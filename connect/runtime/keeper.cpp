// Braid, Apache-2.0.
#include "connect/runtime/keeper.hpp"

#include "config/units.hpp"
#include "connect/driver/inbox.hpp"
#include "connect/runtime/replacing.hpp"
#include "model/murmur2.hpp"

namespace braid::connect {
namespace {

constexpr std::size_t kMostOfShard = 250;
/// Those who ask about a connector may still be waiting for it.
constexpr std::int64_t kForgetAfterMs = 1000;

}  // namespace

std::size_t shard_of(std::string_view connector, std::size_t shards) {
  return shards == 0 ? 0
                     : static_cast<std::size_t>(partition_for_key(connector, static_cast<std::int32_t>(shards)).value);
}

Keeper::Keeper(ext::Shard& shard, std::shared_ptr<NodeShare> node) : shard_(shard), node_(std::move(node)) {
  for (const auto& [key, value] : shard.state())
    if (const std::size_t end = key.find('/'); std::string_view(key).substr(end + 1) == Ground::kSettings)
      add(key.substr(0, end));
  shard.on_request([this](const ext::Request& request, const Respond& respond) { answer(request, respond); });
  shard.broker().on_topics_changed([this] {
    for (const auto& [name, each] : connectors_) each->topics_have_changed();
  });
}

Connector& Keeper::add(const std::string& name) {
  const auto forget = [this, name] {
    if (const auto found = connectors_.find(name);
        found != connectors_.end() && !found->second->exists() && found->second->is_at_rest())
      connectors_.erase(found);
  };
  std::unique_ptr<Connector>& place = connectors_[name];
  if (!place)
    place = std::make_unique<Connector>(shard_, *node_, name, [this, forget] { shard_.after(kForgetAfterMs, forget); });
  return *place;
}

Connector* Keeper::find(const std::string& name) const {
  const auto found = connectors_.find(name);
  return found != connectors_.end() && found->second->exists() ? found->second.get() : nullptr;
}

void Keeper::answer(const ext::Request& request, const Respond& respond) {
  const std::vector<std::string> parts = parts_of(request.path);
  if (request.is_of_anybody) {
    const std::string name = parts.empty() ? "" : parts.front();
    Connector* const called = find(name);
    return called ? called->take_call(request, request.path.substr(request.path.find(name) + name.size()), respond)
                  : respond(no_such_connector(name));
  }
  if (parts.size() < 2 || parts.size() > 4 || parts[0] != "v1" || parts[1] != "connectors")
    return respond(problem(404, "not_found", "there is no such path"));
  if (parts.size() == 2) return list(respond);
  if (parts.size() == 3 && request.method == "PUT") return put(parts[2], request, respond);
  Connector* const connector = find(parts[2]);
  if (!connector) return respond(no_such_connector(parts[2]));
  answer_about(*connector, request, request.method + (parts.size() == 4 ? ' ' + parts[3] : ""), respond);
}

void Keeper::answer_about(Connector& connector, const ext::Request& request, const std::string& what,
                          const Respond& respond) {
  const auto after = request.query.find("after");
  if (what == "GET") return connector.describe(true, [respond](const Json& it) { respond(json_answer(it)); });
  if (what == "GET logs")
    return respond(json_answer(connector.logs(
        static_cast<std::uint64_t>(after == request.query.end() ? 0 : parse_integer(after->second).value_or(0)),
        !request.headers.contains(ext::kRestrictedHeader))));
  if (const auto within = request.query.find("within_ms"); what == "GET start" && within != request.query.end())
    return connector.await_start(std::min(parse_integer(within->second).value_or(0), kLongestStartMs),
                                 [respond](const std::string& error) {
                                   respond(json_answer(Json::Object{{"error", error}}));
                                 });
  if (what == "GET table" && request.headers.contains(ext::kRestrictedHeader))
    return respond(problem(403, "denied", "only administrators may use this path; /iceberg applies the topic's ACLs"));
  if (what == "GET table-topics") return connector.list_table_topics(respond);
  if (what == "GET table") return connector.load_table(respond);
  if (what == "DELETE table") return connector.purge_table(respond);
  if (what == "POST continue") return connector.stop_holding(respond);
  if (what == "DELETE") return connector.remove(respond);
  if (what == "POST pause") return connector.set_wanted("paused", respond);
  if (what == "POST stop") return connector.set_wanted("stopped", respond);
  if (what == "POST resume") return connector.set_wanted("running", respond);
  if (what == "POST restart") return connector.set_wanted("", respond);
  if (what == "POST reset") return connector.reset(parse_json(request.body).value_or({}), respond);
  if (what == "POST replay") return connector.replay_dead_letters(respond);
  if (what == "POST probe") return connector.probe_target(respond);
  respond(problem(404, "not_found", "a connector has no such path, or not for this method"));
}

void Keeper::put(const std::string& name, const ext::Request& request, const Respond& respond) {
  const auto settings = settings_from(parse_json(request.body).value_or({}));
  const auto state = request.query.find("state");
  const std::string wanted = state == request.query.end() ? "running" : state->second;
  if (!settings || !is_connector_name(name) || (wanted != "running" && wanted != "paused" && wanted != "stopped"))
    return respond(problem(400, "bad_request", "expected a connector's name, and its settings as an object of texts"));
  if (shard_of(name, shard_.count()) != shard_.index())
    return respond(problem(400, "bad_request", "it belongs to another shard"));
  if (!connectors_.contains(name) && connectors_.size() >= kMostOfShard)
    return respond(problem(409, "too_many", "its shard has reached the limit of 250 connectors"));
  add(name).apply(*settings, !Replacing(request).allows(name), wanted, respond);
}

void Keeper::list(const Respond& respond) {
  const auto names = std::make_shared<std::vector<std::string>>();
  for (const auto& [name, each] : connectors_) names->push_back(name);
  const auto text = std::make_shared<std::string>();
  const auto step = [this, names, text](std::size_t i, const std::function<void()>& next) {
    const auto later = [this, next] { shard_.after(0, next); };
    Connector* const connector = find((*names)[i]);
    if (!connector) return later();
    connector->describe(false, [text, later](const Json& it) {
      *text += (text->empty() ? "" : ",") + to_json(it);
      later();
    });
  };
  for_each_step(names->size(), 8, step, [text, respond] { respond({200, "{\"connectors\":[" + *text + "]}", true}); });
}

}  // namespace braid::connect
