// Braid, Apache-2.0.
#include "actors/links/subscribed_filters.hpp"

#include <algorithm>

#include "actors/extensions/broker_verbs.hpp"
#include "actors/federation/requests.hpp"
#include "codecs/link/filters.hpp"
#include "codecs/link/frames.hpp"
#include "codecs/mqtt/topic.hpp"
#include "model/tenant.hpp"

namespace braid::links {

std::uint64_t link_client_number(std::string_view cluster_id) {
  return (client_number(cluster_id) & ~std::uint64_t{3}) | 2;
}

Json FilterQuery::to_json() const {
  return Json::Object{
      {"patterns", Json::Array(patterns.begin(), patterns.end())}, {"tenant", tenant}, {"peer", peer_cluster_id}};
}

FilterQuery FilterQuery::from_json(const Json& json) {
  FilterQuery query{{}, json.text("tenant"), json.text("peer")};
  for (const Json& each : json.items("patterns"))
    if (const auto* pattern = each.get<std::string>(); pattern && mqtt::valid_topic_filter(*pattern))
      query.patterns.push_back(*pattern);
  return query;
}

/// Walks the sorted filters like a tree, along a pattern's levels up to its first wildcard.
class SubscribedFilters::Search {
 public:
  Search(const Filters& filters, const FilterQuery& query)
      : filters_(filters),
        tenant_(query.tenant),
        tenant_number_(tenant_number_of_client(whole_client_id(query.tenant, ""))),
        excluded_(link_client_number(query.peer_cluster_id)) {}

  void add_pattern(const std::string& said) {
    said_ = said;
    whole_ = is_for_any_tenant(said) ? said : whole_mqtt_name(tenant_, said);
    descend("", whole_);
  }

  std::optional<std::set<std::string>> result() {
    return is_exhausted() ? std::nullopt : std::optional(std::move(found_));
  }

 private:
  static constexpr std::size_t kMaxSteps = 5000;

  static bool is_for_any_tenant(std::string_view filter) { return mqtt::has_wildcard(mqtt::first_level(filter)); }
  bool is_exhausted() const { return steps_ > kMaxSteps || found_.size() > kMaxWantedFilters; }

  /// `prefix` is empty or ends with a slash, and `rest` is the pattern from the same level on.
  void descend(const std::string& prefix, std::string_view rest) {
    auto at = filters_.lower_bound(prefix);
    const auto is_below = [&] { return at != filters_.end() && at->first.starts_with(prefix); };
    if (++steps_, is_exhausted() || !is_below()) return;
    const std::string_view level = mqtt::first_level(rest);
    if (mqtt::has_wildcard(level)) {
      for (; is_below() && !is_exhausted(); ++at) visit(at);
      return;
    }
    visit(filters_.find(prefix + "#"));
    for (const std::string& path : {prefix + std::string(level), prefix + "+"}) {
      visit(filters_.find(path));
      level.size() == rest.size() ? visit(filters_.find(path + "/#"))
                                  : descend(path + "/", rest.substr(level.size() + 1));
    }
  }

  void visit(Filters::const_iterator at) {
    ++steps_;
    const auto counts = [this](const Holder& it) {
      return it.link != excluded_ && (it.tenant == 0 || tenant_number_ == 0 || it.tenant == tenant_number_);
    };
    if (at == filters_.end() || std::ranges::none_of(at->second, counts)) return;
    std::optional<std::string> common = intersect_filters(at->first, whole_);
    if (common && !is_for_any_tenant(*common)) common = mqtt_name_within(tenant_, *common);
    if (common) found_.insert(common->size() <= kMaxFilterBytes ? *common : said_);
  }

  const Filters& filters_;
  const std::string tenant_;
  const std::uint32_t tenant_number_;
  const std::uint64_t excluded_;
  std::string said_, whole_;
  std::set<std::string> found_;
  std::size_t steps_ = 0;
};

void SubscribedFilters::note(const FilterChange& change) {
  const std::uint64_t link = change.client % 4 == 2 ? change.client : 0;
  const std::lock_guard lock(mutex_);
  const auto filter = filters_.try_emplace(std::string(change.filter)).first;
  std::vector<Holder>& holders = filter->second;
  auto holder =
      std::ranges::find_if(holders, [&](const Holder& it) { return it.link == link && it.tenant == change.tenant; });
  if (change.is_added && holder == holders.end()) holder = holders.insert(holder, {link, change.tenant, 0});
  if (change.is_added)
    ++holder->count;
  else if (holder != holders.end() && --holder->count == 0)
    holders.erase(holder);
  if (holders.empty()) filters_.erase(filter);
}

std::optional<std::set<std::string>> SubscribedFilters::find(const FilterQuery& query) const {
  const std::lock_guard lock(mutex_);
  Search search(filters_, query);
  for (const std::string& pattern : query.patterns) search.add_pattern(pattern);
  return search.result();
}

void answer_about_filters(ext::Host& host) {
  Services& services = BrokerVerbs::instance_of(host).services;
  auto& filters = host.keep<std::shared_ptr<SubscribedFilters>>();
  host.on_request([&services, &filters](const ext::Request& request, const federation::Respond& respond) {
    if (!request.path.starts_with(kFiltersPath)) return respond({404, "the service has no such path"});
    if (!filters && !services.routers.empty()) {
      filters = std::make_shared<SubscribedFilters>();
      for (const RouterActor& router : services.routers)
        watch_filters(router, [kept = filters](const FilterChange& change) { kept->note(change); });
    }
    const Json query = parse_json(request.path.substr(std::string_view(kFiltersPath).size())).value_or({});
    const auto found = filters ? filters->find(FilterQuery::from_json(query)) : std::set<std::string>();
    respond(federation::json_response(found ? Json::Object{{"filters", Json::Array(found->begin(), found->end())}}
                                            : Json::Object{{"too_many", true}}));
  });
}

}  // namespace braid::links
