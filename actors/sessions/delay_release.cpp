// Braid, Apache-2.0.
#include "actors/sessions/delay_release.hpp"

#include <algorithm>
#include <cstring>

#include "actors/sessions/delayed_publishes.hpp"
#include "actors/sessions/publisher.hpp"
#include "config/units.hpp"
#include "runtime/pinned.hpp"

namespace braid {
namespace {

using ReleaseActor = QueueListener::extend<Takes<MessagesStored>>;

class DelayRelease : public Pinned<ReleaseActor::base> {
 public:
  DelayRelease(caf::actor_config& config, Loop& loop, RoutingServices& services)
      : Pinned(config, loop), services_(services), publisher_(services, 0) {}
  const char* name() const override { return "delay-release"; }

 protected:
  behavior_type make_behavior() override {
    // What comes before MQTT sessions are subscribed again would pass them by.
    services_.shard_life.when_not_loading(guard([this] {
      ask(
          this, services_.queues[loop().index().value], ListenToQueues{QueueOwner::topics, ReleaseActor(this)},
          [](const QueuesDescribed&) {}, [](const caf::error&) {});
    }));
    return {[](const QueueGone&) {}, [this](const DeadLetters& waited) { return release(waited); },
            [this](const MessagesStored& told) {
              // No room among retained messages may last, and is no reason to publish again.
              publisher_.stored({told.token, told.error == Errc::overloaded ? Errc::none : told.error},
                                std::bind_front(&DelayRelease::published, this));
            }};
  }

 private:
  /// Messages that have left their queue together.
  struct Lot {
    Promise<DeadLettersRouted> promise;
    std::size_t missing = 1;
    std::uint32_t letters = 0;
    ShardEpochRef epoch = {};
    std::vector<std::uint32_t> failed = {};  ///< their places: only these are tried again
  };
  struct Letter {
    std::shared_ptr<Lot> lot;
    std::uint32_t place = 0;
    std::uint64_t name = 0;
  };

  caf::result<DeadLettersRouted> release(const DeadLetters& waited) {
    const auto lot = std::make_shared<Lot>(Lot{Promise<DeadLettersRouted>(this)});
    const auto later = lot->promise.later();
    lot->epoch = services_.shard_lives.of(shard_of(waited.queue)).leadership();
    const DelayQueue queue = parse_delay_queue_name(waited.name).value_or(DelayQueue{});
    publisher_.speak_for(0, queue.space);
    for (const MessageRun& run : waited.runs) {
      RunWalker walker(run);
      for (RecordView record; walker.next(record);) {
        const Letter letter{lot, lot->letters++, waited.name_of(run, record)};
        queue.destination.empty() ? publish(record, letter) : append(queue.destination, record, letter);
      }
    }
    publisher_.flush(this, [this](const auto& receipts, mqtt::ReasonCode reason) {
      published(receipts, mqtt::busy_as_failed(reason));
    });
    published({}, mqtt::ReasonCode::success);
    finish_part(*lot);
    return later;
  }

  void publish(const RecordView& record, const Letter& letter) {
    const auto message = mqtt::read_delayed(record);
    if (!message) return;
    auto receipt = mqtt::Acknowledger::none;
    if (message->qos != mqtt::QoS::at_most_once) {
      receipt = acknowledger_.open({}, message->qos);
      awaited_.push_back(letter);
      ++letter.lot->missing;
    } else {
      ++services_.metrics.delayed_released;
    }
    const bool is_once = message->qos != mqtt::QoS::at_most_once;
    publisher_.add(message->topic, *message, acknowledger_, receipt, loop().wall_clock(),
                   {is_once ? letter.name : 0, is_once});
    acknowledger_.close(receipt);
  }

  void published(const std::vector<mqtt::Acknowledger::Receipt>& receipts, mqtt::ReasonCode reason) {
    for (const auto receipt : receipts) acknowledger_.finish(receipt, reason);
    acknowledger_.drain([this](const mqtt::Acknowledger::Ready& ready) {
      using enum mqtt::ReasonCode;
      finish(awaited_.pop_front(), 1, ready.reason == unspecified_error || ready.reason == server_shutting_down);
    });
  }

  void append(std::string_view topic_id, const RecordView& record, const Letter& letter) {
    TopicId id{};
    std::memcpy(&id, topic_id.data(), std::min(sizeof id, topic_id.size()));
    const TopicRef topic = services_.directory.find(id);
    const auto index = static_cast<std::int32_t>(parse_integer(record.key.value_or("")).value_or(-1));
    const PartitionPlacement* partition = topic ? topic->partition(PartitionIndex{index}) : nullptr;
    AppendBatch request;
    request.batch = Bytes::copy(record.value.value_or(""));  // the partition writes into it
    request.trusted = true;
    request.sender = letter.lot->epoch;
    request.once = {Bytes::copy(std::string_view(reinterpret_cast<const char*>(&letter.name), sizeof letter.name)),
                    true};
    const auto header = read_batch_header(request.batch);
    if (!partition || !header) return;  // they end with their topic
    ++letter.lot->missing;
    services_.partitions.request(this, partition->id, std::move(request),
                                 [this, letter, count = header->record_count](const Appended& appended) {
                                   finish(letter, static_cast<std::uint64_t>(count), appended.error != Errc::none);
                                 });
  }

  void finish(const Letter& letter, std::uint64_t messages, bool has_failed) {
    if (has_failed)
      letter.lot->failed.push_back(letter.place);
    else
      services_.metrics.delayed_released += messages;
    finish_part(*letter.lot);
  }

  static void finish_part(Lot& lot) {
    if (--lot.missing != 0) return;
    std::ranges::sort(lot.failed);
    lot.promise.deliver({true, std::move(lot.failed)});
  }

  RoutingServices& services_;
  mqtt::Publisher publisher_;
  mqtt::Acknowledger acknowledger_;
  Fifo<Letter> awaited_;  ///< one for each of its receipts
};

}  // namespace

QueueListener spawn_delay_release(RoutingServices& services) {
  return spawn_on<DelayRelease>(services.loop, services);
}

}  // namespace braid
