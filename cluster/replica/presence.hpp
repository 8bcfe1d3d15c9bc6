// Braid, Apache-2.0.
//
// A node among the others, for one start of its replica: whom it dials and admits, what it has seen of them, and what
// it learns from them about itself. Whatever changes who it is ends the start; the next one makes that durable.
#pragma once

#include "cluster/replica/raft_host.hpp"

namespace braid::cluster {

/// Why a start is over, and what the next is to do.
struct Ending {
  std::string sentence;
  bool is_final = false;
  std::optional<Charter> charter{};
  std::optional<ReplicaId> given_up{};

  bool is_good_news() const { return charter && !given_up; }
};

/// Without founders.
Charter draft_charter(Loop& loop, const ReplicaOptions& options);

class Presence final : Mesh::Handler {
 public:
  /// `wake` asks for a call of `end_turn`.
  Presence(Loop& loop, ReplicaContext& context, const Recovered& found, std::function<void()> wake);

  void tick();
  void end_turn();
  void send(NodeId to, Cargo cargo);
  void disconnect(NodeId node, const std::string& sentence) { mesh_.disconnect(node, sentence); }
  void follow_data_loops() { mesh_.follow_data_loops(); }
  bool make_way(const std::set<NodeId>& not_for) { return !ending_ && host_.make_way(not_for); }
  /// From now on nothing is heard, said or written. The first reason counts.
  void end(Ending ending);
  const std::optional<Ending>& ending() const { return ending_; }
  std::optional<ReplicaId> leader() const { return host_.replica().leader(); }
  ReplicaStatus status() const;
  PeerIndexes peers() const;

 private:
  enum class Source { itself, hearsay };

  Hello own_hello() const override;
  Pulse own_pulse() const override;
  std::optional<Refusal> judge_peer(const Hello& peer) override;
  void hear_peer(const NodeCard& peer, Frame frame) override;
  void hear_refusal(const Refusal& refusal) override;
  void on_room() override { wake_(); }

  const raft::Membership& committed_members() const { return host_.replica().log().applied().members; }
  void notice_copy(const Hello& witness, const Mark& forgotten);
  void note_sighting(Sighting seen, Source source);
  void note_hearsay(const Hello& peer);
  void save_mark();
  void look_for_log();
  void compare_clocks(NodeId peer, std::int64_t its_wall_ms);
  std::optional<std::int64_t> find_earlier_clock() const;
  void try_to_form();
  bool lacks_witness() const;
  void wait_for(const std::string& sentence);

  Loop& loop_;
  ReplicaContext& context_;
  const Identity& own_;
  std::function<void()> wake_;
  Mesh mesh_;
  RaftHost host_;
  std::map<NodeId, std::string> leader_by_hearsay_;
  PeerIndexes in_force_;
  std::map<NodeId, std::string_view> other_clocks_;  ///< those that differ from the own, and which way
  std::uint64_t told_ = 0;                           ///< the applied index in its last pulses
  std::uint64_t ticks_since_mark_ = 0, ticks_since_look_ = 0;
  std::string awaited_;
  bool has_heard_peer_ = false;
  bool has_new_sightings_ = false;  ///< since `save_mark` has written last
  std::optional<Ending> ending_;
};

}  // namespace braid::cluster
