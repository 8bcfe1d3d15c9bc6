// Braid, Apache-2.0.
//
// A batch for queues of many shards. Each shard has an entry for it, which is committed or cut off by itself; but the
// batch is in memory, in a parcel and in the journal once. That is only a way to put them: any of the entries may be
// sent and written alone, as to a follower that lacks it in one shard.
#include <algorithm>

#include "cluster/shards/lane.hpp"
#include "persistence/queue/types.hpp"

namespace braid::cluster {
namespace {

/// As bytes, so that a step through the history has some thousand entries at most.
constexpr std::size_t weight_of_sharer = 512;

/// Adds the targets of one with the same bytes. False if they cannot be in one entry of a journal, as no leader has it.
bool join(ShardBatch& joint, const ShardBatch& more) {
  if (joint.targets.empty()) return joint = more, true;
  const auto facts = [](const ShardBatch& it) { return std::tie(it.last_offset_delta, it.max_timestamp, it.arrived); };
  if (facts(joint) != facts(more) || joint.targets.size() + more.targets.size() > SharedAppendRequest::max_targets)
    return false;
  joint.targets.insert(joint.targets.end(), more.targets.begin(), more.targets.end());
  return true;
}

/// Entries that become one of a journal.
class JointEntry {
 public:
  /// Leaves the entry to its replica if it cannot be among them.
  void add(ShardReplica& replica, const raft::Entry& entry) {
    if (has(replica.shard()) || !replica.write_up_to(entry.position)) return;
    const auto stored = to_journal(entry);
    const ShardBatch* own = stored ? &std::get<ShardBatch>(stored->content) : nullptr;
    // A journal tells by a queue's id whose target it is.
    const auto is_its_queue = [&](const ShardBatch::Target& it) { return is_queue_of(replica.shard(), it.partition); };
    if (!own || !std::ranges::all_of(own->targets, is_its_queue) || !join(batch_, *own)) return;
    answers_.push_back(replica.begin_write(entry, *stored, places_.empty() ? entry.size_bytes() : entry.own_bytes()));
    places_.push_back({replica.shard(), entry.position.term, entry.position.index});
  }

  void write_to(Journal& journal, Timestamp now) && {
    if (places_.empty()) return;
    if (batch_.arrived.value < 0) batch_.arrived = now;
    journal.append_entries(places_, batch_, [answers = std::move(answers_)](Errc error) {
      for (const AppendDone& done : answers) done(error);
    });
  }

 private:
  bool has(ShardId shard) const {
    return std::ranges::find(places_, shard, &journal::ShardEntry::shard) != places_.end();
  }

