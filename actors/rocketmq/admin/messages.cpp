// Braid, Apache-2.0.
//
// Finds a message by its id or by a key. The log has no index of keys, so that search reads the end of each queue.
#include "actors/rocketmq/admin/each_queue.hpp"
#include "actors/rocketmq/page_reading.hpp"
#include "actors/rocketmq/queue_positions.hpp"

namespace braid::rocketmq {
namespace {

constexpr std::int64_t kMaxScannedMessages = 1'000'000, kMaxScanMs = 8000, kMaxResults = 64;
constexpr std::size_t kEnoughResultBytes = 4 << 20;

class Search : public std::enable_shared_from_this<Search> {
 public:
  Search(Session& session, const Command& request, std::vector<OpenQueue> queues)
      : session_(session),
        queues_(std::move(queues)),
        filter_(std::make_shared<const Filter>(Filter::of_key(std::string(request.text("key"))))),
        from_ms_(std::max<std::int64_t>(request.number("beginTimestamp").value_or(0), 0)),
        to_ms_(std::clamp<std::int64_t>(request.number("endTimestamp").value_or(INT64_MAX), 0, INT64_MAX - 1)),
        until_ms_(session.loop().now_ms() + kMaxScanMs),
        wanted_(static_cast<std::size_t>(
            std::clamp<std::int64_t>(request.number("maxNum").value_or(kMaxResults), 1, kMaxResults))) {}

  void search_queue(std::size_t i, const QueueDone& done) {
    find_offset(session_, queues_[i], to_ms_ + 1, [=, this, self = shared_from_this()](const auto& end) {
      if (!end) return done(end.error());
      find_offset(session_, queues_[i], from_ms_, [=, this](const auto& first) {
        first ? self->scan(
                    i, std::max(*first, *end - std::max<std::int64_t>(kMaxScannedMessages / std::ssize(queues_), 1)),
                    *end, done)
              : done(first.error());
      });
    });
  }

  void answer(const Call& call) const {
    if (found_.empty())
      return session_.refuse(call, {ResponseCode::not_found, "none of the newest messages has this key"});
    session_.respond(call, ResponseCode::success,
                     {{"indexLastUpdateTimestamp", std::to_string(session_.loop().wall_clock().value)},
                      {"indexLastUpdatePhyoffset", "0"}},
                     Bytes::copy(found_));
  }

 private:
  bool has_enough() const { return wanted_ == 0 || found_.size() >= kEnoughResultBytes; }

  void scan(std::size_t i, std::int64_t from, std::int64_t end, const QueueDone& done) {
    if (from >= end || has_enough() || session_.loop().now_ms() > until_ms_) return done(std::nullopt);
    read_page(session_, queues_[i], {from, filter_}, [=, this, self = shared_from_this()](const PageRead& read) {
      if (read.error != Errc::none) return done(unavailable(read.error));
      for (std::size_t at = 0; at < read.page.entries.size() && read.page.entries[at].offset < end && !has_enough();
           ++at, --wanted_)
        found_ += read.page.slice(at, at + 1).view();
      scan(i, read.page.next > from ? read.page.next : end, end, done);
    });
  }

  Session& session_;
  const std::vector<OpenQueue> queues_;
  const std::shared_ptr<const Filter> filter_;
  const std::int64_t from_ms_, to_ms_, until_ms_;
  std::size_t wanted_;
  std::string found_;
};

}  // namespace

void view_message(Session& session, const Call& call, const Command& request) {
  const auto physical = require_number(session, call, request, "offset");
  if (!physical) return;
  session.hold();
  read_message(session, *physical, [&session, call](const auto& found) {
    if (!is_refused(session, call, found)) session.respond(call, ResponseCode::success, {}, found->second);
    session.release();
  });
}

void query_messages(Session& session, const Call& call, const Command& request) {
  const auto topic = session.access.open_topic(Verb::read, request.text("topic"));
  if (is_refused(session, call, topic)) return;
  if (request.text("key").empty() || request.text("indexType") == "T")
    return session.refuse(call, {ResponseCode::invalid_parameter, "a search needs a key or a unique key"});
  const auto search = std::make_shared<Search>(session, request, queues_of(std::string(request.text("topic")), *topic));
  for_each_queue(
      session, call, (*topic)->partitions.size(),
      [search](std::size_t i, const QueueDone& done) { search->search_queue(i, done); },
      [search, call] { search->answer(call); });
}

}  // namespace braid::rocketmq
