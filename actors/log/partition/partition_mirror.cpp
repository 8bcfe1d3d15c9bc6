// Braid, Apache-2.0.
//
// Appends to a topic that a mirror writes (actors/mirrors/). The other cluster has judged the batches, so they are
// stored without a look at their sequences or times.
#include <string>

#include "actors/log/partition/partition.hpp"

namespace braid {

void Partition::append_mirrored(const AppendBatch& request, Promise<Appended>& promise) {
  if (topic_->settings.mirror.empty()) return refuse(promise, Errc::not_allowed, "the topic is not a mirror");
  if (request.expected_offset != log_.state(placement_.id).end)
    return refuse(promise, Errc::offset_out_of_range, "another writer has come first");
  if (waits_for_store() || !staged_.empty())
    return refuse(promise, Errc::invalid_setting, "a mirror cannot write a topic with storage=object");
  const Timestamp now = loop().wall_clock();
  AppendBatch one = request;
  for (BatchSequence batches(request.batch); batches.next();) {
    if (batches.header().base_offset != log_.state(placement_.id).end) break;
    one.batch = batches.batch();
    // The journal completes appends in order, so the answer to the last one stands for all.
    if (batches.rest().empty()) return append_to_log(one, batches.header(), promise, now, nullptr);
    Promise<Appended> nobody;
    append_to_log(one, batches.header(), nobody, now, nullptr);
  }
  refuse(promise, Errc::storage_failed, "the log has not taken all batches");
}

void Partition::publish_copied_transaction(const Bytes& marker, Offset from) {
  constexpr std::uint32_t kPublishedBytes = 256 << 10;
  const BatchHeader header = *peek_batch_header(marker.span());
  from = std::max(from, log_start());
  if (from >= header.base_offset) return;
  ++reading_;
  read_anywhere({.partition = placement_.id, .from = from, .limit = header.base_offset, .max_bytes = kPublishedBytes},
                guard([this, marker, header](const ReadResult& read) {
                  --reading_;
                  Promise<Appended> nobody;
                  route_committed(header.producer_id, header.base_offset, read, nobody);
                  if (read.batches.empty()) return;
                  Offset next{0};
                  for (BatchSequence batches(read.batches.back()); batches.next();)
                    next = batches.header().next_offset();
                  publish_copied_transaction(marker, next);
                }));
}

void Partition::refuse_as_read_only(const AppendBatch& request, Promise<Appended>& promise) {
  const auto header = peek_batch_header(request.batch.span());
  if (!request.internal || !header || !header->is_control())
    return refuse(promise, Errc::invalid_record,
                  "the topic is read-only until the mirror '" + topic_->settings.mirror + "' is promoted");
  // A transaction whose records were refused here must end without a marker, which would take an offset.
  if (log_.producers(placement_.id).transactions().open_from(header->producer_id))
    return refuse(promise, Errc::overloaded, "the topic has become a mirror during the transaction");
  promise.deliver({Errc::none, Offset{-1}, Timestamp{-1}, log_start(), {}, {}});
}

}  // namespace braid
