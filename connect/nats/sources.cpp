// Braid, Apache-2.0.
//
// From subjects, what comes while we listen. From a stream or a bucket through a pull consumer: a passing one that
// begins behind our position, which is the stream's sequence number, or a durable one that keeps the position over
// there.
#include <algorithm>

#include "connect/nats/connection.hpp"
#include "connect/values/times.hpp"

namespace braid::connect::over_nats {
namespace {

constexpr Option kFromSubject[] = {
    {"subject", Option::Kind::text, nullptr, "The subjects, which may contain * and >."},
    {"group", Option::Kind::text, "", "The queue group to join. Several tasks always share one."}};
constexpr Option kFromStream[] = {
    {"stream", Option::Kind::text, nullptr, "The stream, which must exist."},
    {"subject", Option::Kind::text, "", "Only these subjects of the stream. They may contain * and >."},
    {"start", Option::Kind::choice, "earliest", "Where a new connector starts.", "earliest latest"},
    {"consumer", Option::Kind::text, "",
     "A durable consumer, created if missing, for work queues and for several tasks. Empty: each message is read "
     "once."}};
constexpr Option kFromBucket[] = {{"bucket", Option::Kind::text, nullptr, "The bucket, which must exist."},
                                  {"keys", Option::Kind::text, ">", "Only these keys. They may contain * and >."}};

constexpr std::int64_t kMs = 1'000'000;  // JetStream counts nanoseconds
constexpr std::int64_t kNoSuchConsumer = 10014;

/// The position of a source that has been reading, but keeps no sequence number. Only the first task stores it, so that
/// the number of tasks can still be reduced.
constexpr std::string_view kHasListened = "reading";

class Listener final : public Source {
 public:
  Listener(const Task& task, std::string_view position)
      : task_(task), has_listened_(!position.empty()), connection_(task) {}

  bool can_wait() const override { return false; }

  Fetched fetch(std::size_t most_items, std::size_t most_bytes) override {
    if (!subscription_) {
      const std::string& group = task_.options.text("group");
      subscription_ =
          connection_.subscribe(task_.options.text("subject"),
                                group.empty() && task_.count > 1 ? "braid-" + task_.options.text("name") : group);
      connection_.flush(task_.options.number("timeout"));
      if (has_listened_)
        task_.report_gap(
            "core NATS stores nothing, so messages that were published while the source was disconnected may be "
            "missing");
    }
    peer::Gathered gathered(most_items, most_bytes);
    while (gathered.has_room()) {
      auto message = connection_.next(subscription_, gathered.wait_ms());
      if (!message) break;
      message->item.key = message->item.topic;
      gathered.add(std::move(message->item));
    }
    if (gathered.items.empty()) connection_.watch();
    return {std::move(gathered.items), std::string(task_.index == 0 ? kHasListened : "")};
  }

 private:
  const Task& task_;
  const bool has_listened_;
  Connection connection_;
  Connection::Subscription subscription_ = nullptr;
};

/// What the subject for a message's acknowledgement says of it.
struct Place {
  std::int64_t in_stream, in_consumer, time_ns;
};

Place place_of(const std::string& reply) {
  // $JS.ACK.[domain.account.]stream.consumer.deliveries.in_stream.in_consumer.time.pending
  const auto tokens = peer::list_in(reply, '.');
  if (tokens.size() < 9 || tokens.size() == 10 || !reply.starts_with("$JS.ACK."))
    throw Unavailable("received a message that is not from a stream");
  const std::size_t first = tokens.size() == 9 ? 5 : 7;
  return {std::stoll(tokens[first]), std::stoll(tokens[first + 1]), std::stoll(tokens[first + 2])};
}

std::optional<std::int64_t> time_in(const Json* state, std::string_view name) {
  const auto time = state ? values::parse_date_time(state->text(name)) : std::nullopt;
  return time ? std::optional(time->count(1000)) : std::nullopt;
}

class Puller final : public Source {
 public:
  Puller(const Task& task, Kind kind, std::string_view position)
      : task_(task),
        had_consumer_(position == kHasListened),
        options_(task.options),
        key_prefix_(kind == Kind::bucket ? "$KV." + options_.text("bucket") + '.' : ""),
        stream_(kind == Kind::bucket ? "KV_" + options_.text("bucket") : options_.text("stream")),
        durable_(kind == Kind::bucket ? "" : options_.text("consumer")),
        connection_(task) {
    if (const auto words = peer::list_in(position, ' '); words.size() == 2 && words[0] == stream_) {
      last_ = std::stoll(words[1]);
      if (const std::size_t at = words[1].find('@'); at != std::string::npos)
        last_ms_ = std::stoll(words[1].substr(at + 1));
    }
  }

