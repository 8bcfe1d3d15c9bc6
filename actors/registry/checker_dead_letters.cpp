// Braid, Apache-2.0.
//
// Dead letters go to NAME-dlq. That is no setting, or who may alter one topic could write to any other.
#include "actors/registry/checker.hpp"
#include "model/batch_builder.hpp"
#include "runtime/log.hpp"

namespace braid {

void SchemaChecker::write_dead_letter(const Topic& of, Letter letter, Written then) {
  letter.headers.push_back({"schema-error", letter.reason});
  if (!letter.user.empty()) letter.headers.push_back({"schema-error-user", letter.user});
  BatchBuilder builder;
  builder.add(loop().wall_clock(), letter.key, letter.value, letter.headers);
  const Bytes batch = builder.finish();
  moving_memory_->set(moving_memory_->bytes() + batch.pinned());
  const std::string to = of.name + "-dlq";
  const Written written = [this, to, bytes = batch.pinned(), then = std::move(then)](Errc error,
                                                                                     const std::string& why) {
    moving_memory_->set(moving_memory_->bytes() - bytes);
    if (error == Errc::none) return ++services_.metrics.schema_dead_letters, then(error, {});
    BRAID_LOG_LIMITED(warning, "schemas", {{"topic", to}}, "a dead letter cannot be written: {}", why);
    then(error, "the message fails its schema, and its dead letter cannot be written: " + why);
  };
  soon([this, to, batch, written, publisher = letter.publisher, most = of.settings.max_message_bytes] {
    if (services_.directory.find(to) && !creating_.contains(to))
      return append_dead_letter(to, batch, publisher, written);
    create_dead_letter_topic(to, most, [=, this](Errc error, const std::string& why) {
      error == Errc::none ? append_dead_letter(to, batch, publisher, written) : written(error, why);
    });
  });
}

void SchemaChecker::append_dead_letter(const std::string& to, Bytes batch, std::uint64_t publisher,
                                       const Written& then) {
  const TopicRef topic = services_.directory.find(to);
  if (!topic) return then(Errc::overloaded, "its topic has just been deleted");
  if (topic->settings.schemas.any() || topic->settings.compacts())
    return then(Errc::invalid_setting, "its topic is compacted, or has schema validation itself");
  if (services_.disk_space->low()) return then(Errc::storage_failed, "the broker is low on disk space");
  AppendBatch request;
  request.batch = std::move(batch);
  request.trusted = true;
  request.publisher = publisher;
  services_.partitions.request(
      this, topic->partitions.front().id, std::move(request),
      [then](const Appended& appended) { then(appended.error, std::string(to_string(appended.error))); });
}

void SchemaChecker::create_dead_letter_topic(const std::string& to, std::int32_t of_message_bytes, Written then) {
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
      this, services_.catalog, std::move(create),
      [tell_all](const TopicsApplied& applied) {
        if (applied.error != Errc::none) return tell_all(applied.error, applied.reason);
        // Another loop may have been quicker.
        const Errc error = applied.topics.at(0).error;
        tell_all(error == Errc::topic_exists ? Errc::none : error, applied.topics[0].reason);
      },
      [tell_all](const caf::error&) { tell_all(Errc::shutting_down, "the broker is stopping"); });
}

}  // namespace braid
