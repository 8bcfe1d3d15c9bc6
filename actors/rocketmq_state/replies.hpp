// Braid, Apache-2.0.
//
// How the parts of a shard answer a request, and how they share its transactions.
#pragma once

#include <deque>
#include <functional>

#include "braid/extension.hpp"
#include "codecs/rocketmq/state_messages.hpp"

namespace braid::rocketmq {

using Respond = std::function<void(ext::Response)>;

template <class Reply>
void reply(const Respond& respond, const Reply& value) {
  respond({200, encode_fields(value)});
}

/// A shard runs one transaction at a time. The changes that wait meanwhile share the next one.
class SharedCommits {
 public:
  struct Change {
    std::function<void(ext::Transaction&)> fill;
    ext::Done done = {};
    std::size_t bytes = 0;
  };

  explicit SharedCommits(ext::Shard& shard) : shard_(shard) {}

  void add(Change change) {
    waiting_.push_back(std::move(change));
    if (!is_committing_) commit_waiting();
  }

 private:
  static constexpr std::size_t kEnoughBytes = 1 << 20, kBytesOfChange = 2048;

  void commit_waiting() {
    is_committing_ = true;
    const auto fill = [this](ext::Transaction& transaction) {
      for (std::size_t bytes = 0; !waiting_.empty() && bytes < kEnoughBytes; waiting_.pop_front()) {
        const Change& change = committing_.emplace_back(std::move(waiting_.front()));
        bytes += kBytesOfChange + change.bytes;
        change.fill(transaction);
      }
    };
    shard_.commit(fill, [this](const ext::Status& status) {
      for (const Change& each : std::exchange(committing_, {}))
        if (each.done) each.done(status);
      is_committing_ = false;
      if (!waiting_.empty()) commit_waiting();
    });
  }

  ext::Shard& shard_;
  std::deque<Change> waiting_;
  std::vector<Change> committing_;
  bool is_committing_ = false;
};

/// Calls `visit(key, value)` for the committed entries whose keys begin with `prefix`.
template <class Visit>
void each_stored(const ext::Shard& shard, std::string_view prefix, Visit visit) {
  for (auto at = shard.state().lower_bound(prefix); at != shard.state().end() && at->first.starts_with(prefix); ++at)
    visit(at->first, at->second);
}

}  // namespace braid::rocketmq
