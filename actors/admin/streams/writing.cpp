// Braid, Apache-2.0.
//
// PUT, POST and DELETE of a stream. The steps are: find the partition, look at the source of a fork, split the body
// into messages, have them admitted, pin the source, and write.
#include <fmt/format.h>

#include "actors/access/topic_creation.hpp"
#include "actors/admin/streams/bodies.hpp"
#include "actors/admin/streams/exchange.hpp"
#include "model/murmur2.hpp"

namespace braid::streams {
namespace {

constexpr std::uint32_t kSubOffsetPageBytes = 4 << 20;
/// A quota delays the answer, but a client need not wait for that. Beyond this debt it is refused.
constexpr std::int64_t kAllowedQuotaDebtUs = 100'000;

class Writing final : public Exchange {
 public:
  Writing(Context context, Action action, WriteOptions options, std::string body, std::string url)
      : Exchange(std::move(context)),
        fork_(std::move(options.fork)),
        url_(std::move(url)),
        contents_(std::make_shared<Contents>(Contents{std::move(body)})),
        request_{.action = action,
                 .config = std::move(options.config),
                 .closes = options.closes,
                 .producer = std::move(options.producer),
                 .sequence = std::move(options.sequence)} {}

  void start() override {
    if (!allow(Verb::write, name_) || (request_.action != Action::remove && !has_room())) return;
    if (request_.action != Action::create || fork_) return find_place();
    find_topic(name_.topic, [this](const TopicRef& topic) {
      if (topic || !services_.settings.streams.auto_create_topics) return find_place();
      create_topic(session_, access_, name_.topic, services_.settings.kafka_protocol.default_partitions, false,
                   while_alive([this](const std::string& error) {
                     error.empty() ? find_place() : fail(404, "not_found", error);
                   }));
    });
  }

 private:
  /// Another thread may work on it.
  struct Contents {
    std::string body;
    std::vector<std::string> inherited = {};  ///< The messages that a fork copies because of its sub-offset.
    Result<Bytes, std::string> batch = Bytes();
  };

  bool has_room() {
    if (const auto excess = access_.check_disk()) return fail(429, "over_quota", excess->text()), false;
    if (const ClientQuotasRef& all = services_.directory.quotas(); !all->empty() && !access_.is_unlimited()) {
      SessionQuotas own;
      own.update(*services_.quota_buckets, all, access_.principal().name, std::nullopt, services_.loop.now_us());
      if (own.produce() && own.produce()->wait_us(services_.loop.now_us()) > kAllowedQuotaDebtUs)
        return fail(429, "over_quota", "this user has published more than its quota allows"), false;
    }
    if (!services_.disk_space->low()) return true;
    return fail(503, "overloaded", "the broker is low on disk space"), false;
  }

  void find_place() {
    find_stream(name_, [this](const Place& place) {
      place_ = place;
      if (place.topic->settings.compacts())
        return fail(409, "compacted_topic", "the topic is compacted, so it would keep only a stream's last message");
      if (access_.has_fewer_in_sync(*place.topic, place.placement().shard))
        return fail(503, "not_enough_replicas", "fewer replicas are in sync than min.insync.replicas");
      fork_ ? find_source(*fork_) : make_messages();
    });
  }

  void find_source(const ForkOptions& fork) {
    if (!allow(Verb::replay, fork.source)) return;
    find_stream(fork.source, [this, &fork](const Place& place) {
      source_place_ = place;
      read(place, {}, [this, &fork](const StreamRead& source) {
        source.status == Status::ok ? inherit_from(source.info, fork) : fail_for_source(source.status);
      });
    });
  }

  void fail_for_source(Status status) {
    if (status == Status::deleted) return fail(409, "deleted", "the source of the fork has been deleted");
    status == Status::not_found ? fail(404, "not_found", "the source of the fork does not exist") : fail(status);
  }

