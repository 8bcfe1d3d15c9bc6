// Braid, Apache-2.0.
#include "actors/kafka/delayed_records.hpp"

#include <map>

#include "actors/core/record_headers.hpp"
#include "actors/queues/delayed_batch.hpp"
#include "config/config_list.hpp"
#include "config/units.hpp"
#include "model/batch_builder.hpp"
#include "persistence/compaction/batch_rewrite.hpp"

namespace braid::kafka {
namespace {

/// What the header says, 0 without one, -1 when it is no number. `others` become the record's other headers.
std::int64_t delay_of(const RawRecord& record, std::vector<HeaderView>& others) {
  std::int64_t delay_ms = 0;
  others.clear();
  HeaderReader reader(record.header_bytes, record.header_count);
  for (HeaderView one; reader.next(one);)
    one.key == header::delay ? void(delay_ms = parse_integer(one.value.value_or("")).value_or(-1))
                             : others.push_back(one);
  return delay_ms;
}

DelayedRecords wrap_for_queue(const DelayTerms& terms, std::int64_t delay_ms, BatchBuilder& records,
                              Compression codec) {
  const auto count = static_cast<std::uint64_t>(records.count());
  return {delay_for_partition(terms.topic.id, terms.partition, delay_ms, records.finish(codec), terms.now), count};
}

}  // namespace

bool takes_delays(const KafkaSettings& settings, std::string_view topic) {
  return !settings.delayed_topics.empty() && is_listed(settings.delayed_topics, topic);
}

BatchRefusal take_out_delayed(const DelayTerms& terms, Bytes& batch, std::vector<DelayedRecords>& delayed) {
  AppendBatch as_it_came;
  as_it_came.batch = batch;
  as_it_came.trusted = terms.is_checked;
  const CheckedBatch checked =
      check_batch(as_it_came, {terms.topic.settings, terms.now, terms.max_inflated_bytes, true});
  if (checked.error != Errc::none) return {to_error_code(checked.error), to_string(checked.error)};
  const auto records = batch_records(batch, checked.header, terms.max_inflated_bytes);
  if (!records) return {to_error_code(to_errc(records.error())), to_string(records.error())};

  BatchHeader header = checked.header;
  std::string staying;
  std::map<std::int64_t, BatchBuilder> waiting;
  std::vector<HeaderView> headers;
  for (compaction::RecordSlices slices(records->view()); slices.next();) {
    const RawRecord& record = slices.record();
    const std::int64_t asked_ms = delay_of(record, headers), delay_ms = rounded_delay_ms(asked_ms);
    if (asked_ms < 0 || asked_ms > terms.max_delay_ms)
      return {ErrorCode::invalid_record,
              "braid.delay must be a number of milliseconds within limits.max_delay",
              {record.offset_delta}};
    if (asked_ms != 0 && header.is_transactional())
      return {ErrorCode::invalid_record, "a record of a transaction cannot be delayed", {record.offset_delta}};
    if (asked_ms == 0) {
      staying += slices.bytes();
      continue;
    }
    waiting[delay_ms].add(Timestamp(terms.now.value + delay_ms), record.key, record.value, headers);
    --header.record_count;
  }
  if (waiting.empty()) return {};

  for (auto& [delay_ms, its] : waiting) delayed.push_back(wrap_for_queue(terms, delay_ms, its, header.compression()));
  header.max_timestamp = checked.max_timestamp.value_or(header.max_timestamp);
  if (header.record_count == 0) header.attributes &= static_cast<std::int16_t>(~BatchHeader::kCompressionMask);
  auto rest = compaction::close_batch(header, staying);
  if (!rest) return {ErrorCode::message_too_large, to_string(BatchError::too_large)};
  batch = std::move(*rest);
  return {};
}

}  // namespace braid::kafka
