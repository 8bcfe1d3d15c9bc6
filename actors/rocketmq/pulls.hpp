// Braid, Apache-2.0.
//
// A connection's pulls. Consumers ask for a few messages at a time, so each queue's reader keeps the rest of the page
// that it has read. A pull that finds nothing waits at the partition until a record comes or its time is over.
#pragma once

#include <deque>
#include <map>

#include "actors/rocketmq/page_reading.hpp"

namespace braid::rocketmq {

class Pulls {
 public:
  explicit Pulls(Session& session);

  void take(const Call& call, const Command& request);
  void wake(PartitionId partition);
  /// Lets the readers go on that had to wait for memory, for the connection or for the quota.
  void resume();
  /// Answers a waiting pull whose offset an operator has moved.
  void interrupt(const std::string& group, const Queue& queue);
  void tick();
  void stop();

 private:
  struct Pull {
    Call call;
    std::int64_t from = 0, until_ms = 0;
    std::size_t max_messages = 0, max_bytes = 0;
    std::shared_ptr<const Filter> filter = {};
    bool has_skipped = false;
  };
  using Key = std::pair<std::uint64_t, std::string>;  ///< The partition's id, and the group.
  struct Reader {
    Queue queue;
    std::deque<Pull> pulls = {};
    /// The page continues at its entry `page_at` for a pull from `page_from` with this filter.
    Page page = {};
    std::size_t page_at = 0;
    std::int64_t page_from = -1;
    std::shared_ptr<const Filter> page_filter = {};
    /// The last filter that came with a pull or from another member, and its source.
    std::shared_ptr<const Filter> filter = {};
    Subscription subscription = {};
    std::int64_t first = 0, end = 0, used_ms = 0;
    bool is_reading = false, is_parked = false, was_woken = false, is_starved = false;
    Timer timer = {};
  };

  void choose_filter(const Key& key, const OpenGroup& group, Pull pull, const Command& request);
  /// Compiles the filter unless the reader has it, and goes on with the pull.
  void add_with_filter(const Key& key, Pull pull, const Subscription& subscription);
  void add(const Key& key, Pull pull);
  void serve(const Key& key);
  /// Returns false if the first pull has to wait.
  bool serve_first(const Key& key, Reader& reader);
  void answer_from_page(Reader& reader);
  void answer(Reader& reader, ResponseCode code, std::int64_t next, Bytes messages = {});
  void refuse_first(Reader& reader, const Refusal& refusal);
  bool start_read(const Key& key, Reader& reader);
  void take_read(const Key& key, PageRead read);
  void set_page(Reader& reader, Page page);
  void count_memory();

  Session& session_;
  std::map<Key, Reader> readers_;
  std::deque<Key> starved_;
  std::size_t reads_ = 0, pulls_ = 0, page_bytes_ = 0, filter_bytes_ = 0;
  BudgetShare memory_;
};

}  // namespace braid::rocketmq
