// Braid, Apache-2.0.
#include "actors/relay/trunk.hpp"

#include "model/portion.hpp"

namespace braid::relay {
namespace {

constexpr std::size_t bundle_bytes = 64 << 10, bundle_steps = 128, step_bytes = 32 << 10;
constexpr std::uint64_t bundles_under_way = 32, confirm_after_bundles = 8;
/// The cluster misses a node sooner. This is for a loop that stands still, and for a last bundle that was lost.
constexpr std::int64_t sign_of_life_ms = 1000, longest_silence_ms = 10'000;
/// For a commit that a session waits for, and its last words.
constexpr std::int64_t winding_up_ms = 2000;
constexpr std::size_t told_at_once = 64;

/// By a timer: what is posted would all run before the loop looks at a socket again.
void tell_in_portions(Loop& loop, std::shared_ptr<std::unordered_map<std::uint64_t, std::shared_ptr<Strand>>> left,
                      void (Strand::*news)()) {
  for (std::size_t i = 0; i < portion(told_at_once) && !left->empty(); ++i)
    std::invoke(news, left->extract(left->begin()).mapped());
  if (!left->empty()) loop.after(1, [&loop, left, news] { tell_in_portions(loop, left, news); });
}

}  // namespace

Strand& Trunk::add(std::uint64_t id, cluster::Origin origin) {
  const auto tell = [weak = weak_from_this(), id](Strand::News news) {
    const auto self = weak.lock();
    if (!self) return;
    if (news == Strand::News::lingers) return self->lingering_.push_back(id);
    self->awake_.push_back(id);
    self->schedule();
  };
  return *(strands_[id] = std::make_shared<Strand>(loop_, id, std::move(origin), blank_.is_from_entrance, tell));
}

std::unique_ptr<Stream> Trunk::open(cluster::Origin origin) {
  return add(++opened_, std::move(origin)).stream();
}

void Trunk::hear(const cluster::Bundle& bundle) {
  if (is_over_) return;
  if (bundle.is_over || bundle.number != heard_ || bundle.heard > sent_) return end();
  ++heard_;
  confirmed_ = bundle.heard;
  heard_at_ms_ = loop_.now_ms();
  schedule();
  for (const cluster::StrandStep& step : bundle.steps) {
    if (step.opens && accept_ && !strands_.contains(step.strand))
      accept_(step.opens->listener, add(step.strand, *step.opens).stream());
    const auto found = strands_.find(step.strand);
    if (found == strands_.end()) continue;  // both have ended it at once
    found->second->hear(step);
    if (found->second->is_over()) strands_.erase(found);
  }
  if (bundle.winds_up) tell_in_portions(loop_, std::make_shared<decltype(strands_)>(strands_), &Strand::ask_to_end);
}

void Trunk::schedule() {
  if (std::exchange(is_scheduled_, true)) return;
  loop_.at_turn_end([self = shared_from_this()] {
    self->send_due();
    self->is_scheduled_ = false;
  });
}

void Trunk::send_due() {
  while (!is_over_ && !awake_.empty() && sent_ < confirmed_ + bundles_under_way) {
    cluster::Bundle bundle = blank_;
    for (std::size_t bytes = 0;
         !awake_.empty() && bytes < bundle_bytes && bundle.steps.size() < portion(bundle_steps);) {
      const auto found = strands_.find(awake_.pop_front());
      if (found == strands_.end()) continue;
      for (const Bytes& chunk : bundle.steps.emplace_back(found->second->take_step(portion(step_bytes, 128))).data)
        bytes += chunk.size();
      if (found->second->is_over()) strands_.erase(found);
    }
    send(std::move(bundle));
  }
  if (!is_over_ && heard_ >= heard_told_ + confirm_after_bundles) send(blank_);
}

void Trunk::send(cluster::Bundle bundle) {
  bundle.number = sent_++;
  bundle.heard = heard_told_ = heard_;
  bundle.is_over = is_over_;
  sent_at_ms_ = loop_.now_ms();
  send_(std::move(bundle));
}

void Trunk::count_lingering() {
  std::erase_if(lingering_, [this](auto id) { return !strands_.contains(id) || strands_.at(id)->unsent_bytes() == 0; });
  lingering_bytes_ = 0;
  for (const std::uint64_t id : lingering_) lingering_bytes_ += strands_.at(id)->unsent_bytes();
}

void Trunk::shed() {
  count_lingering();
  for (const std::uint64_t id : lingering_)
    if (Strand& strand = *strands_.at(id); strand.unsent_bytes() >= lingering_bytes_ / lingering_.size())
      strand.abort(CloseReason::Kind::over_budget);
  count_lingering();
}

void Trunk::tick() {
  count_lingering();
  if (loop_.now_ms() > heard_at_ms_ + longest_silence_ms || (ends_at_ms_ && loop_.now_ms() >= *ends_at_ms_)) end();
  if (!is_over_ && loop_.now_ms() >= sent_at_ms_ + sign_of_life_ms) send(blank_);
}

void Trunk::wind_up() {
  if (is_over_ || winds_up()) return;
  ends_at_ms_ = loop_.now_ms() + winding_up_ms;
  send_due();  // what clients have said before counts
  cluster::Bundle notice = blank_;
  notice.winds_up = true;
  send(std::move(notice));
}

void Trunk::end() {
  if (std::exchange(is_over_, true)) return;
  tell_in_portions(loop_, std::make_shared<decltype(strands_)>(std::exchange(strands_, {})), &Strand::break_off);
  send(blank_);
}

}  // namespace braid::relay
