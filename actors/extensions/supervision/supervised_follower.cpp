// Braid, Apache-2.0.
#include "actors/extensions/supervision/supervised_follower.hpp"

#include <fmt/format.h>

#include <utility>

#include "actors/extensions/instance.hpp"

namespace braid {
namespace {

class SupervisedFollower final : public PartitionHandler {
 public:
  SupervisedFollower(ExtensionInstance& instance, std::shared_ptr<const FollowFunction> each, InputFailures& failures)
      : instance_(instance), each_(std::move(each)), failures_(failures) {}

  /// A record that has failed gets a transaction of its own, so that a later failure cannot undo its dead letter.
  std::size_t handle(std::span<const ext::Record> records, ext::Transaction& transaction) override {
    topic_ = records.front().topic;
    dead_letter_.clear();
    delay_ms_ = 0;
    if (failures_.is_exhausted(position_of(records.front()), instance_.code.dead_letter_attempts))
      return give_up(records.front(), transaction) ? 1 : 0;
    const std::int64_t until_us = instance_.loop().now_us() + kFillUs;
    const std::size_t most =
        failures_.is_failing(position_of(records.front())) ? 1 : std::min(records.size(), kMostMessages);
    std::size_t handled = 0;
    while (run(records[handled], transaction) && ++handled < most && instance_.loop().now_us() < until_us &&
           !failures_.is_failing(position_of(records[handled]))) {
    }
    return handled;
  }

  std::int64_t conclude(const ext::Status& status) override {
    constexpr std::int64_t kCommitAgainMs = 1000;
    if (!status) {
      instance_.extension.say(log::Level::warning,
                              fmt::format("cannot continue reading '{}': {}", topic_, status.text));
      return kCommitAgainMs;
    }
    if (!dead_letter_.empty()) {
      failures_.note_dead_letter(instance_.loop().now_ms());
      instance_.dead_letters.report(dead_letter_);
    }
    return delay_ms_;
  }

 private:
  static std::uint64_t position_of(const ext::Record& record) { return static_cast<std::uint64_t>(record.offset); }

  DeadLetter letter_of(const ext::Record& record) const {
    return {record, fmt::format("shard {}", instance_.index()), {}, failures_.reason(), failures_.attempts()};
  }

  bool run(const ext::Record& record, ext::Transaction& transaction) {
    return instance_.run([&] {
      try {
        (*each_)(record, transaction);
      } catch (...) {
        const std::int64_t delay_ms =
            failures_.note_failure(position_of(record), describe_current_exception(),
                                   instance_.code.dead_letter_attempts, instance_.loop().now_ms());
        instance_.fail_shard(letter_of(record).describe() + ": " + failures_.reason(), delay_ms);
      }
    });
  }

  bool give_up(const ext::Record& record, ext::Transaction& transaction) {
    const DeadLetter letter = letter_of(record);
    if (instance_.dead_letters.append(letter, transaction))
      dead_letter_ = letter.describe();
    else
      delay_ms_ = DeadLetterTopic::kAwaitMs;
    return !dead_letter_.empty();
  }

  ExtensionInstance& instance_;
  const std::shared_ptr<const FollowFunction> each_;
  InputFailures& failures_;
  std::string topic_, dead_letter_;
  std::int64_t delay_ms_ = 0;
};

}  // namespace

std::unique_ptr<PartitionHandler> make_supervised_follower(ExtensionInstance& instance,
                                                           std::shared_ptr<const FollowFunction> each,
                                                           const std::string& partition_name) {
  return std::make_unique<SupervisedFollower>(instance, std::move(each),
                                              instance.shard_failures().followed[partition_name]);
}

}  // namespace braid
