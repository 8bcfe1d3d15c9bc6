// Braid, Apache-2.0.
//
// A node checks a peer's sightings of itself before the two exchange a word of Raft, so one that was put back neither
// votes nor counts with anybody who knows better.
//
// The journals have no part in that: they are read long after. So while shards write, the node advances its mark for
// them. A peer hears of a mark only when it is on the disk, and so no crash can look like a copy.
#include "cluster/replica/presence.hpp"

#include "cluster/nodes/admission.hpp"
#include "config/address.hpp"
#include "runtime/log.hpp"

namespace braid::cluster {
namespace {

constexpr std::uint64_t ticks_between_marks = 10, ticks_between_looks_for_log = 50;

}  // namespace

Charter draft_charter(Loop& loop, const ReplicaOptions& options) {
  const std::uint64_t nonce = loop.random();
  return {options.cluster_id.empty() ? fmt::format("{:016x}", nonce) : options.cluster_id, nonce, options.shards};
}

Presence::Presence(Loop& loop, ReplicaContext& context, const Recovered& found, std::function<void()> wake)
    : loop_(loop),
      context_(context),
      own_(context.own),
      wake_(std::move(wake)),
      mesh_(loop, context.options.network ? *context.options.network : loop.network(), own_, *this,
            context.options.data_loops),
      host_(context, mesh_, found) {
  const std::uint16_t port = context.options.port != 0 ? context.options.port : parse_host_port(own_.address)->port;
  if (auto listening = mesh_.listen(context.options.bind, port); !listening) end({listening.error(), true});
}

void Presence::end(Ending ending) {
  if (ending_) return;
  ending_ = std::move(ending);
  mesh_.stop_data_links();
  context_.log_worker.suspend();
  context_.catalog_worker.suspend();
  wake_();
}

void Presence::tick() {
  if (const auto refusal = refusal_by_roster(host_.roster(), committed_members(), own_.replica)) hear_refusal(*refusal);
  if (ending_) return;
  std::set<std::string> wanted(context_.options.seeds.begin(), context_.options.seeds.end());
  for (const auto& row : host_.roster().rows)
    if (row.standing == Standing::enrolled || committed_members().is_member(row.card.replica))
      wanted.insert(row.card.address);
  if (leader()) leader_by_hearsay_.clear();
  for (const auto& [teller, address] : leader_by_hearsay_) wanted.insert(address);
  mesh_.tick(wanted);
  if (!own_.charter) return try_to_form();
  save_mark();
  look_for_log();
  if (!lacks_witness()) return host_.tick(loop_.random());
  wait_for(
      "waiting for one of its seeds, since the cluster may have grown beyond what this data directory knows: start "
      "this node without seeds and join token to run it alone");
}

/// A copy from the time when this node alone voted would elect itself, and so never meet anybody who knows better.
bool Presence::lacks_witness() const {
  const auto& seeds = context_.options.seeds;
  return !has_heard_peer_ && host_.is_sole_voter() &&
         std::any_of(seeds.begin(), seeds.end(), [&](const auto& seed) { return seed != own_.address; });
}

void Presence::wait_for(const std::string& sentence) {
  if (std::exchange(awaited_, sentence) != sentence) log::info("cluster", "{}", sentence);
}

void Presence::end_turn() {
  if (!ending_ && !host_.end_turn())
    end({"the catalog's log has an entry of a newer version of Braid: upgrade this node", true});
  const std::uint64_t news = context_.published.applied_index;
  if (!ending_ && std::exchange(told_, news) != news) mesh_.send_pulses();
}

void Presence::try_to_form() {
  auto founders = gather_founders(own_, context_.options.seeds, mesh_.reached_peers());
  if (!founders) return wait_for(founders.error());
  Charter charter = draft_charter(loop_, context_.options);
  charter.founders = std::move(*founders);
  end({.sentence = fmt::format("{} forms cluster \"{}\"", own_.address, charter.cluster_id), .charter = charter});
}

Hello Presence::own_hello() const {
  Hello hello{{}, own_.card(), own_.charter, context_.options.cluster_id, context_.options.seeds, context_.sightings};
  for (const auto& row : host_.roster().rows) {
    const NodeCard& card = row.card;
    hello.sightings.push_back({card.replica, card.mark});
    if (row.standing != Standing::enrolled) continue;
    if (card.earlier.empty()) hello.starts.push_back({card.replica, card.mark, {}});
    for (std::size_t i = 1; i <= card.earlier.size(); ++i)
      hello.starts.push_back(
          {card.replica, i < card.earlier.size() ? card.earlier[i] : card.mark, card.earlier[i - 1]});
  }
  return hello;
}

Pulse Presence::own_pulse() const {
  const RosterRow* leading = leader() ? host_.roster().find(*leader()) : nullptr;
  const auto is_enrolled = [this](const Hello* peer) { return host_.roster().is_enrolled(peer->card.replica); };
  return {leading ? leading->card.address : "", context_.published.applied_index, loop_.wall_clock().value,
          static_cast<std::uint32_t>(std::ranges::count_if(mesh_.reached_peers(), is_enrolled))};
}

PeerIndexes Presence::peers() const {
  PeerIndexes all;
  for (const Hello* peer : mesh_.reached_peers()) {
    const NodeId node = peer->card.replica.node;
    all[node] = in_force_.contains(node) ? in_force_.at(node) : 0;
  }
  return all;
}

std::optional<Refusal> Presence::judge_peer(const Hello& peer) {
  if (auto refusal = refusal_of_stranger(own_, context_.options.cluster_id, peer)) return refusal;
  // Before the next check: a copy that the cluster has continued from is needed for its quorum.
  if (auto refusal = refusal_by_history(own_hello(), peer)) {
    context_.diverged[peer.card.replica.node] = refusal->sentence;
    return refusal;
  }
  context_.diverged.erase(peer.card.replica.node);
  for (const Sighting& seen : peer.sightings)
    if (own_.has_forgotten(seen)) notice_copy(peer, seen.mark);
  if (!own_.charter && peer.charter)
    end({.sentence = fmt::format("{} is joining cluster \"{}\"", own_.address, peer.charter->cluster_id),
         .charter = peer.charter});
  if (ending_) return Refusal{ending_->is_good_news() ? "" : ending_->sentence};
  if (auto refusal = refusal_of_version(host_.roster(), peer.card)) return refusal;
  // Only a leader's roster is sure to be new.
  if (leader() == own_.replica && !committed_members().is_member(peer.card.replica) &&
      !host_.roster().has_room_for(peer.card.replica.node))
    return Refusal{fmt::format("a cluster has at most {} nodes", max_nodes)};
  if (auto refusal = refusal_by_roster(host_.roster(), committed_members(), peer.card.replica)) return refusal;
  // One in reach is judged again and again, by the same hello.
  if (!mesh_.reaches(peer.card.replica)) note_hearsay(peer);
  return std::nullopt;
}

/// A node that was away has this long before it has the messages, and the peer may be gone when the copy comes.
void Presence::note_hearsay(const Hello& peer) {
  for (const Sighting& seen : peer.sightings)
    if (seen.replica != own_.replica && committed_members().is_member(seen.replica))
      note_sighting(seen, Source::hearsay);
}

/// A start of the copy's that is in the roster was committed by nodes that knew no better. They have gone on without
/// what it has forgotten. The shards' logs need not show that: the witness's may simply be cut off.
void Presence::notice_copy(const Hello& witness, const Mark& forgotten) {
  const RosterRow* row = host_.roster().find(own_.replica);
  if (row && (row->card.mark.start > forgotten.start || row->card.mark.nonce == own_.starts.back().nonce))
    context_.late_witness = witness.card.replica;
  end({.sentence = fmt::format(
           "the data directory of node {} is older than what node {} has seen of it: it was restored from an old copy",
           own_.replica.node.value, witness.card.replica.node.value),
       .charter = witness.charter,
       .given_up = own_.replica});
}

void Presence::hear_refusal(const Refusal& refusal) {
  if (refusal.standing == Standing::removed) end({refusal.sentence, true});
  if (refusal.standing == Standing::replaced) end({.sentence = refusal.sentence, .given_up = own_.replica});
}

void Presence::hear_peer(const NodeCard& peer, Frame frame) {
  if (ending_ || !own_.charter) return;
  has_heard_peer_ = true;
  note_sighting({peer.replica, {peer.mark.start, peer.mark.nonce, frame.writes}}, Source::itself);
  if (auto* pulse = std::get_if<Pulse>(&frame.body)) {
    if (!leader() && !pulse->leader.empty()) leader_by_hearsay_[peer.replica.node] = std::move(pulse->leader);
    if (std::exchange(in_force_[peer.replica.node], pulse->in_force) != pulse->in_force) wake_();
    if (mesh_.reaches(peer.replica)) context_.pulses[peer.replica.node] = {pulse->reached};
    compare_clocks(peer.replica.node, pulse->wall_ms);
    return;
  }
  // A new node shows no certificate, whose dates would keep it out. As a member it would soon delete by its clock.
  if (context_.far_clocks.contains(peer.replica.node) && !committed_members().is_member(own_.replica)) return;
  if (auto* parcel = std::get_if<Parcel>(&frame.body))
    return context_.options.receive(peer.replica.node, std::move(*parcel));
  if (auto* note = std::get_if<MemberNote>(&frame.body))
    return context_.options.receive(peer.replica.node, std::move(*note));
  host_.hear(peer.replica, std::move(frame.body));
  wake_();
}

void Presence::send(NodeId to, Cargo cargo) {
  if (ending_) return;
  std::visit([&](auto& body) { mesh_.send(to, std::move(body)); }, cargo);
}

/// Sightings alone advance no mark, or two nodes would keep each other writing.
void Presence::save_mark() {
  if (++ticks_since_mark_ < ticks_between_marks || !context_.log_worker.is_idle()) return;
  // A follower has said that it has entries, and its leader has heard it: a commit may count on both from now on.
  const bool have_shards_written = mesh_.take_shards_written();
  if (!have_shards_written && !has_new_sightings_) return;
  context_.log_worker.run_unawaited([files = context_.files, advances = have_shards_written,
                                     seen = context_.sightings] { return files->save_mark(advances, seen); },
                                    [this](Mark mark) { context_.own.starts.back() = mark; });
  ticks_since_mark_ = 0;
  has_new_sightings_ = false;
}

void Presence::look_for_log() {
  if (++ticks_since_look_ < ticks_between_looks_for_log || !context_.log_worker.is_idle()) return;
  ticks_since_look_ = 0;
  context_.log_worker.run_unawaited([files = context_.files] { return files->put_back_removed(); },
                                    [&context = context_](const RemovedFiles& found) {
                                      if (found.is_mended) log::warning("cluster", "{}", found.sentence);
                                      context.missing_files = found.is_mended ? "" : found.sentence;
                                    });
}

/// A replica that speaks itself has been held against what was seen of it. A later start that is only told of may be a
/// copy's, so the earlier ones stay beside it.
void Presence::note_sighting(Sighting seen, Source source) {
  auto& all = context_.sightings;
  for (const auto& [replica, mark] : all)
    if (replica == seen.replica && std::tie(seen.mark.start, seen.mark.writes) <= std::tie(mark.start, mark.writes))
      return;
  std::erase_if(all, [&](const Sighting& one) {
    return one.replica == seen.replica && (source == Source::itself || one.mark.nonce == seen.mark.nonce);
  });
  if (all.size() >= max_sightings) {
    const auto gone =
        std::find_if(all.begin(), all.end(), [&](auto& one) { return !committed_members().is_member(one.replica); });
    all.erase(gone == all.end() ? all.begin() : gone);
  }
  all.push_back(seen);
  has_new_sightings_ = true;
}

void Presence::compare_clocks(NodeId peer, std::int64_t its_wall_ms) {
  constexpr std::int64_t minute_ms = 60'000, day_ms = 24 * 60 * minute_ms;
  const std::int64_t own_ms = loop_.wall_clock().value;
  const auto differs_by = [&](std::int64_t ms) {
    return its_wall_ms != 0 && (its_wall_ms > own_ms + ms || its_wall_ms < own_ms - ms);
  };
  if (its_wall_ms != 0) context_.clocks[peer] = its_wall_ms - loop_.now_ms();
  other_clocks_.erase(peer);
  context_.far_clocks.erase(peer);
  if (differs_by(minute_ms)) other_clocks_[peer] = its_wall_ms > own_ms ? "ahead of" : "behind";
  if (differs_by(day_ms)) context_.far_clocks.insert(peer);
}

/// The latest time that a majority of the nodes has reached. If too few have been heard, it is the earliest of theirs.
std::optional<std::int64_t> Presence::find_earlier_clock() const {
  constexpr std::int64_t tolerance_ms = 5000;  // A pulse may have been that long on its way.
  const std::int64_t own = loop_.wall_clock().value - loop_.now_ms();
  const auto enrolled = host_.roster().enrolled();
  std::vector<std::int64_t> all{own};
  for (const ReplicaId peer : enrolled)
    if (const auto heard = context_.clocks.find(peer.node); heard != context_.clocks.end())
      all.push_back(heard->second);
  std::ranges::sort(all, std::greater());
  const std::int64_t reached = all[std::min(enrolled.size() / 2, all.size() - 1)];
  return reached < own - tolerance_ms ? std::optional(reached) : std::nullopt;
}

ReplicaStatus Presence::status() const {
  ReplicaStatus status{Phase::member,          {},       mesh_.problems(),    own_.replica,
                       host_.replica().term(), leader(), committed_members(), host_.roster()};
  status.peers = peers();
  status.earlier_clock = find_earlier_clock();
  status.are_voters_changing = host_.replica().log().members().voters != status.members.voters;
  if (own_.charter) {
    const NodeCard& author = own_.charter->founders.front();
    const auto journals = host_.roster().with_role(&Traits::is_journal);
    status.founder = author.traits.is_journal || journals.empty() ? author.replica.node : journals.front();
  }
  const auto is_enrolled = [&](const auto& it) { return host_.roster().card_of(it.first) != nullptr; };
  if (!own_.charter || lacks_witness()) {
    status.phase = own_.charter ? Phase::joining : Phase::forming;
    status.sentence = awaited_;
  } else if (!committed_members().is_member(own_.replica)) {
    status.phase = Phase::joining;
    status.sentence =
        "waiting for a majority of cluster \"" + own_.charter->cluster_id + "\" to accept this node as a new replica";
    for (const auto& [node, way] : other_clocks_)
      if (status.peers.contains(node) && context_.far_clocks.contains(node))
        status.sentence = fmt::format(
            "waiting for a clock to be set: that of node {} is more than a day {} this node's", node.value, way);
  } else if (const auto apart = std::ranges::find_if(context_.diverged, is_enrolled);
             apart != context_.diverged.end()) {
    status.sentence = apart->second;
  } else if (const auto other = host_.replica().contradicted_by()) {
    status.sentence = fmt::format(
        "the catalog's logs here and on node {} contradict each other, as when a data directory was restored from an "
        "old copy: empty the data directory of one of the two nodes",
        other->node.value);
  } else if (status.leader) {
    for (const auto& [node, way] : other_clocks_)
      if (status.peers.contains(node))
        status.sentence += fmt::format("{}the clock of node {} is more than a minute {} this node's",
                                       status.sentence.empty() ? "" : "; ", node.value, way);
  }
  if (const auto witness = context_.late_witness;
      witness && (status.phase == Phase::joining || committed_members().is_member(*witness)))
    status.sentence += fmt::format(
        "{}the cluster continued from an old copy of this node while node {} was offline: what that node had "
        "acknowledged may be lost, and its messages may differ from the others' until its data directory is emptied",
        status.sentence.empty() ? "" : "; ", witness->node.value);
  return status;
}

}  // namespace braid::cluster
