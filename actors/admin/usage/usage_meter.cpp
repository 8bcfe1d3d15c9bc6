// Braid, Apache-2.0.
#include "actors/admin/usage/usage_meter.hpp"

#include <map>

#include "actors/admin/queues/queue_rows.hpp"
#include "actors/log/pools.hpp"
#include "actors/metrics/gather.hpp"
#include "actors/queues/delays.hpp"
#include "model/usage/ledger.hpp"
#include "persistence/catalog/room.hpp"
#include "runtime/rounds.hpp"

namespace braid {
namespace {

using usage::OwnerRef;

constexpr std::int64_t kTickMs = 1000, kTicksOfPoolCheck = 5;
/// Between two measurements it rests this many times as long as the first one took.
constexpr std::int64_t kRestFactor = 10;

class UsageMeter final : public AdminAgent {
 public:
  UsageMeter(caf::actor_config& config, Loop& loop, const std::vector<Services*>& all, std::uint64_t max_connections,
             bool has_journals)
      : AdminAgent(config, loop, all, *all.front()),
        loops_(all.begin(), all.end()),
        ledger_(*services.usage),
        has_journals_(has_journals) {
    ledger_.set_pool(usage::Resource::connections, static_cast<std::int64_t>(max_connections));
    follow_settings();
  }
  const char* name() const override { return "usage-meter"; }

 protected:
  behavior_type make_behavior() override {
    tick();
    return AdminAgent::make_behavior();
  }

 private:
  /// The logs to measure, and whose each one is.
  struct Census {
    std::vector<LogFigures> logs;
    std::vector<std::size_t> owner_of_log;
    std::vector<OwnerRef> owners;
    std::map<std::pair<const void*, const void*>, std::size_t> owner_numbers;

    /// For the logs that were added since the last call.
    void assign(const OwnerRef& owner) {
      const auto [at, is_new] = owner_numbers.try_emplace({owner->tenant.get(), owner->user.get()}, owners.size());
      if (is_new) owners.push_back(owner);
      owner_of_log.resize(logs.size(), at->second);
    }
  };

  void follow_settings() {
    ledger_.set_share(services.settings.limits.tenant_share_percent);
    update_pool_shares(services);
  }

  void tick() {
    timer_ = after(until_next_round(loop(), kTickMs), [this] { tick(); });
    follow_settings();
    if (++ticks_ % kTicksOfPoolCheck == 0)
      gather_metrics(loops_, loop(), guard([this](const NodeFigures& node) { check_pools(services, node.counted()); }));
    if (!has_journals_ || census_ || loop().now_ms() < next_census_ms_) return;
    if (!ledger_.limits_disk()) return charges_.clear();
    census_ = std::make_unique<Census>();
    began_ms_ = loop().now_ms();
    list_topics();
  }

  void list_topics() {
    in_parts(
        [this, next = std::size_t{0}]() mutable {
          const auto& topics = services.directory.places();
          for (std::size_t steps = 0; steps < kPerStep && next < topics.size(); ++steps) {
            const TopicRef& topic = topics[next++];
            const OwnerRef owner = topic && !topic->internal ? ledger_.owner_of(topic->owner, topic->name) : nullptr;
            if (!owner) continue;
            for (const PartitionPlacement& partition : topic->partitions)
              census_->logs.push_back({partition.shard, partition.id});
            census_->assign(owner);
            steps += topic->partitions.size() / 16;
          }
          return next < topics.size();
        },
        [this] { !services.shard_life.is_here() || services.shard_life.has_loaded() ? list_queues() : measure(); });
  }

  void list_queues() {
    std::vector<VhostRef> vhosts;
    services.amqp.for_each([&](const amqp::VhostView& view) { vhosts.push_back(services.amqp.find(view.name())); });
    in_parts(
        [this, vhosts = std::move(vhosts), next = std::uint32_t{0}]() mutable {
          for (std::size_t left = kPerStep; left > 0 && !vhosts.empty(); --left) {
            const amqp::VhostView& vhost = *vhosts.back();
            if (vhost.deleted() || next >= vhost.queue_numbers()) {
              vhosts.pop_back();
              next = 0;
            } else if (const auto& place = vhost.place(static_cast<amqp::QueueNumber>(next++)); is_for_clients(place)) {
              add_logs_of(place, census_->logs);
              census_->assign(ledger_.owner_in_vhost(vhost.name(), place.charge ? place.charge->owner() : nullptr));
            }
          }
          return !vhosts.empty();
        },
        [this] { has_journals_ ? list_delays() : measure(); });
  }

  void list_delays() {
    const auto of_loop = [this](std::size_t i, const Then& next) {
      ask(
          this, services.queues[i], DescribeQueues{{}, false, true},
          [this, next](const QueuesDescribed& found) {
            for (const QueueDescription& queue : found.queues) add_delay(queue);
            next();
          },
          [next](const caf::error&) { next(); });
    };
    one_by_one(services.queues.size(), of_loop, [this] { measure(); });
  }

  /// AMQP's are in a virtual host, MQTT's in a tenant, and Kafka's are named after their topic.
  void add_delay(const QueueDescription& queue) {
    const DelayQueue delay = *parse_delay_queue_name(queue.name);
    OwnerRef owner = queue.owner == QueueOwner::amqp ? ledger_.owner_in_vhost(delay.space, nullptr)
                                                     : ledger_.owner_of({}, std::string(delay.space) + '.');
    if (!owner) owner = ledger_.owner_of({}, delay.destination);
    if (!owner) return;
    census_->logs.push_back({shard_of(queue.queue), queue_partition(queue.queue, 0)});
    census_->assign(owner);
  }

  void measure() {
    measure_logs(std::move(census_->logs), [this](const std::vector<LogFigures>& logs) {
      std::vector<std::int64_t> bytes(census_->owners.size());
      for (std::size_t i = 0; i < logs.size(); ++i)
        bytes[census_->owner_of_log[i]] += static_cast<std::int64_t>(logs[i].bytes);
      // For a moment too little is counted, which refuses nobody.
      charges_.clear();
      for (std::size_t i = 0; i < bytes.size(); ++i)
        charges_.emplace_back(census_->owners[i], usage::Resource::disk_bytes, bytes[i]);
      // While the disk is low all publishers wait, which is better than being refused.
      const DiskSpace& disk = *services.disk_space;
      ledger_.set_free_disk(disk.limit_bytes() == 0 || disk.low() || disk.free_bytes() <= disk.limit_bytes()
                                ? usage::kUnlimited
                                : static_cast<std::int64_t>(disk.free_bytes() - disk.limit_bytes()));
      next_census_ms_ = loop().now_ms() + kRestFactor * (loop().now_ms() - began_ms_);
      census_.reset();
    });
  }

  const std::vector<LogServices*> loops_;
  usage::Ledger& ledger_;
  const bool has_journals_;
  std::unique_ptr<Census> census_;  ///< Null between two measurements.
  std::vector<usage::Charge> charges_;
  std::int64_t ticks_ = 0, began_ms_ = 0, next_census_ms_ = 0;
  Timer timer_;
};

}  // namespace

AdminActor spawn_usage_meter(const std::vector<Services*>& all, std::uint64_t max_connections, bool has_journals) {
  return spawn_on<UsageMeter>(all.front()->loop, all, max_connections, has_journals);
}

}  // namespace braid
