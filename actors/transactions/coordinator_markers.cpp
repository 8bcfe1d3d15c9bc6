// Braid, Apache-2.0.
//
// The second phase of a transaction's end. The decision is durable; now each partition
// gets a marker, for however long that takes, and after a restart once more.
#include <algorithm>
#include <utility>

#include "actors/transactions/coordinator.hpp"
#include "model/internal_topics.hpp"
#include "model/portion.hpp"
#include "runtime/log.hpp"

namespace braid {

namespace {
constexpr std::size_t kMarkersAtOnce = 100;
/// Past so many each transaction has one: one handler may end hundreds of them. None waits for
/// the markers of another, which may hang.
constexpr std::size_t kManyMarkers = 1000;
constexpr std::int64_t kMarkAgainMs = 200;
/// Far from the time-outs of clients.
constexpr std::int64_t kCommitWaitsMs = 2000;
}  // namespace

bool TransactionCoordinatorActor::stop_marking() {
  is_stopping_ = true;
  return markers_under_way_ != 0;
}

struct TransactionCoordinatorActor::Marking {
  EntryRef entry;
  std::vector<MarkerRef> left = {}, failed = {};
  std::size_t under_way = 0;
};

void TransactionCoordinatorActor::behind_subscribers(Entry& entry, std::function<void()> answer) {
  const auto has_subscribers = [this](const auto& enrolled) {
    const TopicRef topic = services_.directory.find(enrolled.first);
    return topic && !topic->internal &&
           (!services_.interested_loops(*topic).empty() || services_.is_wanted_elsewhere(*topic));
  };
  if (entry.answer_to_commit || entry.transaction.ending() != Marker::commit ||
      std::ranges::none_of(entry.transaction.record().partitions, has_subscribers))
    return answer();
  entry.answer_to_commit = std::move(answer);
  entry.patience = after(kCommitWaitsMs, [&entry] { entry.answer_commit(); });
}

void TransactionCoordinatorActor::mark_if_ready(Entry& entry) {
  const Transaction& transaction = entry.transaction;
  if (!transaction.ending() || entry.is_marking || entry.passed_on != 0 || !entry.held.empty() ||
      entry.durable_version != transaction.version())
    return;
  entry.is_marking = true;
  const Timestamp now = loop().wall_clock();
  const auto marking = std::make_shared<Marking>(Marking{entry.shared_from_this()});
  for (const auto& [name, partitions] : transaction.record().partitions)
    if (const TopicRef topic = services_.directory.find(name))
      for (const std::int32_t partition : partitions)
        marking->left.push_back(std::make_shared<DueMarker>(
            DueMarker{{transaction.record().producer, *transaction.ending(), topic, partition}, true, Offset(0), now}));
  mark_some(marking);
}

void TransactionCoordinatorActor::mark_some(const std::shared_ptr<Marking>& marking) {
  if (is_stopping_ || life_.is_draining()) return;
  const auto one_less = [this, marking] {
    if (--marking->under_way != 0) return;
    if (marking->left.empty()) return marked_all(marking);
    loop().post(guard([this, marking] { mark_some(marking); }));
  };
  ++marking->under_way;
  const std::size_t most = markers_under_way_ < kManyMarkers ? portion(kMarkersAtOnce) : 1;
  for (std::size_t i = 0; i < most && !marking->left.empty(); ++i) {
    const MarkerRef marker = std::move(marking->left.back());
    marking->left.pop_back();
    ++marking->under_way;
    ++markers_under_way_;
    markers_.write(marker, [this, marking, marker, one_less](Errc error) {
      --markers_under_way_;
      if (error != Errc::none && error != Errc::unknown_partition) {
        if (!epoch_->is_over())
          BRAID_LOG_LIMITED(warning, "transactions", {{"topic", marker->topic->name}},
                            "a marker was not written: {}; trying again", to_string(error));
        marking->failed.push_back(marker);
      }
      one_less();
    });
  }
  one_less();
}

void TransactionCoordinatorActor::marked_all(const std::shared_ptr<Marking>& marking) {
  Entry& entry = *marking->entry;
  entry.answer_commit();
  if (!marking->failed.empty()) {
    refuse_waiting(entry, kafka::ErrorCode::concurrent_transactions);
    // The timer is the entry's own, and must not keep it.
    entry.timer = after(kMarkAgainMs, [this, &entry, failed = std::move(marking->failed)] {
      mark_some(std::make_shared<Marking>(Marking{entry.shared_from_this(), failed}));
    });
    return;
  }
  ++(entry.transaction.ending() == Marker::commit ? services_.metrics.kafka_commits : services_.metrics.kafka_aborts);
  entry.is_marking = false;
  entry.transaction.complete(loop().wall_clock());
  note_change(entry);
  run_steps(entry);
}

}  // namespace braid
