// Braid, Apache-2.0.
#include "actors/links/extension.hpp"

#include <map>
#include <mutex>

#include "actors/extensions/broker_verbs.hpp"
#include "actors/links/link_table.hpp"
#include "actors/links/site_table.hpp"
#include "actors/links/state_client.hpp"
#include "actors/links/subscribed_filters.hpp"

namespace braid::links {
namespace {

using RespondToRequest = std::function<void(ext::Response)>;

ext::Response no_such_path() {
  return {404, "links are managed at /api/v1/links\n"};
}

/// A connector for each loop that has run the links. They last as long as the node.
class Connectors {
 public:
  Connector& of(LoopServices& services) {
    const std::lock_guard lock(mutex_);
    return by_loop_.try_emplace(services.loop.index().value, services).first->second;
  }

 private:
  std::mutex mutex_;
  std::map<std::size_t, Connector> by_loop_;
};

/// The state of one shard.
class StateShard {
 public:
  StateShard(ext::Shard& shard, Connectors& connectors)
      : instance_(BrokerVerbs::instance_of(shard)),
        positions_(shard, instance_.services.directory),
        sites_(shard, instance_.extension, positions_) {
    if (shard.index() == 0) links_.emplace(shard, instance_, connectors.of(instance_.services));
    shard.on_request(
        [this](const ext::Request& request, const RespondToRequest& respond) { answer(request, respond); });
  }

 private:
  void answer(const ext::Request& request, const RespondToRequest& respond) {
    if (request.method != kInternalMethod) return respond(no_such_path());
    if (request.path == kStorePath) return positions_.take_request(request.body, respond);
    if (request.path == kSiteListPath) return respond(sites_.list());
    if (request.path == kSiteForgetPath) return sites_.forget(request.body, respond);
    const Json body = parse_json(request.body, 64).value_or({});
    if (request.path == kSiteReportPath) return respond(sites_.take_report(body));
    request.path == kLinksPath&& links_ ? links_->take_request(body, respond) : respond(no_such_path());
  }

  ExtensionInstance& instance_;
  PositionStore positions_;
  SiteTable sites_;
  std::optional<LinkTable> links_;
};

/// Tells the links of all nodes which filters have subscribers on this one.
class FilterResponder {
 public:
  explicit FilterResponder(ext::Host& host) : services_(BrokerVerbs::instance_of(host).services) {
    host.on_request([this](const ext::Request& request, const RespondToRequest& respond) { respond(answer(request)); });
  }

 private:
  ext::Response answer(const ext::Request& request) {
    if (request.method != kInternalMethod || !request.path.starts_with(kFiltersPath)) return no_such_path();
    if (!filters_ && !services_.routers.empty()) {
      filters_ = std::make_shared<SubscribedFilters>();
      for (const RouterActor& router : services_.routers)
        watch_filters(router, [filters = filters_](const FilterChange& change) { filters->note(change); });
    }
    const Json query = parse_json(request.path.substr(std::string_view(kFiltersPath).size())).value_or({});
    const auto found = filters_ ? filters_->find(FilterQuery::from_json(query)) : std::set<std::string>();
    if (!found) return {200, to_json(Json::Object{{"too_many", true}}), true};
    return {200, to_json(Json::Object{{"filters", Json::Array(found->begin(), found->end())}}), true};
  }

  Services& services_;
  std::shared_ptr<SubscribedFilters> filters_;
};

void define_links(ext::Definition& it) {
  it.describe("Links to other Braid clusters, and the sites that link to this one.");
  const std::int64_t shards =
      it.integer("shards", 8, 1, 256, "How many transactions for sites can run at once. It is fixed at the first use.");
  it.go_on_when_slow();
  it.at_each_shard(static_cast<std::size_t>(shards), [connectors = std::make_shared<Connectors>()](ext::Shard& shard) {
    shard.keep<StateShard>(shard, *connectors);
  });
  it.on_each_node([](ext::Host& host) { host.keep<FilterResponder>(host); });
}

}  // namespace

void compile_in_extension() {
  static constexpr ext::Entry entry{.name = kExtensionName, .define = define_links};
  braid_compile_in(&entry);
}

}  // namespace braid::links
