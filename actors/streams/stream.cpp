// Braid, Apache-2.0.
#include "actors/streams/stream.hpp"

#include <algorithm>
#include <cassert>

namespace braid::streams {
namespace {

constexpr std::size_t kMaxVarintBytes = 9;

/// Returns false when no later chunk is needed.
bool collect_offsets(std::span<const char> distances, std::int64_t from, std::int64_t until, std::size_t limit,
                     std::vector<std::int64_t>& found) {
  std::int64_t offset = 0;
  int shift = 0;
  for (const char byte : distances) {
    offset += static_cast<std::int64_t>(byte & 0x7f) << shift;
    shift = (byte & 0x80) != 0 ? shift + 7 : 0;
    if (shift != 0 || offset < from) continue;
    if (offset >= until || found.size() == limit) return false;
    found.push_back(offset);
  }
  return true;
}

}  // namespace

Stream::Stream(std::string_view key, std::int64_t first_offset)
    : id(first_offset), last_record(first_offset), key_bytes_(static_cast<std::uint16_t>(key.size())) {
  assert(key.size() <= kMaxKeyBytes);
  data_.reserve(key.size() + kMaxVarintBytes);
  data_.assign(key.begin(), key.end());
}

Position Stream::tail() const {
  if (last_message_ < 0 && source()) return source()->position;
  return {generation(), std::max(last_message_, id) + 1};
}

Info Stream::info() const {
  Info info{id, {*content_type_}, is_closed, tail()};
  if (ttl_s_ >= 0) info.config.ttl_s = ttl_s_;
  if (extras_) info.config.expires_ms = extras_->expires_ms;
  if (source()) info.config.source = *source();
  return info;
}

std::uint64_t Stream::memory_bytes() const {
  constexpr std::size_t kTableEntryBytes = 40;
  std::uint64_t bytes = kTableEntryBytes + sizeof(Stream) + data_.capacity();
  if (!extras_) return bytes;
  bytes += sizeof(Extras) + extras_->full_chunks.size() * (sizeof(Chunk) + kChunkBytes) +
           extras_->pins.size() * sizeof(std::int64_t) + extras_->sequence.size() + extras_->content_type.size();
  for (const Producer& each : extras_->producers) bytes += sizeof each + each.id.size();
  return source() ? bytes + sizeof(Source) + source()->topic.size() + source()->key.size() : bytes;
}

void Stream::configure(const Config& config, const std::string* shared_type) {
  content_type_ = shared_type ? shared_type : &(extras().content_type = config.content_type);
  ttl_s_ = static_cast<std::int32_t>(config.ttl_s.value_or(-1));
  if (config.expires_ms) extras().expires_ms = config.expires_ms;
  if (config.source) extras().source = std::make_unique<Source>(*config.source);
}

std::optional<std::int64_t> Stream::ttl_ms() const {
  return ttl_s_ < 0 ? std::nullopt : std::optional(std::int64_t{ttl_s_} * 1000);
}

bool Stream::has_expired(std::int64_t now_ms) const {
  if (const auto ttl = ttl_ms(); ttl && now_ms >= touched_ms + *ttl) return true;
  return extras_ && extras_->expires_ms && now_ms >= *extras_->expires_ms;
}

void Stream::add_message(std::int64_t offset) {
  assert(offset > last_message_);
  if (data_.size() - key_bytes_ + kMaxVarintBytes > kChunkBytes) {
    extras().full_chunks.push_back({last_message_, {data_.begin() + key_bytes_, data_.end()}});
    data_.resize(key_bytes_);
  }
  auto distance = static_cast<std::uint64_t>(data_.size() == key_bytes_ ? offset : offset - last_message_);
  last_message_ = offset;
  for (bool has_more = true; has_more; distance >>= 7) {
    has_more = distance > 0x7f;
    // A vector would double its size.
    if (data_.size() == data_.capacity()) data_.reserve(data_.size() + 16 + data_.size() / 8);
    data_.push_back(static_cast<char>((distance & 0x7f) | (has_more ? 0x80 : 0)));
  }
}

std::vector<std::int64_t> Stream::find_offsets(std::int64_t from, std::int64_t until, std::size_t limit) const {
  std::vector<std::int64_t> found;
  if (from >= last_message_) {
    if (from == last_message_ && from < until) found.push_back(from);
    return found;
  }
  if (extras_) {
    const auto& chunks = extras_->full_chunks;
    for (auto at = std::ranges::lower_bound(chunks, from, {}, &Chunk::last); at != chunks.end(); ++at)
      if (!collect_offsets(at->distances, from, until, limit, found)) return found;
  }
  collect_offsets(std::span(data_).subspan(key_bytes_), from, until, limit, found);
  return found;
}

void Stream::forget_before(std::int64_t log_start) {
  if (!extras_) return;
  auto& chunks = extras_->full_chunks;
  chunks.erase(chunks.begin(), std::ranges::lower_bound(chunks, log_start, {}, &Chunk::last));
}

const Producer* Stream::find_producer(std::string_view producer_id) const {
  if (!extras_) return nullptr;
  const auto found = std::ranges::find(extras_->producers, producer_id, &Producer::id);
  return found == extras_->producers.end() ? nullptr : &*found;
}

void Stream::note_producer(const Producer& producer) {
  std::vector<Producer>& all = extras().producers;
  std::erase_if(all, [&](const Producer& each) { return each.id == producer.id; });
  if (all.size() == kMaxProducers) all.erase(all.begin());
  all.push_back(producer);
}

bool Stream::has_pin(std::int64_t pin) const {
  return std::ranges::count(pins(), pin) != 0;
}

void Stream::add_pin(std::int64_t pin) {
  if (pins().size() < kMaxPins && !has_pin(pin)) extras().pins.push_back(pin);
}

void Stream::remove_pin(std::int64_t pin) {
  if (extras_) std::erase(extras_->pins, pin);
}

}  // namespace braid::streams
