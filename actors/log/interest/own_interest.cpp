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
  if (!is_announced(filter)) return;
  for (auto& [to, stream] : streams_) {
    if (!stream.has_sent_all && (!stream.sent_up_to || *stream.sent_up_to < filter)) continue;
    // Additions and removals of one filter alternate, so two that are not sent cancel each other.
    if (const auto [at, is_new] = stream.unsent.try_emplace(filter, is_added); !is_new) stream.unsent.erase(at);
  }
}

void OwnInterest::own_shards(OwnedShards shards) {
  shards_ = shards;
  restart_streams();
}

void OwnInterest::restart_streams() {
  streams_.clear();
  ++version_;
}

Summaries OwnInterest::summaries() const {
  Summaries all;
  for (const auto& [shard, levels] : first_levels_) {
    if (levels.size() > Summary::kMostFirstLevels)
      all[shard].is_all = true;
    else
      for (const auto& [level, filters] : levels) all[shard].first_levels.insert(level);
  }
  return all;
}

Piece OwnInterest::make_piece(Stream& stream) {
  Piece piece{stream.next, shards_};
  for (const auto& [filter, is_added] : std::exchange(stream.unsent, {}))
    (is_added ? piece.added : piece.removed).push_back(filter);
  if (!stream.has_sent_all) {
    // The filters of shards come first, and are skipped until the node owns them.
    auto at = stream.sent_up_to    ? filters_.upper_bound(*stream.sent_up_to)
              : shards_.count != 0 ? filters_.begin()
                                   : filters_.lower_bound({{Owner::Kind::node, 0}, {}});
    for (std::size_t left = portion(kFiltersOfPiece); left > 0 && at != filters_.end(); --left, ++at)
      stream.sent_up_to = piece.added.emplace_back(at->first);
    stream.has_sent_all = at == filters_.end();
  }
  piece.is_complete = stream.has_sent_all;
  stream.sent_version = piece.is_complete ? version_ : 0;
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
    if (is_new) stream.next = {own.number, to.number, ++last_stream_};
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
