// Braid, Apache-2.0.
//
// Queue, batch, publish, answer: one batch at a time, so that changes reach the directories in the order in which they
// were applied.
#include "cluster/catalog_service.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <utility>

#include "cluster/catalog_door.hpp"
#include "cluster/catalog_space.hpp"
#include "cluster/topic_usage.hpp"
#include "model/internal_topics.hpp"
#include "model/names.hpp"
#include "persistence/catalog/applier.hpp"
#include "persistence/catalog/store.hpp"
#include "runtime/log.hpp"
#include "runtime/pinned.hpp"
#include "runtime/post_ahead.hpp"
#include "runtime/rounds.hpp"

namespace braid {
namespace {

/// About: a topic, with its place in each directory, and a partition, with its place in a journal.
constexpr std::uint64_t kTopicBytes = 512, kDirectoryBytes = 96, kPartitionBytes = 192;

constexpr char kObjectsWouldStay[] =
    "a topic leaves the object store with remote.log.delete.on.disable=true, which deletes what only the store has; to "
    "keep that and upload no more, set remote.storage.enable=true and remote.log.copy.disable=true";

/// Kafka writes topic ids as base64url; a leading '-' reads like an option on a command line (KIP-516 avoids it too).
TopicId new_topic_id(Loop& loop) {
  TopicId id;
  do {
    for (std::size_t i = 0; i < id.bytes.size(); i += 8) {
      std::uint64_t word = loop.random();
      for (std::size_t j = 0; j < 8; ++j, word >>= 8) id.bytes[i + j] = static_cast<std::uint8_t>(word);
    }
    id.bytes[6] = static_cast<std::uint8_t>((id.bytes[6] & 0x0f) | 0x40);  // version and variant of RFC 4122
    id.bytes[8] = static_cast<std::uint8_t>((id.bytes[8] & 0x3f) | 0x80);
  } while (id.bytes[0] >> 2 == 62);
  return id;
}

/// Such a topic would keep the broker from making its own when it first needs it. The very names are the catalog's to
/// judge.
bool looks_like_own_topic(std::string_view name) {
  const auto is_own = [](std::string_view it) {
    return is_hidden_topic_name(it) || it == kAuditTopic || it == kTransactionsTopic || it == kSchemasTopic;
  };
  const std::string folded = topic_collision_key(name);
  return !is_own(name) && (is_own(folded) || folded.starts_with(topic_collision_key(kExtensionTopics)));
}

void fill(TopicsApplied& reply, ApplyResult result) {
  reply.topics = std::move(result.topics);
}
void fill(ClusterSettingsApplied&, ApplyResult) {}
void fill(ClientQuotasAltered& reply, ApplyResult result) {
  reply.changes = std::move(result.changes);
}
void fill(ResourceConfigsAltered& reply, ApplyResult result) {
  reply.changes = std::move(result.changes);
}
void fill(DefinitionsAltered&, ApplyResult) {}
void fill(ProducerIdsAllocated& reply, ApplyResult result) {
  reply.first = result.first_producer_id;
  reply.count = result.producer_ids;
}

/// Whoever waits for a command's result, whatever the type of the answer.
class Waiter {
 public:
  virtual ~Waiter() = default;
  virtual void answer(ApplyResult result) = 0;
  TopicUsage::Reservation reserved;
  bool awaits_all_nodes = true;
};
template <class Reply>
class WaiterFor : public Waiter {
 public:
  explicit WaiterFor(Promise<Reply> promise) : promise_(std::move(promise)) {}
  void answer(ApplyResult result) override {
    reserved.clear();
    Reply reply;
    reply.error = result.error;
    reply.reason = std::move(result.reason);
    if (reply.error == Errc::none) fill(reply, std::move(result));
    promise_.deliver(std::move(reply));
  }

