// Braid, Apache-2.0.
#include "actors/links/site_table.hpp"

#include <fmt/format.h>

#include "actors/federation/requests.hpp"

namespace braid::links {
namespace {

constexpr std::int64_t kSiteTickMs = 1000, kStoreSiteEveryMs = 60'000;

Json::Object site_json(const Site& site) {
  return {{"site", site.site},
          {"tenant", site.tenant},
          {"user", site.user},
          {"address", site.address},
          {"cluster_id", site.cluster_id},
          {"link", site.link},
          {"last_contact", site.last_contact_ms},
          {"push", lag_json(site.push)},
          {"pull", lag_json(site.pull)},
          {"clock_skew_ms", site.clock_skew_ms ? Json(*site.clock_skew_ms) : Json()}};
}

Site site_from_json(const Json& json) {
  const auto lag = [&](std::string_view name) {
    return json.find(name) ? lag_from_json(*json.find(name)) : TopicStatus();
  };
  return {json.text("site"),
          json.text("tenant"),
          json.text("user"),
          json.text("address"),
          json.text("cluster_id"),
          json.text("link"),
          integer_of(json, "connection"),
          integer_of(json, "patience_ms"),
          integer_of(json, "last_contact"),
          lag("push"),
          lag("pull"),
          federation::member_of(json, "clock_skew_ms") == Json() ? std::nullopt
                                                                 : std::optional(integer_of(json, "clock_skew_ms")),
          federation::member_of(json, "flows")};
}

ext::Broker::Labels labels_of(const Site& site) {
  return {{"site", site.site}, {"tenant", site.tenant}};
}

}  // namespace

void report_site(LogServices& services, const Site& site, SiteEvent event, std::function<void(ext::Response)> done) {
  Json::Object report = site_json(site);
  report.emplace_back("connection", site.connection);
  report.emplace_back("patience_ms", site.patience_ms);
  report.emplace_back("flows", site.flows);
  report.emplace_back("event", static_cast<std::int64_t>(event));
  federation::ask_shard(services, federation::selector_of(federation::scope_of_site(site.tenant, site.site)),
                        kSiteReportPath, to_json(report), std::move(done));
}

SiteTable::Entry::Entry(Extension& extension, Site its_site)
    : site(std::move(its_site)),
      push(extension, "site_", labels_of(site), "push"),
      pull(extension, "site_", labels_of(site), "pull"),
      skew(extension, "links_site_clock_skew_seconds", labels_of(site)),
      connected(extension.find_or_add({"links_site_connected", "1 if the site is connected", false, labels_of(site)})),
      last_contact(
          extension.find_or_add({"links_site_last_contact_seconds",
                                 "When the site was last heard, in seconds since 1970", false, labels_of(site)})) {}

SiteTable::SiteTable(ext::Shard& shard, Extension& extension, const PositionStore& positions)
    : shard_(shard), extension_(extension), positions_(positions) {
  const ext::Shard::State& state = shard.state();
  for (auto at = state.lower_bound("S"); at != state.end() && at->first.starts_with('S'); ++at)
    entries_.try_emplace(at->first, extension, site_from_json(parse_json(at->second).value_or({})));
  if (!entries_.empty()) tick();
}

bool SiteTable::is_connected(const Entry& entry) const {
  return entry.site.connection != 0 && now_ms() - entry.reported_ms <= entry.site.patience_ms;
}

Site SiteTable::current(const Entry& entry) const {
  Site site = entry.site;
  if (is_connected(entry)) return site;
  site.clock_skew_ms.reset();
  site.push = aged(std::move(site.push), shard_.time_ms() - site.last_contact_ms);
  site.pull = aged(std::move(site.pull), shard_.time_ms() - site.last_contact_ms);
  return site;
}

void SiteTable::show(Entry& entry) const {
  const Site site = current(entry);
  entry.push.show(site.push);
  entry.pull.show(site.pull);
  entry.skew.show(site.clock_skew_ms);
  *entry.connected = is_connected(entry) ? 1 : 0;
  *entry.last_contact = site.last_contact_ms / 1000;
}

ext::Response SiteTable::take_report(const Json& report) {
  Site site = site_from_json(report);
  const auto event = static_cast<SiteEvent>(integer_of(report, "event"));
  const std::string scope = federation::scope_of_site(site.tenant, site.site);
  if (event == SiteEvent::left && !entries_.contains(scope)) return {};
  Entry& entry = entries_.try_emplace(scope, extension_, site).first->second;
  if (entry.site.connection != site.connection && is_connected(entry)) {
    if (event != SiteEvent::joined) return {409, "a newer connection of this site has replaced this one"};
    if (entry.site.cluster_id != site.cluster_id || entry.site.link != site.link)
      return {409, fmt::format("the site '{}' is connected from {} by its link '{}'; give each link its own site name",
                               site.site, entry.site.address, entry.site.link)};
  }
  // A connection that has just begun, or has never been open, knows no lag.
  if (site.last_contact_ms == 0) {
    site.push = aged(entry.site.push, 0);
    site.pull = aged(entry.site.pull, 0);
    site.last_contact_ms = shard_.time_ms();
  }
  if (event == SiteEvent::left) site.connection = 0;
  entry.site = std::move(site);
  entry.reported_ms = now_ms();
  if (event != SiteEvent::heard || now_ms() - entry.stored_ms >= kStoreSiteEveryMs) unstored_.insert(scope);
  show(entry);
  if (!is_ticking_) tick();
  return {};
}

void SiteTable::tick() {
  is_ticking_ = true;
  const auto tick_later = [this] { shard_.after(kSiteTickMs, [this] { tick(); }); };
  for (auto& [scope, entry] : entries_) show(entry);
  if (unstored_.empty()) return tick_later();
  const auto fill = [this](ext::Transaction& transaction) {
    for (const std::string& scope : std::exchange(unstored_, {})) {
      const auto found = entries_.find(scope);
      if (found == entries_.end()) continue;
      found->second.stored_ms = now_ms();
      transaction.put(scope, to_json(site_json(found->second.site)));
    }
  };
  shard_.commit(fill, [tick_later](const ext::Status&) { tick_later(); });
}

ext::Response SiteTable::list() const {
  Json::Array sites;
  for (const auto& [scope, entry] : entries_) {
    Json::Object site = site_json(current(entry));
    site.emplace(site.begin() + 2, "connected", is_connected(entry));
    sites.emplace_back(std::move(site));
  }
  return {200, to_json(Json::Object{{"sites", std::move(sites)}}), true};
}

ext::Response SiteTable::describe_flows(const std::string& scope) const {
  const auto found = entries_.find(scope);
  if (found == entries_.end()) return {404, "there is no such site"};
  return federation::json_response(is_connected(found->second) ? found->second.site.flows : Json());
}

void SiteTable::forget(const std::string& scope, const Respond& respond) {
  const auto refusal = std::make_shared<std::optional<ext::Response>>();
  const auto fill = [this, scope, refusal](ext::Transaction& transaction) {
    const auto found = entries_.find(scope);
    if (found == entries_.end()) return void(*refusal = {404, "there is no such site"});
    if (is_connected(found->second))
      return void(*refusal = {409, "the site is connected; delete or pause its link, or disable its user, first"});
    transaction.put(scope, std::nullopt);
    positions_.erase_scope(transaction, scope);
  };
  shard_.commit(fill, [this, scope, refusal, respond](const ext::Status& status) {
    if (*refusal || !status) return respond(refusal->value_or(ext::Response{503, status.text}));
    const Json answer = Json::Object{{"deleted", entries_.at(scope).site.site}};
    if (!is_connected(entries_.at(scope))) entries_.erase(scope);
    respond({200, to_json(answer), true});
  });
}

}  // namespace braid::links
