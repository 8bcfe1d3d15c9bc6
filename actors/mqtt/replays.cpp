// Braid, Apache-2.0.
#include "actors/mqtt/replays.hpp"

#include <algorithm>

namespace braid::mqtt {

Replays::Entries::iterator Replays::find(std::uint64_t number) {
  return std::ranges::find_if(by_filter_, [number](const auto& each) { return each.second.number == number; });
}

void Replays::add(const Request& request, std::function<void(bool)> started) {
  remove(request.whole_filter);
  const std::uint64_t number = ++last_number_;
  Entry& entry = by_filter_[std::string(request.whole_filter)];
  entry = {number, request.qos, request.subscription_identifier, std::move(started)};
  Replay::Callbacks callbacks{session_.guard([this, number] {
                                if (const auto at = find(number); at != by_filter_.end()) note_started(at->second);
                              }),
                              session_.guard([this, number](Replay::Messages messages) {
                                if (const auto at = find(number); at != by_filter_.end())
                                  take_messages(at->second, std::move(messages));
                              }),
                              session_.guard([this, number](std::string_view reason) {
                                if (const auto at = find(number); at != by_filter_.end()) note_failed(at, reason);
                              })};
  entry.topic = request.topic;
  entry.replay = access_.begin_replay(request.topic, request.filter, request.start, std::move(callbacks));
}

bool Replays::remove(std::string_view whole_filter) {
  const auto at = by_filter_.find(whole_filter);
  if (at == by_filter_.end()) return false;
  // Its SUBACK is still due.
  if (at->second.started) session_.loop().post(session_.guard([started = at->second.started] { started(true); }));
  by_filter_.erase(at);
  return true;
}

void Replays::follow_rights() {
  for (auto at = by_filter_.begin(); at != by_filter_.end(); ++at) {
    const Grant grant = access_.grant(Verb::replay, *at->second.topic);
    at->second.replay->set_grant(grant);
    if (!grant && !at->second.started) return note_failed(at, "no ACL allows replaying the topic any more");
  }
}

void Replays::note_started(Entry& entry) {
  entry.replay->request_more();
  std::exchange(entry.started, nullptr)(true);
}

void Replays::take_messages(Entry& entry, Replay::Messages messages) const {
  for (const auto& each : messages)
    entry.bytes += sizeof(Publication) + each->topic.size() + each->payload.size() + each->properties.size();
  entry.messages = std::move(messages);
  callbacks_.on_messages();
}

void Replays::note_failed(Entries::iterator at, std::string_view reason) {
  const auto started = std::move(at->second.started);
  by_filter_.erase(at);
  started ? started(false) : callbacks_.on_failed(reason);
}

std::optional<Delivery> Replays::take_next(bool is_window_open) {
  for (std::size_t left = by_filter_.size(); left > 0; --left) {
    Entry& entry = std::next(by_filter_.begin(), static_cast<std::ptrdiff_t>(++turn_ % by_filter_.size()))->second;
    if (entry.messages.empty() || (entry.qos != 0 && !is_window_open)) continue;
    pause_ms_ = 1;
    Delivery delivery{std::move(entry.messages[entry.taken++]), entry.qos, false, {}};
    if (entry.subscription_identifier != 0) delivery.subscription_identifiers.push_back(entry.subscription_identifier);
    if (entry.taken < entry.messages.size()) return delivery;
    entry.messages = Replay::Messages();
    entry.taken = entry.bytes = 0;
    entry.replay->request_more();
    return delivery;
  }
  return std::nullopt;
}

void Replays::try_later() {
  constexpr std::int64_t kLongestPauseMs = 200;
  if (pause_.running()) return;
  pause_ = session_.after(pause_ms_, callbacks_.on_messages);
  pause_ms_ = std::min(2 * pause_ms_, kLongestPauseMs);
}

std::uint64_t Replays::memory_bytes() const {
  constexpr std::uint64_t kBytesOfReader = 4 << 10;
  std::uint64_t bytes = 0;
  for (const auto& [filter, entry] : by_filter_) bytes += kBytesOfReader + 2 * filter.size() + entry.bytes;
  return bytes;
}

}  // namespace braid::mqtt