  Fetched fetch(std::size_t most_items, std::size_t most_bytes) override {
    if (!deliveries_) return start_consumer(), Fetched{{}, position()};
    peer::Gathered gathered(most_items, most_bytes);
    while (gathered.has_room()) {
      if (outstanding_ == 0)
        pull(std::clamp<std::size_t>(most_bytes / (std::exchange(largest_bytes_, 0) + 1), 1, most_items));
      // A request ends with its last message, or with the server's word that its time is over.
      auto message = gathered.items.empty() ? connection_.next_answer(deliveries_) : connection_.next(deliveries_, 2);
      if (!message) break;
      const std::string status = message->status();
      if (status == "408") {
        outstanding_ = 0;
        break;
      }
      if (!status.empty())
        throw Unavailable("the consumer of stream '" + stream_ + "': " + status + ' ' + message->header("Description"));
      --outstanding_;
      take(std::move(*message), gathered);
    }
    if (gathered.items.empty()) return {};
    return {std::move(gathered.items), position()};
  }

  void probe() override { checked(connection_.ask("STREAM.INFO." + stream_), "stream '" + stream_ + "'"); }

  void acknowledge() override {
    for (const std::string& reply : std::exchange(unacknowledged_, {})) connection_.publish({reply, {}, "+ACK"});
  }

 private:
  /// The time is no word of its own: so earlier versions read the number, and pass over it.
  std::string position() const {
    if (!durable_.empty()) return std::string(task_.index == 0 ? kHasListened : "");
    if (!last_) return "";
    return stream_ + ' ' + std::to_string(*last_) + (last_ms_ && last_ > 0 ? '@' + std::to_string(*last_ms_) : "");
  }

  Json::Object consumer_settings() {
    const Json info = connection_.ask("STREAM.INFO." + stream_);
    const Json* const state = checked(info, "stream '" + stream_ + "'").find("state");
    const std::int64_t end = number_in(state, "last_seq");
    // Another stream of the same name is shorter, or has messages before our place that are younger than it.
    const bool is_younger = last_ms_ && last_ >= number_in(state, "first_seq") && time_in(state, "first_ts") > last_ms_;
    if (last_ > end || is_younger) {
      task_.report_gap("the stream '" + stream_ + "' was created again, so its last messages may be missing");
      last_ = 0;
    } else if (const std::int64_t first = number_in(state, "first_seq");
               last_ > 0 && key_prefix_.empty() && first > *last_ + 1) {
      report_deleted(first);
      last_ = first - 1;
      last_ms_.reset();
    }
    if (!last_ && key_prefix_.empty()) {
      last_ = options_.text("start") == "latest" ? end : 0;
      if (number_in(state, "messages") > 0) last_ms_ = time_in(state, "last_ts");
    }
    Json::Object settings{{"deliver_policy", !last_        ? "last_per_subject"
                                             : *last_ == 0 ? "all"
                                                           : "by_start_sequence"},
                          {"ack_policy", durable_.empty() ? "all" : "explicit"},
                          {"max_ack_pending", -1}};
    if (last_ > 0) settings.emplace_back("opt_start_seq", *last_ + 1);
    const std::string filter = key_prefix_.empty() ? options_.text("subject") : key_prefix_ + options_.text("keys");
    if (!filter.empty()) settings.emplace_back("filter_subject", filter);
    return settings;
  }

  void report_deleted(std::int64_t next) const {
    task_.report_gap("the messages " + std::to_string(*last_ + 1) + " to " + std::to_string(next - 1) + " of stream '" +
                     stream_ + "' were deleted before the source read them");
  }

  void start_consumer() {
    Json answer;
    if (!durable_.empty()) answer = connection_.ask("CONSUMER.INFO." + stream_ + '.' + durable_);
    if (durable_.empty() || number_in(answer.find("error"), "err_code") == kNoSuchConsumer) {
      if (had_consumer_ && !durable_.empty())
        task_.report_gap("the consumer '" + durable_ + "' was deleted, so messages may be missing or repeated");
      Json::Object settings = consumer_settings();
      if (durable_.empty()) {
        settings.emplace_back("inactive_threshold", 2 * options_.number("timeout") * kMs);
        settings.emplace_back("ack_wait", 3'600'000 * kMs);
      } else {
        settings.emplace_back("durable_name", durable_);
        settings.emplace_back("ack_wait", options_.number("timeout") * kMs);
      }
      answer = connection_.ask(
          durable_.empty() ? "CONSUMER.CREATE." + stream_ : "CONSUMER.DURABLE.CREATE." + stream_ + '.' + durable_,
          Json::Object{{"stream_name", stream_}, {"config", std::move(settings)}});
    }
    consumer_ = checked(answer, "stream '" + stream_ + "'").text("name");
    if (!is_name(consumer_)) throw Unavailable("JetStream did not create a consumer");
    deliveries_ = connection_.subscribe(inbox_);
  }

