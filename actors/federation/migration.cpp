// Braid, Apache-2.0.
#include "actors/federation/migration.hpp"

#include "actors/extensions/shard.hpp"
#include "model/internal_topics.hpp"

namespace braid::federation {
namespace {

constexpr std::int64_t kRetryMs = 250;
constexpr const char* kMirrorsMovedKey = "X";

}  // namespace

TopicRef find_former_mirror_log(const Directory& directory) {
  const TopicRef topic = directory.find(std::string(kExtensionTopics) + "mirrors");
  return topic && topic->internal ? topic : nullptr;
}

Migration::Migration(const JobTable& table, std::function<void()> done)
    : table_(table),
      host_(table.host()),
      done_(std::move(done)),
      mirror_log_(find_former_mirror_log(host_.instance.services.directory)) {
  move_next_link();
}

void Migration::hand_over(const JobRequest& request, const std::function<void()>& then) {
  ask_shard(host_.instance.services, selector_of(scope_of(request.kind, request.name)), kJobsPath, request.encode(),
            host_.instance.guard([this, request, then](const ext::Response& answer) {
              if (answer.status < 300) return then();
              retry_ = host_.instance.after(kRetryMs, [this, request, then] { hand_over(request, then); });
            }));
}

void Migration::commit(const std::function<void(ext::Transaction&)>& fill, const std::function<void()>& then) {
  host_.shard.commit(fill, [this, fill, then](const ext::Status& status) {
    if (status) return then();
    retry_ = host_.instance.after(kRetryMs, [this, fill, then] { commit(fill, then); });
  });
}

void Migration::move_next_link() {
  const ext::Shard::State& state = host_.shard.state();
  const std::string prefix = definition_key(JobKind::link, "");
  for (auto at = state.lower_bound(prefix); at != state.end() && at->first.starts_with(prefix); ++at) {
    const std::string name = at->first.substr(prefix.size());
    if (table_.is_home_of(JobKind::link, name)) continue;
    Json::Object entries{{at->first, at->second}};
    if (const auto progress = state.find('G' + name); progress != state.end()) entries.emplace_back(*progress);
    const auto remove = [entries](ext::Transaction& transaction) {
      for (const auto& [key, value] : entries) transaction.put(key, std::nullopt);
    };
    return hand_over({JobKind::link, "adopt", name, entries},
                     [this, remove] { commit(remove, [this] { move_next_link(); }); });
  }
  mirror_log_ && !state.contains(kMirrorsMovedKey) ? read_mirrors(Offset(0)) : done_();
}

void Migration::read_mirrors(Offset from) {
  mirror_log_end_ = from;
  follow_partition(host_.instance, host_.instance.services, mirror_log_->partitions.at(0).id, {.from = from},
                   {.reports_gaps = false}, [this](const PlainRead& read) { take_read(read); });
}

void Migration::take_read(const PlainRead& read) {
  for (const PlainBatch& batch : read.batches) {
    BatchWalker walker = batch.walk();
    // A key is the kind of value in one letter, the mirror's name, and perhaps a slash and a topic.
    for (RecordView record; walker.next(record);) {
      if (!record.key || record.key->size() < 3 || record.key->front() != kOfValue) continue;
      const std::string_view key = record.key->substr(1);
      auto& entries = mirrors_[std::string(key.substr(1, key.find('/') - 1))];
      const std::string moved = 'M' + std::string(key);
      record.value ? void(entries[moved] = *record.value) : void(entries.erase(moved));
    }
  }
  if (read.next > mirror_log_end_) return read_mirrors(read.next);
  // The last transaction may have been decided, and still lack its marker.
  if (read.error == Errc::none && read.is_at_end && read.last_stable == read.high_watermark) return move_next_mirror();
  retry_ = host_.instance.after(kRetryMs, [this] { read_mirrors(mirror_log_end_); });
}

void Migration::move_next_mirror() {
  std::erase_if(mirrors_,
                [](const auto& it) { return !it.second.contains(definition_key(JobKind::mirror, it.first)); });
  if (mirrors_.empty())
    return commit([](ext::Transaction& transaction) { transaction.put(kMirrorsMovedKey, "moved"); },
                  [this] { finish(); });
  const auto next = mirrors_.extract(mirrors_.begin());
  hand_over({JobKind::mirror, "adopt", next.key(), Json::Object(next.mapped().begin(), next.mapped().end())},
            [this] { move_next_mirror(); });
}

/// The broker's own topics cannot be deleted, but the passwords need not stay in this one.
void Migration::finish() {
  host_.instance.services.partitions.request(&host_.instance, mirror_log_->partitions.at(0).id,
                                             DeleteRecords{mirror_log_end_}, [](const RecordsDeleted&) {});
  done_();
}

}  // namespace braid::federation
