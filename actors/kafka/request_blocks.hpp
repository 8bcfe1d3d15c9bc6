// Braid, Apache-2.0.
//
// The receive blocks that the requests of a connection keep alive, each counted once however many lie in it. Pure.
#pragma once

#include <cstddef>
#include <map>
#include <utility>

namespace braid::kafka {

class RequestBlocks {
 public:
  /// `Bytes::block()` and `Bytes::pinned()`; null for none.
  using Block = std::pair<const void*, std::size_t>;

  void use(const Block& block) {
    if (block.first && users_[block]++ == 0) bytes_ += block.second;
  }
  void release(const Block& block) {
    if (!block.first || --users_[block] > 0) return;
    users_.erase(block);
    bytes_ -= block.second;
  }
  std::size_t bytes() const { return bytes_; }

 private:
  std::map<Block, std::size_t> users_;
  std::size_t bytes_ = 0;
};

}  // namespace braid::kafka
