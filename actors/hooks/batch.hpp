// Braid, Apache-2.0.
//
// A record batch on its way through hooks, record by record. One in which nothing changes stays the bytes that it was.
// Else it keeps its header, and each record its offset: where one is taken out there is a gap, as behind compaction,
// so that producers' sequences and consumers' positions hold.
#pragma once

#include "actors/core/next_step.hpp"
#include "actors/hooks/message.hpp"
#include "persistence/compaction/batch_rewrite.hpp"

namespace braid {

class HookedBatch {
 public:
  /// Of a record that hooks look at. One takes two bytes of a batch, and sixteen times that when it is shown.
  static constexpr std::int32_t kMostHeaders = 10'000;

  /// `records`: of that batch, inflated.
  HookedBatch(Bytes batch, const BatchHeader& header, Bytes records)
      : batch_(std::move(batch)), header_(header), records_(std::move(records)), slices_(records_.view()) {}

  /// Steps to the next record. What is malformed ends the batch.
  bool next();
  const RawRecord& record() const { return slices_.record(); }
  Timestamp timestamp() const { return Timestamp(header_.base_timestamp.value + record().timestamp_delta); }
  HookedMessage::Parts parts(std::string_view topic, std::uint8_t qos = 1) const {
    const RawRecord& it = record();
    return {.named = HookedMessage::Named::by_topic,
            .topic = topic,
            .key = it.key.value_or(std::string_view()),
            .value = it.value.value_or(std::string_view()),
            .headers = {HookedHeaders::Form::kafka, it.header_bytes, it.header_count},
            .time_ms = timestamp().value,
            .qos = qos};
  }
  HookedMessage show(const ext::Client& client, std::string_view topic, std::uint8_t qos = 1) const {
    return {client, [&] { return parts(topic, qos); }};
  }
  /// A record without a value stays one, unless it is given a value.
  std::optional<std::string_view> value_of(const HookedMessage& message) const {
    return message.has_other_value() ? message.value() : record().value;
  }
  /// One of these for each record.
  void keep(const HookedMessage& message);
  void take_out();
  /// Or this: it ends before this record, which is not its first.
  void cut();

  const BatchHeader& header() const { return header_; }
  std::size_t inflated_bytes() const { return records_.size(); }
  bool is_changed() const { return changed_.has_value(); }
  Bytes finish(Compression codec = Compression::none);

 private:
  ByteWriter& changed();

  Bytes batch_;
  BatchHeader header_;
  Bytes records_;
  compaction::RecordSlices slices_;
  std::size_t passed_bytes_ = 0;  ///< of `records_`, before this record
  std::int32_t kept_ = 0;
  std::optional<ByteWriter> changed_;
};

/// Whether it can be inflated on the loop.
bool is_quickly_opened(const Bytes& batch, const BatchHeader& header);
NextStep here_or_elsewhere(bool is_quick, std::function<void()> work);

}  // namespace braid
