// Braid, Apache-2.0.
#include "actors/registry/dead_letters.hpp"

#include "actors/log/health/node_health.hpp"
#include "model/batch_builder.hpp"
#include "model/reserved_topics.hpp"
#include "model/usage/ledger.hpp"
#include "runtime/log.hpp"
#include "runtime/pinned.hpp"

namespace braid {
namespace {

/// The topic `_dead_letters` takes records from topics with any limit.
constexpr std::int32_t kMaxRefusedBytes = 64 << 20;

/// After any other error the dead letter will not be stored at a second try either.
bool is_passing(Errc error) {
  return error == Errc::overloaded || error == Errc::not_leader || error == Errc::unknown_outcome ||
         error == Errc::unknown_partition || error == Errc::shutting_down || error == Errc::storage_failed;
}

}  // namespace

void DeadLetterWriter::keep_mismatch(const Topic& of, Record record, Written then) {
  record.headers.push_back({"schema-error", record.reason});
  if (!record.user.empty()) record.headers.push_back({"schema-error-user", record.user});
  write(of.name + std::string(kDeadLetterSuffix), record, of.settings.max_message_bytes,
        [this, then = std::move(then)](Errc error, const std::string& why) {
          if (error != Errc::none)
            return then(error, "the message fails its schema, and its dead letter cannot be written: " + why);
          ++services_.metrics.schema_dead_letters;
          then(error, {});
        });
}

void DeadLetterWriter::keep_refused(const HookedMessage& message, const ext::Done& done) {
  const HookedMessage::Parts& came = message.parts();
  const auto unless_null = [](std::string_view text) { return text.data() ? std::optional(text) : std::nullopt; };
  Record record{unless_null(came.key), unless_null(came.value), {}, message.reason(), message.client().user()};
  std::vector<ext::Header> headers;
  decode_headers(came.headers, headers);
  for (const ext::Header& each : headers)
    if (!each.name.starts_with("dead-letter-")) record.headers.push_back({each.name, each.value});
  const std::string_view tenant = message.client().tenant();
  const std::string whole = whole_mqtt_name(tenant, came.topic);
  const std::string_view source = came.named == HookedMessage::Named::by_topic
                                      ? came.topic
                                      : name_within(tenant, services_.routes.home_of(whole)).value_or("");
  record.headers.push_back({kDeadLetterSource, source});
  record.headers.push_back({"dead-letter-reason", record.reason});
  if (!record.user.empty()) record.headers.push_back({"dead-letter-user", record.user});
  const std::string to = whole_name(tenant, kDeadLetterTopic);
  write(to, record, kMaxRefusedBytes, [this, to, done](Errc error, const std::string& why) {
    if (is_passing(error)) return done({ext::Status::Code::unavailable, "its dead letter cannot be written: " + why});
    ++(error == Errc::none ? services_.metrics.dead_letters : services_.metrics.dead_letters_lost);
    services_.health->report_for_a_while(
        "dead letters", to + why,
        "records were refused, and their senders could not be told: " +
            (error == Errc::none ? "read the topic " + to : "the topic " + to + " does not take them: " + why),
        actor_.loop().now_ms());
    done({});
  });
}

void DeadLetterWriter::write(const std::string& to, const Record& record, std::int32_t max_message_bytes,
                             Written then) {
  BatchBuilder builder;
  builder.add(actor_.loop().wall_clock(), record.key, record.value, record.headers);
  const Bytes batch = builder.finish();
  memory_.set(memory_.bytes() + batch.pinned());
  const Written written = [this, to, bytes = batch.pinned(), then = std::move(then)](Errc error,
                                                                                     const std::string& why) {
    memory_.set(memory_.bytes() - bytes);
    if (error != Errc::none)
      BRAID_LOG_LIMITED(warning, "topics", {{"topic", to}}, "a dead letter cannot be written: {}", why);
    then(error, why);
  };
  soon_([this, to, batch, written, publisher = record.publisher, max_message_bytes] {
    if (services_.directory.find(to) && !creating_.contains(to)) return append(to, batch, publisher, written);
    create_topic(to, max_message_bytes, [=, this](Errc error, const std::string& why) {
      error == Errc::none ? append(to, batch, publisher, written) : written(error, why);
    });
  });
}

void DeadLetterWriter::append(const std::string& to, Bytes batch, std::uint64_t publisher, const Written& then) {
  const TopicRef topic = services_.directory.find(to);
  if (!topic) return then(Errc::overloaded, "its topic has just been deleted");
  if (topic->settings.schemas.any() || topic->settings.compacts())
    return then(Errc::invalid_setting, "its topic is compacted, or has schema validation itself");
  if (services_.disk_space->low()) return then(Errc::storage_failed, "the broker is low on disk space");
  if (const auto excess = usage::check(services_.usage->owner_of({}, to), usage::Resource::disk_bytes))
    return then(Errc::not_allowed, excess->text());
  AppendBatch request;
  request.batch = std::move(batch);
  request.trusted = true;
  request.publisher = publisher;
  services_.partitions.request(
      &actor_, topic->partitions.front().id, std::move(request),
      [then](const Appended& appended) { then(appended.error, std::string(to_string(appended.error))); });
}

void DeadLetterWriter::create_topic(const std::string& to, std::int32_t of_message_bytes, Written then) {
  constexpr std::int32_t kBytesOfReason = 4096;
  auto& waiting = creating_[to];
  waiting.push_back(std::move(then));
  if (waiting.size() > 1) return;
  CreateTopics create;
  NewTopic& topic = create.topics.emplace_back();
  topic.name = to;
  topic.config = {
      {"durability", "sync"},
      {"max.message.bytes", std::to_string(std::min(of_message_bytes, INT32_MAX - kBytesOfReason) + kBytesOfReason)}};
  const auto tell_all = [this, to](Errc error, const std::string& why) {
    const auto all = creating_.extract(to);
    for (const Written& each : all.mapped()) each(services_.directory.find(to) ? Errc::none : error, why);
  };
  ask(
      actor_.caf_actor(), services_.catalog, std::move(create),
      [tell_all](const TopicsApplied& applied) {
        if (applied.error != Errc::none) return tell_all(applied.error, applied.reason);
        // Another loop may have been quicker.
        const Errc error = applied.topics.at(0).error;
        tell_all(error == Errc::topic_exists ? Errc::none : error, applied.topics[0].reason);
      },
      [tell_all](const caf::error&) { tell_all(Errc::shutting_down, "the broker is stopping"); });
}

}  // namespace braid