  void inherit_from(const Info& source, const ForkOptions& fork) {
    Config& config = request_.config;
    if (!config.content_type.empty() && media_type_of(config.content_type) != media_type_of(source.config.content_type))
      return fail(409, "other_content_type", "a fork must have the content type of its source");
    const Position position = fork.position.value_or(source.tail);
    if (position > source.tail) return fail(Status::past_tail);
    if (source.config.generation() >= kMaxGeneration) return fail(Status::too_many_forks);
    config.content_type = source.config.content_type;
    if (!config.ttl_s && !config.expires_ms) {
      config.ttl_s = source.config.ttl_s;
      config.expires_ms = source.config.expires_ms;
    }
    source_id_ = source.id;
    if (access_.acls().decide_record(Verb::write, fork.source.topic, fork.source.key))
      pin_ = static_cast<std::int64_t>(services_.loop.random() % kMaxFirmPin) + 1;
    config.source = {source_place_.topic->name,
                     source_place_.partition,
                     source_place_.key,
                     position,
                     fork.sub_offset,
                     source.config.generation() + 1,
                     pin_ != 0 ? pin_ : loose_pin(source.id)};
    request_.has_fork_position = fork.position.has_value();
    if (fork.sub_offset == 0) return make_messages();
    read_page(source_place_, {.from = position, .max_bytes = kSubOffsetPageBytes}, [this, &fork](const Page& page) {
      page.status == Status::ok ? copy_prefix(page, static_cast<std::size_t>(fork.sub_offset))
                                : fail_for_source(page.status);
    });
  }

  /// The sub-offset counts the messages of a JSON stream, and the bytes of the next message of any other.
  void copy_prefix(const Page& page, std::size_t count) {
    const std::vector<std::string_view> values = values_of(page.batches);
    const bool is_json = format_of(request_.config.content_type) == Format::json;
    if (values.empty() || count > (is_json ? values.size() : values.front().size()))
      return fail(400, "bad_request", "Stream-Fork-Sub-Offset is beyond the data at that offset");
    for (std::size_t i = 0; i < (is_json ? count : 1); ++i)
      contents_->inherited.emplace_back(is_json ? values[i] : values[i].substr(0, count));
    make_messages();
  }

  static Result<Bytes, std::string> to_batch(const Contents& contents, std::string_view key, Format format,
                                             Timestamp now) {
    auto messages = split_messages(contents.body, format);
    if (!messages) return Unexpected{messages.error()};
    messages->insert(messages->begin(), contents.inherited.begin(), contents.inherited.end());
    BatchBuilder batch;
    for (const std::string_view each : *messages) batch.add(now, key, each);
    return batch.empty() ? Bytes() : batch.finish();
  }

  void make_messages() {
    std::string& type = request_.config.content_type;
    if (request_.action == Action::create && type.empty()) type = kDefaultContentType;
    const auto work = [it = contents_, key = name_.key, format = format_of(type), now = Timestamp(wall_ms())] {
      it->batch = to_batch(*it, key, format, now);
    };
    work_on(contents_->body.size(), work, [this] {
      if (!contents_->batch) return fail(400, "bad_request", contents_->batch.error());
      request_.messages = std::move(*contents_->batch);
      if (request_.action == Action::append && request_.messages.empty() && !contents_->body.empty())
        return fail(400, "bad_request", "an empty array appends nothing");
      memory_.set(request_.messages.size());
      if (request_.messages.empty()) return pin_and_write();
      request_.action == Action::append&& services_.store_hooks ? admit_if_present() : admit_messages();
    });
  }

  /// A client that gets 404 creates the stream with the same messages, and rules would fire for them twice.
  void admit_if_present() {
    read(place_, {}, [this](const StreamRead& found) {
      if (found.status == Status::ok) return admit_messages();
      written_.status = found.status;
      respond();
    });
  }

  /// A message that a hook drops is left out, and the append still counts for its producer.
  void admit_messages() {
    admit(place_, request_.messages, [this](HookedRecords& passed) {
      if (passed.refused != 0) return fail(422, "refused", passed.reason);
      const auto header = read_batch_header(passed.records);
      request_.messages = header && header->record_count > 0 ? std::move(passed.records) : Bytes();
      routed_ = std::move(passed.routed);
      pin_and_write();
    });
  }

  void pin_and_write() {
    if (pin_ == 0) return write_request();
    write(source_place_, {.action = Action::pin, .pin = pin_, .id = source_id_}, [this](const StreamWritten& pinned) {
      pinned.status == Status::ok ? write_request() : fail_for_source(pinned.status);
    });
  }

