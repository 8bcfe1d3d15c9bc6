// Braid, Apache-2.0.
//
// The sites that have connected to this cluster. Their sessions report to the shard that has their positions. A site's
// entry is stored when it connects or leaves, and once a minute in between.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include "actors/links/lag_report.hpp"
#include "actors/links/position_store.hpp"

namespace braid::links {

inline constexpr const char *kSiteReportPath = "/sites/report", *kSiteListPath = "/sites",
                            *kSiteForgetPath = "/sites/forget";

struct Site {
  std::string site, tenant, user, address;
  std::string cluster_id, link;  ///< These identify the edge, and the link there.
  std::int64_t connection = 0;   ///< A random number for the present connection, or 0.
  std::int64_t patience_ms = 0;  ///< Without a report for this long, the site counts as disconnected.
  std::int64_t last_contact_ms = 0;
  TopicStatus push, pull;
  std::optional<std::int64_t> clock_skew_ms = {};
  Json flows = {};  ///< As Connection::incoming_flows returns them. They are not stored.
};

enum class SiteEvent : std::uint8_t { joined, heard, left };

/// The answer has the status 409 if another connection has the site's name.
void report_site(LogServices& services, const Site& site, SiteEvent event, std::function<void(ext::Response)> done);

class SiteTable {
 public:
  using Respond = std::function<void(ext::Response)>;

  SiteTable(ext::Shard& shard, Extension& extension, const PositionStore& positions);

  ext::Response take_report(const Json& report);
  ext::Response list() const;
  /// The answer to a request at `kFlowsPath`.
  ext::Response describe_flows(const std::string& scope) const;
  /// Deletes a disconnected site and its positions.
  void forget(const std::string& scope, const Respond& respond);

 private:
  struct Entry {
    Entry(Extension& extension, Site its_site);
    Site site;
    std::int64_t reported_ms = 0, stored_ms = 0;  ///< These are of the monotonic clock.
    LagMetrics push, pull;
    SkewMetric skew;
    std::shared_ptr<ext::Metric> connected, last_contact;
  };

  std::int64_t now_ms() const { return shard_.now_us() / 1000; }
  bool is_connected(const Entry& entry) const;
  /// Returns the site as it is shown now.
  Site current(const Entry& entry) const;
  void show(Entry& entry) const;
  void tick();

  ext::Shard& shard_;
  Extension& extension_;
  const PositionStore& positions_;
  std::map<std::string, Entry> entries_;  ///< By scope.
  std::set<std::string> unstored_;
  bool is_ticking_ = false;
};

}  // namespace braid::links
