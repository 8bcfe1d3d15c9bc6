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

/// Entries that become one of a journal.
class JointEntry {
 public:
  /// Leaves the entry to its replica if it cannot be among them.
  void add(ShardReplica& replica, const raft::Entry& entry) {
    if (has(replica.shard()) || !replica.write_up_to(entry.position)) return;
    const auto stored = to_journal(entry);
    if (!stored || !fits(replica.shard(), std::get<ShardBatch>(stored->content))) return;
    const auto& own = std::get<ShardBatch>(stored->content);
    answers_.push_back(replica.begin_write(entry, *stored, places_.empty() ? entry.size_bytes() : entry.own_bytes()));
    if (places_.empty())
      batch_ = own;
    else
      batch_.targets.insert(batch_.targets.end(), own.targets.begin(), own.targets.end());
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

  /// Always, of what `append_shared` has made of queues. A journal tells by a queue's id whose target it is.
  bool fits(ShardId shard, const ShardBatch& own) const {
    const auto is_its_queue = [shard](const ShardBatch::Target& it) {
      return is_queue_partition(it.partition) && shard_of(queue_of(it.partition)) == shard;
    };
    const auto facts = [](const ShardBatch& it) {
      return std::tie(it.last_offset_delta, it.max_timestamp, it.arrived);
    };
    return std::ranges::all_of(own.targets, is_its_queue) && (places_.empty() || facts(own) == facts(batch_)) &&
           batch_.targets.size() + own.targets.size() <= SharedAppendRequest::max_targets;
  }

  std::vector<journal::ShardEntry> places_;
  ShardBatch batch_;
  std::vector<AppendDone> answers_;
};

}  // namespace

Errc Lane::append_shared(const SharedAppendRequest& request, AppendDone done) {
  if (!serves_ || options_.has_node_ended()) return Errc::not_leader;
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
  if (targets.size() > 1 && shares_bodies())
    body = std::make_shared<const raft::SharedBody>(
        raft::SharedBody{request.batch.compact(), ++bodies_shared_, static_cast<std::uint32_t>(targets.size())});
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

void Lane::write_shared_of(const Parcel& parcel) {
  SharedBodies bodies;
  std::vector<std::vector<Sharer>> by_body;
  for (const ShardMessage& message : parcel.messages) {
    if (!has(message.shard)) continue;
    for (const raft::Entry& entry : message.entries())
      if (const std::uint32_t place = bodies.add(entry)) {
        by_body.resize(bodies.all().size());
        by_body[place - 1].push_back({by_shard_[message.shard.value], entry});
      }
  }
  // In their leader's order no shard has one before another that is yet to come.
  std::ranges::stable_sort(by_body, {}, [](const auto& sharers) { return sharers.front().entry.shared->number; });
  for (const auto& sharers : by_body) write_once(sharers);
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
