// Braid, Apache-2.0.
#include "actors/sessions/replay.hpp"

#include <fmt/format.h>

#include <deque>

#include "actors/core/inflation.hpp"
#include "actors/log/partition/follower.hpp"
#include "actors/routing/mapping.hpp"
#include "codecs/mqtt/properties.hpp"
#include "codecs/mqtt/topic.hpp"
#include "config/units.hpp"
#include "model/portion.hpp"
#include "model/tenant.hpp"
#include "runtime/pinned.hpp"

namespace braid::mqtt {
namespace {

constexpr std::uint32_t kReplayReadBytes = 64 << 10;
constexpr std::size_t kReplayRecordsOfStep = 500;
constexpr std::int64_t kReplayTickMs = 1000, kReplayStartMs = 30'000;

class ReplayReader final : public Pinned<WakeTarget::base> {
 public:
  ReplayReader(caf::actor_config& config, Loop& loop, LogServices& services, TopicRef topic, Grant grant,
               std::string tenant, std::string filter, std::int64_t start, Replay::Callbacks callbacks)
      : Pinned(config, loop),
        services_(services),
        topic_(std::move(topic)),
        grant_(std::move(grant)),
        tenant_(std::move(tenant)),
        filter_(std::move(filter)),
        start_(start),
        start_until_ms_(loop.now_ms() + kReplayStartMs),
        callbacks_(std::move(callbacks)),
        logs_(topic_->partitions.size()),
        memory_(services.budget, true) {
    ++services_.metrics.mqtt_replays;
  }

  const char* name() const override { return "mqtt-replay"; }

  void set_grant(Grant grant) { grant_ = std::move(grant); }
  void request_more() {
    is_wanted_ = true;
    go_on_soon();
  }

 protected:
  behavior_type make_behavior() override {
    tick();
    return {[this](const Wake& wake) { make_due(wake.token); }};
  }

  void on_exit() override {
    --services_.metrics.mqtt_replays;
    for (const PartitionPlacement& each : topic_->partitions) services_.partitions.tell(this, each.id, Unpark{id()});
    memory_.set(0);
    Pinned::on_exit();
  }

 private:
  struct Log {
    std::optional<Offset> next;
    bool is_due = false;
    bool needs_retry = true;  ///< The next tick finds its start, or reads it again.
  };

  void fail(std::string_view reason) {
    callbacks_.on_failed(reason);
    quit();
  }

  void tick() {
    const TopicRef present = services_.directory.find(topic_->name);
    if (!present || present->id != topic_->id) return fail("the topic was deleted");
    if (!has_started_ && loop().now_ms() > start_until_ms_) return fail("a partition of the topic has no leader");
    topic_ = present;
    // All that a new partition has came after the start.
    logs_.resize(topic_->partitions.size(), {Offset(0)});
    for (std::size_t index = 0; index < logs_.size(); ++index)
      if (std::exchange(logs_[index].needs_retry, false)) logs_[index].next ? make_due(index) : find_start(index);
    timer_ = after(kReplayTickMs, [this] { tick(); });
  }

  /// The end is found first, so that it is right also if no record has the time yet.
  void find_start(std::size_t index) {
    const PartitionId partition = topic_->partitions[index].id;
    const FindOffset first{start_ == kEarliestTimestamp ? kEarliestTimestamp : kLatestTimestamp};
    services_.partitions.request(this, partition, first, [=, this](const OffsetFound& edge) {
      const Offset end = std::min(edge.offset, edge.last_stable);
      if (edge.error != Errc::none || start_ < 0) return note_start(index, edge.error, end);
      services_.partitions.request(this, partition, FindOffset{start_}, [=, this](const OffsetFound& found) {
        note_start(index, found.error, found.offset.value < 0 ? end : found.offset);
      });
    });
  }

  void note_start(std::size_t index, Errc error, Offset offset) {
    logs_[index].needs_retry = error != Errc::none;
    if (error != Errc::none) return;
    logs_[index].next = offset;
    make_due(index);
    if (!std::ranges::all_of(logs_, [](const Log& each) { return each.next.has_value(); })) return;
    has_started_ = true;
    callbacks_.on_started();
  }

  void make_due(std::size_t index) {
    if (index >= logs_.size() || std::exchange(logs_[index].is_due, true)) return;
    due_.push_back(index);
    go_on_soon();
  }

  void go_on_soon() {
    if (!is_wanted_ || std::exchange(is_busy_, true)) return;
    loop().post(guard([this] { walker_ || next_batch_ < read_.batches.size() ? take_records() : read_due(); }));
  }

