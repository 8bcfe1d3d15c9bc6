// Braid, Apache-2.0.
#include "actors/log/interest/own_interest.hpp"

#include <algorithm>
#include <cassert>

#include "model/portion.hpp"

namespace braid::interest {

void OwnInterest::add(const OwnedFilter& filter) {
  if (filters_[filter]++ != 0) return;
  if (filter.owner.kind == Owner::Kind::shard) ++first_levels_[ShardId{filter.owner.id}][filter.key.first_level];
  ++version_;
  note_change(filter, true);
}

void OwnInterest::remove(const OwnedFilter& filter) {
  const auto found = filters_.find(filter);
  assert(found != filters_.end() && "a router withdraws only what it has announced");
  if (--found->second != 0) return;
  filters_.erase(found);
  note_change(filter, false);
  if (filter.owner.kind != Owner::Kind::shard) return;
  auto& levels = first_levels_.at(ShardId{filter.owner.id});
  if (--levels.at(filter.key.first_level) == 0) levels.erase(filter.key.first_level);
}

void OwnInterest::note_change(const OwnedFilter& filter, bool is_added) {
  if (filter.owner.kind == Owner::Kind::shard && !open_.contains(ShardId{filter.owner.id})) return;
  for (auto& [to, stream] : streams_) {
    const auto unfinished = stream.unfinished.find(filter.owner);
    if (unfinished != stream.unfinished.end() && unfinished->second < filter.key) continue;
    // Additions and removals of one filter alternate, so two that are not sent cancel each other.
    if (const auto [at, is_new] = stream.unsent.try_emplace(filter, is_added); !is_new) stream.unsent.erase(at);
  }
}

void OwnInterest::note_loaded(const ShardLoad& load) {
  loaded_[load.shard] = load;
  ++version_;
  for (auto& [to, stream] : streams_) stream.unsent_loads.insert(load.shard);
}

void OwnInterest::open(const ShardLoad& load) {
  open_[load.shard] = load;
  ++version_;
  for (auto& [to, stream] : streams_) {
    forget_unsent(stream, load.shard);
    stream.unsent_openings.insert(load.shard);
    stream.unfinished[Owner::of(load.shard)].reset();
  }
}

void OwnInterest::give_up(ShardId shard) {
  loaded_.erase(shard);
  open_.erase(shard);
  for (auto& [to, stream] : streams_) {
    forget_unsent(stream, shard);
    stream.unsent_loads.erase(shard);
    stream.unsent_openings.erase(shard);
    stream.unfinished.erase(Owner::of(shard));
  }
}

void OwnInterest::forget_unsent(Stream& stream, ShardId shard) {
  auto at = stream.unsent.lower_bound({Owner::of(shard), {}});
  while (at != stream.unsent.end() && at->first.owner == Owner::of(shard)) at = stream.unsent.erase(at);
}

void OwnInterest::begin(Stream& stream, NodeId own) {
  stream.unfinished[Owner::of(own)];
  for (const auto& [shard, load] : loaded_) stream.unsent_loads.insert(shard);
  for (const auto& [shard, load] : open_) {
    stream.unsent_openings.insert(shard);
    stream.unfinished[Owner::of(shard)];
  }
}

void OwnInterest::restart_streams() {
  streams_.clear();
  ++version_;
}

Summary OwnInterest::summary_of(ShardId shard) const {
  Summary summary;
  const auto levels = first_levels_.find(shard);
  if (levels == first_levels_.end()) return summary;
  summary.is_all = levels->second.size() > Summary::kMostFirstLevels;
  if (!summary.is_all)
    for (const auto& [level, filters] : levels->second) summary.first_levels.insert(level);
  return summary;
}

Piece OwnInterest::make_piece(Stream& stream) {
  Piece piece{stream.next};
  for (const ShardId shard : std::exchange(stream.unsent_loads, {})) piece.loaded.push_back(loaded_.at(shard));
  for (const ShardId shard : std::exchange(stream.unsent_openings, {})) piece.opened.push_back(open_.at(shard));
  for (const auto& [filter, is_added] : std::exchange(stream.unsent, {}))
    (is_added ? piece.added : piece.removed).push_back(filter);
  std::size_t left = portion(kFiltersOfPiece);
  for (auto each = stream.unfinished.begin(); each != stream.unfinished.end();) {
    auto& [owner, sent_up_to] = *each;
    auto at = sent_up_to ? filters_.upper_bound({owner, *sent_up_to}) : filters_.lower_bound({owner, {}});
    const auto has_more = [&, &its = owner] { return at != filters_.end() && at->first.owner == its; };
    for (; left > 0 && has_more(); --left, ++at) sent_up_to = piece.added.emplace_back(at->first).key;
    if (!has_more()) piece.completed.push_back(owner);
    each = has_more() ? std::next(each) : stream.unfinished.erase(each);
  }
  stream.sent_version = stream.unfinished.empty() ? version_ : 0;
  return piece;
}

std::vector<std::pair<NodeId, Piece>> OwnInterest::take_due(leases::Incarnation own,
                                                            const std::vector<leases::Incarnation>& all,
                                                            std::int64_t now_ms) {
  std::erase_if(streams_, [&](const auto& each) { return std::ranges::count(all, each.first) == 0; });
  std::vector<std::pair<NodeId, Piece>> due;
  for (const leases::Incarnation to : all) {
    const auto [at, is_new] = streams_.try_emplace(to);
    Stream& stream = at->second;
    if (is_new) {
      stream.next = {own.number, to.number, ++last_stream_};
      begin(stream, own.node);
    }
    if (stream.unconfirmed ? now_ms < stream.resend_at_ms : stream.sent_version == version_ && stream.unsent.empty())
      continue;
    stream.resends = stream.unconfirmed ? stream.resends + 1 : 0;
    if (!stream.unconfirmed) stream.unconfirmed = make_piece(stream);
    // A large piece may only be slow.
    const bool is_large = stream.unconfirmed->added.size() + stream.unconfirmed->removed.size() > kFiltersOfPiece / 8;
    stream.resend_at_ms = now_ms + (is_large ? kResendMs << std::min(stream.resends, 3u) : kResendMs);
    due.emplace_back(to.node, *stream.unconfirmed);
  }
  return due;
}

std::optional<std::uint64_t> OwnInterest::confirm(NodeId from, const PieceId& id) {
  const auto found = streams_.find({from, id.to});
  if (found == streams_.end() || !found->second.unconfirmed || found->second.next != id) return std::nullopt;
  Stream& stream = found->second;
  stream.unconfirmed.reset();
  ++stream.next.number;
  return stream.sent_version;
}

}  // namespace braid::interest
