// Braid, Apache-2.0.
#include "actors/member/summary_writer.hpp"

#include "actors/member/routing_facts.hpp"

namespace braid::member {
namespace {

constexpr std::int64_t kNarrowEveryMs = 10'000, kRepeatSummariesMs = 250;

}  // namespace

bool SummaryWriter::follow_facts() {
  const std::string_view text = member_.facts.text_of(kSummariesFact);
  if (text == text_) return false;
  text_ = text;
  stored_ = read_summaries(text);
  if (proposal_ && proposal_->text == text_) covered_version_ = std::max(covered_version_, proposal_->version);
  proposal_.reset();
  may_be_too_narrow_ = true;
  return true;
}

void SummaryWriter::note_added(const interest::OwnedFilter& filter) {
  if (may_be_too_narrow_ || filter.owner.kind != interest::Owner::Kind::shard) return;
  const auto found = stored_.find(ShardId{filter.owner.id});
  may_be_too_narrow_ = found == stored_.end() || !found->second.summary.covers(filter.key.first_level);
}

std::uint64_t SummaryWriter::look() {
  const std::int64_t now_ms = member_.loop.now_ms();
  if (!proposal_ && (may_be_too_narrow_ || now_ms >= narrow_at_ms_)) consider_proposal();
  if (!may_be_too_narrow_ && !(proposal_ && proposal_->narrows)) covered_version_ = own_.version();
  if (proposal_ && now_ms >= proposal_->repeat_at_ms && member_.status.leader) {
    proposal_->repeat_at_ms = now_ms + kRepeatSummariesMs;
    member_.propose(member_.facts.note(kSummariesFact, proposal_->text));
  }
  return covered_version_;
}

void SummaryWriter::consider_proposal() {
  const bool may_narrow = member_.loop.now_ms() >= narrow_at_ms_;
  if (may_narrow) narrow_at_ms_ = member_.loop.now_ms() + kNarrowEveryMs;
  may_be_too_narrow_ = false;
  interest::StoredSummaries changed;
  bool narrows = false;
  for (const auto& [shard, load] : own_.open_shards()) {
    const auto found = stored_.find(shard);
    const interest::StoredSummary stored = found == stored_.end() ? interest::StoredSummary{{}, {true}} : found->second;
    if (stored.rank > load.rank()) continue;
    interest::StoredSummary wanted{load.rank(), own_.summary_of(shard)};
    // A new rank is written in any case. That voids a proposal which an earlier leader has left on its way.
    const bool is_needed = stored.rank != wanted.rank || !stored.summary.covers(wanted.summary);
    if (!is_needed && (!may_narrow || stored == wanted)) continue;
    may_be_too_narrow_ |= is_needed;
    narrows |= !wanted.summary.covers(stored.summary);
    changed[shard] = std::move(wanted);
  }
  if (changed.empty()) return;
  changed.insert(stored_.begin(), stored_.end());
  proposal_ = {write_summaries(changed, text_), own_.version(), narrows};
}

}  // namespace braid::member
