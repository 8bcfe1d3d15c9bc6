// Braid, Apache-2.0.
#include "actors/core/spans.hpp"

#include <cstring>

#include "codecs/amqp/properties.hpp"
#include "codecs/mqtt/properties.hpp"
#include "model/batch_walker.hpp"
#include "runtime/log.hpp"
#include "runtime/machine_facts.hpp"
#include "runtime/turn_time.hpp"

namespace braid {
namespace {

constexpr std::string_view kTraceParent = "traceparent";
constexpr std::int64_t kGatherSpansMs = 200;
/// Of a loop; as much again may be on its way.
constexpr std::size_t kMostSpans = 8192, kMostSpanBatchBytes = 16u << 20;

bool names_a_parent(std::string_view bytes) {
  return !bytes.empty() && ::memmem(bytes.data(), bytes.size(), kTraceParent.data(), kTraceParent.size());
}

std::optional<otlp::TraceContext> parent_of(RecordView& record) {
  for (HeaderView header; record.headers.next(header);)
    if (header.key == kTraceParent) return otlp::parse_sampled_parent(header.value.value_or(""));
  return std::nullopt;
}

}  // namespace

otlp::Span SpanRecorder::span_of(Step step, std::string_view protocol, std::string_view destination,
                                 std::int64_t began_us) {
  using Kind = otlp::Span::Kind;
  constexpr std::pair<const char*, Kind> kSteps[] = {
      {"receive", Kind::consumer}, {"append", Kind::internal}, {"deliver", Kind::producer}};
  const auto [name, kind] = kSteps[static_cast<std::size_t>(step)];
  const std::int64_t now_us = real_time_us(), took_us = loop_.now_us() - (began_us != 0 ? began_us : turn_began_us);
  return {{},
          loop_.random() | 1,
          step == Step::append ? name : std::string(protocol) + ' ' + name,
          kind,
          now_us - took_us,
          now_us,
          {{"messaging.system", std::string(step == Step::append ? "braid" : protocol)},
           {"messaging.operation.name", name},
           {"messaging.destination.name", std::string(destination.substr(0, 255))}}};
}

void SpanRecorder::note_mqtt(Step step, std::string_view name, std::string_view properties,
                             std::string_view client_id) {
  for (const mqtt::Property& property : mqtt::PropertyRange(properties)) {
    if (property.name != kTraceParent) continue;
    otlp::Span span = span_of(step, "mqtt", name, 0);
    span.attributes.emplace_back("messaging.client.id", std::string(client_id.substr(0, 255)));
    return add(property.text, std::move(span));
  }
}

void SpanRecorder::note_amqp(Step step, std::string_view exchange, std::string_view routing_key,
                             std::string_view properties) {
  amqp::BasicProperties decoded;
  if (!names_a_parent(properties) || amqp::decode_properties(properties, amqp::stored_limits, decoded)) return;
  const auto parent = decoded.headers.find(kTraceParent);
  if (!parent || !parent->is_bytes()) return;
  otlp::Span span = span_of(step, "amqp", exchange.empty() ? "amq.default" : exchange, 0);
  span.attributes.emplace_back("messaging.rabbitmq.destination.routing_key", std::string(routing_key));
  add(parent->as_text(), std::move(span));
}

void SpanRecorder::note_batches(Step step, std::string_view topic, std::int32_t partition, const Bytes& batches,
                                std::int64_t from_offset, std::int64_t began_us) {
  constexpr std::size_t kBesideBytes = 512;
  for (BatchSequence each(batches); each.next();) {
    if (each.header().compression() == Compression::none && !names_a_parent(each.batch().view())) continue;
    if (lot_.batch_bytes >= kMostSpanBatchBytes) {
      ++metrics_.spans_dropped;  // for however many it would have been
      return;
    }
    // A copy: the partition writes into a batch that it is given.
    lot_.batches.push_back({Bytes::copy(each.batch().view()), step == Step::receive ? -1 : from_offset,
                            span_of(step, "kafka", topic, began_us)});
    lot_.batches.back().model.attributes.emplace_back("messaging.destination.partition.id", std::to_string(partition));
    lot_.batch_bytes += each.batch().size() + kBesideBytes;
    export_soon();
  }
}

void SpanRecorder::add(std::string_view traceparent, otlp::Span span) {
  auto parent = otlp::parse_sampled_parent(traceparent);
  if (!parent) return;
  if (lot_.spans.size() >= kMostSpans) return void(++metrics_.spans_dropped);
  span.parent = std::move(*parent);
  lot_.spans.push_back(std::move(span));
  export_soon();
}

void SpanRecorder::export_soon() {
  if (is_exporting_ || (lot_.spans.empty() && lot_.batches.empty())) return;
  if (lot_.spans.size() >= kMostSpans / 8 || lot_.batch_bytes >= kMostSpanBatchBytes / 8) return export_now();
  if (timer_.value == 0) timer_ = loop_.after(kGatherSpansMs, [this] { export_now(); });
}

void SpanRecorder::export_now() {
  loop_.cancel(std::exchange(timer_, {}));
  is_exporting_ = true;
  thread_.run([this, lot = std::make_shared<Lot>(std::exchange(lot_, {}))] {
    send(*lot);
    loop_.post([this, exported = lot->exported, dropped = lot->dropped] {
      metrics_.spans_exported += exported;
      metrics_.spans_dropped += dropped;
      is_exporting_ = false;
      export_soon();
    });
  });
}

void SpanRecorder::send(Lot& lot) const {
  for (const Batch& batch : lot.batches) {
    auto walker = BatchWalker::open(batch.bytes, kMostSpanBatchBytes);
    for (RecordView record; walker && walker->next(record);) {
      auto parent = parent_of(record);
      if (!parent || record.offset.value < batch.from_offset) continue;
      if (lot.spans.size() >= kMostSpans) {
        ++lot.dropped;
        continue;
      }
      otlp::Span& span = lot.spans.emplace_back(batch.model);
      span.parent = std::move(*parent);
      span.id += 2 * lot.spans.size();
      if (batch.from_offset >= 0) span.attributes.emplace_back("messaging.kafka.offset", record.offset.value);
    }
  }
  if (lot.spans.empty()) return;
  const auto sent = send_(otlp::encode_spans(resource_, lot.spans));
  (sent ? lot.exported : lot.dropped) += lot.spans.size();
  if (!sent)
    BRAID_LOG_LIMITED(warning, "traces", {}, "{} spans are dropped: traces.endpoint: {}", lot.spans.size(),
                      sent.error());
}

}  // namespace braid
