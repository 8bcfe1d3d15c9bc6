// Braid, Apache-2.0.
#include "actors/registry/registry.hpp"

#include "actors/log/services.hpp"
#include "actors/registry/turns.hpp"
#include "model/batch_builder.hpp"
#include "model/batch_walker.hpp"
#include "model/eras.hpp"
#include "model/internal_topics.hpp"
#include "runtime/log.hpp"
#include "runtime/pinned.hpp"
#include "schemas/registry/records.hpp"
#include "schemas/registry/tables.hpp"

namespace braid {
namespace {

using schemas::Code;

constexpr std::size_t kMaxInflatedBytes = 16 << 20;
/// What a request takes while it waits, beside its body.
constexpr std::size_t kRequestBytes = 16 << 10;
constexpr std::int64_t kFollowEveryMs = 1000;

struct Applied {
  Offset next;
  std::size_t strange_records = 0;
  std::int64_t lost_records = 0;  ///< at most
  bool is_whole = true;           ///< else memory ran out, and the tables are anything
};

Applied apply_batches(schemas::Tables& tables, const std::vector<Bytes>& runs, Offset from) noexcept {
  Applied applied{from};
  try {
    for (const Bytes& run : runs)
      for (BatchSequence sequence(run); sequence.next();) {
        auto walker = BatchWalker::open(sequence.batch(), std::max(kMaxInflatedBytes, sequence.batch().size()));
        for (RecordView record; walker && !sequence.header().is_control() && walker->next(record);)
          if (record.offset >= applied.next && !tables.apply(record.key.value_or(""), record.value))
            ++applied.strange_records;
        if (!walker || walker->failed()) {
          ++applied.strange_records;
          applied.lost_records += sequence.header().next_offset().value - sequence.header().base_offset.value;
        }
        applied.next = std::max(applied.next, sequence.header().next_offset());
      }
  } catch (const std::exception&) {
    applied.is_whole = false;
  }
  applied.next = std::max(applied.next, Offset(from.value + 1));
  return applied;
}

class RegistryKeeper final : public Pinned<SchemaRegistry::base> {
 public:
  RegistryKeeper(caf::actor_config& config, Loop& loop, LogServices& services, RegistryChanges changes)
      : Pinned(config, loop), services_(services), changes_(std::move(changes)) {}
  const char* name() const override { return "schema-registry"; }

 protected:
  behavior_type make_behavior() override {
    services_.shard_life.watch(guard([this] {
      if (!topic_.is_zero()) follow_later();
    }));
    return {[this](const AskRegistry& asked) -> caf::result<RegistryAnswered> {
      if (!asked.request) return refresh();
      auto& line = asked.only_looks ? readers_ : writers_;
      const security::Principal& who = asked.request->rights.principal();
      if (line.is_full(who.name)) return failure("Too many requests of this user are waiting");
      Job job{asked.request, Promise<RegistryAnswered>(this), kRequestBytes + asked.bytes};
      auto later = job.promise.later();
      line.push(who.name, std::move(job));
      go_on();
      return later;
    }};
  }
  void on_exit() override {
    memory_.reset();
    Pinned::on_exit();
  }

 private:
  struct Job {
    std::shared_ptr<schemas::Request> request;
    Promise<RegistryAnswered> promise;
    std::size_t bytes = 0;
  };
  struct Worked {
    std::shared_ptr<schemas::Reply> reply;
    Bytes batch;  ///< of its records
  };

  static RegistryAnswered failure(std::string why) {
    return {std::make_shared<schemas::Reply>(schemas::error_reply(Code::store_failed, std::move(why)))};
  }

  caf::result<RegistryAnswered> refresh() {
    auto later = refreshes_.emplace_back(this).later();
    go_on();
    return later;
  }

  /// On the leader of shard 0 each change comes through this actor. Elsewhere it has to look for them.
  void follow_later() {
    if (services_.shard_life.is_here() || follow_timer_.running()) return;
    follow_timer_ = after(kFollowEveryMs, [this] {
      is_follow_due_ = true;
      go_on();
    });
  }