  std::vector<journal::ShardEntry> places_;
  ShardBatch batch_;
  std::vector<AppendDone> answers_;
};

}  // namespace

Errc Lane::append_shared(const SharedAppendRequest& request, AppendDone done) {
  for (const auto& [partition, base_offset] : request.targets) {
    const ShardId shard = is_queue_partition(partition) ? shard_of(queue_of(partition)) : request.shard;
    if (!by_shard_[shard.value]->serves()) return Errc::not_leader;
  }
  if (request.durability == Durability::memory) {
    Journal& journal = by_shard_[request.shard.value]->log().journal();
    if (shared_.empty()) return journal.append_shared(request, std::move(done));
    const Errc taken = journal.append_shared(request, nullptr);
    if (taken == Errc::none) shared_.push_back({0, Errc::none, std::move(done)});
    return taken;
  }
  if (const Errc refused = refusal_of(request.batch); refused != Errc::none) return refused;
  std::map<ShardId, std::vector<ShardBatch::Target>> targets;
  for (auto& [partition, base_offset] : request.targets) {
    const ShardId shard = is_queue_partition(partition) ? shard_of(queue_of(partition)) : request.shard;
    base_offset = by_shard_[shard.value]->state(partition).end;
    targets[shard].push_back({partition, base_offset});
  }
  SharedAppend& append = shared_.emplace_back(SharedAppend{targets.size(), Errc::none, std::move(done)});
  std::shared_ptr<const raft::SharedBody> body;
  if (targets.size() > 1)
    body = std::make_shared<const raft::SharedBody>(
        raft::SharedBody{request.batch.compact(), next_body_number_, static_cast<std::uint32_t>(targets.size())});
  if (body) next_body_number_ += request.batch.size() + targets.size() * weight_of_sharer;
  std::vector<Sharer> proposed;
  for (auto& [shard, of_shard] : targets)
    if (auto entry = by_shard_[shard.value]->propose_batch(
            {std::move(of_shard), request.batch, request.last_offset_delta, request.max_timestamp, request.arrived},
            body, [this, &append](Errc error) { finish_shared(append, error); }))
      proposed.push_back({by_shard_[shard.value], std::move(*entry)});
  if (body) write_once(proposed);
  for (const Sharer& each : proposed) each.replica->write_proposed();  // the next offsets come from the journal
  return Errc::none;
}

void Lane::finish_shared(SharedAppend& append, Errc error) {
  if (error != Errc::none) append.error = error;
  --append.missing;
  while (!shared_.empty() && shared_.front().missing == 0) {
    const SharedAppend finished = std::move(shared_.front());
    shared_.pop_front();
    if (finished.done) finished.done(finished.error);
  }
}

std::vector<std::vector<Lane::Sharer>> Lane::by_body(std::span<const ShardMessage* const> messages) const {
  SharedBodies bodies;
  std::vector<std::vector<Sharer>> all;
  for (const ShardMessage* message : messages)
    for (const raft::Entry& entry : message->entries())
      if (const std::uint32_t place = bodies.add(entry)) {
        all.resize(bodies.all().size());
        all[place - 1].push_back({by_shard_[message->shard.value], entry});
      }
  // So no shard has one before another that is yet to come.
  std::ranges::stable_sort(all, {}, [](const auto& sharers) { return sharers.front().entry.shared->number; });
  return all;
}

void Lane::write_shared_of(const Parcel& parcel) {
  std::vector<const ShardMessage*> appends;
  for (const ShardMessage& message : parcel.messages)
    if (has(message.shard) && std::holds_alternative<RaftFrame>(message.body) && !message.entries().empty())
      appends.push_back(&message);
  for (const auto& sharers : by_body(appends)) {
    write_once(sharers);
    next_body_number_ = std::max(next_body_number_, sharers.front().entry.shared->number + 1);  // for when it leads
  }
}

void Lane::take_joint_pieces(NodeId from, const Parcel& parcel) {
  std::vector<const ShardMessage*> taken;
  for (const ShardMessage& message : parcel.messages)
    if (has(message.shard) && std::holds_alternative<JointPiece>(message.body) &&
        std::ranges::count(taken, message.shard, &ShardMessage::shard) == 0 &&
        by_shard_[message.shard.value]->accepts(from, message))
      taken.push_back(&message);
  for (const auto& sharers : by_body(taken)) {
    std::vector<std::pair<ShardReplica*, ShardBatch>> writes;
    for (const Sharer& each : sharers) {
      ShardBatch own = std::get<ShardBatch>(to_journal(each.entry)->content);
      each.replica->make_way_for(own);
      const auto joins = [&](auto& it) {
        return &it.first->log().journal() == &each.replica->log().journal() && join(it.second, own);
      };
      if (std::ranges::none_of(writes, joins)) writes.emplace_back(each.replica, std::move(own));
    }
    for (auto& [replica, batch] : writes) replica->write_copied(std::move(batch));
  }
  for (const ShardMessage* message : taken)
    by_shard_[message->shard.value]->go_on_behind(std::get<JointPiece>(message->body));
}

void Lane::write_once(std::span<const Sharer> sharers) {
  std::vector<std::pair<Journal*, JointEntry>> by_journal;
  for (const auto& [replica, entry] : sharers) {
    Journal* const journal = &replica->log().journal();
    auto at = std::ranges::find_if(by_journal, [journal](const auto& it) { return it.first == journal; });
    if (at == by_journal.end()) at = by_journal.emplace(at, journal, JointEntry());
    at->second.add(*replica, entry);
  }
  for (auto& [journal, joint] : by_journal) std::move(joint).write_to(*journal, loop_.wall_clock());
}

}  // namespace braid::cluster
