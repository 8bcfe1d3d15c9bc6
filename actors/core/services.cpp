// Braid, Apache-2.0.
#include "actors/core/services.hpp"

#include "cluster/shards/loans.hpp"
#include "model/usage/ledger.hpp"

namespace braid {

LoopServices::LoopServices(Loop& own_loop, std::size_t number_of_loops, const Settings& node_settings,
                           MemoryBudget& memory_budget)
    : loop(own_loop),
      loops(number_of_loops),
      settings(node_settings),
      budget(memory_budget),
      usage(std::make_shared<usage::Ledger>()),
      loans(std::make_shared<const cluster::Loans>(cluster::Loans{.others = {NodeId{node_settings.node_id}}})) {}

LoopServices::~LoopServices() = default;

}  // namespace braid