  void read_due() {
    is_busy_ = !due_.empty();
    if (due_.empty()) return;
    const std::size_t index = due_.front();
    due_.pop_front();
    logs_[index].is_due = false;
    const Offset from = logs_[index].next.value_or(Offset(0));
    follow_partition(*this, services_, topic_->partitions[index].id,
                     {.from = from, .max_bytes = kReplayReadBytes, .park = WakeTarget(this), .token = index}, {grant_},
                     [this, index, from](PlainRead read) {
                       is_busy_ = false;
                       const bool has_moved = read.next != from;
                       logs_[index].next = read.next;
                       logs_[index].needs_retry = read.error != Errc::none && !has_moved;
                       memory_.set(read.bytes);
                       read_ = std::move(read);
                       next_batch_ = 0;
                       if (has_moved) make_due(index);
                       go_on_soon();
                     });
  }

  void take_records() {
    Replay::Messages messages;
    RecordView record;
    for (std::size_t left = portion(kReplayRecordsOfStep); left > 0; --left) {
      if (walker_ && walker_->next(record)) {
        if (auto message = to_message(*walker_, record)) messages.push_back(std::move(message));
      } else if (next_batch_ < read_.batches.size()) {
        walker_ = read_.batches[next_batch_++].walk();
      } else {
        walker_.reset();
        read_ = {};
        memory_.set(0);
        break;
      }
    }
    is_busy_ = false;
    if (messages.empty()) return go_on_soon();
    is_wanted_ = false;
    callbacks_.on_messages(std::move(messages));
  }

  /// Returns null if the filter does not match. The time lets a client subscribe again from where it was.
  std::shared_ptr<const Publication> to_message(const BatchWalker& walker, const RecordView& record) const {
    const std::string whole = services_.routes.name_of(record.key, topic_->name);
    const auto said = mqtt_name_within(tenant_, whole);
    if (!said || !matches(filter_, *said)) return nullptr;
    auto message =
        std::make_shared<Publication>(*to_publication(Bytes::copy(whole), walker, record, 1, 0, 0, topic_.get()));
    PropertyWriter properties;
    properties.encoded(message->properties.view());
    properties.user("ts", fmt::format("{}000", record.timestamp.value));
    message->properties = properties.finish();
    return message;
  }

  LogServices& services_;
  TopicRef topic_;
  Grant grant_;
  const std::string tenant_, filter_;
  const std::int64_t start_, start_until_ms_;
  const Replay::Callbacks callbacks_;
  std::vector<Log> logs_;  ///< By partition.
  std::deque<std::size_t> due_;
  BudgetShare memory_;
  Timer timer_;

  PlainRead read_;  ///< Its records are being taken.
  std::size_t next_batch_ = 0;
  std::optional<BatchWalker> walker_;
  bool has_started_ = false, is_wanted_ = false, is_busy_ = false;
};

}  // namespace

std::optional<ReplayName> split_replay(std::string_view filter) {
  constexpr std::string_view kReplayPrefix = "$stream/";
  if (!filter.starts_with(kReplayPrefix)) return std::nullopt;
  filter.remove_prefix(kReplayPrefix.size());
  const std::string_view topic = first_level(filter);
  return ReplayName{topic, filter.size() > topic.size() + 1 ? filter.substr(topic.size() + 1) : "#"};
}

std::optional<std::int64_t> parse_replay_start(std::string_view text) {
  if (text == "earliest") return kEarliestTimestamp;
  if (text == "latest") return kLatestTimestamp;
  const auto number = parse_integer(text);
  // EMQX counts microseconds. A number that would be before 1973 is taken for milliseconds, or else for seconds.
  constexpr std::int64_t kLeastMilliseconds = 100'000'000'000;
  const auto time_ms = !number                                ? parse_rfc3339_ms(text)
                       : *number >= 1000 * kLeastMilliseconds ? *number / 1000
                       : *number >= kLeastMilliseconds        ? *number
                                                              : std::max<std::int64_t>(*number, -1) * 1000;
  return time_ms && *time_ms >= 0 ? time_ms : std::nullopt;
}

Replay::Replay(LogServices& services, const TopicRef& topic, Grant grant, std::string tenant, std::string filter,
               std::int64_t start, Callbacks callbacks) {
  const auto handle = spawn_on<ReplayReader>(services.loop, services, topic, std::move(grant), std::move(tenant),
                                             std::move(filter), start, std::move(callbacks));
  auto* const reader = static_cast<ReplayReader*>(caf::actor_cast<caf::abstract_actor*>(handle));
  request_more_ = reader->guard([reader] { reader->request_more(); });
  set_grant_ = reader->guard([reader](const Grant& now) { reader->set_grant(now); });
  stop_ = [&loop = services.loop, quit = reader->guard([reader] { reader->quit(); })] { loop.post(quit); };
}

}  // namespace braid::mqtt
