// Braid, Apache-2.0.
//
// The call that reads another node's history.
#pragma once

#include <vector>

#include "actors/admin/call/all_nodes.hpp"
#include "actors/admin/history/store.hpp"

namespace braid::calls {

struct ReadHistory {
  history::Query query;
};
struct HistoryRead {
  std::vector<history::Item> items;
};
template <>
struct CallOf<ReadHistory> : CallTraits<Kind::read_history, HistoryRead> {};

}  // namespace braid::calls

namespace braid {

class NodeAdmin;

/// Answers the other nodes' calls that come to the loop of `services`.
void serve_history(const std::vector<Services*>& all, Services& services, NodeAdmin& admin);

}  // namespace braid
