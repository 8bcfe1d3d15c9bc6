// Braid, Apache-2.0.
#include "actors/core/spans.hpp"

#include <cstring>

#include "actors/core/services.hpp"
#include "codecs/amqp/properties.hpp"
#include "codecs/mqtt/properties.hpp"
#include "model/batch_walker.hpp"
#include "runtime/log.hpp"
#include "runtime/machine_facts.hpp"
#include "runtime/turn_time.hpp"

namespace braid {
namespace {

constexpr std::string_view kTraceParent = "traceparent", kOperationName = "messaging.operation.name";
constexpr std::int64_t kGatherSpansMs = 200;
/// Of a loop; as much again may be on its way.
constexpr std::size_t kMostSpans = 8192, kMostSpanBatchBytes = 16u << 20;
/// Of a loop, in each of the two generations.
constexpr std::size_t kMostAwaited = 2048;
constexpr std::size_t kMostNameBytes = 1024;

bool names_a_parent(std::string_view bytes) {
  return !bytes.empty() && ::memmem(bytes.data(), bytes.size(), kTraceParent.data(), kTraceParent.size());
}

std::optional<otlp::TraceContext> parent_of(RecordView& record) {
  for (HeaderView header; record.headers.next(header);)
    if (header.key == kTraceParent) return otlp::parse_sampled_parent(header.value.value_or(""));
  return std::nullopt;
}

std::optional<otlp::TraceContext> parent_of_amqp(std::string_view properties) {
  amqp::BasicProperties decoded;
  if (!names_a_parent(properties) || amqp::decode_properties(properties, amqp::stored_limits, decoded))
    return std::nullopt;
  const auto parent = decoded.headers.find(kTraceParent);
  return parent && parent->is_bytes() ? otlp::parse_sampled_parent(parent->as_text()) : std::nullopt;
}

}  // namespace

SpanRecorder::SpanRecorder(LoopServices& services, otlp::SpanAttributes resource, Send send)
    : in_use_(services.spans),
      loop_(services.loop),
      metrics_(services.metrics),
      resource_(std::move(resource)),
      send_(std::move(send)) {
  services.recorder = this;
  if (send_) in_use_ = this;
}

std::string_view SpanRecorder::name_of(Step step) {
  constexpr std::string_view kNames[] = {"receive", "append", "deliver", "acknowledge"};
  return kNames[static_cast<std::size_t>(step)];
}

void SpanRecorder::watch(std::weak_ptr<Watcher> watcher) {
  std::erase_if(watchers_, [](const auto& each) { return each.expired(); });
  watchers_.push_back(std::move(watcher));
  in_use_ = this;
}

bool SpanRecorder::show(const Passage& passage) {
  bool is_wanted = false;
  std::erase_if(watchers_, [&](const auto& each) {
    const auto watcher = each.lock();
    if (watcher && (*watcher)(passage)) is_wanted = true;
    return !watcher;
  });
  if (watchers_.empty() && !send_) in_use_ = nullptr;
  return is_wanted;
}

otlp::Span SpanRecorder::span_of(Step step, std::string_view protocol, std::string_view destination,
                                 std::int64_t began_us) {
  using Kind = otlp::Span::Kind;
  const Kind kind = step == Step::receive ? Kind::consumer : step == Step::deliver ? Kind::producer : Kind::internal;
  const std::string name(name_of(step));
  const std::int64_t now_us = real_time_us(), took_us = loop_.now_us() - (began_us != 0 ? began_us : turn_began_us);
  return {{},
          loop_.random() | 1,
          step == Step::append ? name : std::string(protocol) + ' ' + name,
          kind,
          now_us - took_us,
          now_us,
          {{"messaging.system", std::string(step == Step::append ? "braid" : protocol)},
           {kOperationName, name},
           {"messaging.destination.name", std::string(destination.substr(0, 255))}}};
}

void SpanRecorder::note_mqtt(Step step, std::string_view name, std::string_view properties, std::string_view client_id,
                             const Receipt& by) {
  Awaited message;
  if (!watchers_.empty()) message.passage = {step, by.connection, "mqtt", std::string(name.substr(0, kMostNameBytes))};
  for (const mqtt::Property& property : mqtt::PropertyRange(send_ ? properties : "")) {
    if (property.name != kTraceParent) continue;
    if (auto parent = otlp::parse_sampled_parent(property.text)) {
      message.span = span_of(step, "mqtt", name, 0);
      message.span->parent = std::move(*parent);
      message.span->attributes.emplace_back("messaging.client.id", std::string(client_id.substr(0, 255)));
    }
    break;
  }
  note(by, std::move(message));
}

void SpanRecorder::note_amqp(Step step, std::string_view exchange, std::string_view routing_key,
                             std::string_view properties, const Receipt& by) {
  if (exchange.empty()) exchange = "amq.default";
  Awaited message;
  if (!watchers_.empty())
    message.passage = {step, by.connection, "amqp", std::string(exchange), std::string(routing_key)};
  if (auto parent = send_ ? parent_of_amqp(properties) : std::nullopt) {
    message.span = span_of(step, "amqp", exchange, 0);
    message.span->parent = std::move(*parent);
    message.span->attributes.emplace_back("messaging.rabbitmq.destination.routing_key", std::string(routing_key));
  }
  note(by, std::move(message));
}

void SpanRecorder::note(const Receipt& by, Awaited message) {
  if (message.passage && !show(*message.passage)) message.passage.reset();
  if (message.span) add(*message.span);
  if (by.number == 0) return;
  for (auto& awaited : awaited_) awaited.erase(by);  // numbers are used again
  if (!message.passage && !message.span) return;
  if (awaited_[0].size() >= kMostAwaited) awaited_[1] = std::exchange(awaited_[0], {});
  awaited_[0].emplace(by, std::move(message));
}

void SpanRecorder::note_acknowledged(const Receipt& first, std::uint64_t count, std::string_view outcome) {
  const Receipt behind{first.connection, first.channel, first.number + count};
  for (auto* awaited : {&awaited_[1], &awaited_[0]})
    for (auto at = awaited->lower_bound(first); at != awaited->end() && at->first < behind; at = awaited->erase(at)) {
      auto& [passage, span] = at->second;
      if (passage) {
        passage->step = Step::acknowledge;
        passage->outcome = outcome;
        show(*passage);
      }
      if (!span) continue;
      // That of the delivery, from its end until now.
      span->id = loop_.random() | 1;
      span->name.replace(span->name.find(' ') + 1, std::string::npos, name_of(Step::acknowledge));
      span->kind = otlp::Span::Kind::internal;
      span->began_us = std::exchange(span->ended_us, std::max(real_time_us(), span->ended_us));
      for (auto& [key, value] : span->attributes)
        if (key == kOperationName) value = std::string(name_of(Step::acknowledge));
      span->attributes.emplace_back("braid.outcome", std::string(outcome));
      add(std::move(*span));
    }
}

void SpanRecorder::note_batches(Step step, std::uint64_t connection, std::string_view topic, std::int32_t partition,
                                const Bytes& batches, std::int64_t from_offset, std::int64_t began_us) {
  constexpr std::size_t kBesideBytes = 512;
  if (!watchers_.empty()) {
    Passage passage{step, connection, step == Step::append ? "" : "kafka", std::string(topic), {}, partition, 0};
    for (BatchSequence each(batches); each.next();) {
      const BatchHeader& header = each.header();
      if (passage.offset < 0 && step != Step::receive) passage.offset = std::max(header.base_offset.value, from_offset);
      if (!header.is_control()) passage.messages += header.record_count;
    }
    show(passage);
  }
  for (BatchSequence each(batches); send_ && each.next();) {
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

void SpanRecorder::add(otlp::Span span) {
  if (lot_.spans.size() >= kMostSpans) return void(++metrics_.spans_dropped);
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
  const auto sent = send_(otlp::encode_spans(resource_, lot.spans), is_stopping_);
  (sent ? lot.exported : lot.dropped) += lot.spans.size();
  if (!sent)
    BRAID_LOG_LIMITED(warning, "traces", {}, "{} spans are dropped: traces.endpoint: {}", lot.spans.size(),
                      sent.error());
}

}  // namespace braid
