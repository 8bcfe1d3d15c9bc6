// Braid, Apache-2.0.
#include "codecs/rocketmq/records.hpp"

#include "model/batch_walker.hpp"

namespace braid::rocketmq {
namespace {

/// A page ends after so much has been written, or looked at.
constexpr std::size_t kEnoughPageBytes = 1 << 20, kEnoughScannedBytes = 8 << 20, kBytesBesideRecord = 100;

std::string encode_origin(const Message& message) {
  ByteWriter out(64);
  out.zigzag32(message.flag);
  out.zigzag32(message.reconsume_times);
  out.zigzag64(message.born_ms);
  out.u16(message.born_host.port);
  out.raw(message.born_host.ip);
  return std::string(out.view());
}

/// Any Kafka producer can write this header, so one that is malformed is ignored.
void read_origin(std::string_view header, Message& message) {
  ByteReader in(Bytes::literal(header));
  const std::int32_t flag = in.zigzag32(), reconsume_times = in.zigzag32();
  const std::int64_t born_ms = in.zigzag64();
  const std::uint16_t port = in.u16();
  if (in.remaining() != 4 && in.remaining() != 16) return;
  message.flag = flag;
  message.reconsume_times = reconsume_times;
  message.born_ms = born_ms;
  message.born_host = {std::string(in.take_view(in.remaining())), port};
}

/// These headers have other protocols' own encodings.
bool is_hidden(std::string_view name) {
  return name.starts_with("braid.amqp") || name == "braid.bcc" || name == "braid.own-stream";
}

/// These properties tell the broker how to store a message. A consumer that sends it on must not repeat that.
bool is_instruction(std::string_view name) {
  using namespace property;
  return name == wait || name == is_transactional || name == delay_level || name == timer_seconds || name == timer_ms ||
         name == timer_at_ms;
}

void read_record(RecordView& record, Message& message) {
  message.properties.clear();
  message.flag = message.reconsume_times = 0;
  message.born_ms = record.timestamp.value;
  message.born_host = {};
  bool has_keys = false;
  for (HeaderView each; record.headers.next(each);) {
    has_keys |= each.key == property::keys;
    if (each.key == kOriginHeader)
      read_origin(each.value.value_or(""), message);
    else if (!is_hidden(each.key))
      append_property(message.properties, each.key, each.value.value_or(""));
  }
  if (!has_keys) append_property(message.properties, property::keys, record.key.value_or(""));
}

class PageMaker {
 public:
  PageMaker(const PageTerms& terms, std::size_t expected_bytes)
      : terms_(terms), out_(expected_bytes), page_{.next = terms.from} {}

  /// Returns false if the page is full.
  bool add(const PlainBatch& batch) {
    if (is_full() || !add_records(batch.walk())) return false;
    page_.next = std::max(page_.next, batch.header.next_offset().value);
    return true;
  }

  Page finish() {
    if (!page_.entries.empty()) page_.messages = out_.finish();
    return std::move(page_);
  }

 private:
  bool is_full() const {
    return out_.size() >= kEnoughPageBytes || scanned_bytes_ >= kEnoughScannedBytes ||
           page_.entries.size() >= terms_.max_messages;
  }

  bool add_records(BatchWalker walker) {
    for (RecordView record; walker.next(record);) {
      if (is_full()) return false;
      page_.next = record.offset.value + 1;
      read_record(record, message_);
      const std::string_view body = record.value.value_or("");
      scanned_bytes_ += kBytesBesideRecord + message_.properties.size() + body.size();
      if (terms_.filter && !terms_.filter->matches(message_.properties)) continue;
      encode_stored(
          out_, message_, body,
          {terms_.topic, terms_.queue, record.offset.value, Location{terms_.partition, record.offset.value}.physical(),
           record.timestamp.value, &terms_.store_host});
      page_.entries.push_back({record.offset.value, out_.size()});
    }
    if (walker.failed()) ++page_.unreadable;
    return true;
  }

  const PageTerms& terms_;
  ByteWriter out_;
  Page page_;
  Message message_;
  std::size_t scanned_bytes_ = 0;
};

}  // namespace

bool add_record(BatchBuilder& batch, const Message& message, Timestamp now) {
  std::vector<HeaderView> headers;
  headers.reserve(8);
  std::optional<std::string_view> key;
  PropertyReader reader(message.properties);
  for (std::string_view name, value; reader.next(name, value);) {
    if (name == property::keys) key = value;
    if (!is_instruction(name) && name != kOriginHeader && !is_hidden(name)) headers.push_back({name, value});
  }
  const std::string origin = encode_origin(message);
  headers.push_back({kOriginHeader, origin});
  return batch.add(now, key, message.body.view(), headers);
}

Bytes Page::slice(std::size_t first, std::size_t end) const {
  const std::size_t begin = first == 0 ? 0 : entries[first - 1].end;
  return messages.slice(begin, entries[end - 1].end - begin);
}

Page make_page(std::span<const PlainBatch> batches, const PageTerms& terms) {
  std::size_t bytes = 256;
  for (const PlainBatch& each : batches) bytes += (kBatchHeaderBytes + each.records.size()) * 3 / 2;
  PageMaker maker(terms, terms.max_messages == 1 ? 256 : std::min(bytes, kEnoughPageBytes));
  for (const PlainBatch& each : batches)
    if (!maker.add(each)) return maker.finish();
  Page page = maker.finish();
  page.next = std::max(page.next, terms.end);
  return page;
}

}  // namespace braid::rocketmq
