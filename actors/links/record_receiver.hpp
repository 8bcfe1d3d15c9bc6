// Braid, Apache-2.0.
//
// Receives a link's topics. Frames pass two stages in order. The first checks a batch, adds the link's headers, has
// its records admitted and splits it by partition. The second commits all prepared batches and their positions
// with one request, and acknowledges them.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <variant>

#include "actors/access/intake.hpp"
#include "actors/links/connection.hpp"
#include "actors/links/position_store.hpp"

namespace braid::links {

/// It is a part of its connection's actor.
class RecordReceiver {
 public:
  explicit RecordReceiver(Connection& connection) : connection_(connection), memory_(connection.services.budget) {}

  void take(Open frame);
  void take(Batch frame);
  /// Returns whether the connection should stop reading until some of this is committed.
  bool has_enough() const;
  /// Returns the target of each source that has an open stream.
  std::map<std::string, std::string> open_flows() const;
  /// Returns the target of a source whose stream only waits for another flow to open, or an empty text. It counts as
  /// open, or two flows that skip each other's records would wait for each other.
  std::string waiting_target(const std::string& source) const;

 private:
  struct Stream {
    Open source;
    std::string key;
    TopicId target;
    bool is_open = false;
    /// These two include the batches that are prepared and not committed yet. The first position is the stream's.
    std::int64_t serial = 0;
    StoredPositions stored = {};
    std::int64_t committed_rejected = 0;
  };

  /// What is known about the origins of one flow's records (path_claims.hpp).
  struct Origins {
    std::set<std::string> claimed, skipped;
    std::int64_t skipped_at_ms = 0;
  };

  struct Waiting {
    std::variant<Open, Batch> frame;
    std::size_t bytes;
  };

  /// A frame that has passed the first stage.
  struct Prepared {
    std::uint32_t stream;
    std::optional<StoreEntry> entry;  ///< A preview has none.
    std::size_t bytes = 0;
    std::int64_t rejected = 0;
  };

  void prepare_next();
  /// Ends the first stage for the oldest waiting frame.
  void finish_preparing(std::optional<Prepared> prepared = {});
  void prepare_open(const Open& frame, bool may_create);
  void prepare_batch(const Batch& frame);
  void take_arrived(const kafka::OpenTopic& topic, const Arrived& arrived);
  Origins& origins_of(const Open& source, const TopicId& target);
  /// `then` runs unless the current frame's stream is refused.
  void claim(const Open& source, const TopicId& target, std::set<std::string> origins, std::function<void()> then);
  void admit(const kafka::OpenTopic& topic, const Bytes& plain);
  void place(const TopicRef& topic, const HookedRecords& records);
  void prepare_entry(std::vector<PlacedBatch> batches, std::int64_t rejected);
  void publish_preview(const Topic& topic, const Bytes& plain);
  const Batch& current_batch() const { return std::get<Batch>(waiting_.front().frame); }

  void commit_prepared();
  void take_results(const std::vector<Prepared>& committed, const std::vector<StoreResult>& results);
  void resume(Stream& stream, const StoreResult& result);

  void refuse(std::uint32_t stream, const std::string& reason);
  void refuse_current(const std::string& reason);
  Stream* find(std::uint32_t number);
  void count_memory();

  Connection& connection_;
  std::map<std::uint32_t, Stream> streams_;
  std::map<std::string, std::uint32_t> numbers_;                ///< The streams by the keys of their positions.
  std::map<std::pair<std::string, TopicId>, Origins> origins_;  ///< By source and target.
  std::map<std::string, std::string> waiting_flows_;            ///< The target by the source.
  std::deque<Waiting> waiting_;
  std::vector<Prepared> prepared_;
  std::shared_ptr<HookPass> hooks_;
  std::size_t waiting_bytes_ = 0, prepared_bytes_ = 0, committing_bytes_ = 0;
  bool is_preparing_ = false, is_committing_ = false;
  Timer next_step_;
  BudgetShare memory_;
};

}  // namespace braid::links
