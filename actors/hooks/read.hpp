// Braid, Apache-2.0.
//
// Batches of a topic on their way through a gate to a reader, in steps: a few records are a step, and what is large is
// inflated on another thread.
#pragma once

#include "actors/hooks/batch.hpp"
#include "actors/hooks/gate.hpp"

namespace braid {

class HookedRead {
 public:
  struct Terms {
    std::string topic;  ///< as the reader says it
    std::size_t most_inflated_bytes;
    Offset from;   ///< what is before is taken out unseen
    bool may_cut;  ///< what makes the answer large or late may be left for the next read
  };
  /// All but `terms` outlive it. `batches` become what the reader gets.
  HookedRead(Loop& loop, Gate& gate, const ext::Client& reader, Terms terms, std::vector<Bytes>& batches);
  NextStep step();
  /// When it is done: a record could not be judged. The reader gets nothing, and has to ask again.
  bool is_shut() const { return is_shut_; }

 private:
  NextStep open_next();
  NextStep judge_record();
  NextStep close();

  Loop& loop_;
  Gate& gate_;
  const ext::Client& reader_;
  const Terms terms_;
  std::vector<Bytes>& result_;
  const std::vector<Bytes> read_;
  std::size_t next_read_ = 0;
  BatchSequence sequence_{Bytes()};
  std::shared_ptr<std::optional<HookedBatch>> batch_;
  std::shared_ptr<Bytes> closed_;  ///< what that has become
  std::int64_t room_bytes_;        ///< for what batches grow by
  std::optional<std::int64_t> waits_since_ms_;
  bool is_asking_ = false, is_late_ = false, is_shut_ = false;
};

}  // namespace braid
