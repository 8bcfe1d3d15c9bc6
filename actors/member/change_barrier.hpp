// Braid, Apache-2.0.
//
// Holds back the answer to a change of the catalog until every unfenced node has applied it. The nodes say in their
// pulses how far they have come, so this takes no message of its own unless one of them is out of reach.
#pragma once

#include <deque>
#include <vector>

#include "actors/member/node_leases.hpp"
#include "cluster/catalog_backend.hpp"
#include "cluster/leases/barrier.hpp"

namespace braid::member {

class ChangeBarrier {
 public:
  /// It takes twelve seconds to fence a slow node.
  static constexpr std::int64_t kLongestWaitMs = 14'000;

  ChangeBarrier(const MemberParts& member, const NodeLeases& leases) : member_(member), leases_(leases) {}

  /// As CatalogBackend::await_all_nodes.
  void wait(CatalogBackend::Answer answer);
  void look();
  void hear(NodeId from, const Note& note);
  /// Answers all that wait with an unknown outcome. It is for a node that stops.
  void give_up() { give_up_before(INT64_MAX); }
  std::vector<leases::NoProgress> complaints() const;

 private:
  struct Held {
    std::uint64_t index = 0;
    std::int64_t since_ms = 0;
    CatalogBackend::Answer answer;
  };

  void answer_through(std::uint64_t index);
  void give_up_before(std::int64_t time_ms);

  const MemberParts& member_;
  const NodeLeases& leases_;
  leases::Barrier barrier_;
  std::deque<Held> held_;
  std::int64_t ask_leader_at_ms_ = 0;
};

}  // namespace braid::member
