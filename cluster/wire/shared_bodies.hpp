// Braid, Apache-2.0.
//
// The different bodies that some entries share, in the order in which they are met. Pure.
#pragma once

#include <unordered_map>
#include <vector>

#include "cluster/raft/entry.hpp"

namespace braid::cluster {

/// Refers to them: the entries outlive it.
class SharedBodies {
 public:
  /// Where the entry's is in `all`, counted from 1; 0 if it has none.
  std::uint32_t add(const raft::Entry& entry) {
    if (!entry.shared) return 0;
    const auto [at, is_new] = places_.try_emplace(entry.shared.get(), static_cast<std::uint32_t>(all_.size() + 1));
    if (is_new) {
      all_.push_back(entry.shared.get());
      bytes_ += entry.shared->bytes.size();
    }
    return at->second;
  }
  /// What `add` would add to `bytes`.
  std::size_t cost_of(const raft::Entry& entry) const {
    return !entry.shared || places_.contains(entry.shared.get()) ? 0 : entry.shared->bytes.size();
  }
  const std::vector<const raft::SharedBody*>& all() const { return all_; }
  std::size_t bytes() const { return bytes_; }

 private:
  /// As hash and as equality. Entries that were read at a start have an object each, for the same bytes.
  struct Identity {
    std::size_t operator()(const raft::SharedBody* it) const noexcept { return it->number; }
    bool operator()(const raft::SharedBody* one, const raft::SharedBody* other) const {
      return one->number == other->number && one->bytes.data() == other->bytes.data() &&
             one->bytes.size() == other->bytes.size();
    }
  };

  std::unordered_map<const raft::SharedBody*, std::uint32_t, Identity, Identity> places_;
  std::vector<const raft::SharedBody*> all_;
  std::size_t bytes_ = 0;
};

}  // namespace braid::cluster
