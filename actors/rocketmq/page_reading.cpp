// Braid, Apache-2.0.
#include "actors/rocketmq/page_reading.hpp"

#include "actors/core/inflation.hpp"
#include "actors/rocketmq/handlers.hpp"
#include "model/recompression.hpp"
#include "runtime/log.hpp"

namespace braid::rocketmq {
namespace {

constexpr std::uint32_t kReadBytes = 256 << 10, kHookedReadBytes = 32 << 10, kConvertedHereBytes = 32 << 10;

bool is_quickly_converted(const std::vector<Bytes>& batches) {
  std::size_t bytes = 0;
  for (const Bytes& some : batches) {
    if ((bytes += some.size()) > kConvertedHereBytes) return false;
    for (BatchSequence each(some); each.next();)
      if (each.header().compression() != Compression::none) return false;
  }
  return true;
}

/// One read on its way from the partition's answer to a page.
class Conversion : public std::enable_shared_from_this<Conversion> {
 public:
  Conversion(Session& session, TopicRef topic, PageTerms terms, const BatchesRead& read,
             std::function<void(PageRead)> done)
      : session_(session),
        topic_(std::move(topic)),
        terms_(std::move(terms)),
        batches_(read.batches),
        aborted_(read.aborted),
        result_{Errc::none, {}, read.log_start.value, read.last_stable.value},
        done_(std::move(done)) {}

  void begin() {
    if (!session_.services.delivery_hooks) return convert();
    compute(is_quickly_converted(batches_), &Conversion::inflate_visible, &Conversion::pass_hooks);
  }

 private:
  /// The other thread may outlive the session, and so must not hold the last reference to the callback.
  void compute(bool is_small, void (Conversion::*work)(), void (Conversion::*then)()) {
    session_.compute(
        is_small, [self = shared_from_this(), work] { (*self.*work)(); },
        [self = shared_from_this(), then, done = std::exchange(done_, {})] {
          self->done_ = done;
          (*self.*then)();
        });
  }

  void inflate_visible() {
    std::vector<Bytes> plain;
    std::size_t bytes = 0;
    for (const Bytes& some : batches_)
      for (BatchSequence each(some); bytes < kReadBytes && each.next();) {
        const BatchHeader& header = each.header();
        Result<Bytes, BatchError> batch = each.batch();
        const bool is_visible = !header.is_control() && !is_aborted(aborted_, header);
        if (is_visible && header.compression() != Compression::none)
          batch = recompress(each.batch(), header, Compression::none, {}, terms_.max_inflated_bytes);
        unreadable_ += batch ? 0 : 1;
        end_ = header.next_offset().value;
        if (!is_visible || !batch) continue;
        bytes += plain.emplace_back(*batch).size();
        visible_end_ = end_;
      }
    batches_ = std::move(plain);
    aborted_.clear();
  }

  void pass_hooks() {
    if (hooked_ == batches_.size()) return convert();
    session_.pass_hooks(Gate::Way::out, *topic_, batches_[hooked_], [self = shared_from_this()](HookedRecords judged) {
      if (judged.must_retry) return self->done_({Errc::overloaded});
      self->batches_[self->hooked_++] = std::move(judged.records);
      self->pass_hooks();
    });
  }

  void convert() {
    compute(is_quickly_converted(batches_) && (!terms_.filter || terms_.filter->is_cheap()), &Conversion::make,
            &Conversion::finish);
  }

  void make() { result_.page = make_page(batches_, aborted_, terms_); }

  void finish() {
    Page& page = result_.page;
    if (page.next >= visible_end_) page.next = std::max(page.next, end_);
    if (page.unreadable + unreadable_ != 0)
      BRAID_LOG_LIMITED(warning, "rocketmq", {{"topic", topic_->name}},
                        "a batch of queue {} is skipped: it is malformed, or inflates to over {} bytes", terms_.queue,
                        terms_.max_inflated_bytes);
    done_(std::move(result_));
  }

  Session& session_;
  const TopicRef topic_;
  const PageTerms terms_;
  std::vector<Bytes> batches_;
  std::vector<AbortedTransaction> aborted_;
  std::size_t hooked_ = 0;
  /// With hooks, these are the offsets after the last batch that was kept, and after the last that was looked at.
  std::int64_t visible_end_ = 0, end_ = 0, unreadable_ = 0;
  PageRead result_;
  std::function<void(PageRead)> done_;
};

}  // namespace

void read_page(Session& session, const OpenQueue& queue, const PageWish& wish, std::function<void(PageRead)> done) {
  const ReadBatches request{.from = Offset(wish.from),
                            .max_bytes = wish.max_messages == 1            ? 1
                                         : session.services.delivery_hooks ? kHookedReadBytes
                                                                           : kReadBytes,
                            .park = wish.parks ? WakeTarget(&session) : WakeTarget(),
                            .token = queue.partition.id.value,
                            .committed_only = true};
  queue.partition.request(&session, request, [&session, queue, wish, done = std::move(done)](const BatchesRead& read) {
    PageRead empty{read.error, {.next = wish.from}, read.log_start.value, read.last_stable.value, read.parked};
    if (read.error == Errc::damaged && read.readable_from.value > wish.from) {
      BRAID_LOG_LIMITED(warning, "rocketmq", {{"topic", queue.topic->name}},
                        "offsets {} to {} of queue {} are skipped: they are damaged", wish.from,
                        read.readable_from.value - 1, queue.name.id);
      empty.error = Errc::none;
      empty.page.next = read.readable_from.value;
    }
    if (read.error != Errc::none || read.batches.empty()) return done(std::move(empty));
    PageTerms terms{queue.name.topic,
                    queue.name.id,
                    queue.partition.id.value,
                    session.store_host(),
                    wish.from,
                    wish.max_messages,
                    max_inflated_bytes(queue.topic->settings, session.services.budget),
                    wish.filter};
    std::make_shared<Conversion>(session, queue.topic.ref(), std::move(terms), read, done)->begin();
  });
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
