// Braid, Apache-2.0.
#include "actors/rocketmq/pulls.hpp"

#include "actors/rocketmq/handlers.hpp"
#include "actors/rocketmq/memberships.hpp"
#include "actors/rocketmq/offsets.hpp"

namespace braid::rocketmq {
namespace {

constexpr std::int64_t kCommitsOffset = 1, kSuspends = 2, kHasSubscription = 4;
constexpr std::int64_t kMaxSuspendMs = 120'000, kKeepPageMs = 2000, kKeepReaderMs = 60'000, kLookAgainMs = 100;
constexpr std::size_t kMaxPulls = 10'000, kMaxReads = 8, kMaxAnswerBytes = 1 << 20, kMaxKeptBytes = 8 << 20;
constexpr std::size_t kBytesOfRead = 1 << 20, kBytesOfReader = 1024;

}  // namespace

Pulls::Pulls(Session& session) : session_(session), memory_(session.services.budget) {}

void Pulls::count_memory() {
  memory_.set(page_bytes_ + filter_bytes_ + reads_ * kBytesOfRead + readers_.size() * kBytesOfReader);
}

void Pulls::take(const Call& call, const Command& request) {
  const auto group = session_.access.open_group(Verb::read, request.text("consumerGroup"));
  if (is_refused(session_, call, group)) return;
  const auto queue = open_named_queue(session_, Verb::read, request);
  if (is_refused(session_, call, queue)) return;
  const auto from = require_number(session_, call, request, "queueOffset");
  if (!from) return;
  if (const auto refusal = session_.memberships().check_consuming(*group)) return session_.refuse(call, *refusal);
  const Key key(queue->partition.id.value, group->name);
  if (pulls_ >= kMaxPulls || (readers_.size() >= kMaxPulls && !readers_.contains(key)))
    return session_.refuse(call, {ResponseCode::system_busy, "a connection may pull at most 10,000 queues at once"});

  const std::int64_t flags = request.number("sysFlag").value_or(0), now_ms = session_.loop().now_ms();
  if ((flags & kCommitsOffset) != 0)
    session_.offsets().note(*group, *queue, request.number("commitOffset").value_or(-1));
  const auto bounded = [&](std::string_view name, std::int64_t usual, std::int64_t least, std::int64_t most) {
    return std::clamp(request.number(name).value_or(usual), least, most);
  };
  Reader& reader = readers_[key];
  reader.queue = queue->name;
  reader.used_ms = now_ms;
  choose_filter(key, *group,
                {call, std::max<std::int64_t>(*from, 0),
                 now_ms + ((flags & kSuspends) != 0 ? bounded("suspendTimeoutMillis", 0, 0, kMaxSuspendMs) : 0),
                 static_cast<std::size_t>(bounded("maxMsgNums", 32, 1, INT32_MAX)),
                 static_cast<std::size_t>(bounded("maxMsgBytes", kMaxAnswerBytes, 1, kMaxAnswerBytes))},
                request);
}

/// A push consumer's filter is in its heartbeat, which may be late, or may have gone to another node.
void Pulls::choose_filter(const Key& key, const OpenGroup& group, Pull pull, const Command& request) {
  const std::string type(request.text("expressionType"));
  if ((request.number("sysFlag").value_or(0) & kHasSubscription) != 0)
    return add_with_filter(key, std::move(pull), {{}, type, std::string(request.text("subscription"))});
  const std::int64_t version = request.number("subVersion").value_or(0);
  const Reader& reader = readers_.at(key);
  pull.filter = session_.memberships().find_filter(group, reader.queue.topic, version);
  // Clients compare tags themselves too, so they need no help with that.
  if (pull.filter || type != kSqlFilter) return add(key, std::move(pull));
  if (reader.subscription.type == type && reader.subscription.version >= version)
    return add_with_filter(key, std::move(pull), reader.subscription);
  session_.access.ask_state<Describe>(session_, group, {}, [=, this, queue = reader.queue](const auto& view) {
    if (is_refused(session_, pull.call, view)) return;
    const auto known = std::ranges::find(view->subscriptions, queue.topic, &Subscription::topic);
    if (known == view->subscriptions.end())
      return session_.refuse(pull.call,
                             {ResponseCode::no_subscription, "no heartbeat has brought the group's filter yet"});
    if (known->version < version)
      return session_.refuse(pull.call,
                             {ResponseCode::old_subscription, "no heartbeat has brought the group's new filter yet"});
    readers_[key].queue = queue;
    add_with_filter(key, pull, *known);
  });
}

void Pulls::add_with_filter(const Key& key, Pull pull, const Subscription& subscription) {
  Reader& reader = readers_.at(key);
  if (!reader.filter || reader.subscription.type != subscription.type ||
      reader.subscription.expression != subscription.expression) {
    auto filter = Filter::parse(subscription.type, subscription.expression);
    if (!filter) return session_.refuse(pull.call, {ResponseCode::invalid_filter, filter.error()});
    if (filter_bytes_ > kMaxKeptBytes && !reader.filter)
      return session_.refuse(pull.call,
                             {ResponseCode::system_busy, "the filters of this connection take too much memory"});
    filter_bytes_ += filter->memory_bytes();
    if (reader.filter) filter_bytes_ -= reader.filter->memory_bytes();
    reader.filter = std::make_shared<const Filter>(std::move(*filter));
  }
  reader.subscription = subscription;
  pull.filter = reader.filter;
  add(key, std::move(pull));
}

void Pulls::add(const Key& key, Pull pull) {
  // A pull that waits must not keep the connection from being read, or from ending.
  session_.recount(pull.call, 0);
  ++pulls_;
  readers_.at(key).pulls.push_back(std::move(pull));
  serve(key);
}

void Pulls::serve(const Key& key) {
  Reader& reader = readers_.at(key);
  while (!reader.is_reading && !reader.pulls.empty() && serve_first(key, reader)) {
  }
  count_memory();
}

bool Pulls::serve_first(const Key& key, Reader& reader) {
  const Pull& pull = reader.pulls.front();
  const std::int64_t now_ms = session_.loop().now_ms();
  if (const auto moved_to = session_.offsets().take_reset(key.second, reader.queue)) {
    answer(reader, ResponseCode::offset_moved, *moved_to);
    return true;
  }
  if (reader.is_parked) {
    if (reader.pulls.size() == 1 && now_ms < pull.until_ms) {
      if (!reader.timer.running()) reader.timer = session_.after(pull.until_ms - now_ms, [this, key] { serve(key); });
      return false;
    }
    answer(reader, pull.has_skipped ? ResponseCode::pull_again : ResponseCode::nothing_new, pull.from);
    return true;
  }
  const bool has_page = reader.page_from == pull.from && reader.page_filter == pull.filter;
  const bool may_read = reads_ < kMaxReads && (reads_ == 0 || session_.services.budget.has_room_for(kBytesOfRead));
  if (!session_.may_deliver() || (!has_page && !may_read)) {
    if (!std::exchange(reader.is_starved, true)) starved_.push_back(key);
    return false;
  }
  if (!has_page) return !start_read(key, reader);
  answer_from_page(reader);
  return true;
}

void Pulls::answer_from_page(Reader& reader) {
  const Pull& pull = reader.pulls.front();
  const std::vector<Page::Entry>& entries = reader.page.entries;
  const std::size_t first = reader.page_at, skipped_bytes = first == 0 ? 0 : entries[first - 1].end;
  std::size_t end = first + 1;
  while (end < entries.size() && end - first < pull.max_messages && entries[end].end - skipped_bytes <= pull.max_bytes)
    ++end;
  const std::int64_t next = end < entries.size() ? entries[end].offset : reader.page.next;
  Bytes messages = reader.page.slice(first, end);
  reader.page_at = end;
  reader.page_from = next;
  if (end == entries.size() || page_bytes_ > kMaxKeptBytes || session_.services.budget.exceeded()) set_page(reader, {});
  session_.services.metrics.rocketmq_pulled += end - first;
  session_.access.log().charge(&session_, Direction::consume, messages.size(), [this] { resume(); });
  answer(reader, ResponseCode::success, next, std::move(messages));
}

void Pulls::answer(Reader& reader, ResponseCode code, std::int64_t next, Bytes messages) {
  const Call call = reader.pulls.front().call;
  reader.pulls.pop_front();
  --pulls_;
  reader.is_parked = false;
  reader.timer.cancel();
  reader.used_ms = session_.loop().now_ms();
  session_.respond(call, code,
                   {{"suggestWhichBrokerId", "0"},
                    {"nextBeginOffset", std::to_string(next)},
                    {"minOffset", std::to_string(reader.first)},
                    {"maxOffset", std::to_string(reader.end)}},
                   std::move(messages));
}

void Pulls::refuse_first(Reader& reader, const Refusal& refusal) {
  const Call call = reader.pulls.front().call;
  reader.pulls.pop_front();
  --pulls_;
  reader.timer.cancel();
  session_.refuse(call, refusal);
}

bool Pulls::start_read(const Key& key, Reader& reader) {
  // The rights or the topic may have changed while the pull waited.
  auto queue = session_.access.open_queue(Verb::read, reader.queue.topic, reader.queue.id);
  if (queue && queue->partition.id.value != key.first)
    queue = Unexpected{Refusal{ResponseCode::no_topic, "the topic was deleted"}};
  if (!queue) return refuse_first(reader, queue.error()), false;
  set_page(reader, {});
  reader.is_reading = true;
  reader.was_woken = false;
  ++reads_;
  const Pull& pull = reader.pulls.front();
  read_page(session_, *queue, {.from = pull.from, .filter = pull.filter, .parks = true},
            [this, key](PageRead read) { take_read(key, std::move(read)); });
  return true;
}

void Pulls::take_read(const Key& key, PageRead read) {
  Reader& reader = readers_.at(key);
  Pull& pull = reader.pulls.front();
  reader.is_reading = false;
  --reads_;
  reader.first = read.first;
  reader.end = read.end;
  if (read.error == Errc::offset_out_of_range) {
    answer(reader, ResponseCode::offset_moved, pull.from < read.first ? read.first : read.end);
  } else if (read.error != Errc::none) {
    refuse_first(reader, unavailable(read.error));
  } else if (!read.page.entries.empty()) {
    set_page(reader, std::move(read.page));
    reader.page_from = pull.from;
    reader.page_filter = pull.filter;
    answer_from_page(reader);
  } else if (read.page.next > pull.from) {
    pull.from = read.page.next;
    pull.has_skipped = true;
    if (pull.from < read.end || session_.loop().now_ms() >= pull.until_ms)
      answer(reader, ResponseCode::pull_again, pull.from);
  } else {
    // A wake-up may have overtaken this answer.
    reader.is_parked = !reader.was_woken;
    if (!read.is_parked) pull.until_ms = std::min(pull.until_ms, session_.loop().now_ms() + kLookAgainMs);
  }
  resume();
  serve(key);
}

void Pulls::set_page(Reader& reader, Page page) {
  page_bytes_ = page_bytes_ - reader.page.messages.pinned() + page.messages.pinned();
  reader.page = std::move(page);
  reader.page_at = 0;
  reader.page_from = -1;
  reader.page_filter = nullptr;
}

void Pulls::wake(PartitionId partition) {
  for (auto at = readers_.lower_bound({partition.value, ""});
       at != readers_.end() && at->first.first == partition.value; ++at) {
    at->second.is_parked = false;
    at->second.was_woken = true;
    serve(at->first);
  }
}

void Pulls::resume() {
  for (std::size_t left = starved_.size();
       left > 0 && !starved_.empty() && reads_ < kMaxReads && session_.may_deliver(); --left) {
    const Key key = std::move(starved_.front());
    starved_.pop_front();
    readers_.at(key).is_starved = false;
    serve(key);
  }
}

void Pulls::interrupt(const std::string& group, const Queue& queue) {
  const auto open = session_.access.open_queue(Verb::read, queue.topic, queue.id);
  if (open && readers_.contains({open->partition.id.value, group})) serve({open->partition.id.value, group});
}

void Pulls::tick() {
  const std::int64_t now_ms = session_.loop().now_ms();
  for (auto at = readers_.begin(); at != readers_.end();) {
    Reader& reader = at->second;
    if (now_ms - reader.used_ms > kKeepPageMs) set_page(reader, {});
    const bool is_idle = reader.pulls.empty() && !reader.is_starved && now_ms - reader.used_ms > kKeepReaderMs;
    if (is_idle && reader.filter) filter_bytes_ -= reader.filter->memory_bytes();
    at = is_idle ? readers_.erase(at) : std::next(at);
  }
  resume();
  count_memory();
}

void Pulls::stop() {
  for (auto& [key, reader] : readers_) {
    reader.timer.cancel();
    session_.access.unpark(session_, PartitionId{key.first});
  }
  memory_.set(0);
}

}  // namespace braid::rocketmq
