// Braid, Apache-2.0.
//
// A message that may come only once (actors/log/publish_names.hpp), between its routing and the last answer of those
// who store it for sessions. With slow commits that is long enough for its sender to come again, and for its first
// notes to grow old.
#include "actors/routing/offer.hpp"
#include "actors/routing/preview_flag.hpp"
#include "actors/routing/router.hpp"

namespace braid {

namespace {
/// Two of these are well within the life of a partial note.
constexpr std::int64_t kStoringRoundMs = 2000;

template <class Visit>
void each_name(const OnceNames& once, Visit visit) {
  for (std::size_t i = 0; i < once.names.size() / sizeof(std::uint64_t); ++i)
    if (const std::uint64_t name = once.of(i)) visit(name);
}
}  // namespace

void Router::note_being_stored(const Routing& routing) {
  if (routing.batch->once.names.empty() || !routing.storing || routing.storing->left == 1) return;
  routing.storing->once = routing.batch->once;
  routing.storing->round = storing_round_;
  routing.storing->shards = routing.batch->shards;
  each_name(routing.batch->once, [&](std::uint64_t name) { being_stored_.emplace(name, routing.storing.get()); });
  ++storing_by_round_[storing_round_];
  if (!storing_watch_.running()) watch_storing();
}

void Router::end_being_stored(const Storing& storing) {
  if (storing.once.names.empty()) return;
  each_name(storing.once, [&](std::uint64_t name) {
    const auto [first, end] = being_stored_.equal_range(name);
    being_stored_.erase(std::find_if(first, end, [&](const auto& each) { return each.second == &storing; }));
  });
  if (--storing_by_round_[storing.round] == 0) storing_by_round_.erase(storing.round);
  // A later copy may be for the next life of the shard that has moved.
  for (const StoringRef& each : storing.resent)
    finish_one(each, storing.has_moved ? Errc::unknown_outcome : storing.error);
}

[[gnu::noinline]] bool Router::is_addressed(Routing& routing, const routing::Posting& posting) {
  const Audience audience = routing.batch->audience;
  const Subscriber* one =
      posting.subscriber() & routing::SharedGroups::group_bit ? nullptr : &subscribers_[posting.subscriber()];
  if ((routing.flags & kPreviewFlag) && (!one || !one->connected || one->client == kBoundQueuesClient)) return false;
  if (one && routing.batch->is_mirrored() && routing.record.timestamp < one->since) return false;
  if (!one || is_lasting(one->session) || one->client == kBoundQueuesClient) {
    if (audience == Audience::connections || !routing.batch->shards) return audience != Audience::connections;
    const ShardId shard =
        one && is_lasting(one->session) ? shard_of(queue_of_session(one->session)) : services_.common_shard();
    return routing.batch->shards->contains(shard) && !routing.being_stored.contains(shard);
  }
  if (audience == Audience::sessions) return false;
  if (routing.name == 0 || !services_.is_replicated()) return true;
  // Either copy may come first, so both are checked.
  if (!routing.is_first_copy) {
    routing.is_first_copy = !services_.recent_names.contains(routing.name);
    if (*routing.is_first_copy) services_.recent_names.add(routing.name);
  }
  return *routing.is_first_copy;
}

bool Router::joins_original(const Routing& routing) {
  if (routing.batch->audience == Audience::connections || routing.batch->shards) return false;
  const OnceNames& once = routing.batch->once;
  const bool is_alone = once.names.size() == sizeof(std::uint64_t);
  const auto original =
      once.again && is_alone && routing.storing ? being_stored_.find(once.of(0)) : being_stored_.end();
  if (original == being_stored_.end()) return false;
  ++routing.storing->left;
  original->second->resent.push_back(routing.storing);
  return true;
}

void Router::join_earlier_copies(Routing& routing) {
  routing.being_stored = {};
  for (auto [at, end] = being_stored_.equal_range(routing.name); at != end; ++at) {
    Storing& earlier = *at->second;
    const ShardSet& shards = earlier.shards ? *earlier.shards : *routing.batch->shards;
    if (!shards.intersects(*routing.batch->shards)) continue;
    routing.being_stored.insert(shards);
    if (!routing.storing) continue;
    ++routing.storing->left;
    earlier.resent.push_back(routing.storing);
  }
}

void Router::watch_storing() {
  storing_watch_ = after(kStoringRoundMs, [this] {
    if (storing_by_round_.empty()) return;
    if (storing_by_round_.begin()->first < storing_round_++)
      for (const auto& host : services_.queues) send(host, NoteStored{{}, true});
    watch_storing();
  });
}

}  // namespace braid