  /// Each round catches up, then starts a reader and a writer. While a writer is checked the tables stand still, and
  /// lack nothing that anybody was told: they were at the end when it began, and only writers append.
  void go_on() {
    if (is_catching_up_ || reader_) return;
    if (is_checking_) return start_reader();
    const bool follows = std::exchange(is_follow_due_, false) || !refreshes_.empty();
    if (!follows && readers_.empty() && (writers_.empty() || writer_)) return;
    is_catching_up_ = true;
    if (!writer_) writers_epoch_ = services_.shard_life.epoch();
    const auto refreshed = std::make_shared<decltype(refreshes_)>(std::exchange(refreshes_, {}));
    catch_up([this, refreshed, was_writing = writer_.has_value()](Errc error) {
      is_catching_up_ = false;
      follow_later();
      const std::string problem = "The topic _schemas cannot be read: " + std::string(to_string(error));
      for (auto& promise : *refreshed) promise.deliver(error == Errc::none ? RegistryAnswered{} : failure(problem));
      if (error != Errc::none) return fail_all(problem);
      pass_lost_ids();
      if (was_writing && !writer_) return go_on();  // its answer is out, and its records may have come too late
      if (!writer_) start_writer();
      start_reader();
      go_on();
    });
  }

  void fail_all(const std::string& why) {
    for (auto* line : {&readers_, &writers_})
      while (!line->empty()) line->pop().promise.deliver(failure(why));
    for (auto& promise : std::exchange(refreshes_, {})) promise.deliver(failure(why));
  }

  void catch_up(const std::function<void(Errc)>& then) {
    const TopicRef topic = services_.directory.find(kSchemasTopic);
    // One that a client has made may have been deleted, and made again.
    if (const TopicId id = topic ? topic->id : TopicId{}; id != topic_) start_over(id);
    if (!topic) return then(Errc::none);
    const PartitionPlacement place = topic->partitions.front();
    services_.partitions.request(
        this, place.id, ReadBatches{.from = next_}, [this, place, then](const BatchesRead& read) {
          if (read.error == Errc::offset_out_of_range && next_ < read.log_start) {
            next_ = read.log_start;
            return catch_up(then);
          }
          if (read.error == Errc::damaged) {
            report_damage(services_, place.shard, {place.id, next_, Offset(read.readable_from.value - 1)});
            lost_records_ += read.readable_from.value - next_.value;
            next_ = read.readable_from;
            return catch_up(then);
          }
          if (read.error == Errc::none) end_ = read.high_watermark;
          if (read.error != Errc::none || read.batches.empty()) return then(read.error);
          const auto applied = std::make_shared<Applied>();
          loop().offload([tables = tables_, runs = read.batches, from = next_,
                          applied] { *applied = apply_batches(*tables, runs, from); },
                         guard([this, applied, then, end = read.high_watermark] {
                           if (!applied->is_whole) {
                             start_over(topic_);
                             return then(Errc::overloaded);
                           }
                           note(*applied);
                           next_ < end ? catch_up(then) : then(Errc::none);
                         }));
        });
  }

  /// Each record that cannot be read may have given out the next id, and payloads name it. Only at the end is the
  /// highest of the others known: compaction moves them. What a restore has lost is not counted, but of an earlier era.
  void pass_lost_ids() {
    const auto era =
        static_cast<std::int64_t>(start_of_era(static_cast<std::uint64_t>(services_.service_host.epoch.value)));
    const std::int64_t highest = std::min<std::int64_t>(
        std::max<std::int64_t>(tables_->highest_id(), era) + std::exchange(lost_records_, 0), INT32_MAX);
    if (highest <= tables_->highest_id()) return;
    const schemas::Record record = schemas::highest_id_record(static_cast<schemas::SchemaId>(highest));
    tables_->apply(record.key, *record.value);
  }

  void note(const Applied& applied) {
    next_ = applied.next;
    if (!services_.shard_life.is_here()) ++*changes_;
    lost_records_ += applied.lost_records;
    memory_->set(tables_->bytes());
    if (applied.strange_records != 0)
      BRAID_LOG_LIMITED(warning, "schemas", {}, "{} records of {} before offset {} are not understood and are skipped",
                        applied.strange_records, kSchemasTopic, next_.value);
  }

  void start_over(const TopicId& topic) {
    topic_ = topic;
    next_ = end_ = Offset{0};
    lost_records_ = 0;
    memory_->set(0);
    loop().offload([old = std::exchange(
                        tables_, std::make_shared<schemas::Tables>(services_.usage.get()))]() mutable { old.reset(); },
                   [] {});
  }

  void work_on(Job& job, std::function<void(const Worked&)> then) {
    job.request->has_room = !memory_->is_full() && !services_.disk_space->low();
    if (const auto excess = usage::check(services_.usage->owner(job.request->rights.principal().tenant, {}),
                                         usage::Resource::metadata_bytes))
      job.request->over_quota = excess->text();
    const auto worked = std::make_shared<Worked>();
    loop().offload(
        [tables = tables_, request = job.request, worked, now = loop().wall_clock()] {
          try {
            worked->reply = std::make_shared<schemas::Reply>(schemas::answer(*tables, *request));
            BatchBuilder builder;
            for (const auto& record : std::exchange(worked->reply->records, {}))
              builder.add(now, record.key, record.value);
            if (!builder.empty()) worked->batch = builder.finish();
          } catch (const std::exception& thrown) {
            *worked = {failure(std::string("The request has failed: ") + thrown.what()).reply, {}};
          }
          request->body.reset();  // a large tree takes its time to fall
        },
        guard([worked, then = std::move(then)] { then(*worked); }));
  }

