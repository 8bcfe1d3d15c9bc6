// Braid, Apache-2.0.
#include "actors/routing/linked_retained.hpp"

#include <algorithm>
#include <cassert>
#include <tuple>

#include "codecs/mqtt/topic.hpp"

namespace braid::routing {
namespace {

/// The two nodes of the trees, beside their texts.
constexpr std::size_t kBytesBesideMark = 192;
/// A link that is further behind compares all messages with the other side.
constexpr std::size_t kMaxChangeBytes = 2 << 20;

std::uint64_t source_of(std::string_view mark) {
  return LinkMark::decode(mark).value_or(LinkMark()).source;
}

std::size_t hash_of_first_level(std::string_view name) {
  return std::hash<std::string_view>{}(mqtt::first_level(name));
}

/// A stored message's name and time, without its content.
std::shared_ptr<const Publication> name_alone(std::string_view name, Timestamp time) {
  auto message = std::make_shared<Publication>();
  message->topic = Bytes::copy(name);
  message->published = time;
  return message;
}

}  // namespace

void RetainedMarks::set(std::string_view name, std::string_view mark) {
  if (const auto known = by_name_.find(name); known != by_name_.end()) {
    bytes_ -= kBytesBesideMark + name.size() + known->second.size();
    by_source_.erase({source_of(known->second), name});
    by_name_.erase(known);
  }
  if (mark.empty()) return;
  by_source_.emplace(source_of(mark), by_name_.emplace(name, mark).first->first);
  bytes_ += kBytesBesideMark + name.size() + mark.size();
  assert(by_source_.size() == by_name_.size());
}

std::string_view RetainedMarks::find(std::string_view name) const {
  const auto known = by_name_.find(name);
  return known == by_name_.end() ? std::string_view() : known->second;
}

bool RetainedMarks::allows(const LinkMark& mark, const RecordView& change, const Publication& present) const {
  const std::optional<LinkMark> own = LinkMark::decode(find(present.topic.view()));
  const bool has_same_source = own && own->source == mark.source;
  if (mark.is_withdrawal) return has_same_source && own->offer == mark.offer;
  if (has_same_source) return true;
  const std::string_view payload = change.value.value_or("");
  if (payload.empty()) return change.timestamp >= present.published;
  // The same message has come by another path.
  if (own && own->version == mark.version) return false;
  // With equal times, both sides must choose the same message.
  return std::tuple(change.timestamp, payload) > std::tuple(present.published, present.payload.view());
}

void RetainedMarks::list(const FindRetained& request, RetainedFound& found) const {
  auto at = by_source_.upper_bound({request.source, request.position.view()});
  for (; at != by_source_.end() && at->first == request.source && found.messages.size() < request.limit; ++at) {
    found.messages.push_back(name_alone(at->second, Timestamp(-1)));
    found.marks.emplace_back(find(at->second));
  }
  found.more = at != by_source_.end() && at->first == request.source;
  if (!found.messages.empty()) found.position = found.messages.back()->topic;
}

void RetainedChanges::note(std::uint64_t sequence, std::string_view name, bool is_deletion, Timestamp time,
                           std::string_view mark) {
  if (!known_after_) return;
  assert(changes_.empty() || changes_.back().sequence < sequence);
  changes_.push_back({sequence, hash_of_first_level(name), std::string(name), is_deletion, time,
                      std::string(is_deletion ? mark : "")});
  for (bytes_ += changes_.back().bytes(); bytes_ > kMaxChangeBytes; changes_.pop_front()) {
    bytes_ -= changes_.front().bytes();
    known_after_ = changes_.front().sequence;
  }
}

void RetainedChanges::find(const FindRetained& request, std::uint64_t last_sequence, const RetainedMarks& marks,
                           const std::function<std::pair<Message, std::uint64_t>(std::string_view)>& current,
                           RetainedFound& found) {
  if (!known_after_) known_after_ = last_sequence;
  const RetainedCursor since = request.changed_since.value_or(RetainedCursor());
  found.cursor = {keeper_, last_sequence};
  found.has_gap = since.keeper != keeper_ || since.sequence < *known_after_;
  if (found.has_gap) return;

  std::multimap<std::size_t, std::string_view> by_level;
  std::vector<std::string_view> of_any_level;
  for (const Bytes& filter : request.names)
    mqtt::has_wildcard(mqtt::first_level(filter.view()))
        ? of_any_level.push_back(filter.view())
        : void(by_level.emplace(hash_of_first_level(filter.view()), filter.view()));
  const auto is_wanted = [&](const Change& change) {
    const auto matches = [&change](std::string_view filter) { return mqtt::matches(filter, change.name); };
    const auto [first, end] = by_level.equal_range(change.first_level);
    return std::any_of(first, end, [&](const auto& each) { return matches(each.second); }) ||
           std::ranges::any_of(of_any_level, matches);
  };
  for (auto at = std::ranges::upper_bound(changes_, since.sequence, {}, &Change::sequence); at != changes_.end();
       ++at) {
    if (!is_wanted(*at)) continue;
    const auto [message, sequence] = current(at->name);
    // A later change has replaced this one, or the message has expired.
    if (message ? sequence > at->sequence : !at->is_deletion) continue;
    if (found.messages.size() == request.limit) {
      found.more = true;
      found.cursor.sequence = at->sequence - 1;
      return;
    }
    found.messages.push_back(message ? message : name_alone(at->name, at->time));
    found.marks.emplace_back(message ? marks.find(at->name) : std::string_view(at->mark));
  }
}

}  // namespace braid::routing
