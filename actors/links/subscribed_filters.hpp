// Braid, Apache-2.0.
//
// The MQTT filters that have subscribers on this node, in a form that can be searched by a link's patterns. Routers
// cannot be searched in that way. The copy is made when a link with live patterns first asks for it.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <braid/extension.hpp>
#include "actors/routing/filter_watch.hpp"
#include "config/json.hpp"

namespace braid::links {

inline constexpr const char* kFiltersPath = "/filters";

/// The client number under which links subscribe for that cluster. It is even, and those of MQTT clients are odd.
std::uint64_t link_client_number(std::string_view cluster_id);

struct FilterQuery {
  std::vector<std::string> patterns;  ///< They are as the tenant says them.
  std::string tenant;
  std::string peer_cluster_id;  ///< Subscriptions that links have made for this cluster do not count.

  Json to_json() const;
  static FilterQuery from_json(const Json& json);
};

/// Any thread may use it.
class SubscribedFilters {
 public:
  void note(const FilterChange& change);

  /// Returns the common parts of the subscribed filters and the patterns, or nothing if there are too many to list.
  std::optional<std::set<std::string>> find(const FilterQuery& query) const;

 private:
  class Search;
  struct Holder {
    std::uint64_t link;  ///< It is 0 for clients.
    std::uint32_t tenant, count;
  };
  using Filters = std::map<std::string, std::vector<Holder>, std::less<>>;

  mutable std::mutex mutex_;
  Filters filters_;
};

/// Makes the service's instance on a node tell the links of all nodes which filters have subscribers there.
void answer_about_filters(ext::Host& host);

}  // namespace braid::links