  void finish(std::optional<Job>& job, RegistryAnswered answer) {
    job->promise.deliver(std::move(answer));
    job.reset();
    go_on();
  }

  void start_reader() {
    if (readers_.empty()) return;
    work_on(reader_.emplace(readers_.pop()), [this](const Worked& worked) { finish(reader_, {worked.reply}); });
  }

  void start_writer() {
    if (writers_.empty()) return;
    is_checking_ = true;
    writers_end_ = end_;
    work_on(writer_.emplace(writers_.pop()), [this, seen = topic_](const Worked& worked) {
      is_checking_ = false;
      if (worked.batch.empty()) return finish(writer_, {worked.reply});
      seen.is_zero() ? create_topic(worked) : append(worked, seen);
      go_on();
    });
  }

  void create_topic(const Worked& worked) {
    CreateTopics create;
    NewTopic& topic = create.topics.emplace_back();
    topic.name = kSchemasTopic;
    topic.internal = true;
    topic.config = {{"cleanup.policy", "compact"}, {"durability", "sync"}};
    ask(
        this, services_.catalog, std::move(create),
        [this, worked](const TopicsApplied& applied) {
          if (applied.error == Errc::none && applied.topics.at(0).error == Errc::none)
            return append(worked, applied.topics[0].topic->id);
          finish(writer_, failure("The topic _schemas cannot be created: " +
                                  (applied.error == Errc::none ? applied.topics[0].reason : applied.reason)));
        },
        [this](const caf::error&) { finish(writer_, failure("The broker is stopping")); });
  }

  /// `seen`: the topic that the request was checked against.
  void append(const Worked& worked, const TopicId& seen) {
    // Another leader may have given out the same id since the request was checked.
    if (writers_epoch_.expired()) return finish(writer_, failure("The schema registry has moved to another node"));
    const TopicRef topic = services_.directory.find(seen);
    if (!topic) return finish(writer_, failure("The topic _schemas has been deleted"));
    if (topic->partitions.size() != 1 || topic->settings.deletes_old())
      return finish(writer_, failure("The topic _schemas needs one partition and cleanup.policy=compact"));
    AppendBatch request;
    request.batch = worked.batch;
    request.trusted = request.internal = true;
    request.durability = Durability::sync;
    // The topic's leader may be another node, which a former writer's last batch can still reach.
    if (services_.is_replicated()) request.expected_offset = writers_end_;
    services_.partitions.request(
        this, topic->partitions.front().id, std::move(request), [this, reply = worked.reply](const Appended& appended) {
          ++*changes_;
          if (appended.error == Errc::none) return finish(writer_, {reply});
          finish(writer_,
                 failure("The topic _schemas cannot be written: " + (appended.error == Errc::offset_out_of_range
                                                                         ? appended.reason + "; try again"
                                                                         : std::string(to_string(appended.error)))));
        });
  }

  LogServices& services_;
  const RegistryChanges changes_;
  Lifetime writers_epoch_;  ///< The leader epoch in which the tables have caught up for the writer.
  std::optional<DefinedMemory> memory_{std::in_place, services_.budget, MemoryOf::schemas};
  std::shared_ptr<schemas::Tables> tables_ = std::make_shared<schemas::Tables>(services_.usage.get());
  TopicId topic_;  ///< that they are of; zero: there is none
  Offset next_{0};
  Offset end_{0}, writers_end_{0};  ///< Of the topic, as it was read last, and when the writer was checked.
  std::int64_t lost_records_ = 0;   ///< skipped, and not yet counted as ids
  Turns<Job> readers_, writers_;
  std::optional<Job> reader_, writer_;  ///< under way
  std::vector<Promise<RegistryAnswered>> refreshes_;
  Timer follow_timer_;
  bool is_follow_due_ = false;
  bool is_catching_up_ = false;
  bool is_checking_ = false;  ///< the writer is with the tables
};

}  // namespace

SchemaRegistry spawn_schema_registry(LogServices& services, RegistryChanges changes) {
  return spawn_on<RegistryKeeper>(services.loop, services, std::move(changes));
}

}  // namespace braid
