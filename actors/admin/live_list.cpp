// Braid, Apache-2.0.
#include "actors/admin/live_list.hpp"

#include <new>

#include "actors/admin/call/call.hpp"

namespace braid {
namespace {

constexpr std::int64_t kLookAgainMs = 1000, kLongestSilenceMs = 15'000;
/// It waits so many times as long as a look has taken, if that is more.
constexpr std::int64_t kRestPerWork = 20;

/// Held by whatever it waits for.
class LiveList : public std::enable_shared_from_this<LiveList> {
 public:
  LiveList(Loop& loop, std::function<void(AdminAnswer)> ask, AdminAnswer reply)
      : loop_(loop), ask_(std::move(ask)), reply_(std::move(reply)) {}

  void look() {
    began_ms_ = loop_.now_ms();
    if (outlet_->is_full) return look_later();
    ask_([self = shared_from_this()](AdminResponse response) { self->word(std::move(response)); });
  }

 private:
  struct Worded {
    AdminResponse response;
    Bytes event = {};
    std::size_t hash = 0;
  };

  void word(AdminResponse response) {
    if (response.status != 200 && reply_) return reply_(std::move(response));
    const auto page = std::make_shared<Worded>(Worded{std::move(response)});
    loop_.offload(
        [page] {
          AdminResponse made = std::exchange(page->response, {page->response.status, {}, {}});
          try {
            if (made.make_body) made.make_body(made);
            page->event = event_of(made.status == 200 ? "list" : "problem", made.body);
          } catch (const std::bad_alloc&) {
            page->response.status = 503;  // which ends the stream
          }
          page->hash = std::hash<std::string_view>()(page->event.view());
        },
        [self = shared_from_this(), page] { self->send(*page); });
  }

  void send(const Worded& page) {
    if (reply_) open();
    if (is_over_) return;
    if (std::exchange(sent_hash_, page.hash) != page.hash)
      write(page.event);
    else if (loop_.now_ms() - sent_ms_ >= kLongestSilenceMs)
      write(Bytes::literal(":\n\n"));
    page.response.status == 200 ? look_later() : outlet_->end(true);
  }

  void open() {
    outlet_->drained = [] {};
    outlet_->closed = [weak = weak_from_this()] {
      if (const auto self = weak.lock()) {
        self->is_over_ = true;
        self->loop_.cancel(std::exchange(self->timer_, {}));
      }
    };
    std::exchange(reply_, nullptr)({.body = {}, .allow = {}, .text_type = "text/event-stream", .outlet = outlet_});
    is_over_ = !outlet_->write;
    if (!is_over_) write(event_of("ready", Json::Object{}));
  }

  void write(Bytes piece) {
    sent_ms_ = loop_.now_ms();
    outlet_->write(std::move(piece));
  }

  void look_later() {
    timer_ =
        loop_.after(std::max(kLookAgainMs, kRestPerWork * (loop_.now_ms() - began_ms_)), [self = shared_from_this()] {
          self->timer_ = {};
          self->look();
        });
  }

  Loop& loop_;
  const std::function<void(AdminAnswer)> ask_;
  AdminAnswer reply_;  ///< until the stream has begun
  const std::shared_ptr<AdminOutlet> outlet_ = std::make_shared<AdminOutlet>();
  TimerId timer_;
  std::int64_t began_ms_ = 0, sent_ms_ = 0;
  std::size_t sent_hash_ = 0;
  bool is_over_ = false;
};

}  // namespace

void answer_live(Loop& loop, std::function<void(AdminAnswer)> ask, AdminAnswer reply) {
  std::make_shared<LiveList>(loop, std::move(ask), std::move(reply))->look();
}

}  // namespace braid