 private:
  Promise<Reply> promise_;
};
using WaiterRef = std::unique_ptr<Waiter>;

class CatalogService : public Pinned<CatalogActor::base> {
 public:
  CatalogService(caf::actor_config& config, Loop& loop, std::shared_ptr<CatalogBackend> backend,
                 std::vector<DirectoryActor> directories, CatalogServiceOptions options, const Directory* topics)
      : Pinned(config, loop),
        backend_(std::move(backend)),
        directories_(std::move(directories)),
        options_(options),
        topics_(topics),
        space_(options.budget ? options.budget->limit_bytes() : UINT64_MAX) {
    if (options.budget) memory_.emplace(*options.budget, MemoryOf::topics);
    if (options.usage && topics) usage_.emplace(*options.usage, *topics, topic_bytes(), kPartitionBytes);
  }
  const char* name() const override { return "catalog"; }

  behavior_type make_behavior() override {
    resume_ahead(loop(), typeid(*this));
    if (usage_) watch_tenants();
    backend_->open(guard(
        [this](CatalogUpdate update, std::function<void()> seen) { publish(std::move(update), std::move(seen)); }));
    return {
        [this](const CreateTopics& request) { return create(request); },
        [this](const DeleteTopics& request) { return submit<TopicsApplied>(request); },
        [this](const CreatePartitions& request) { return grow(request); },
        [this](const AlterTopicConfig& request) { return alter(request); },
        [this](const SetClusterSettings& request) { return set_settings(request); },
        [this](const AllocateProducerIds& request) { return submit<ProducerIdsAllocated>(request); },
        [this](const AlterClientQuotas& request) { return submit<ClientQuotasAltered>(request); },
        [this](const AlterDefinitions& request) { return submit<DefinitionsAltered>(request); },
        [this](const AlterResourceConfigs& request) { return submit<ResourceConfigsAltered>(request); },
        [this](const DescribeCluster&) { return describe_cluster(); },
        [this](const CloseCatalog&) { return close(); },
    };
  }
  void on_exit() override {
    queue_.clear();
    in_flight_.clear();
    held_.clear();
    publications_.clear();
    closers_.clear();
    Pinned::on_exit();
  }

 private:
  struct Queued {
    Bytes command;
    WaiterRef waiter;
  };
  struct Held {
    WaiterRef waiter;
    ApplyResult result;
  };
  struct Publication {
    std::size_t directories_missing;
    std::function<void()> seen;
  };

  std::uint64_t topic_bytes() const { return kTopicBytes + kDirectoryBytes * directories_.size(); }
  void count_memory() {
    if (memory_)
      memory_->set(static_cast<std::uint64_t>(state_.topics) * topic_bytes() +
                   static_cast<std::uint64_t>(state_.partitions) * kPartitionBytes);
  }
  void watch_tenants() {
    constexpr std::int64_t interval_ms = 1000;
    timer_ = after(until_next_round(loop(), interval_ms), [this] { watch_tenants(); });
    if (publications_.empty()) usage_->recount_for_new_tenants();
  }
  static TopicsApplied no_room() {
    return {Errc::invalid_partitions, "topics have used up their share of limits.memory_budget_bytes", {}};
  }

  caf::result<TopicsApplied> grow(const CreatePartitions& request) {
    if (memory_ && memory_->is_full()) return no_room();
    return submit<TopicsApplied>(request);
  }

  caf::result<TopicsApplied> create(CreateTopics request) {
    const auto& topics = request.topics;
    const bool is_internal =
        std::all_of(topics.begin(), topics.end(), [](const NewTopic& one) { return one.internal; });
    if (memory_ && memory_->is_full() && !is_internal) return no_room();
    for (const NewTopic& topic : topics) {
      if (!topic.internal && looks_like_own_topic(topic.name) && !(topics_ && topics_->find(topic.name)))
        return TopicsApplied{
            Errc::invalid_topic_name,
            topic.name.substr(0, 100) + " collides with a name of the broker: '.' and '_' count as the same",
            {}};
      for (const auto& [key, value] : topic.config)
        if (auto why = refusal_of(key, value); !why.empty()) return TopicsApplied{Errc::invalid_setting, why, {}};
    }
    for (auto& topic : request.topics)
      if (topic.id.is_zero()) topic.id = new_topic_id(loop());
    return submit<TopicsApplied>(request);
  }

