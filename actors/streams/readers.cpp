// Braid, Apache-2.0.
#include "actors/streams/readers.hpp"

#include <algorithm>

#include "model/portion.hpp"

namespace braid::streams {
namespace {

constexpr std::size_t kReadsOfTurn = 200, kMessagesOfPage = 2000;
/// A read stays until its timeout even if its client has gone, so the number of connections is no bound.
constexpr std::size_t kMaxReadsOfPartition = 200'000;
constexpr std::int64_t kMaxWaitMs = 60'000;

}  // namespace

Readers::Readers(PinnedBase& actor, LogServices& services, PartitionId partition, Index& index,
                 std::function<void(const std::string&)> log_touch)
    : actor_(actor),
      expiry_clock_(services.expiry_clock),
      index_(index),
      log_touch_(std::move(log_touch)),
      pages_(actor, services, partition) {
  pages_.on_free = [this] {
    // One of them may be answered without a page, and then frees no place for the next.
    while (!needing_log_.empty() && pages_.has_room_for(-1)) {
      Read next = std::move(needing_log_.front());
      needing_log_.pop_front();
      serve(std::move(next));
    }
  };
}

void Readers::add(Read read) {
  if (size() >= kMaxReadsOfPartition) return read.responder.reply({Status::overloaded});
  read.wait_until_ms = actor_.loop().now_ms() + std::min(read.request.wait_ms, kMaxWaitMs);
  has_started_ ? serve(std::move(read)) : ready_.push_back(std::move(read));
}

void Readers::start() {
  has_started_ = true;
  serve_soon();
}

void Readers::stop() {
  for (auto* const reads : {&ready_, &needing_log_})
    for (const Read& each : std::exchange(*reads, {})) each.responder.refuse(Errc::not_leader);
  for (const auto& [key, each] : std::exchange(waiting_, {})) each.read.responder.refuse(Errc::not_leader);
  pages_.stop();
}

void Readers::serve_soon() {
  if (ready_.empty() || std::exchange(is_serving_soon_, true)) return;
  actor_.loop().post(actor_.guard([this] {
    is_serving_soon_ = false;
    for (std::size_t left = portion(kReadsOfTurn); left > 0 && !ready_.empty(); --left) {
      Read next = std::move(ready_.front());
      ready_.pop_front();
      serve(std::move(next));
    }
    serve_soon();
  }));
}

void Readers::wake(std::string_view key) {
  for (auto at = waiting_.lower_bound(key); at != waiting_.end() && at->first == key; at = waiting_.erase(at))
    ready_.push_back(std::move(at->second.read));
  serve_soon();
}

bool Readers::is_source_of(const Stream& stream, std::int64_t pin) const {
  if (!is_loose(pin)) return stream.has_pin(pin);
  return pin == loose_pin(stream.id) && !stream.is_deleted && !stream.has_expired(expiry_clock_.now().value);
}

Stream* Readers::find_stream(std::string_view key) {
  Stream* const stream = index_.find(key);
  const std::int64_t now_ms = actor_.loop().wall_clock().value;
  if (stream && stream->has_expired(now_ms) && waiting_.contains(key)) stream->touched_ms = now_ms;
  return stream;
}

void Readers::touch(Stream& stream) {
  const auto ttl_ms = stream.ttl_ms();
  if (!ttl_ms) return;
  stream.touched_ms = actor_.loop().wall_clock().value;
  const std::int64_t now_s = stream.touched_ms / 1000;
  if (now_s == stream.logged_s || (now_s - stream.logged_s + 1) * 1000 <= *ttl_ms / 2) return;
  stream.logged_s = static_cast<std::uint32_t>(now_s);
  log_touch_(std::string(stream.key()));
}

void Readers::serve(Read read) {
  ReadStream& request = read.request;
  Stream* const stream = find_stream(request.key);
  if (!stream || (request.pin != 0 && !is_source_of(*stream, request.pin)))
    return read.responder.reply({Status::not_found});
  if (request.pin == 0 && (stream->is_deleted || stream->has_expired(expiry_clock_.now().value)))
    return read.responder.reply({stream->pins().empty() ? Status::not_found : Status::deleted});
  if (request.extends_ttl) touch(*stream);

  const Position tail = stream->tail(), from = request.from.value_or(tail);
  request.from = from;
  if (from == tail && request.wait_ms > 0 && !stream->is_closed) return wait(std::move(read));
  StreamRead reply{from > tail ? Status::past_tail : Status::ok, stream->info(), {}, from};
  const bool is_inherited = stream->source() && from < stream->source()->position;
  if (from >= tail || is_inherited || request.max_bytes == 0) return read.responder.reply(reply);
  read_page(std::move(read), *stream, std::move(reply));
}

void Readers::wait(Read read) {
  const std::int64_t wait_ms = std::max<std::int64_t>(read.wait_until_ms - actor_.loop().now_ms(), 0);
  std::string key = read.request.key;
  const auto at = waiting_.emplace(std::move(key), Waiting{std::move(read)});
  at->second.timeout = actor_.after(wait_ms, [this, at] {
    find_stream(at->first);
    Read late = std::move(at->second.read);
    waiting_.erase(at);
    late.request.wait_ms = 0;
    late.request.extends_ttl = false;
    serve(std::move(late));
  });
}

void Readers::read_page(Read read, const Stream& stream, StreamRead reply) {
  const ReadStream& request = read.request;
  const std::int64_t generation = stream.generation(), log_start = index_.log_start();
  const std::int64_t from = reply.next.generation == generation ? reply.next.offset : 0;
  if (from < log_start && stream.id < log_start && !request.skips_lost) return read.responder.reply({Status::too_old});

  reply.next = std::min(reply.info.tail, request.until.value_or(reply.info.tail));
  const std::int64_t until = reply.next.generation == generation ? reply.next.offset : 0;
  const std::size_t limit = portion(kMessagesOfPage);
  std::vector<std::int64_t> offsets = stream.find_offsets(std::max(from, log_start), until, limit);
  if (offsets.empty()) return read.responder.reply(reply);
  if (!pages_.has_room_for(offsets.front())) return needing_log_.push_back(std::move(read));
  if (offsets.size() == limit) reply.next.offset = offsets.back() + 1;
  pages_.read({std::move(offsets), request.max_bytes, std::move(reply), std::move(read.responder)});
}

}  // namespace braid::streams
