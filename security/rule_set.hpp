// Braid, Apache-2.0.
//
// The sorted ACLs of one subject. They are stored in blocks that copies share, so a change among very many ACLs copies
// one block and a pointer for each of the others.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "security/rule.hpp"

namespace braid::security {

class RuleSet {
  using Block = std::vector<Rule>;
  using BlockRef = std::shared_ptr<Block>;

 public:
  class Iterator {
   public:
    Iterator(const BlockRef* block, std::size_t index) : block_(block), index_(index) {}
    const Rule& operator*() const { return (**block_)[index_]; }
    const Rule* operator->() const { return &**this; }
    Iterator& operator++() {
      if (++index_ == (*block_)->size()) *this = {block_ + 1, 0};
      return *this;
    }
    friend bool operator==(const Iterator&, const Iterator&) = default;

   private:
    friend class RuleSet;
    const BlockRef* block_;
    std::size_t index_;
  };

  Iterator begin() const { return {blocks_.data(), 0}; }
  Iterator end() const { return {blocks_.data() + blocks_.size(), 0}; }
  bool empty() const { return blocks_.empty(); }
  std::size_t size() const { return size_; }
  bool has_denial() const { return denials_ != 0; }
  Iterator lower_bound(const Rule& rule) const;
  bool contains(const Rule& rule) const;

  void insert(const Rule& rule);
  void erase(const Rule& rule);

  /// Visits the ACLs that `other` does not have. It skips the blocks that both share.
  void each_not_in(const RuleSet& other, const std::function<void(const Rule&)>& visit) const;

 private:
  Block& own_block(std::size_t index);

  std::vector<BlockRef> blocks_;  ///< No block is empty.
  std::size_t size_ = 0, denials_ = 0;
};

}  // namespace braid::security