  caf::result<TopicsApplied> alter(const AlterTopicConfig& request) {
    for (const TopicConfigChange& topic : request.topics) {
      for (const ConfigEdit& edit : topic.edits)
        if (auto why = refusal_of(edit.key, edit.value); !why.empty())
          return TopicsApplied{Errc::invalid_setting, why, {}};
      if (would_keep_objects(topic)) return TopicsApplied{Errc::invalid_setting, kObjectsWouldStay, {}};
    }
    return submit<TopicsApplied>(request);
  }

  /// A topic that is not tiered may be compacted, and objects are not (KIP-950 has the same rule).
  bool would_keep_objects(const TopicConfigChange& change) const {
    const TopicRef topic = topics_ ? topics_->find(change.name) : nullptr;
    if (!topic || !topic->settings.is_tiered()) return false;
    TopicConfig config = change.replace ? TopicConfig() : topic->config;
    for (const ConfigEdit& edit : change.edits)
      edit.value ? void(config[edit.key] = *edit.value) : void(config.erase(edit.key));
    const auto wanted = parse_topic_config(config, {});
    return wanted && !wanted->is_tiered() && !wanted->remote_delete_on_disable;
  }

  caf::result<ClusterSettingsApplied> set_settings(const SetClusterSettings& request) {
    TopicConfig defaults = settings_.topic_defaults;
    for (const ConfigEdit& edit : request.edits) {
      if (!edit.key.starts_with(kTopicDefaultPrefix)) continue;
      const std::string key = edit.key.substr(kTopicDefaultPrefix.size());
      if (edit.value && edit.value->size() > max_config_value_bytes)
        return ClusterSettingsApplied{Errc::invalid_setting, key.substr(0, 100) + ": the value is too long"};
      // Not left to the catalog: that of an older node takes "00" for a level of gzip, and fails at it for good.
      if (const auto value = normalize_topic_config(key, edit.value.value_or("")); edit.value && !value)
        return ClusterSettingsApplied{Errc::invalid_setting, value.error()};
      edit.value ? void(defaults[key] = *edit.value) : void(defaults.erase(key));
      // No compacted topic could be made any more, nor some of the broker's own.
      if (const auto wanted = parse_topic_config({{key, edit.value.value_or("")}}, {}); wanted && wanted->is_tiered())
        return ClusterSettingsApplied{Errc::invalid_setting, key + ": topics are tiered one by one, not by default"};
      if (is_of_schemas(key))
        return ClusterSettingsApplied{Errc::invalid_setting,
                                      key + ": topics ask for schemas one by one, not by default"};
      if (auto why = refusal_of(key, edit.value); !why.empty())
        return ClusterSettingsApplied{Errc::invalid_setting, why};
    }
    // Each new topic would be refused for it, the broker's own too.
    if (auto why = topic_config_conflict(defaults);
        !why.empty() && topic_config_conflict(settings_.topic_defaults).empty())
      return ClusterSettingsApplied{Errc::invalid_setting, why};
    return submit<ClusterSettingsApplied>(request);
  }

  static bool is_of_schemas(const std::string& key) {
    return (key.starts_with("confluent.") || key.starts_with("schema.")) && topic_name_of(key);
  }

  /// Nothing, or a sentence. Not the catalog's own judgement: what that applies must not depend on a node's settings.
  std::string refusal_of(const std::string& key, const std::optional<std::string>& value) const {
    if (key != "storage" && !key.starts_with("remote.storage.")) return {};
    const auto wanted = parse_topic_config(value ? TopicConfig{{key, *value}} : TopicConfig{}, {});
    if (wanted && wanted->is_tiered() && options_.stores.empty()) return key + ": tier.stores names no object store";
    if (wanted && !wanted->store.empty() && std::ranges::count(options_.stores, wanted->store) == 0)
      return key + ": tier.stores has no store '" + wanted->store + "'";
    return {};
  }

