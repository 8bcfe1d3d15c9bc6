// Braid, Apache-2.0.
//
// GET /api/v1/history merges the histories of the nodes that record.
#include <algorithm>
#include <memory>
#include <utility>

#include "actors/admin/call/call.hpp"
#include "actors/admin/history/history_calls.hpp"
#include "actors/admin/history/sampler.hpp"
#include "actors/admin/node_admin.hpp"
#include "actors/admin/queues/vhosts.hpp"

namespace braid {
namespace {

using history::Item;
using history::Query;
using history::Scope;

/// An answer has at most this many values, which bounds its size at about 2 MB.
constexpr std::int64_t kMaxValues = 250'000;
/// This covers the items while they are merged, and the JSON that is made of them.
constexpr std::uint64_t kBytesPerValue = 80;

void read_own(NodeAdmin& admin, AdminAgent& agent, const Query& query, const TakeReply<calls::ReadHistory>& done) {
  const auto reply = std::make_shared<calls::HistoryRead>();
  if (!admin.history()) return done(*reply);
  agent.elsewhere([reply, query, store = admin.history(),
                   now_ms = agent.loop().wall_clock().value] { reply->items = store->read(query, now_ms); },
                  [reply, done] { done(*reply); });
}

bool may_see_item(const Caller& caller, Scope scope, const Item& item) {
  if (scope == Scope::topics) return caller.may(Verb::describe, {Kind::topic, item.name});
  if (scope == Scope::queues) return may_see(caller, Kind::queue, item.vhost, item.name);
  return scope != Scope::groups || !caller.rights().decide(Verb::describe, {Kind::group, item.name}).is_forbidden();
}

Json value_json(std::int64_t thousandths) {
  if (thousandths < 0) return {};
  if (thousandths >= 100'000 || thousandths % 1000 == 0) return (thousandths + 500) / 1000;
  return {Json::Value(static_cast<double>(thousandths) / 1000)};
}

Json history_json(const Query& query, const std::vector<Item>& items) {
  const std::span<const history::Metric> metrics = history::metrics_of(query.scope);
  Json::Object units;
  for (const history::Metric& metric : metrics) units.emplace_back(metric.name, metric.unit);
  Json::Array list;
  for (const Item& item : items) {
    Json::Object series;
    for (std::size_t i = 0; i < metrics.size(); ++i) {
      Json::Array values(item.series[i].size());
      std::ranges::transform(item.series[i], values.begin(), value_json);
      series.emplace_back(metrics[i].name, std::move(values));
    }
    Json::Object object{{"name", item.name}};
    if (query.scope == Scope::queues) object.emplace_back("vhost", item.vhost);
    object.emplace_back("series", std::move(series));
    list.push_back(std::move(object));
  }
  Json::Object whole{
      {"start", query.start_ms}, {"step_seconds", value_json(query.step_ms)}, {"units", std::move(units)}};
  whole.emplace_back("items", std::move(list));
  return whole;
}

Query read_query(const AdminCall& call) {
  Query query = history::query_until(call.services.loop.wall_clock().value, call.given.number("seconds", 3600) * 1000,
                                     call.services.settings.history.interval_ms);
  if (call.given.has("scope"))
    query.scope = static_cast<Scope>(std::ranges::find(history::kScopeNames, call.given.text("scope")) -
                                     std::begin(history::kScopeNames));
  if (call.given.has("name")) query.name = call.given.text("name");
  if (call.given.has("vhost")) query.vhost = call.given.text("vhost");
  const std::int64_t values_per_item = query.points * std::ssize(history::metrics_of(query.scope));
  query.limit = static_cast<std::uint64_t>(std::min(call.given.number("limit", 10), kMaxValues / values_per_item));
  return query;
}

void answer_history(AdminCall& call, const Query& query, const std::shared_ptr<std::vector<Item>>& items) {
  std::erase_if(*items, [&](const Item& item) { return !may_see_item(call.caller, query.scope, item); });
  const std::uint64_t values_per_item =
      static_cast<std::uint64_t>(query.points) * history::metrics_of(query.scope).size();
  if (!call.count_memory(items->size() * values_per_item * kBytesPerValue)) return;
  call.answer(made_elsewhere([query, items] {
    history::keep_busiest(query, *items);
    return history_json(query, *items);
  }));
}

void show_history(AdminCall& call) {
  if (call.services.settings.history.interval_ms == 0)
    return call.fail(404, "history_off", "this node keeps no history", "the setting history.interval is off");
  const Query query = read_query(call);
  if (query.vhost && query.scope != Scope::queues) return call.invalid("'vhost' needs the scope queues");
  std::vector<NodeId> others = history::find_recorders(call.services);
  std::erase(others, NodeId{call.services.settings.node_id});
  const auto items = call.share<std::vector<Item>>();
  const auto take = [&call, query, items,
                     missing = std::make_shared<std::size_t>(others.size() + 1)](const calls::HistoryRead& reply) {
    history::merge(query, *items, reply.items);
    if (--*missing == 0) answer_history(call, query, items);
  };
  for (const NodeId node : others)
    calls::call(&call, call.services, {ShardId{0}, std::nullopt, node}, calls::ReadHistory{query}, kAskNodeOnce,
                [&call, node, take](const auto& answer) {
                  if (answer) return take(*answer);
                  call.note_unanswered(node);
                  take({});
                });
  read_own(call.node, call, query, take);
}

constexpr AdminRoute kHistoryRoutes[] = {
    {"GET", "/api/v1/history", kLookAtCluster, task_of_any_node<show_history>},
};

}  // namespace

void serve_history(const std::vector<Services*>& all, Services& services, NodeAdmin& admin) {
  serve_with_agent<calls::ReadHistory>(
      all, services,
      [&admin](AdminAgent& agent, const calls::ReadHistory& request, const TakeReply<calls::ReadHistory>& done) {
        read_own(admin, agent, request.query, done);
      });
}

std::span<const AdminRoute> history_routes() {
  return kHistoryRoutes;
}

}  // namespace braid
