// Braid, Apache-2.0.
//
// The broker's part in the traces of messages that bear a sampled `traceparent`: a span when one is received, when it
// is appended to a topic, for each delivery, and for its acknowledgement. All are children of the span that the message
// names, which travels on as it came. An operator may watch the same steps of any message (`braid trace start`).
//
// A loop's recorder is told of them only with `traces.endpoint`, or while somebody watches; else the cost is that of
// looking at a null pointer. With an endpoint the loop looks for the header's name, and leaves record batches, encoding
// and the collector to another thread. What that does not keep up with is dropped and counted.
#pragma once

#include <atomic>
#include <functional>
#include <map>

#include "actors/core/metrics.hpp"
#include "codecs/otlp/traces.hpp"
#include "model/bytes.hpp"
#include "model/result.hpp"
#include "runtime/loop.hpp"
#include "runtime/waiting_threads.hpp"

namespace braid {

struct LoopServices;

class SpanRecorder {
 public:
  enum class Step : std::uint8_t { receive, append, deliver, acknowledge };
  static std::string_view name_of(Step step);
  /// Blocks, but does not retry once `stopping` is set. The error is a sentence.
  using Send = std::function<Outcome<std::string>(const std::string& request, const std::atomic<bool>& stopping)>;

  /// The session that takes a step, and of a delivery how its client will name it in an acknowledgement.
  struct Receipt {
    std::uint64_t connection = 0;  ///< the id of its actor; 0: the broker itself
    std::uint16_t channel = 0;
    std::uint64_t number = 0;  ///< packet identifier or delivery tag; 0: there will be none
    friend auto operator<=>(const Receipt&, const Receipt&) = default;
  };
  /// A step as a watcher sees it. Views are of literals.
  struct Passage {
    Step step;
    std::uint64_t connection;
    std::string_view protocol;
    std::string destination;  ///< MQTT's name, an exchange or a topic
    std::string routing_key = {};
    std::int32_t partition = -1, messages = 1;  ///< of a batch
    std::int64_t offset = -1;
    std::string_view outcome = {};  ///< of an acknowledgement
  };
  /// Runs on the loop, and says whether the message is one that it wants.
  using Watcher = std::function<bool(const Passage&)>;

  /// It enters itself in `services`, and ends when their loop has stopped. Without `send` it makes no spans.
  SpanRecorder(LoopServices& services, otlp::SpanAttributes resource, Send send);
  ~SpanRecorder() { is_stopping_ = true; }

  /// For as long as somebody else holds it.
  void watch(std::weak_ptr<Watcher> watcher);

  /// Of MQTT 5's block of properties.
  void note_mqtt(Step step, std::string_view name, std::string_view properties, std::string_view client_id,
                 const Receipt& by);
  /// Of AMQP's flags and properties.
  void note_amqp(Step step, std::string_view exchange, std::string_view routing_key, std::string_view properties,
                 const Receipt& by = {0, 0, 0});
  /// Of whole batches, from an offset on. `began_us`: by Loop::now_us; 0 for the beginning of this turn.
  void note_batches(Step step, std::uint64_t connection, std::string_view topic, std::int32_t partition,
                    const Bytes& batches, std::int64_t from_offset = 0, std::int64_t began_us = 0);
  /// Of `count` deliveries from `first` on. `outcome` is a literal: "accepted", "rejected" or "requeued".
  void note_acknowledged(const Receipt& first, std::uint64_t count, std::string_view outcome);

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
  /// A delivery whose acknowledgement is of interest.
  struct Awaited {
    std::optional<Passage> passage;
    std::optional<otlp::Span> span;
  };
  /// Whether a watcher wants it.
  bool show(const Passage& passage);
  /// Exports its span, and keeps both for the acknowledgement if there will be one.
  void note(const Receipt& by, Awaited message);
  otlp::Span span_of(Step step, std::string_view protocol, std::string_view destination, std::int64_t began_us);
  void add(otlp::Span span);
  void export_soon();
  void export_now();
  /// On the other thread.
  void send(Lot& lot) const;

  SpanRecorder*& in_use_;
  Loop& loop_;
  LoopMetrics& metrics_;
  const otlp::SpanAttributes resource_;
  const Send send_;
  std::vector<std::weak_ptr<Watcher>> watchers_;
  /// The newer and the older ones: when there are too many the older go, with those of connections that have ended.
  std::map<Receipt, Awaited> awaited_[2];
  Lot lot_;
  TimerId timer_;
  bool is_exporting_ = false;
  std::atomic<bool> is_stopping_ = false;
  WaitingThreads thread_{1};  ///< last, so that it ends first
};

}  // namespace braid
