// Braid, Apache-2.0.
//
// HEAD and GET of a stream. The next page is asked for only when the client has taken the last, so a slow reader costs
// one page of memory.
#include <fmt/format.h>

#include "actors/admin/streams/bodies.hpp"
#include "actors/admin/streams/exchange.hpp"
#include "config/units.hpp"

namespace braid::streams {
namespace {

constexpr std::uint32_t kStreamPageBytes = 256 << 10;

std::string format_expiry(std::int64_t since_1970_ms) {
  std::string text = format_moment(since_1970_ms);
  if (since_1970_ms % 1000 != 0) text.insert(text.size() - 1, fmt::format(".{:03}", since_1970_ms % 1000));
  return text;
}

class Reading final : public Exchange {
 public:
  Reading(Context context, ReadOptions options, bool is_head)
      : Exchange(std::move(context)), options_(std::move(options)), is_head_(is_head) {}

  void start() override {
    if (!allow(Verb::replay, name_)) return;
    find_stream(name_, [this](const Place& place) {
      place_ = place;
      is_head_ ? describe() : read_next();
    });
  }

 private:
  using Live = ReadOptions::Live;
  struct Rendered {
    Page page;
    std::string held_back;  ///< Before the page, and after it once it is rendered.
    std::size_t messages = 0;
    std::string text = {};
  };

  /// After the head of an event stream has gone out, an error can only end the connection. The client then asks again.
  void answer(AdminResponse response) override { outlet_ ? outlet_->end(true) : Exchange::answer(std::move(response)); }

  void describe() {
    read(place_, {}, [this](const StreamRead& reply) {
      if (reply.status != Status::ok) return fail(reply.status);
      const Config& config = reply.info.config;
      AdminResponse response;
      response.fields =
          fmt::format("Content-Type: {}\r\n{}", config.content_type, position_fields(reply.info.tail, reply.info));
      if (config.ttl_s) response.fields += fmt::format("Stream-TTL: {}\r\n", *config.ttl_s);
      if (config.expires_ms)
        response.fields += fmt::format("Stream-Expires-At: {}\r\n", format_expiry(*config.expires_ms));
      answer(std::move(response));
    });
  }

  void read_next() {
    const bool waits = options_.live == Live::long_poll || outlet_;
    // While memory is short, messages are read one by one.
    ReadStream request{.from = options_.from,
                       .max_bytes = services_.budget.exceeded() ? 1 : kStreamPageBytes,
                       .wait_ms = waits ? services_.settings.streams.long_poll_timeout_ms : 0,
                       .extends_ttl = true,
                       .skips_lost = options_.is_from_start};
    read_page(place_, std::move(request), [this](Page& page) {
      if (page.status != Status::ok) return fail(page.status);
      // The rights may have changed during the wait, or the stream may have been replaced.
      if (!allow(Verb::replay, name_)) return;
      if (outlet_ && page.info.id != stream_id_) return fail(Status::not_found);
      render(std::make_shared<Rendered>(Rendered{std::move(page), options_.held_back}));
    });
  }

  void render(const std::shared_ptr<Rendered>& it) {
    const auto work = [it, as_event = options_.live == Live::events] {
      const Format format = format_of(it->page.info.config.content_type);
      const std::vector<std::string_view> values = values_of(it->page.batches);
      it->messages = values.size();
      std::string body = join_messages(values, format);
      if (format == Format::text) body.insert(0, it->held_back);
      const bool is_at_end = it->page.info.is_closed && it->page.next >= it->page.info.tail;
      it->held_back = as_event && format == Format::text && !is_at_end ? hold_back(body) : "";
      if (!as_event)
        it->text = std::move(body);
      else if (format == Format::json ? !values.empty() : !body.empty())
        add_data_event(it->text, body, format, {it->page.next, it->held_back});
      it->page.batches.clear();
    };
    work_on(it->page.bytes, work, [this, it] {
      services_.metrics.stream_delivered += it->messages;
      pay(Direction::consume, it->text.size(), [this, it] {
        memory_.set(0);
        options_.live == Live::events ? send_events(*it) : send_body(*it);
      });
    });
  }

  std::int64_t make_cursor() const { return next_cursor(options_.cursor, wall_ms(), services_.loop.random()); }

  void send_body(Rendered& it) {
    const Page& page = it.page;
    const bool is_at_tail = page.next >= page.info.tail, is_at_end = is_at_tail && page.info.is_closed;
    AdminResponse response;
    response.fields = position_fields(page.next, page.info);
    if (is_at_tail) response.fields += "Stream-Up-To-Date: true\r\n";
    if (options_.live == Live::long_poll && !is_at_end)
      response.fields += fmt::format("Stream-Cursor: {}\r\n", make_cursor());
    if (options_.live == Live::long_poll && it.messages == 0 && options_.held_back.empty()) response.status = 204;
    if (options_.from && response.status == 200) {
      response.cache_control = "private, no-cache";
      response.tag = fmt::format("\"{}.{}:{}:{}{}\"", place_.placement().id.value, page.info.id,
                                 ClientOffset{options_.from, options_.held_back}.text(), page.next.text(),
                                 is_at_end    ? ":c"
                                 : is_at_tail ? ""
                                              : ":m");
      if (options_.if_none_match.find(response.tag) != std::string::npos) response.status = 304;
    }
    if (response.status == 200) {
      response.fields += fmt::format("Content-Type: {}\r\n", page.info.config.content_type);
      response.text = std::move(it.text);
    }
    answer(std::move(response));
  }

  void open_events(const Info& info) {
    stream_id_ = info.id;
    cursor_ = make_cursor();
    AdminResponse response;
    response.text_type = "text/event-stream";
    response.cache_control = "no-cache";
    if (format_of(info.config.content_type) == Format::binary) response.fields = "Stream-SSE-Data-Encoding: base64\r\n";
    const auto outlet = response.outlet = std::make_shared<AdminOutlet>();
    outlet->closed = [] {};
    outlet->drained = while_alive([this] {
      if (std::exchange(awaits_room_, false)) read_next();
    });
    answer(std::move(response));
    if (outlet->write) outlet_ = outlet;
  }

  void send_events(Rendered& it) {
    const Page& page = it.page;
    const bool is_first = !outlet_, is_at_end = page.info.is_closed && page.next >= page.info.tail;
    if (is_first) open_events(page.info);
    if (!outlet_) return;
    cursor_ = std::max(cursor_, next_cursor(std::nullopt, wall_ms(), 0));
    if (is_first || is_at_end || page.next != options_.from)
      add_control_event(it.text, {page.next, it.held_back}, page.info, cursor_);
    else
      it.text = ":\n\n";  // Proxies end a connection that is silent.
    outlet_->write(Bytes::copy(it.text));
    if (is_at_end) return outlet_->end(true);
    options_.from = page.next;
    options_.held_back = it.held_back;
    options_.is_from_start = false;
    awaits_room_ = outlet_->is_full;
    if (!awaits_room_) read_next();
  }

  ReadOptions options_;
  const bool is_head_;
  Place place_;
  std::shared_ptr<AdminOutlet> outlet_;
  std::int64_t stream_id_ = 0, cursor_ = 0;
  bool awaits_room_ = false;
};

}  // namespace

std::shared_ptr<Exchange> make_reading(Exchange::Context context, ReadOptions options, bool is_head) {
  return std::make_shared<Reading>(std::move(context), std::move(options), is_head);
}

}  // namespace braid::streams
