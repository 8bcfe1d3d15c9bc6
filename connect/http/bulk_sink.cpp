// Braid, Apache-2.0.
#include "connect/http/bulk_sink.hpp"

#include <algorithm>

namespace braid::connect::http {
namespace {

constexpr std::int64_t kFirstPauseMs = 50, kLongestPauseMs = 2000, kLongestAskedPauseS = 3600;

}  // namespace

void Leftover::put_off_from(std::size_t first, std::size_t count, std::string reason) {
  for (; first < count; ++first) put_off.push_back(first);
  why = std::move(reason);
}

Leftover put_off_by(const HttpAnswer& answer, std::size_t count) {
  Leftover left{.for_ms = std::clamp<std::int64_t>(answer.retry_after_s, 0, kLongestAskedPauseS) * 1000};
  left.put_off_from(0, count, summary_of(answer));
  return left;
}

std::string joined(Pieces pieces, std::string_view between) {
  std::string text;
  for (std::size_t i = 0; i < pieces.size(); ++i) text.append(i ? between : "").append(pieces[i]->text);
  return text;
}

std::vector<Rejection> BulkSink::write(std::span<const Item> items) {
  rejected_.clear();
  has_begun_ = false;
  items_ = items;
  refusals_.emplace(task_, items.size());
  begin_batch();
  std::vector<Piece> pieces;
  for (std::size_t i = 0; i < items.size(); ++i) try {
      pieces.push_back(piece_of(ItemView(items[i])));
      pieces.back().index = i;
    } catch (const Refused& why) {
      rejected_.push_back({i, why.what(), tombstones_ == Tombstones::skipped && !items[i].value});
    }
  stop_at_long_run(task_, items, rejected_);
  std::vector<const Piece*> request;
  std::size_t bytes = 0;
  for (const Piece& piece : pieces) {
    if (!request.empty() && !fits(request, bytes, piece)) deliver(std::exchange(request, {}));
    bytes = (request.empty() ? 0 : bytes) + piece.text.size() + 1;
    request.push_back(&piece);
  }
  deliver(std::move(request));
  return std::move(rejected_);
}

bool BulkSink::fits(Pieces request, std::size_t bytes, const Piece& next) const {
  if (request.size() >= limits_.count || bytes + next.text.size() > limits_.bytes || next.route != request[0]->route)
    return false;
  return !limits_.has_keys_once ||
         std::none_of(request.begin(), request.end(), [&](const Piece* each) { return each->key == next.key; });
}

void BulkSink::deliver(std::vector<const Piece*> request) {
  std::int64_t pause_ms = kFirstPauseMs, moved_at_ms = steady_ms();
  while (!request.empty()) try {
      const Leftover left = try_request(request);
      const std::size_t before = request.size();
      request = what_is_left(request, left);
      if (request.size() < before) {
        has_begun_ = true;
        pause_ms = kFirstPauseMs;
        moved_at_ms = steady_ms();
      }
      if (request.empty() || !left.rejected.empty()) continue;
      const std::int64_t wait_ms = std::max(pause_ms, left.for_ms),
                         have_ms = moved_at_ms + task_.options.number("timeout") - steady_ms();
      rest(task_, std::min(wait_ms, have_ms));
      if (wait_ms >= have_ms || task_.is_ending) throw Unavailable(left.why);
      pause_ms = std::min(2 * pause_ms, kLongestPauseMs);
    } catch (const Refused& why) {
      if (request.size() == 1) {
        rejected_.push_back({request[0]->index, why.what()});
        if (refusals_->add(request[0]->index)) throw CutShort(request[0]->index + 1, std::move(rejected_));
        return;
      }
      const auto middle = request.begin() + static_cast<std::ptrdiff_t>(request.size() / 2);
      deliver({request.begin(), middle});
      return deliver({middle, request.end()});
    } catch (const Unavailable& why) {
      throw Interrupted(why.what(), request.front()->index, std::move(rejected_));
    }
}

/// The runtime would open a new driver and call the task failing: too much for a target that fails now and then.
Leftover BulkSink::try_request(Pieces request) try { return send_request(request); } catch (const Unavailable& why) {
  if (!has_begun_) throw;
  Leftover left;
  left.put_off_from(0, request.size(), why.what());
  return left;
}

/// What has overtaken one of its key goes again too, so that the last of a key is the last to arrive.
std::vector<const Piece*> BulkSink::what_is_left(Pieces request, const Leftover& left) {
  enum : char { kDone, kPutOff, kRejected };
  std::string fates(request.size(), kDone);
  for (const std::size_t place : left.put_off) fates.at(place) = kPutOff;
  for (const Rejection& each : left.rejected)
    if (std::exchange(fates.at(each.index), kRejected) != kRejected)
      rejected_.push_back({request[each.index]->index, each.reason, each.is_skipped});
  std::vector<const Piece*> again;
  for (std::size_t i = 0; i < request.size(); ++i) {
    const auto has_its_key = [&](const Piece* earlier) { return earlier->key == request[i]->key; };
    if (fates[i] == kPutOff ||
        (fates[i] == kDone && !request[i]->key.empty() && std::any_of(again.begin(), again.end(), has_its_key)))
      again.push_back(request[i]);
  }
  return again;
}

}  // namespace braid::connect::http