  template <class Reply, class Request>
  caf::result<Reply> submit(const Request& request) {
    CatalogGrowth growth;
    if constexpr (requires { growth_by(request, *topics_); })
      if (topics_) growth = growth_by(request, *topics_);
    TopicUsage::Reservation reserved;
    if constexpr (requires { usage_->reserve(request); })
      if (usage_) {
        auto granted = usage_->reserve(request);
        if (!granted) return TopicsApplied{Errc::over_quota, granted.error().text(), {}};
        reserved = std::move(*granted);
      }
    Promise<Reply> promise(this);
    const auto later = promise.later();
    auto waiter = std::make_unique<WaiterFor<Reply>>(std::move(promise));
    waiter->reserved = std::move(reserved);
    waiter->awaits_all_nodes = !std::is_same_v<Request, AllocateProducerIds>;  // No other node reads these.
    enqueue_command(encode(request), growth, std::move(waiter));
    return later;
  }

  void enqueue_command(Bytes command, const CatalogGrowth& growth, WaiterRef waiter) {
    if (closing_) return waiter->answer(refused_command(Errc::shutting_down, "the node is shutting down"));
    if (queue_.size() + held_.size() >= options_.max_queued ||
        queued_bytes_ + command.size() > options_.max_queued_bytes)
      return waiter->answer(refused_command(Errc::overloaded, "too many changes of the catalog are waiting"));
    if (auto why = space_.refusal_of(growth); !why.empty())
      return waiter->answer(refused_command(Errc::invalid_setting, why));
    space_.promise(growth);
    queued_bytes_ += command.size();
    queue_.push_back({std::move(command), std::move(waiter)});
    schedule();
  }

  /// The batch starts at the end of the turn, with everything that the turn brings.
  void schedule() {
    if (busy_ || scheduled_) return;
    scheduled_ = true;
    loop().at_turn_end(guard([this] {
      scheduled_ = false;
      start_batch();
    }));
  }

  void start_batch() {
    if (busy_) return;
    if (queue_.empty()) return finish_closing();
    busy_ = true;
    std::vector<Bytes> commands;
    for (auto& queued : queue_) {
      commands.push_back(std::move(queued.command));
      in_flight_.push_back(std::move(queued.waiter));
    }
    queue_.clear();
    queued_bytes_ = 0;
    space_.start_batch();
    backend_->apply(std::move(commands),
                    guard([this](std::vector<ApplyResult> results) { end_batch(std::move(results)); }));
  }

  void publish(CatalogUpdate update, std::function<void()> seen) {
    // A replica that takes over from the node's own store begins with all that the directories have.
    const bool is_news = !update.change->empty() && update.state != state_;
    space_.follow(update);
    if (usage_ && is_news) usage_->follow(*update.change);
    state_ = std::move(update.state);
    settings_ = std::move(update.settings);
    count_memory();
    const auto& change = update.change;
    publications_.push_back({is_news ? directories_.size() : 0, std::move(seen)});
    std::size_t& missing = publications_.back().directories_missing;
    if (missing == 0) return end_publications();
    log::debug("catalog", "version {}: {} topics created or changed, {} deleted", change->version,
               change->upserts.size(), change->removed.size());
    const auto informed = [this, &missing] {
      if (--missing == 0) end_publications();
    };
    // A directory that is gone has nobody left who could ask it.
    for (const auto& directory : directories_)
      ask(
          this, directory, CatalogChanged{change}, [informed](const CatalogChangeSeen&) { informed(); },
          [informed](const caf::error&) { informed(); });
  }

