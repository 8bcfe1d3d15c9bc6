// Braid, Apache-2.0.
#include "actors/rocketmq/page_reading.hpp"

#include "actors/rocketmq/handlers.hpp"
#include "model/recompression.hpp"
#include "runtime/log.hpp"

namespace braid::rocketmq {
namespace {

constexpr std::uint32_t kReadBytes = 256 << 10, kHookedReadBytes = 32 << 10, kConvertedHereBytes = 32 << 10;

/// One read on its way from the follower to a page.
class Conversion : public std::enable_shared_from_this<Conversion> {
 public:
  Conversion(Session& session, TopicRef topic, PageTerms terms, PlainRead read, std::function<void(PageRead)> done)
      : session_(session),
        topic_(std::move(topic)),
        terms_(std::move(terms)),
        read_(std::move(read)),
        done_(std::move(done)) {}

  void pass_hooks() {
    if (!session_.services.delivery_hooks || hooked_ == read_.batches.size()) return convert();
    session_.show_to_delivery_hooks(*topic_, to_batch(read_.batches[hooked_]),
                                    [self = shared_from_this()](const HookedRecords& judged) {
                                      if (judged.must_retry) return self->done_({Errc::overloaded});
                                      self->read_.batches[self->hooked_++] = PlainBatch::of(judged.records);
                                      self->pass_hooks();
                                    });
  }

 private:
  /// The other thread may outlive the session, and so must not hold the last reference to the callback.
  void convert() {
    session_.compute(
        read_.bytes <= kConvertedHereBytes && (!terms_.filter || terms_.filter->is_cheap()),
        [self = shared_from_this()] { self->page_ = make_page(self->read_.batches, self->terms_); },
        [self = shared_from_this(), done = std::exchange(done_, {})] { done(self->finish()); });
  }

  PageRead finish() {
    if (page_.unreadable != 0)
      BRAID_LOG_LIMITED(warning, "rocketmq", {{"topic", topic_->name}},
                        "the rest of a batch of queue {} is skipped: it is malformed", terms_.queue);
    return {Errc::none, std::move(page_), read_.log_start.value, read_.last_stable.value};
  }

  Session& session_;
  const TopicRef topic_;
  const PageTerms terms_;
  PlainRead read_;
  std::size_t hooked_ = 0;
  Page page_;
  std::function<void(PageRead)> done_;
};

}  // namespace

void read_page(Session& session, const OpenQueue& queue, const PageWish& wish, std::function<void(PageRead)> done) {
  const ReadBatches request{.from = Offset(wish.from),
                            .max_bytes = wish.max_messages == 1            ? 1
                                         : session.services.delivery_hooks ? kHookedReadBytes
                                                                           : kReadBytes,
                            .park = wish.parks ? WakeTarget(&session) : WakeTarget(),
                            .token = queue.partition.id.value};
  const auto take = [&session, queue, wish, done = std::move(done)](PlainRead read) {
    // RocketMQ's clients are told of an offset that is out of range, and choose where to go on.
    const bool skips = read.gap != 0 && read.error != Errc::offset_out_of_range;
    if (read.error != Errc::none || read.is_at_end)
      return done({skips ? Errc::none : read.error,
                   {.next = skips ? read.next.value : wish.from},
                   read.log_start.value,
                   read.last_stable.value,
                   read.is_parked});
    PageTerms terms{queue.name.topic, queue.name.id,   queue.partition.id.value, session.store_host(),
                    wish.from,        read.next.value, wish.max_messages,        wish.filter};
    std::make_shared<Conversion>(session, queue.topic.ref(), std::move(terms), std::move(read), done)->pass_hooks();
  };
  session.access.follow(session, queue, request, take);
}

void read_message(Session& session, std::int64_t physical,
                  std::function<void(Result<std::pair<Queue, Bytes>, Refusal>)> done) {
  const Location location = Location::of(physical);
  const auto queue = session.access.open_partition(location.partition);
  if (!queue) return done(Unexpected{queue.error()});
  read_page(session, *queue, {.from = location.offset, .max_messages = 1},
            [name = queue->name, location, done = std::move(done)](const PageRead& read) {
              if (read.error != Errc::none && read.error != Errc::offset_out_of_range)
                return done(Unexpected{unavailable(read.error)});
              if (read.page.entries.empty() || read.page.entries.front().offset != location.offset)
                return done(Unexpected{Refusal{ResponseCode::system_error,
                                               "there is no message with this id; retention may have deleted it"}});
              done(std::pair(name, read.page.messages));
            });
}

}  // namespace braid::rocketmq
