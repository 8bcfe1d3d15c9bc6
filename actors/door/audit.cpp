// Braid, Apache-2.0.
#include "actors/door/audit.hpp"

#include "actors/log/services.hpp"
#include "config/json.hpp"
#include "model/batch_walker.hpp"
#include "model/internal_topics.hpp"
#include "model/record_batch.hpp"
#include "runtime/log.hpp"
#include "runtime/pinned.hpp"

namespace braid {

namespace {

constexpr std::int64_t kGatherMs = 1000, kTryAgainMs = 200;
constexpr int kTriesInCluster = 3;
/// Of a loop in that time.
constexpr std::size_t kMostRefusals = 50, kMostChanges = 500;
constexpr std::size_t kAuditBatchBytes = 256 << 10;

class AuditTopic : public Pinned<AuditWriter::base> {
 public:
  AuditTopic(caf::actor_config& config, Loop& loop, LogServices& services)
      : Pinned(config, loop), services_(services) {}
  const char* name() const override { return "audit"; }

 protected:
  behavior_type make_behavior() override {
    return {[this](const WriteAudit& request) {
      if (!services_.shard_life.is_here() && (request.batches.empty() || !reaches_log()))
        return write_to_log(request.batches);
      waiting_.insert(waiting_.end(), request.batches.begin(), request.batches.end());
      if (!creating_) services_.directory.find(kAuditTopic) ? append() : create_topic();
    }};
  }

 private:
  bool reaches_log() const {
    return !services_.hosts.empty() && services_.routes_across_nodes() && !services_.cluster_interest.is_cut_off();
  }

  /// On a node of a cluster that cannot reach the audit topic.
  static void write_to_log(const std::vector<Bytes>& batches) {
    for (const Bytes& batch : batches) {
      auto walker = BatchWalker::open(batch, batch.size());
      for (RecordView record; walker && walker->next(record);) log::info("audit", "{}", record.value.value_or(""));
    }
  }

  void create_topic() {
    CreateTopics create;
    NewTopic& topic = create.topics.emplace_back();
    topic.name = kAuditTopic;
    topic.internal = true;
    topic.config = {{"retention.ms", std::to_string(90 * 24 * 3600'000ll)},
                    {"retention.bytes", std::to_string(1 << 30)},
                    {"max.message.bytes", std::to_string(1 << 20)},
                    {"cleanup.policy", "delete"},
                    {"durability", "sync"}};
    creating_ = true;
    ask(
        this, services_.catalog, std::move(create), [this](const TopicsApplied&) { append(); },
        [this](const caf::error&) { append(); });
  }

  void append() {
    creating_ = false;
    const TopicRef topic = services_.directory.find(kAuditTopic);
    for (const Bytes& batch : std::exchange(waiting_, {})) {
      if (!topic || services_.disk_space->low()) {
        lose(batch);
        continue;
      }
      append_to(topic->partitions.front().id, batch, kTriesInCluster);
    }
  }

  /// An append fails when the topic's leader changes. An event is rather written twice than not at all.
  void append_to(PartitionId partition, const Bytes& batch, int tries_left) {
    AppendBatch request;
    request.batch = batch;
    request.trusted = true;
    services_.partitions.request(this, partition, std::move(request), [=, this](const Appended& appended) {
      if (appended.error == Errc::none) return;
      const bool has_moved = appended.error == Errc::unknown_outcome || appended.error == Errc::not_leader;
      if (!has_moved || !services_.is_replicated() || tries_left == 1) return lose(batch);
      loop().after(kTryAgainMs, guard([=, this] { append_to(partition, batch, tries_left - 1); }));
    });
  }

  void lose(const Bytes& batch) {
    const auto events = static_cast<std::uint64_t>(read_batch_header(batch.span())->record_count);
    services_.metrics.audit_left_out += events;
    BRAID_LOG_LIMITED(error, "access", {}, "{} events could not be written to {}", events, kAuditTopic);
  }

  LogServices& services_;
  std::vector<Bytes> waiting_;
  bool creating_ = false;
};

}  // namespace

AuditWriter spawn_audit_writer(LogServices& services) {
  return spawn_on<AuditTopic>(services.loop, services);
}

void AuditRecords::add(const AuditEvent& event, std::uint64_t count, Timestamp now) {
  if (builder_.bytes() > kAuditBatchBytes) batches_.push_back(builder_.finish());
  builder_.add(now, event.user,
               to_json(Json::Object{{"event", event.event},
                                    {"user", event.user},
                                    {"address", event.address},
                                    {"protocol", event.protocol},
                                    {"what", event.what},
                                    {"why", event.why},
                                    {"count", static_cast<std::int64_t>(count)}}));
}

std::vector<Bytes> AuditRecords::finish() {
  if (!builder_.empty()) batches_.push_back(builder_.finish());
  return std::move(batches_);
}

void Audit::note(AuditEvent event) {
  const bool is_change = event.event == "allowed";
  auto& events = is_change ? changes_ : refusals_;
  if (events.size() >= (is_change ? kMostChanges : kMostRefusals) && !events.contains(event)) {
    if (!is_change) return leave_out();
    // Who hides a change among so many is named at least.
    ++services_.metrics.audit_left_out;
    event = {std::move(event.user), std::move(event.address), event.protocol, "left_out", "further changes"};
  }
  const auto at = events.try_emplace(std::move(event)).first;
  if (at->second++ == 0 && !is_change)
    BRAID_LOG_LIMITED(warning, "access", {{"peer", at->first.address}, {"user", at->first.user}},
                      "refused over {}: {}: {}", at->first.protocol, at->first.what, at->first.why);
  flush_soon();
}

void Audit::leave_out() {
  ++left_out_;
  ++services_.metrics.audit_left_out;
  flush_soon();
}

void Audit::flush_soon() {
  if (!std::exchange(due_, true)) services_.loop.after(kGatherMs, [this] { flush(); });
}

void Audit::flush() {
  if (!std::exchange(due_, false)) return;
  const Timestamp now = services_.loop.wall_clock();
  AuditRecords records;
  for (auto* events : {&changes_, &refusals_})
    for (const auto& [event, count] : std::exchange(*events, {})) records.add(event, count, now);
  if (left_out_ != 0) records.add({{}, {}, {}, "left_out"}, std::exchange(left_out_, 0), now);
  if (writer_) tell_from_outside(writer_, WriteAudit{records.finish()});
}

}  // namespace braid
