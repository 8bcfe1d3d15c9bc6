// Braid, Apache-2.0.
#include "actors/admin/usage/quota_routes.hpp"

#include "actors/admin/queues/vhosts.hpp"
#include "actors/admin/usage/cluster_usage.hpp"
#include "actors/admin/usage/rabbitmq_limits.hpp"
#include "actors/metrics/prometheus_text.hpp"
#include "model/usage/ledger.hpp"

namespace braid {
namespace {

// -- usage ------------------------------------------------------------------------------------------------------------

Json::Object usage_object(const calls::AccountUsage& account, std::string_view tenant) {
  Json::Object used, limits;
  for (const usage::ResourceInfo& each : usage::kResources) {
    const std::size_t i = usage::index_of(each.resource);
    used.emplace_back(each.name(), account.used[i]);
    if (account.limits[i] != usage::kUnlimited) limits.emplace_back(each.name(), account.limits[i]);
  }
  return {{"tenant", tenant},
          {"used", std::move(used)},
          {"limits", std::move(limits)},
          {"refusals", count_json(account.refusals)}};
}

void usage_of_tenants(AdminCall& call) {
  read_cluster_usage(call, {}, [&call](const calls::UsageRead& read) {
    const std::string_view own = call.caller.tenant();
    Json::Array found;
    for (const auto& [name, account] : read.accounts)
      if (own.empty() || name == own) found.emplace_back(usage_object(account, name));
    call.answer(Json::Object{{"tenants", std::move(found)}});
  });
}

/// Keys are "TENANT/USER", so the users of one tenant are adjacent.
void usage_of_users(AdminCall& call) {
  const bool is_of_one = !call.caller.tenant().empty() || call.given.has("tenant");
  const std::string tenant =
      call.caller.tenant().empty() ? call.given.text("tenant") : std::string(call.caller.tenant());
  const std::string prefix = is_of_one ? tenant + '/' : "";
  const auto limit = static_cast<std::size_t>(call.given.number("limit", 100));
  const calls::ReadUsage request{true, std::max(call.given.text("after"), prefix), limit + 1};
  read_cluster_usage(call, request, [&call, prefix, limit](const calls::UsageRead& read) {
    Json::Array found;
    auto at = read.accounts.begin();
    const auto has_more = [&] { return at != read.accounts.end() && at->first.starts_with(prefix); };
    for (; has_more() && found.size() < limit; ++at) {
      Json::Object user = usage_object(at->second, at->first.substr(0, at->first.find('/')));
      user.emplace(user.begin(), "user", at->second.name);
      found.emplace_back(std::move(user));
    }
    Json::Object page{{"users", std::move(found)}};
    if (has_more()) page.emplace_back("next", std::prev(at)->first);
    call.answer(std::move(page));
  });
}

struct TenantMetric {
  std::string_view name, type, meaning;
};
constexpr TenantMetric kUsed{"braid_tenant_usage", "gauge", "How much of the resource the tenant uses"};
constexpr TenantMetric kLimit{"braid_tenant_limit", "gauge", "The tenant's limit for the resource, if it has one"};
constexpr TenantMetric kRefusals{"braid_tenant_refusals_total", "counter",
                                 "Requests that were refused at one of the tenant's limits"};

// -- RabbitMQ's limits ------------------------------------------------------------------------------------------------

template <const RabbitmqLimits& kind>
struct LimitRoutes {
  static bool exists(AdminCall& call) {
    if (kind.entity != kQuotaUser) return call.services.amqp.find(call.names[0]) != nullptr;
    const security::AccountsRef accounts = call.caller.read_accounts();
    return accounts && accounts->find_user(call.names[0]);
  }

  static void list(AdminCall& call) {
    if (!call.names.empty() && !exists(call)) return call.fail(404, "not_found", {});
    Json::Array found;
    for (auto& [name, values] : kind.find_all(*call.services.directory.quotas()))
      if (call.names.empty() || name == call.names[0])
        found.push_back(Json::Object{{std::string(kind.field), name}, {"value", std::move(values)}});
    call.answer(std::move(found));
  }

