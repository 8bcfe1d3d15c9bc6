// Braid, Apache-2.0.
//
// Adds up what the shards of all nodes have in object stores, and the requests that the nodes have made.
#pragma once

#include <functional>
#include <vector>

#include "actors/admin/call/all_nodes.hpp"
#include "actors/log/tier_figures.hpp"

namespace braid::calls {

struct ReadTierFigures {};
template <>
struct CallOf<ReadTierFigures> : CallTraits<Kind::read_tier_figures, TierFigures> {};

}  // namespace braid::calls

namespace braid {

void serve_tier_figures(const std::vector<Services*>& all, Services& services);

/// The sums have only the figures that wire/node_fields.cpp lists.
void add_up_tier_figures(AdminAgent& agent, const std::function<void(TierFigures)>& done);

}  // namespace braid