  /// In their order: "the topic exists" changes nothing, and still must not be said before the topic is everywhere.
  void end_publications() {
    while (!publications_.empty() && publications_.front().directories_missing == 0) {
      const auto seen = std::move(publications_.front().seen);
      publications_.pop_front();
      seen();
    }
  }

  void end_batch(std::vector<ApplyResult> results) {
    const std::uint64_t batch = ++batches_;
    for (std::size_t i = 0; i < in_flight_.size(); ++i) {
      const Errc error = results[i].error;
      const bool has_failed =
          error == Errc::timed_out || error == Errc::unknown_outcome || error == Errc::shutting_down;
      in_flight_[i]->reserved.clear();
      if (in_flight_[i]->awaits_all_nodes && !has_failed)
        held_.emplace(batch, Held{std::move(in_flight_[i]), std::move(results[i])});
      else
        in_flight_[i]->answer(std::move(results[i]));
    }
    in_flight_.clear();
    space_.end_batch();
    busy_ = false;
    // The next batch does not wait for this, because a slow node can take many seconds.
    if (held_.contains(batch))
      backend_->await_all_nodes(
          guard([this, batch](std::vector<ApplyResult> outcome) { answer_held(batch, outcome.front()); }));
    if (!queue_.empty() || closing_) schedule();
  }

  void answer_held(std::uint64_t batch, const ApplyResult& outcome) {
    // The change is made, so no error may say that it was refused.
    const ApplyResult unknown = refused_command(Errc::unknown_outcome, outcome.reason);
    for (auto at = held_.lower_bound(batch); at != held_.end() && at->first == batch; at = held_.erase(at))
      outcome.error == Errc::none ? at->second.waiter->answer(std::move(at->second.result))
                                  : at->second.waiter->answer(unknown);
  }

  ClusterDescription describe_cluster() const {
    ClusterDescription description{.cluster_id = state_.cluster_id,
                                   .shards = state_.shards,
                                   .version = state_.applied_index,
                                   .topics = state_.topics,
                                   .partitions = state_.partitions,
                                   .settings = {}};
    for (const auto& info : cluster_setting_table())
      description.settings.emplace(info.key, std::to_string(settings_.*info.value));
    for (const auto& [name, text] : settings_.topic_defaults)
      description.settings.emplace(std::string(kTopicDefaultPrefix) + name, text);
    return description;
  }

  caf::result<CatalogClosed> close() {
    closing_ = true;
    closers_.emplace_back(this);
    const auto later = closers_.back().later();
    schedule();
    return later;
  }

  void finish_closing() {
    if (!closing_) return;
    busy_ = true;
    backend_->close(guard([this] {
      busy_ = false;
      for (auto& closer : closers_) closer.deliver(CatalogClosed{});
      closers_.clear();
    }));
  }

  std::shared_ptr<CatalogBackend> backend_;
  std::vector<DirectoryActor> directories_;
  CatalogServiceOptions options_;
  const Directory* const topics_;
  CatalogSpace space_;
  CatalogState state_;  ///< as of the last batch; the store's own belongs to the worker while one runs
  ClusterSettings settings_;
  std::optional<DefinedMemory> memory_;
  std::optional<TopicUsage> usage_;
  Timer timer_;
  std::deque<Queued> queue_;
  std::size_t queued_bytes_ = 0;
  std::vector<WaiterRef> in_flight_;
  std::multimap<std::uint64_t, Held> held_;  ///< By batch. They are applied here, and wait for the other nodes.
  std::uint64_t batches_ = 0;
  std::deque<Publication> publications_;
  std::vector<Promise<CatalogClosed>> closers_;
  bool scheduled_ = false, busy_ = false, closing_ = false;
};

}  // namespace

CatalogActor spawn_catalog_door(Loop& loop, std::shared_ptr<CatalogBackend> backend,
                                std::vector<DirectoryActor> directories, CatalogServiceOptions options,
                                const Directory* topics) {
  return spawn_on<CatalogService>(loop, std::move(backend), std::move(directories), options, topics);
}

}  // namespace braid
