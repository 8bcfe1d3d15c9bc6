// Braid, Apache-2.0.
#include "actors/mirrors/verification.hpp"

#include <fmt/format.h>

#include <deque>

#include "actors/mirrors/acls.hpp"
#include "actors/mirrors/schemas.hpp"
#include "clients/socket.hpp"
#include "model/batch_walker.hpp"
#include "model/crc32c.hpp"

namespace braid::mirrors {
namespace {

using Differences = std::set<std::string>;

/// A difference counts if it is still there after the mirror has had so many intervals, or seconds, to remove it.
constexpr int kLooks = 3;
constexpr std::int64_t kMaxPauseMs = 5000, kStandstillMs = 10'000;
constexpr std::size_t kMaxDifferences = 1000;

/// The offsets and checksums of a log's records, and of its markers, in order.
class Checksums {
 public:
  /// `read` returns batches from the one that has an offset, or nothing if that has been deleted meanwhile.
  Checksums(std::int64_t from, std::int64_t end, std::function<Bytes(std::int64_t)> read)
      : next_(from), end_(end), read_(std::move(read)) {}

  /// Returns the offset of the present record, or INT64_MAX at the end.
  std::int64_t offset() {
    while (ahead_.empty() && next_ < end_) read_more();
    return ahead_.empty() ? INT64_MAX : ahead_.front().first;
  }
  std::uint32_t take() {
    const std::uint32_t checksum = ahead_.front().second;
    ahead_.pop_front();
    return checksum;
  }

 private:
  void read_more() {
    const std::int64_t from = next_;
    for (BatchSequence batches(read_(from)); batches.next();
         next_ = std::max(next_, batches.header().next_offset().value)) {
      auto walker = BatchWalker::open(batches.batch(), kMaxAnswerBytes);
      for (RecordView record; walker && walker->next(record);)
        if (record.offset.value >= from && record.offset.value < end_)
          ahead_.emplace_back(record.offset.value, checksum_of_record(record));
      if (!walker || walker->failed())
        throw Failure(fmt::format("the batch at offset {} cannot be decoded", batches.header().base_offset.value));
    }
    if (next_ == from) throw Failure(fmt::format("offset {} was deleted during the comparison; verify again", from));
  }

  static std::uint32_t checksum_of_record(RecordView& record) {
    auto sum = static_cast<std::uint32_t>(record.timestamp.value);
    const auto add = [&sum](std::optional<std::string_view> text) {
      sum = crc32c(text.value_or(""), sum + (text ? static_cast<std::uint32_t>(text->size()) + 1 : 0));
    };
    add(record.key);
    add(record.value);
    for (HeaderView each; record.headers.next(each);) {
      add(each.key);
      add(each.value);
    }
    return sum;
  }

  std::int64_t next_;
  const std::int64_t end_;
  const std::function<Bytes(std::int64_t)> read_;
  std::deque<std::pair<std::int64_t, std::uint32_t>> ahead_;
};

class Verification {
 public:
  Verification(const Definition& definition, const TopicRecords& records, LocalCluster& local)
      : definition_(definition),
        records_(records),
        local_(local),
        source_(open_source(definition, local.is_closed())),
        registry_(definition, local.is_closed()) {}

  Json run() {
    Differences differences = compare_metadata();
    for (int look = 1; look < kLooks && !differences.empty(); ++look) {
      local_.pause(std::clamp<std::int64_t>(definition_.interval_ms, 500, kMaxPauseMs));
      const Differences still = compare_metadata();
      std::erase_if(differences, [&still](const std::string& each) { return !still.contains(each); });
    }
    for (const auto& [name, topic] : shared_)
      for (std::int32_t partition = 0; partition < topic.partitions; ++partition) {
        std::string difference;
        try {
          difference = compare_records(name, topic, partition);
        } catch (const Failure& failure) {
          if (local_.is_closed()) throw;
          difference = std::string("it cannot be compared: ") + failure.what();
        }
        if (!difference.empty())
          differences.insert(fmt::format("partition {} of '{}': {}", partition, name, difference));
      }
    Json::Array listed(differences.begin(), differences.end());
    listed.resize(std::min(listed.size(), kMaxDifferences));
    return Json::Object{{"state", "finished"},
                        {"topics", std::ssize(shared_)},
                        {"records", records_compared_},
                        {"differences", std::move(listed)}};
  }

 private:
  bool is_promoted(const std::string& topic) const {
    return records_.contains(topic) && records_.at(topic).state >= TopicState::opening;
  }

  Differences compare_metadata() {
    Differences differences = compare_topics();
    MirroredNames names;
    for (const auto& [name, topic] : shared_) names.topics.insert(name);
    const auto groups = source_->groups(definition_.groups);
    names.add_groups(groups);
    for (const std::string& group : names.groups) compare_group(group, groups.at(group), differences);
    if (definition_.copies_acls) differences.merge(compare_acls(*source_, names, local_));
    if (definition_.has_registry()) differences.merge(compare_schemas(registry_.of(*source_), local_));
    return differences;
  }

  Differences compare_topics() {
    Differences differences;
    const Topics theirs = source_->topics(definition_.topics), own = local_.list_topics();
    shared_.clear();
    for (const auto& [name, topic] : theirs) {
      if (!is_copied(name, topic, definition_.name)) continue;
      const auto found = own.find(name);
      if (found == own.end() || (found->second.mirror() != definition_.name && !is_promoted(name))) {
        differences.insert("the topic '" + name + "' is not copied");
        continue;
      }
      if (found->second.partitions != topic.partitions)
        differences.insert(fmt::format("the topic '{}' has {} partitions at the source, and {} here", name,
                                       topic.partitions, found->second.partitions));
      const TopicConfig present = followed_settings(found->second.config);
      for (const auto& [setting, value] : followed_settings(topic.config))
        if (const std::string here = present.contains(setting) ? present.at(setting) : "not set"; here != value)
          differences.insert(fmt::format("{} of '{}' is {} at the source, and {} here", setting, name, value, here));
      shared_[name] = {topic.id, std::min(topic.partitions, found->second.partitions), topic.config};
    }
    for (const auto& [name, topic] : own)
      if (topic.mirror() == definition_.name && !theirs.contains(name))
        differences.insert("the source has no topic '" + name + "'");
    return differences;
  }

