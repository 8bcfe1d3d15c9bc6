// Braid, Apache-2.0.
#include "actors/admin/upkeep/tier_totals.hpp"

#include <map>

#include "actors/tier/archive.hpp"

namespace braid {
namespace {

void read_tier_figures(AdminAgent& agent, const calls::ReadTierFigures& request,
                       const TakeReply<calls::ReadTierFigures>& done) {
  const std::shared_ptr<tier::Archive> archive = agent.services.archive;
  if (!archive) return done({});
  if (!archive->has_counted())
    return agent.wait_until([archive] { return archive->has_counted(); },
                            [&agent, request, done] { read_tier_figures(agent, request, done); });
  const auto figures = std::make_shared<TierFigures>();
  agent.elsewhere([archive, figures, now_ms = agent.loop().now_ms()] { *figures = archive->figures(now_ms); },
                  [figures, done] { done(*figures); });
}

struct TierSums {
  TierFigures all;
  std::map<std::string, TierFigures::Topic> topics;

  void add(const TierFigures& node) {
    using Topic = TierFigures::Topic;
    all.cache_bytes += node.cache_bytes;
    all.loose_objects += node.loose_objects;
    for (const TierFigures::Store& store : node.stores) {
      const auto found = std::ranges::find(all.stores, store.name, &TierFigures::Store::name);
      TierFigures::Store& sum = found == all.stores.end() ? all.stores.emplace_back() : *found;
      sum.name = store.name;
      sum.failures += store.failures;
      if (sum.problem.empty()) sum.problem = store.problem;
    }
    for (const Topic& topic : node.topics) {
      Topic& sum = topics[topic.name];
      sum.name = topic.name;
      for (const auto figure : {&Topic::objects, &Topic::stored_bytes, &Topic::waiting_bytes, &Topic::monthly_writes,
                                &Topic::monthly_reads, &Topic::monthly_put_bytes, &Topic::monthly_got_bytes})
        sum.*figure += topic.*figure;
    }
  }
};

}  // namespace

void serve_tier_figures(const std::vector<Services*>& all, Services& services) {
  serve_with_agent<calls::ReadTierFigures>(all, services, &read_tier_figures);
}

void add_up_tier_figures(AdminAgent& agent, const std::function<void(TierFigures)>& done) {
  const auto sums = std::make_shared<TierSums>();
  ask_all_nodes(
      agent, calls::ReadTierFigures{}, &read_tier_figures, [sums](NodeId, const TierFigures& node) { sums->add(node); },
      [sums, done] {
        for (auto& [name, topic] : sums->topics) sums->all.topics.push_back(std::move(topic));
        done(std::move(sums->all));
      });
}

}  // namespace braid