  void write_request() {
    write(place_, request_, [this](StreamWritten& written) {
      written_ = std::move(written);
      const bool is_stored = written_.status == (request_.action == Action::create ? Status::created : Status::ok);
      if (is_stored && access_.has_lost_second_copy(*place_.topic))
        return fail(503, "unknown_outcome", std::string(kafka::kOneCopyOnly));
      if (is_stored) return store_routed();
      if (pin_ == 0) return respond();
      write(source_place_, {.action = Action::unpin, .pin = pin_}, [this](const StreamWritten&) { respond(); });
    });
  }

  /// These are the messages that a hook has sent to other topics.
  void store_routed() {
    if (routed_.empty()) {
      if (const auto header = read_batch_header(request_.messages))
        services_.metrics.stream_appended += static_cast<std::uint64_t>(header->record_count);
      return pay(Direction::produce, request_.messages.size(), [this] { respond(); });
    }
    HookedRecords::Routed next = std::move(routed_.back());
    routed_.pop_back();
    const auto count = static_cast<std::int32_t>(next.topic->partitions.size());
    const PartitionId partition = next.topic->partition(partition_for_key(name_.key, count))->id;
    AppendBatch append;
    append.batch = std::move(next.records);
    services_.partitions.request<AppendBatch>(
        &session_, partition, std::move(append), while_alive([this](const Appended& appended) {
          if (appended.error == Errc::none) return store_routed();
          fail(503, "unknown_outcome", "a message that an extension has routed was not stored");
        }));
  }

  void respond() {
    const Producer known = written_.producer.value_or(Producer{{}, 0, -1});
    switch (written_.status) {
      case Status::ok:
      case Status::created:
      case Status::duplicate:
        return succeed();
      case Status::deleted:
        if (request_.action != Action::create) return fail(Status::deleted);
        return fail(409, "deleted", "a deleted stream of this name is kept for its forks");
      case Status::other_config:
        return fail(409, "other_config", "the stream exists with another configuration");
      case Status::closed:
        return fail(409, "closed", "the stream is closed", position_fields(written_.info.tail, written_.info));
      case Status::other_content_type:
        return fail(409, "other_content_type", "the stream's content type is " + written_.info.config.content_type);
      case Status::sequence_not_greater:
        return fail(409, "sequence_not_greater", "Stream-Seq must be greater than the last one");
      case Status::stale_epoch:
        return fail(403, "stale_epoch", "a producer with a newer epoch has written",
                    fmt::format("Producer-Epoch: {}\r\n", known.epoch));
      case Status::epoch_not_at_zero:
        return fail(400, "bad_request", "a new epoch must begin with Producer-Seq 0");
      case Status::sequence_gap:
        return fail(409, "sequence_gap", "an earlier append of this producer is missing",
                    fmt::format("Producer-Expected-Seq: {}\r\nProducer-Received-Seq: {}\r\n", known.sequence + 1,
                                request_.producer.value_or(known).sequence));
      case Status::storage_failed:
        return fail(503, "not_stored", written_.reason);
      default:
        return fail(written_.status);
    }
  }

  void succeed() {
    AdminResponse response;
    response.status = 204;
    if (request_.action != Action::remove) response.fields = position_fields(written_.info.tail, written_.info);
    if (request_.action == Action::create) {
      response.status = written_.status == Status::created ? 201 : 200;
      response.fields += fmt::format("Content-Type: {}\r\n", written_.info.config.content_type);
      if (written_.status == Status::created) response.location = url_;
    }
    if (const auto& producer = written_.producer) {
      response.fields += fmt::format("Producer-Epoch: {}\r\nProducer-Seq: {}\r\n", producer->epoch, producer->sequence);
      if (written_.status == Status::ok && !contents_->body.empty()) response.status = 200;
    }
    answer(std::move(response));
  }

  const std::optional<ForkOptions> fork_;
  const std::string url_;
  const std::shared_ptr<Contents> contents_;
  WriteStream request_;
  Place place_, source_place_;
  std::int64_t source_id_ = 0, pin_ = 0;
  std::vector<HookedRecords::Routed> routed_;
  StreamWritten written_;
};

}  // namespace

std::shared_ptr<Exchange> make_writing(Exchange::Context context, Action action, WriteOptions options, std::string body,
                                       std::string url) {
  return std::make_shared<Writing>(std::move(context), action, std::move(options), std::move(body), std::move(url));
}

}  // namespace braid::streams