  static void change(AdminCall& call, const Json* value) {
    if (!exists(call)) return call.fail(404, "not_found", {});
    const auto change = kind.change(call.names[0], call.names[1], value);
    if (!change) return call.invalid(change.error());
    call.caller.note_quota_change(*change);
    call.inquire<ClientQuotasAltered>(
        call.services.catalog, AlterClientQuotas{{*change}}, [&call](const ClientQuotasAltered& done) {
          if (done.error != Errc::none) return call.fail(done.error, done.reason);
          done.changes.at(0).error == Errc::none ? call.answer(Json(), 204) : call.invalid(done.changes[0].reason);
        });
  }
  static void put(AdminCall& call) {
    const Json* value = call.given.body().find("value");
    value ? change(call, value) : call.invalid("the field 'value' is missing");
  }
  static void remove(AdminCall& call) { change(call, nullptr); }
};
using VhostRoutes = LimitRoutes<kVhostLimits>;
using UserLimitRoutes = LimitRoutes<kUserLimits>;

void list_quotas(AdminCall& call) {
  const auto wish = call.page_wish();
  if (!wish) return;
  const auto pager = call.share<Pager<Json>>(*wish);
  const auto choose = [pager, quotas = call.services.directory.quotas()] {
    for (const auto& quota : *quotas) {
      Json::Object owner;
      for (const auto& [type, name] : quota.first) owner.emplace_back(type, name ? Json(*name) : Json());
      const std::string key = to_json(Json(owner));
      if (!pager->wish.matches(key)) continue;
      pager->offer(key, [&] {
        Json::Object limits;
        for (const auto& [name, value] : quota.second) limits.emplace_back(name, Json::Value(value));
        return Json(Json::Object{{"of", owner}, {"limits", std::move(limits)}});
      });
    }
  };
  call.elsewhere(choose, [&call, pager] {
    call.answer_page("quotas", pager->total, pager->next(), [pager] {
      Json::Array all;
      all.reserve(pager->things.size());
      for (auto& [key, quota] : pager->things) all.push_back(std::move(quota));
      return all;
    });
  });
}

/// Virtual hosts and their queues are known once clients may come.
template <void (*work)(AdminCall&)>
constexpr auto kWhenLoaded = task<with_all_sessions<work>>;

constexpr AdminRoute kQuotaRoutes[] = {
    {"GET", "/api/v1/quotas", kLookAtCluster, task<list_quotas>},
    {"GET", "/api/v1/usage/tenants", kLookAtTenant, kWhenLoaded<usage_of_tenants>},
    {"GET", "/api/v1/usage/users", kLookAtTenant, kWhenLoaded<usage_of_users>},
    {"GET", "/api/vhost-limits", kLookAtCluster, kWhenLoaded<VhostRoutes::list>},
    {"GET", "/api/vhost-limits/*", kLookAtCluster, kWhenLoaded<VhostRoutes::list>},
    {"PUT", "/api/vhost-limits/*/*", kAdminister, task<VhostRoutes::put>, AdminRoute::Body::needed},
    {"DELETE", "/api/vhost-limits/*/*", kAdminister, task<VhostRoutes::remove>},
    {"GET", "/api/user-limits", kLookAtCluster, task<UserLimitRoutes::list>},
    {"GET", "/api/user-limits/*", kLookAtCluster, task<UserLimitRoutes::list>},
    {"PUT", "/api/user-limits/*/*", kAdminister, task<UserLimitRoutes::put>, AdminRoute::Body::needed},
    {"DELETE", "/api/user-limits/*/*", kAdminister, task<UserLimitRoutes::remove>},
};

}  // namespace

std::span<const AdminRoute> quota_routes() {
  return kQuotaRoutes;
}

void tenant_metrics(AdminCall& call) {
  const std::string wanted = call.given.text("tenant");
  auto tenants = call.services.usage->tenants();
  std::erase_if(tenants, [&](const usage::AccountRef& each) { return wanted != "*" && each->name() != wanted; });
  if (wanted != "*" && tenants.empty()) return call.fail(404, "not_found", "there is no tenant '" + wanted + "'");
  PrometheusText text;
  for (const TenantMetric* metric : {&kUsed, &kLimit}) {
    text.family(metric->name, metric->type, metric->meaning);
    for (const usage::AccountRef& tenant : tenants)
      for (const usage::ResourceInfo& each : usage::kResources)
        if (const std::int64_t value = metric == &kUsed ? tenant->used(each.resource) : tenant->limit(each.resource);
            value != usage::kUnlimited)
          text.sample(static_cast<std::uint64_t>(value),
                      metric_label("tenant", tenant->name()) + "," + metric_label("resource", each.name()));
  }
  text.family(kRefusals.name, kRefusals.type, kRefusals.meaning);
  for (const usage::AccountRef& tenant : tenants)
    text.sample(tenant->refusals(), metric_label("tenant", tenant->name()));
  call.answer({200, Json(), {}, text.take(), PrometheusText::kContentType});
}

std::string tenant_metrics_reference() {
  std::string page =
      "\n## Tenant metrics\n\n"
      "`GET /metrics/detail` with `?tenant=NAME`, or `*` for all. The gauges have the labels `tenant` and `resource`\n"
      "([limits.md](limits.md#tenants-and-users)), and the counter has `tenant`.\n\n"
      "| name | type | meaning |\n|---|---|---|\n";
  for (const TenantMetric& each : {kUsed, kLimit, kRefusals})
    page +=
        "| `" + std::string(each.name) + "` | " + std::string(each.type) + " | " + std::string(each.meaning) + " |\n";
  return page;
}

}  // namespace braid
