// Braid, Apache-2.0.
#include "actors/links/latest_values.hpp"

#include "model/batch_builder.hpp"

namespace braid::links {
namespace {

constexpr std::size_t kBytesBesideValue = 128;

std::size_t size_of_value(std::string_view key, const Bytes& batch) {
  return kBytesBesideValue + key.size() + batch.size();
}

}  // namespace

void LatestValues::add(const Bytes& plain) {
  auto walker = BatchWalker::open(plain, plain.size());
  std::map<std::string_view, RecordView> newest;
  for (RecordView record; walker && walker->next(record);)
    if (record.key) newest.insert_or_assign(*record.key, record);

  for (const auto& [key, record] : newest) {
    if (const auto older = values_.find(key); older != values_.end()) {
      bytes_ -= size_of_value(key, older->second);
      values_.erase(older);
    }
    if (bytes_ >= kMaxBytes) continue;
    BatchBuilder alone(kMaxPlainBytes);
    if (!alone.add(record.timestamp, record.key, record.value, read_headers(record.headers))) continue;
    Bytes batch = alone.finish().compact();
    bytes_ += size_of_value(key, batch);
    values_.emplace(key, std::move(batch));
  }
}

Bytes LatestValues::take_batch(std::size_t max_bytes) {
  BatchBuilder builder;
  for (; !values_.empty() && builder.count() < kMaxBatchRecords; values_.erase(values_.begin())) {
    const auto& [key, batch] = *values_.begin();
    if (!builder.empty() && builder.bytes() + batch.size() > max_bytes) break;
    auto walker = BatchWalker::open(batch, batch.size());
    if (RecordView record; walker && walker->next(record))
      builder.add(record.timestamp, record.key, record.value, read_headers(record.headers));
    bytes_ -= size_of_value(key, batch);
  }
  return builder.finish();
}

}  // namespace braid::links
