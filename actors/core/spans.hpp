// Braid, Apache-2.0.
//
// The broker's part in the traces of messages that bear a sampled `traceparent`: a span when one is received, when it
// is appended to a topic, and for each delivery. All are children of the span that the message names, which travels on
// as it came.
//
// A loop has a recorder only with `traces.endpoint`; without, the cost is that of looking at a null pointer. With one,
// the loop looks for the header's name, and leaves record batches, encoding and the collector to another thread. What
// that does not keep up with is dropped and counted.
#pragma once

#include <functional>

#include "actors/core/metrics.hpp"
#include "codecs/otlp/traces.hpp"
#include "model/bytes.hpp"
#include "model/result.hpp"
#include "runtime/loop.hpp"
#include "runtime/waiting_threads.hpp"

namespace braid {

class SpanRecorder {
 public:
  enum class Step : std::uint8_t { receive, append, deliver };
  /// Blocks; the error is a sentence.
  using Send = std::function<Outcome<std::string>(const std::string& request)>;

  /// It ends when its loop has stopped.
  SpanRecorder(Loop& loop, LoopMetrics& metrics, otlp::SpanAttributes resource, Send send)
      : loop_(loop), metrics_(metrics), resource_(std::move(resource)), send_(std::move(send)) {}

  /// Of MQTT 5's block of properties.
  void note_mqtt(Step step, std::string_view name, std::string_view properties, std::string_view client_id);
  /// Of AMQP's flags and properties.
  void note_amqp(Step step, std::string_view exchange, std::string_view routing_key, std::string_view properties);
  /// Of whole batches, from an offset on. `began_us`: by Loop::now_us; 0 for the beginning of this turn.
  void note_batches(Step step, std::string_view topic, std::int32_t partition, const Bytes& batches,
                    std::int64_t from_offset = 0, std::int64_t began_us = 0);

 private:
  struct Batch {
    Bytes bytes;
    std::int64_t from_offset;  ///< -1: it has no offsets yet
    otlp::Span model;          ///< without a parent
  };
  struct Lot {
    std::vector<otlp::Span> spans;
    std::vector<Batch> batches;
    std::size_t batch_bytes = 0;
    std::uint64_t exported = 0, dropped = 0;
  };
  otlp::Span span_of(Step step, std::string_view protocol, std::string_view destination, std::int64_t began_us);
  void add(std::string_view traceparent, otlp::Span span);
  void export_soon();
  void export_now();
  /// On the other thread.
  void send(Lot& lot) const;

  Loop& loop_;
  LoopMetrics& metrics_;
  const otlp::SpanAttributes resource_;
  const Send send_;
  Lot lot_;
  TimerId timer_;
  bool is_exporting_ = false;
  WaitingThreads thread_{1};  ///< last, so that it ends first
};

}  // namespace braid
