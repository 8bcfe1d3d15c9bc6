// Braid, Apache-2.0.
//
// A record batch on its way through hooks, record by record. One in which nothing changes stays the bytes that it was.
// Else it keeps its header, and each record its offset: where one is taken out there is a gap, as behind compaction,
// so that producers' sequences and consumers' positions hold. What has changed is not compressed again.
#pragma once

#include "actors/hooks/message.hpp"
#include "persistence/compaction/batch_rewrite.hpp"

namespace braid {

class HookedBatch {
 public:
  /// `records`: of that batch, inflated.
  HookedBatch(Bytes batch, const BatchHeader& header, Bytes records)
      : batch_(std::move(batch)), header_(header), records_(std::move(records)), slices_(records_.view()) {}

  /// Steps to the next record. What is malformed ends the batch.
  bool next();
  const RawRecord& record() const { return slices_.record(); }
  Timestamp timestamp() const { return Timestamp(header_.base_timestamp.value + record().timestamp_delta); }
  HookedMessage::Parts parts(std::string_view topic) const {
    const RawRecord& it = record();
    return {topic,
            it.key.value_or(""),
            it.value.value_or(""),
            {HookedHeaders::Form::kafka, it.header_bytes, it.header_count}};
  }
  /// A record without a value stays one, unless it is given a value.
  std::optional<std::string_view> value_of(const HookedMessage& message) const {
    return message.has_other_value() ? message.value() : record().value;
  }
  /// One of these for each record.
  void keep(const HookedMessage& message);
  void take_out();

  const BatchHeader& header() const { return header_; }
  std::size_t inflated_bytes() const { return records_.size(); }
  bool is_changed() const { return changed_.has_value(); }
  Bytes finish();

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

}  // namespace braid
