// Braid, Apache-2.0.
#include "actors/member/summary_writer.hpp"

#include "actors/member/routing_facts.hpp"

namespace braid::member {
namespace {

constexpr std::int64_t kNarrowEveryMs = 10'000, kRepeatSummariesMs = 250;

bool summaries_cover(const interest::Summaries& wide, const interest::Summaries& narrow) {
  return std::ranges::all_of(narrow, [&](const auto& each) {
    const auto found = wide.find(each.first);
    return found != wide.end() && found->second.covers(each.second);
  });
}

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
  const auto found = stored_->shards.find(ShardId{filter.owner.id});
  may_be_too_narrow_ = found == stored_->shards.end() || !found->second.covers(filter.key.first_level);
}

std::uint64_t SummaryWriter::look() {
  const std::int64_t now_ms = member_.loop.now_ms();
  if (!proposal_ && (may_be_too_narrow_ || now_ms >= narrow_at_ms_)) consider_proposal();
  if (!may_be_too_narrow_ && !(proposal_ && proposal_->narrows)) covered_version_ = own_.version();
  if (proposal_ && now_ms >= proposal_->repeat_at_ms && member_.status.leader) {
    proposal_->repeat_at_ms = now_ms + kRepeatSummariesMs;
    member_.propose(member_.facts.note(kSummariesFact, proposal_->text, true));
  }
  return covered_version_;
}

void SummaryWriter::consider_proposal() {
  const interest::StoredSummaries wanted{own_.shards().epoch, own_.summaries()};
  if (stored_ && stored_->epoch > wanted.epoch) return;
  // A new epoch is written in any case. That voids a proposal which an earlier process has left on its way.
  may_be_too_narrow_ = !stored_ || stored_->epoch != wanted.epoch || !summaries_cover(stored_->shards, wanted.shards);
  if (!may_be_too_narrow_) {
    if (member_.loop.now_ms() < narrow_at_ms_) return;
    narrow_at_ms_ = member_.loop.now_ms() + kNarrowEveryMs;
    if (stored_->shards == wanted.shards) return;
  }
  proposal_ = {write_summaries(wanted, text_), own_.version(),
               !stored_ || !summaries_cover(wanted.shards, stored_->shards)};
}

}  // namespace braid::member