  /// A group that is in use moves on, so any offset between those that the source has had is right.
  void compare_group(const std::string& group, const GroupOffsets& offsets, Differences& into) {
    const GroupOffsets own = local_.read_group(group);
    for (const auto& [place, offset] : offsets) {
      const auto& [topic, partition] = place;
      if (!shared_.contains(topic) || partition >= shared_.at(topic).partitions || offset.offset < 0) continue;
      auto& [least, most] = seen_offsets_[group].try_emplace(place, offset.offset, offset.offset).first->second;
      least = std::min(least, offset.offset);
      most = std::max(most, offset.offset);
      const std::int64_t here = own.contains(place) ? own.at(place).offset : -1;
      const bool is_behind = here < least && here < local_.describe(topic, partition).end.value;
      if (is_behind || (here > most && !is_promoted(topic)))
        into.insert(fmt::format("the group '{}' is {} its source in partition {} of '{}'", group,
                                is_behind ? "behind" : "ahead of", partition, topic));
    }
  }

  Fetched fetch(const Position& position) {
    Fetched fetched = source_->fetch({&position, 1}).at(0);
    if (!fetched.error.empty()) throw Failure(fetched.error);
    return fetched;
  }

  /// Waits while the copy is on its way to that end.
  LogDescription await_end(const std::string& topic, std::int32_t partition, std::int64_t end) {
    const bool is_copying = !records_.contains(topic) || records_.at(topic).is_copying();
    LogDescription log = local_.describe(topic, partition);
    for (std::int64_t moved_ms = clients::steady_ms();
         is_copying && log.high_watermark.value < end && clients::steady_ms() - moved_ms < kStandstillMs;) {
      local_.pause(100);
      if (std::exchange(log, local_.describe(topic, partition)).high_watermark != log.high_watermark)
        moved_ms = clients::steady_ms();
    }
    return log;
  }

  /// Each side applies retention by itself, so either may be the first to delete what is due.
  static bool may_have_expired(const TopicSettings& settings, const Bytes& batches) {
    BatchSequence first(batches);
    if (!first.next()) return true;
    if (!settings.deletes_old()) return false;
    return settings.retention_bytes >= 0 ||
           (settings.retention_ms >= 0 &&
            first.header().max_timestamp.value + settings.retention_ms < time_of_day_ms());
  }

  /// Returns the first difference, or an empty text.
  std::string compare_records(const std::string& name, const TopicFacts& topic, std::int32_t partition) {
    const auto theirs_from = [&](std::int64_t offset) { return fetch({name, topic.id, partition, offset}); };
    const Fetched bounds = theirs_from(0);
    const LogDescription own = await_end(name, partition, bounds.end);
    // What a promoted topic has after the end of the copy is this cluster's own.
    const auto index = static_cast<std::size_t>(partition);
    const bool has_own_records = is_promoted(name) && index < records_.at(name).ends.size();
    const std::int64_t own_end = has_own_records ? records_.at(name).ends[index] : own.high_watermark.value;
    const TopicSettings settings = parse_topic_config(followed_settings(topic.config), {}).value_or(TopicSettings());
    const std::int64_t from = std::max(bounds.start, own.log_start.value), end = std::min(bounds.end, own_end);
    if (from > bounds.start && !may_have_expired(settings, theirs_from(bounds.start).batches))
      return fmt::format("offsets {} to {} are deleted here", bounds.start, from - 1);

    Checksums theirs(from, end, [&](std::int64_t offset) { return theirs_from(offset).batches; });
    Checksums ours(from, end, [&](std::int64_t offset) {
      return local_.read_batches(name, partition, offset, kPartitionFetchBytes);
    });
    while (std::min(theirs.offset(), ours.offset()) != INT64_MAX) {
      const std::int64_t at = std::min(theirs.offset(), ours.offset());
      const bool is_there = theirs.offset() == at, is_here = ours.offset() == at;
      const std::uint32_t their_sum = is_there ? theirs.take() : 0, our_sum = is_here ? ours.take() : 0;
      // Each side compacts by itself.
      if (is_there != is_here && !settings.compacts())
        return fmt::format("only {} has offset {}", is_there ? "the source" : "the copy", at);
      if (is_there && is_here && their_sum != our_sum) return fmt::format("the records at offset {} differ", at);
      records_compared_ += is_there && is_here;
    }
    const std::int64_t source_end = own_end > bounds.end ? theirs_from(bounds.end).end : bounds.end;
    if (own_end < bounds.end || own_end > source_end)
      return fmt::format("the source ends at offset {}, and the copy at {}", source_end, own_end);
    return {};
  }

  const Definition& definition_;
  const TopicRecords& records_;
  LocalCluster& local_;
  const std::unique_ptr<Source> source_;
  SourceRegistry registry_;
  Topics shared_;  ///< These exist on both sides, and have the source's facts.
  std::map<std::string, std::map<GroupOffsets::key_type, std::pair<std::int64_t, std::int64_t>>> seen_offsets_;
  std::int64_t records_compared_ = 0;
};

}  // namespace

Json verify_mirror(const Definition& definition, const TopicRecords& records, LocalCluster& local) {
  return Verification(definition, records, local).run();
}

}  // namespace braid::mirrors
