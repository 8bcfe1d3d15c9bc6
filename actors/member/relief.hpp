// Braid, Apache-2.0.
//
// A planned change of the data node. While the catalog still names it, it drains the shards (actors/node/
// node_shards.cpp). Then it gives them up, and names its successor. Nothing here lets a successor begin sooner: that is
// succession.hpp, as behind a failure.
//
// That it is drained, or none of the wished replicas, the data node sees in the catalog; so too that another has the
// room that it lacks. A transfer is a request there, which holds only for the data node of that moment, and only for a
// while: so nobody has to clear it away. All nodes note it, since the catalog's leader names the successor if that one
// fails first.
//
// Pure.
#pragma once

#include "actors/member/appointment.hpp"

namespace braid::member {

class Relief {
 public:
  /// How long the stop may take, and then the naming. Behind that the term ends as by a failure.
  static constexpr std::int64_t kStopMs = 5000, kNamingMs = 2000;
  /// Then who has noted it appoints that node itself: an older data node passes a request over.
  static constexpr std::int64_t kRequestHoldsMs = kStopMs + kNamingMs + 1000;

  /// The command. It replaces any other request.
  static Bytes request(NodeId successor, std::uint32_t nonce);
  /// No `data_node` while this node waits for its first start: what it reads then may be of long ago.
  void follow(const CatalogChange& change, std::optional<cluster::ReplicaId> data_node, std::int64_t now_ms);
  bool is_last_request(std::uint32_t nonce) const { return last_nonce_ == nonce; }

  enum class Step : std::uint8_t { none, stop, name_successor };
  Step look(const Situation& now, std::int64_t now_ms);
  /// The shards are drained, or the node's replicas have stopped.
  void note_stopped(std::int64_t now_ms);
  /// The transfer is over, with or without a successor.
  void finish() { phase_ = Phase::none; }

  std::optional<NodeId> wished() const { return wished_; }
  bool has_begun() const { return phase_ != Phase::none; }
  /// Or is waited for no longer.
  bool has_stopped() const { return phase_ >= Phase::naming; }
  bool has_given_up() const { return phase_ == Phase::given_up; }

 private:
  enum class Phase : std::uint8_t { none, stopping, naming, given_up };

  Phase phase_ = Phase::none;
  std::int64_t phase_ends_at_ms_ = 0, next_try_at_ms_ = 0, wish_ends_at_ms_ = 0;
  std::optional<NodeId> wished_;
  std::optional<cluster::ReplicaId> data_node_;
  std::optional<std::int64_t> last_nonce_;
};

}  // namespace braid::member
