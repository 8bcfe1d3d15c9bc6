// Braid, Apache-2.0.
//
// One batch of a sink: cut on the loop from what was fetched, written on the task's thread, committed on the loop.
// Whichever of them has it, has it alone.
#pragma once

#include "connect/runtime/running_task.hpp"

namespace braid::connect {

struct SinkBatch {
  struct Slice {
    std::shared_ptr<const ext::Fetched> fetched;
    std::span<const ext::Record> records;
  };
  Input input;
  std::vector<Slice> slices = {};
  std::int64_t next = 0;  ///< the position behind it
  std::size_t bytes = 0;
  /// With `from.decode`, the value and then the key of each record of the slices.
  /// Copies of the batch share it.
  std::shared_ptr<std::vector<ext::TypedDecoded>> decoded = {};
  std::size_t decoded_bytes = 0;
  bool decodes_sparkplug = false;

  /// How many refusals in a row make the sink hold (0: none), and how many directly precede this batch.
  std::size_t refusal_limit = 0, refusals_before = 0;

  /// On the thread. After an exception it may be called again, and goes on with what the target has not taken.
  void write(Worker& worker);
  std::size_t record_count() const;
  /// Of the items, how many the target has answered for.
  std::size_t answered() const { return to_write.empty() ? items.size() : to_write.back().first; }

  std::string error = {};
  std::vector<DeadLetter> dead = {};
  std::size_t dead_committed = 0;
  std::int64_t written = 0, written_bytes = 0, filtered = 0;
  /// Set if the batch was cut before a long run of refusals. `next` is then the offset of the first of them.
  std::optional<std::string> hold_reason = {};
  bool has_accepted = false;
  /// The offsets of the dead letters after the last message that the target accepted.
  std::set<std::int64_t> trailing_refusals = {};

  // What `write` keeps between its attempts.
  std::size_t taken = 0;  ///< records that are items, dead or filtered
  bool has_items = false;
  std::vector<std::int64_t> skipped = {};  ///< The offsets of the filtered records.
  std::vector<Item> items = {};
  std::vector<const ext::Record*> origins = {};                    ///< of each
  std::vector<std::pair<std::size_t, std::size_t>> to_write = {};  ///< ranges of them; the last comes first
};

}  // namespace braid::connect
