// Braid, Apache-2.0.
#include "actors/extensions/actors/outbox.hpp"

#include <algorithm>
#include <braid/encoding.hpp>
#include <utility>

namespace braid {
namespace {

/// An entry of the state, and a parcel, take no further letters when they have this size.
constexpr std::size_t kOutboxEntryBytes = 32 << 10, kParcelBytes = 128 << 10;

}  // namespace

LetterOutbox::LetterOutbox(const ext::Shard::State& state, std::size_t shards)
    : state_(state), lanes_(kFirstShard + shards) {
  for (std::size_t number = 0; number < lanes_.size(); ++number) {
    const std::string prefix = actor_keys::lane(number);
    for (auto at = state.lower_bound(prefix); at != state.end() && at->first.starts_with(prefix); ++at) {
      std::string_view letters = at->second;
      ext::encoding::read_number(letters);
      lanes_[number].committed_bytes += letters.size();
    }
  }
}

std::size_t LetterOutbox::bytes() const {
  std::size_t all = 0;
  for (const Lane& lane : lanes_) all += lane.committed_bytes;
  return all;
}

void LetterOutbox::stage(std::size_t lane, const Letter& letter) {
  const std::size_t before = staged_letters_.size();
  write_letter(staged_letters_, letter);
  staged_.push_back({lane, staged_letters_.size() - before});
}

bool LetterOutbox::has_room_for_staged(std::size_t most_bytes) const {
  return std::ranges::all_of(staged_, [&](const Staged& each) {
    return lanes_[each.lane].committed_bytes + lanes_[each.lane].kept_bytes <= most_bytes;
  });
}

void LetterOutbox::keep_staged() {
  std::size_t begin = 0;
  for (const Staged& each : staged_) {
    Lane& lane = lanes_[each.lane];
    if (lane.kept.empty() || lane.kept.back().letters.size() >= kOutboxEntryBytes) lane.kept.emplace_back();
    lane.kept.back().letters.append(staged_letters_, begin, each.bytes);
    ++lane.kept.back().count;
    lane.kept_bytes += each.bytes;
    begin += each.bytes;
  }
  drop_staged();
}

void LetterOutbox::drop_staged() {
  staged_.clear();
  staged_letters_.clear();
}

void LetterOutbox::write(ext::Transaction& transaction) {
  for (std::size_t number = 0; number < lanes_.size(); ++number) {
    Lane& lane = lanes_[number];
    if (lane.has_arrived_letters) delete_arrived(number, transaction);
    if (lane.kept.empty()) continue;
    std::uint64_t next = actor_keys::read_counter(transaction.get(actor_keys::next_letter(number)));
    for (const Parcel& each : std::exchange(lane.kept, {})) {
      transaction.put(actor_keys::letters(number, next), actor_keys::write_counter(each.count) + each.letters);
      next += each.count;
    }
    transaction.put(actor_keys::next_letter(number), actor_keys::write_counter(next));
  }
}

void LetterOutbox::delete_arrived(std::size_t number, ext::Transaction& transaction) {
  const auto begin = state_.lower_bound(actor_keys::lane(number));
  const auto end = state_.lower_bound(actor_keys::letters(number, lanes_[number].arrived));
  lanes_[number].has_arrived_letters = begin != end;
  for (auto at = begin; at != end; ++at) transaction.put(at->first, std::nullopt);
}

void LetterOutbox::conclude(bool is_committed) {
  for (Lane& lane : lanes_) {
    if (is_committed) lane.committed_bytes += lane.kept_bytes;
    lane.kept_bytes = 0;
  }
}

std::optional<LetterOutbox::Parcel> LetterOutbox::next_parcel(std::size_t lane) const {
  if (lanes_[lane].committed_bytes == 0) return std::nullopt;
  const std::string prefix = actor_keys::lane(lane);
  auto at = state_.lower_bound(actor_keys::letters(lane, lanes_[lane].arrived));
  Parcel parcel{actor_keys::first_of_letters(at->first)};
  for (; at != state_.end() && at->first.starts_with(prefix) && parcel.letters.size() < kParcelBytes; ++at) {
    std::string_view letters = at->second;
    parcel.count += ext::encoding::read_number(letters);
    parcel.letters += letters;
  }
  return parcel;
}

void LetterOutbox::note_arrived(std::size_t lane, const Parcel& parcel) {
  lanes_[lane].arrived = parcel.first + parcel.count;
  lanes_[lane].committed_bytes -= parcel.letters.size();
  lanes_[lane].has_arrived_letters = true;
}

}  // namespace braid