  void pull(std::size_t count) {
    const Json::Object request{{"batch", static_cast<std::int64_t>(count)}, {"expires", peer::kFetchWaitMs * kMs}};
    connection_.publish({"$JS.API.CONSUMER.MSG.NEXT." + stream_ + '.' + consumer_, {}, to_json(request)}, inbox_);
    outstanding_ = count;
  }

  void take(Message message, peer::Gathered& into) {
    const Place place = place_of(message.reply);
    largest_bytes_ = std::max(largest_bytes_, message.item.value->size());
    if (durable_.empty()) {
      if (place.in_consumer != ++delivered_) throw Unavailable("a message of stream '" + stream_ + "' has not arrived");
      if (last_ >= place.in_stream) return;
      if (last_ > 0 && place.in_stream > *last_ + 1 && key_prefix_.empty() && options_.text("subject").empty())
        report_deleted(place.in_stream);
      last_ = place.in_stream;
      last_ms_ = place.time_ns / kMs;
      unacknowledged_.clear();  // the last stands for all
    }
    unacknowledged_.push_back(message.reply);
    Item& item = message.item;
    if (item.topic.starts_with(key_prefix_)) item.topic.erase(0, key_prefix_.size());
    item.key = item.topic;
    item.time_ms = place.time_ns / kMs;
    item.offset = place.in_stream;
    if (!key_prefix_.empty() && !message.header("KV-Operation").empty()) item.value.reset();
    into.add(std::move(item));
  }

  const Task& task_;
  const bool had_consumer_;
  const Options& options_;
  const std::string key_prefix_, stream_, durable_;
  Connection connection_;
  const std::string inbox_ = Connection::new_inbox();
  Connection::Subscription deliveries_ = nullptr;
  std::string consumer_;
  std::optional<std::int64_t> last_, last_ms_;  ///< our place in the stream, and the time of that message
  std::int64_t delivered_ = 0;
  std::size_t outstanding_ = 0;
  /// Of the last request's messages; it says how many the next may ask for.
  std::size_t largest_bytes_ = 64u << 10;
  std::vector<std::string> unacknowledged_;
};

template <Kind kind>
std::unique_ptr<Source> open_source(const Task& task, std::string_view position) {
  if (kind == Kind::core) return std::make_unique<Listener>(task, position);
  return std::make_unique<Puller>(task, kind, position);
}

template <Kind kind>
peer::Mistake check_source(const Options& options) {
  const char* const filter = kind == Kind::bucket ? "keys" : "subject";
  if (!is_subject(options.text(filter), true) && !(kind == Kind::stream && options.text(filter).empty()))
    return {{filter, "expected words with dots between them, such as orders.*"}};
  const char* const whole = kind == Kind::bucket ? "bucket" : "stream";
  if (kind != Kind::core && !is_name(options.text(whole))) return {{whole, "expected a name without dots or blanks"}};
  const char* const sharer = kind == Kind::core ? "group" : "consumer";
  const bool is_shared = kind != Kind::bucket && !options.text(sharer).empty();
  if (is_shared && !is_name(options.text(sharer))) return {{sharer, "expected a name without dots or blanks"}};
  if (kind != Kind::core && !is_shared && options.number("tasks") > 1)
    return {{"tasks", "only a durable consumer can be shared"}};
  return peer::check_reach(options);
}

}  // namespace

const Driver* source(Kind kind) {
  static const auto from_subject = options_with(kFromSubject), from_stream = options_with(kFromStream),
                    from_bucket = options_with(kFromBucket);
  static const Driver drivers[] = {
      with_library_check({"NATS", "Subscribes to NATS subjects. Messages sent while it is disconnected are lost.",
                          from_subject, nullptr, open_source<Kind::core>, check_source<Kind::core>}),
      with_library_check({"NATS", "Reads a JetStream stream.", from_stream, nullptr, open_source<Kind::stream>,
                          check_source<Kind::stream>}),
      with_library_check({"NATS", "Reads the values of a bucket, then its changes.", from_bucket, nullptr,
                          open_source<Kind::bucket>, check_source<Kind::bucket>})};
  return &drivers[static_cast<int>(kind)];
}

}  // namespace braid::connect::over_nats
