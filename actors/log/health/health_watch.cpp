// Braid, Apache-2.0.
#include "actors/log/health/health_watch.hpp"

#include "actors/log/health/accepted_damage.hpp"
#include "actors/log/health/node_health.hpp"
#include "actors/log/services.hpp"
#include "cluster/shards/lane.hpp"
#include "model/internal_topics.hpp"
#include "persistence/queue/types.hpp"
#include "runtime/log.hpp"
#include "runtime/pinned.hpp"
#include "runtime/rounds.hpp"

namespace braid {

namespace {

constexpr std::int64_t kLookMs = 1000;

/// What the records of a topic mean to clients, when some are lost.
std::string_view loss_of(std::string_view topic) {
  if (topic == kOffsetsTopic) return "committed offsets of consumer groups may be older than they were, or missing";
  if (topic == kTransactionsTopic)
    return "transactions may hang, or end differently from what their producers were told";
  if (topic == kSchemasTopic) return "schemas may be missing, and the ids of the newest may be reused";
  if (topic == kRetainedTopic) return "retained messages may be older than they were, or missing";
  if (topic == kQueuesTopic) return "acknowledged messages of queues may be redelivered, and queues may be missing";
  if (topic == kTierTopic)
    return "the contents of object stores may be unknown until you run `braid storage check --repair`";
  if (topic == kSessionsTopic)
    return "MQTT sessions may lack subscriptions or be missing, with their queued messages, and QoS 2 messages may be "
           "delivered twice";
  return "these records are lost";
}

std::string place_of(const DamagedRange& range) {
  return fmt::format("partition {}, offsets {} to {}", range.partition.value, range.first.value, range.last.value);
}

/// Nothing for a topic that has been deleted meanwhile.
std::optional<std::string> sentence_of(const LogServices& services, const DamagedRange& range, std::string_view fault) {
  if (is_queue_partition(range.partition))
    return fmt::format("a queue, {} {}: these messages are lost", place_of(range), fault);
  const auto found = services.directory.find_partition(range.partition);
  if (!found) return std::nullopt;
  return fmt::format("topic {}, {} {}: {}", found->topic->name, place_of(range), fault, loss_of(found->topic->name));
}

class HealthWatch : public Pinned<HealthWatchActor::base> {
 public:
  HealthWatch(caf::actor_config& config, Loop& loop, LogServices& services)
      : Pinned(config, loop), services_(services) {}
  const char* name() const override { return "health-watch"; }

 protected:
  behavior_type make_behavior() override {
    look();
    return {[this](const AcceptDamage&) { return accept(); }};
  }

 private:
  void look() {
    std::uint64_t failed_writes = 0;
    for (const Journal* journal : services_.journals) {
      const Journal::Statistics statistics = journal->statistics();
      failed_writes += statistics.failed_writes + statistics.failed_syncs;
      for (const DamagedRange& range : journal->damaged_ranges()) {
        if (services_.lane && services_.is_replicated() && !services_.lane->patcher.is_beyond_patching(range)) continue;
        if (const auto shard = services_.find_shard(range.partition)) report_damage(services_, *shard, range);
      }
    }
    services_.health->turned(loop().index().value, loop().now_ms(), failed_writes,
                             services_.lane ? services_.lane->contradicted_by() : std::nullopt);
    services_.health->damage.forget([this](ShardId shard, const DamagedRange& range) {
      if (!services_.has(shard)) return false;
      const ShardLog& log = services_.log_of(shard);
      if (!log.knows(range.partition) || log.state(range.partition).log_start > range.last) return true;
      // It is fetched from another replica.
      return services_.is_replicated() &&
             std::ranges::count(log.journal().damaged_ranges(), range.partition, &DamagedRange::partition) == 0;
    });
    next_ = after(until_next_round(loop(), kLookMs), [this] { look(); });
  }

  caf::result<DamageAccepted> accept() {
    const DamageRegister::Accepted accepted = services_.health->damage.accept();
    log::warning("health", "an operator has accepted the loss of {} damaged ranges", accepted.damages);
    auto promise = std::make_shared<Promise<DamageAccepted>>(this);
    auto later = promise->later();
    save_accepted_damage(
        loop().disk(), services_.settings.storage.path + "/" + std::string(kAcceptedDamageFile), accepted.places,
        guard([promise, damages = accepted.damages](const Outcome<IoError>& saved) {
          if (!saved)
            log::warning("health", "the accepted loss cannot be stored, so the alarm returns after a restart: {}",
                         saved.error().what);
          promise->deliver({damages, saved.has_value()});
        }));
    return later;
  }

  LogServices& services_;
  Timer next_;
};

}  // namespace

HealthWatchActor spawn_health_watch(LogServices& services) {
  return spawn_on<HealthWatch>(services.loop, services);
}

void report_damage(LogServices& services, ShardId shard, const DamagedRange& range) {
  auto text = sentence_of(services, range, "cannot be read");
  if (!text) return;
  if (services.is_replicated()) *text += ", unless another replica has them";
  if (services.health->damage.report(
          place_of(range), {.text = *text, .since_ms = services.loop.now_ms(), .shard = shard, .range = range}))
    log::error("damage", "{}", *text);
}

void report_loss(LogServices& services, const DamagedRange& range) {
  const std::string fault = "could not be fetched from any replica";
  // Nobody comes across it again, so also if the topic is not known here yet.
  const std::string text = sentence_of(services, range, fault).value_or(place_of(range) + ' ' + fault);
  if (services.health->damage.report("lost " + place_of(range), {.text = text, .since_ms = services.loop.now_ms()}))
    BRAID_LOG_LIMITED(error, "damage", {}, "{}", text);
}

}  // namespace braid
