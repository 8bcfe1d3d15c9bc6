// Braid, Apache-2.0.
//
// SQLite is never ahead of the log on the disk: at a start its applied index says which entries are committed.
#include "cluster/replica/stored_state.hpp"

namespace braid::cluster {
namespace {

/// A log may still hold commands from the time when the cluster had nodes of this version or an older one. They are
/// applied as those nodes applied them.
constexpr std::uint16_t last_version_without_stores = 4;

}  // namespace

StoredState::StoredState(ReplicaContext& context, const Recovered& found)
    : context_(context),
      roster_(found.log.base.roster),
      entries_(found.log.entries.begin(), found.log.entries.end()),
      base_(found.log.base.snapshot.last.index),
      replica_(context.own.replica, context.own.starts.back().start, found.votes.vote, replay(found),
               context.options.limits) {}

raft::StoredLog StoredState::replay(const Recovered& found) {
  auto stored = raft::StoredLog::founded_on(found.log.base.snapshot);
  for (const auto& entry : entries_) {
    if (entry.position.index > found.applied) {
      stored.tail.push_back(entry);
      continue;
    }
    if (entry.position.term > stored.applied.last.term) stored.term_starts.push_back(entry.position);
    stored.applied.last = entry.position;
    if (entry.members) stored.applied.members = *entry.members;
    if (const auto proposal = decode_proposal(entry.body)) roster_.apply(*proposal);
    bytes_since_base_ += entry.size_bytes();
  }
  return stored;
}

void StoredState::save_vote(const raft::Vote& vote) {
  context_.log_worker.run(
      [files = context_.files, vote, seen = context_.sightings] { return files->save_vote(vote, seen); },
      [this, vote](Mark mark) {
        context_.own.starts.back() = mark;
        replica_.vote_synced(vote);
      });
}

void StoredState::write_entries(std::shared_ptr<const Base> base, std::vector<raft::Entry> entries,
                                std::function<void()> synced) {
  context_.log_worker.run([files = context_.files, base = std::move(base), entries = std::move(entries),
                           seen = context_.sightings] { return files->write_log(base.get(), entries, seen); },
                          [this, synced = std::move(synced)](Mark mark) {
                            context_.own.starts.back() = mark;
                            synced();
                          });
}

void StoredState::write_log(raft::LogWrite write) {
  std::shared_ptr<const Base> base;
  if (write.snapshot) {
    base = std::move(staged_);
    assert(base && base->snapshot.last == write.snapshot->last);
    roster_ = base->roster;
    entries_.clear();
    base_ = base->snapshot.last.index;
    bytes_since_base_ = 0;
    if (const auto* row = roster_.find(context_.own.replica); row && is_own(row->card.replica, row->proposed))
      context_.requests.proposals_skipped(row->proposed.number);
  }
  for (const auto& entry : write.entries) {
    while (!entries_.empty() && entries_.back().position.index >= entry.position.index) entries_.pop_back();
    entries_.push_back(entry);
  }
  write_entries(base, std::move(write.entries), [this, base, number = write.number] {
    if (base) restore_catalog(base);
    replica_.log_synced(number);
  });
}

void StoredState::restore_catalog(std::shared_ptr<const Base> base) {
  context_.catalog_worker.run(
      [files = context_.files, base = std::move(base)]() -> IoResult<CatalogFile::Applied> {
        if (auto restored = files->catalog().restore(*base); !restored) return Unexpected{restored.error()};
        return files->catalog().catch_up();
      },
      [this](CatalogFile::Applied applied) {
        if (applied.update) context_.publish(std::move(*applied.update), [] {});
      });
}

std::vector<raft::Entry> StoredState::entries_between(RaftIndex first, RaftIndex last, std::size_t max_bytes) const {
  assert(!entries_.empty() && entries_.front().position.index <= first && last <= entries_.back().position.index);
  std::vector<raft::Entry> found;
  std::size_t bytes = 0;
  for (auto index = first; index <= last; ++index.value) {
    const auto& entry = entries_[index.value - entries_.front().position.index.value];
    bytes += entry.size_bytes();
    if (bytes > max_bytes && !found.empty()) break;
    found.push_back(entry);
  }
  return found;
}

bool StoredState::is_own(ReplicaId origin, Ticket ticket) const {
  return origin == context_.own.replica && ticket.node_start == context_.own.starts.back().start;
}

bool StoredState::apply_committed(const std::vector<raft::Entry>& entries) {
  struct Awaited {
    std::size_t place;
    std::uint64_t number;
    std::string refusal;
  };
  std::vector<Awaited> awaited;
  std::vector<Bytes> commands(entries.size());  // an empty one moves the index
  std::vector<bool> beside_version_4(entries.size());
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < entries.size(); ++i) {
    bytes += entries[i].size_bytes();
    if (entries[i].body.empty()) continue;
    const auto proposal = decode_proposal(entries[i].body);
    if (!proposal) return false;
    auto effect = roster_.apply(*proposal);
    commands[i] = std::move(effect.command);
    beside_version_4[i] = roster_.version() <= last_version_without_stores;
    if (!effect.counts || !is_own(proposal->origin, proposal->ticket)) continue;
    context_.requests.proposal_committed(proposal->ticket.number);
    awaited.push_back({i, proposal->ticket.number, std::move(effect.refusal)});
  }
  unapplied_bytes_ += bytes;
  context_.catalog_worker.run(
      [files = context_.files, commands = std::move(commands), last = entries.back().position.index, beside_version_4] {
        return files->catalog().apply(commands, last, beside_version_4);
      },
      [this, bytes, awaited = std::move(awaited)](CatalogFile::Applied applied) {
        unapplied_bytes_ -= bytes;
        if (!applied.update) return;  // entries from before this start, applied once more
        context_.publish(std::move(*applied.update), [&requests = context_.requests, awaited,
                                                      results = std::move(applied.results)]() mutable {
          for (const auto& [place, number, refusal] : awaited)
            requests.answer_proposal(
                number, refusal.empty() ? std::move(results[place]) : refused_command(Errc::invalid_setting, refusal));
        });
      });
  bytes_since_base_ += bytes;
  // Nothing is applied while an image is taken, so a large one is taken less often.
  constexpr std::size_t modest_image_bytes = 16 << 20;
  if (bytes_since_base_ >= context_.options.compact_after_bytes * (1 + image_bytes_ / modest_image_bytes)) compact();
  return true;
}

void StoredState::compact() {
  bytes_since_base_ = 0;
  auto base = std::make_shared<Base>(Base{replica_.log().applied(), roster_});
  context_.catalog_worker.run(
      [files = context_.files] { return files->catalog().take_image(); },
      [this, base](Bytes image) {
        const RaftIndex index = base->snapshot.last.index;
        if (index <= base_) return;  // a snapshot has come meanwhile
        image_bytes_ = image.size();
        base->image = std::move(image);
        write_entries(base, entries_between(raft::index_after(index), entries_.back().position.index, SIZE_MAX), [] {});
        replica_.forget_through(base_);
        while (entries_.front().position.index <= base_) entries_.pop_front();
        base_ = index;
      });
}

}  // namespace braid::cluster
