// Braid, Apache-2.0.
//
// Fetch sessions (KIP-227): what a consumer wants of its partitions is remembered, so that it sends only what changes,
// and is told only what changed. A consumer of a thousand quiet partitions then neither sends nor gets a thousand lines
// with every fetch.
//
// Kept per loop, beyond the connection, in a bounded number of slots. Who finds no slot fetches without a session, and
// whose session is gone (taken by others when it was idle, or kept by another loop when the client came back there) is
// told so and begins a new one: clients do both by themselves. Pure: no sockets and no clock.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <memory_resource>
#include <string>
#include <unordered_map>

#include "codecs/kafka/messages/fetch.hpp"
#include "config/settings.hpp"
#include "runtime/memory_budget.hpp"

namespace braid::kafka {

class FetchSession {
 public:
  struct Topic;
  struct Partition {
    const Topic* topic = nullptr;
    FetchRequest::Partition wanted;
    // As the client knows them; -1 makes the next answer name the partition whatever it holds.
    std::int64_t told_high_watermark = -1, told_log_start = -1;
  };
  using Order = std::pmr::list<Partition>;
  struct Topic {
    explicit Topic(std::pmr::memory_resource& memory) : partitions(&memory) {}
    Text name;  ///< of a session by names
    TopicId id;
    std::pmr::unordered_map<std::int32_t, Order::iterator> partitions;
  };

  FetchSession(std::int32_t session_id, bool uses_topic_ids) : id(session_id), by_id(uses_topic_ids) {}

  /// Adds and changes what `request` names, then forgets what it wants forgotten.
  void update(const FetchRequest& request);
  /// One partition of that.
  Partition& put(const FetchRequest::Topic& named, const FetchRequest::Partition& wanted);
  /// Behind all others: partitions that brought records let the ones that did not go first (fairness).
  void move_to_end(Partition& partition);

  std::size_t size() const { return order_.size(); }
  /// About.
  std::size_t memory_bytes() const;
  Order& partitions() { return order_; }

  const std::int32_t id;
  const bool by_id;
  std::string owner;                 ///< to other users it is not there
  std::int32_t epoch = 1;            ///< of the next request
  std::unique_ptr<KeptMemory> kept;  ///< told by who changes it

  /// Epochs wrap from 2^31-1 to 1: 0 would be the beginning of a session.
  static std::int32_t next_epoch(std::int32_t epoch);

 private:
  template <class TopicLike>
  std::string key_of(const TopicLike& topic) const;

  /// Knows what the pool has taken, which is no less when partitions are forgotten.
  struct Heap final : std::pmr::memory_resource {
    void* do_allocate(std::size_t size, std::size_t alignment) override;
    void do_deallocate(void* block, std::size_t size, std::size_t alignment) override;
    bool do_is_equal(const memory_resource& other) const noexcept override { return this == &other; }
    std::size_t bytes = 0;
  };

  Heap heap_;
  /// A few large blocks. When hundreds of sessions went at once, their millions of small ones left a heap in which each
  /// of the next allocations took a millisecond, and of which little could go back to the system.
  std::pmr::unsynchronized_pool_resource pool_{{.max_blocks_per_chunk = 1024, .largest_required_pool_block = 128},
                                               &heap_};
  Order order_{&pool_};
  std::pmr::unordered_map<std::string, Topic> topics_{&pool_};
  std::size_t name_bytes_ = 0;  ///< of topics, which need not exist
};
using FetchSessionRef = std::shared_ptr<FetchSession>;

class FetchSessions {
 public:
  struct Limits {
    std::size_t slots = 1000;
    std::size_t partitions = 1000000;  ///< of all sessions
    std::int64_t idle_ms = 120000;     ///< after which a session may be put out for another
    /// Ids are the number of this loop among all of them, modulo their number: no two loops give out the same.
    std::size_t loop = 0, loops = 1;
  };
  /// What the settings give for the node, shared out evenly over its loops.
  static Limits share_of(const KafkaSettings& settings, std::size_t loop, std::size_t loops) {
    const auto share = [loops](std::size_t all) { return (all + loops - 1) / loops; };
    return {share(settings.fetch_session_slots), share(settings.fetch_session_partitions),
            settings.fetch_session_idle_ms, loop, loops};
  }
  FetchSessions(Limits limits, std::function<std::uint64_t()> random) : limits_(limits), random_(std::move(random)) {}

  /// Null when there is none; counts as its use.
  FetchSessionRef find(std::int32_t id, std::int64_t now_ms);
  /// An empty session with room for what the request names, which the caller puts in; null when there is none.
  FetchSessionRef create(const FetchRequest& request, bool by_id, std::int64_t now_ms);
  /// False, and the session is gone, when it would take more than there is room for, or has no partition left.
  bool update(FetchSession& session, const FetchRequest& request, std::int64_t now_ms);
  void remove(std::int32_t id);

  std::size_t size() const { return slots_.size(); }
  std::size_t partitions() const { return partitions_; }

 private:
  struct Slot {
    FetchSessionRef session;
    std::int64_t used_ms;
    std::size_t partitions;  ///< as counted
    std::list<std::int32_t>::iterator place;
  };
  bool make_room(std::size_t partitions, std::size_t slots, std::int64_t now_ms, std::int32_t except);
  std::int32_t new_id();

  Limits limits_;
  std::function<std::uint64_t()> random_;
  std::unordered_map<std::int32_t, Slot> slots_;
  std::list<std::int32_t> by_use_;  ///< longest unused first
  std::size_t partitions_ = 0;
};

}  // namespace braid::kafka
