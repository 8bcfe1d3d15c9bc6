// Braid, Apache-2.0.
#include "security/rule_set.hpp"

#include <algorithm>

namespace braid::security {
namespace {

constexpr std::ptrdiff_t kMostInBlock = 256;

}  // namespace

RuleSet::Iterator RuleSet::lower_bound(const Rule& rule) const {
  const auto block = std::partition_point(blocks_.begin(), blocks_.end(),
                                          [&](const BlockRef& each) { return std::less()(each->back(), rule); });
  if (block == blocks_.end()) return end();
  const auto at = std::lower_bound((*block)->begin(), (*block)->end(), rule);
  return {&*block, static_cast<std::size_t>(at - (*block)->begin())};
}

bool RuleSet::contains(const Rule& rule) const {
  const Iterator at = lower_bound(rule);
  return at != end() && *at == rule;
}

RuleSet::Block& RuleSet::own_block(std::size_t index) {
  BlockRef& block = blocks_[index];
  if (block.use_count() != 1) block = std::make_shared<Block>(*block);
  return *block;
}

void RuleSet::insert(const Rule& rule) {
  Iterator at = lower_bound(rule);
  if (at != end() && *at == rule) return;
  ++size_;
  denials_ += rule.allows ? 0 : 1;
  if (empty()) return blocks_.push_back(std::make_shared<Block>(1, rule));
  if (at == end()) at = {&blocks_.back(), blocks_.back()->size()};
  const std::ptrdiff_t index = at.block_ - blocks_.data();
  Block& block = own_block(static_cast<std::size_t>(index));
  block.insert(block.begin() + static_cast<std::ptrdiff_t>(at.index_), rule);
  if (std::ssize(block) <= kMostInBlock) return;
  const auto middle = block.begin() + kMostInBlock / 2;
  blocks_.insert(blocks_.begin() + index + 1, std::make_shared<Block>(middle, block.end()));
  block.erase(middle, block.end());
}

void RuleSet::erase(const Rule& rule) {
  const Iterator at = lower_bound(rule);
  if (at == end() || *at != rule) return;
  --size_;
  denials_ -= rule.allows ? 0 : 1;
  const std::ptrdiff_t index = at.block_ - blocks_.data();
  Block& block = own_block(static_cast<std::size_t>(index));
  block.erase(block.begin() + static_cast<std::ptrdiff_t>(at.index_));
  if (block.empty()) blocks_.erase(blocks_.begin() + index);
}

void RuleSet::each_not_in(const RuleSet& other, const std::function<void(const Rule&)>& visit) const {
  const BlockRef* theirs = other.blocks_.data();
  const BlockRef* const their_end = theirs + other.blocks_.size();
  for (const BlockRef& block : blocks_) {
    if (theirs == their_end || *theirs != block) theirs = other.lower_bound(block->front()).block_;
    if (theirs != their_end && *theirs == block) {
      ++theirs;
      continue;
    }
    for (const Rule& rule : *block)
      if (!other.contains(rule)) visit(rule);
  }
}

}  // namespace braid::security
