// Braid, Apache-2.0.
//
// Decides whether a bridge's queue may have dropped messages, which a full queue does without telling its client.
//
// Between two samples the queue held at most what waits at the second one and what has left it in between. The number
// of those messages is known at once. Their size is known when the last of them has been delivered.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

namespace braid::mqtt {

class OverflowWatch {
 public:
  OverflowWatch(std::uint64_t max_messages, std::uint64_t max_bytes) { set_limits(max_messages, max_bytes); }
  void set_limits(std::uint64_t max_messages, std::uint64_t max_bytes) {
    max_messages_ = max_messages;
    max_bytes_ = max_bytes;
  }

  void note_delivered(std::uint64_t bytes) {
    delivered_bytes_ += bytes + kBytesBesideMessage;
    ++delivered_;
    // This estimate spares sending a full queue before the exact size says that the log has to be sent anyway.
    const std::uint64_t usual_bytes = (delivered_bytes_ - sampled_.bytes) / (delivered_ - sampled_.delivered);
    if (usual_bytes * waiting_ >= max_bytes_ / 4 * 3) may_have_overflowed_ = true;
  }

  void note_acknowledged() {
    ++acknowledged_;
    finish_samples();
  }

  /// Call it before asking how many messages wait.
  void begin_sample() { asked_ = {acknowledged_, delivered_, delivered_bytes_}; }

  /// `tag` names this sample, and grows from one to the next.
  void end_sample(std::uint64_t waiting, std::int64_t tag) {
    if (waiting + acknowledged_ - sampled_.acknowledged >= max_messages_) may_have_overflowed_ = true;
    Sample sample{acknowledged_ + waiting, sampled_.bytes, tag};
    if (!samples_.empty() && (samples_.back().bytes_before == sample.bytes_before || samples_.size() >= kMaxSamples)) {
      sample.bytes_before = samples_.back().bytes_before;
      samples_.pop_back();
    }
    samples_.push_back(sample);
    sampled_ = asked_;
    waiting_ = waiting;
    // Messages that expire leave the queue without an acknowledgement.
    if (waiting == 0)
      for (Sample& each : samples_) each.acknowledged_at_end = 0;
    finish_samples();
  }

  /// Returns whether so much has passed that the next sample should be taken at once.
  bool is_sample_due() const {
    return acknowledged_ - sampled_.acknowledged > max_messages_ / 4 ||
           delivered_bytes_ - sampled_.bytes > max_bytes_ / 4;
  }

  bool may_have_overflowed() const { return may_have_overflowed_; }
  /// The newest sample whose waiting messages have all been forwarded, without an overflow before.
  std::optional<std::int64_t> forwarded_sample() const { return forwarded_; }
  std::uint64_t acknowledged() const { return acknowledged_; }
  std::uint64_t waiting() const { return waiting_; }

  /// The log has made up for everything before the present sample.
  void forget_overflow() {
    may_have_overflowed_ = false;
    samples_.clear();
    forwarded_.reset();
  }

 private:
  static constexpr std::uint64_t kBytesBesideMessage = 100;
  static constexpr std::size_t kMaxSamples = 256;

  struct Counts {
    std::uint64_t acknowledged = 0, delivered = 0, bytes = 0;
  };
  struct Sample {
    std::uint64_t acknowledged_at_end, bytes_before;
    std::int64_t tag;
  };

  void finish_samples() {
    for (; !samples_.empty() && samples_.front().acknowledged_at_end <= acknowledged_; samples_.pop_front()) {
      if (delivered_bytes_ - samples_.front().bytes_before >= max_bytes_ / 4 * 3) may_have_overflowed_ = true;
      if (!may_have_overflowed_) forwarded_ = samples_.front().tag;
    }
  }

  std::uint64_t max_messages_ = 0, max_bytes_ = 0;
  std::uint64_t acknowledged_ = 0, delivered_ = 0, delivered_bytes_ = 0, waiting_ = 0;
  Counts asked_, sampled_;
  std::deque<Sample> samples_;
  std::optional<std::int64_t> forwarded_;
  bool may_have_overflowed_ = false;
};

}  // namespace braid::mqtt
