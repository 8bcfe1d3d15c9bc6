// Braid, Apache-2.0.
#include "actors/log/interest/owner_set.hpp"

#include <algorithm>
#include <utility>

namespace braid::interest {
namespace {

constexpr unsigned kDigitBits = 3, kChildren = 1u << kDigitBits, kDeepest = 64 / kDigitBits;
constexpr std::size_t kMostLeafEntries = 512, kSpareEntries = 8;

struct OwnerEntry {
  std::uint32_t high = 0, low = 0;
  OwnerSlot owner = 0;
  std::uint16_t count = 0;

  std::uint64_t hash() const { return std::uint64_t{high} << 32 | low; }
};
static_assert(sizeof(OwnerEntry) == 12);

std::size_t digit_of(std::uint64_t hash, unsigned depth) {
  return hash >> (64 - kDigitBits * (depth + 1)) & (kChildren - 1);
}

auto find_entry(auto& entries, std::uint64_t hash, OwnerSlot owner) {
  return std::ranges::lower_bound(entries, std::pair(hash, owner), {},
                                  [](const OwnerEntry& each) { return std::pair(each.hash(), each.owner); });
}

}  // namespace

/// A leaf has no children, and only a leaf has entries.
struct OwnerSet::Node {
  std::uint64_t generation = 0;
  std::vector<NodeRef> children = {};
  std::vector<OwnerEntry> entries = {};
};

OwnerSet OwnerSet::share() {
  OwnerSet copy = *this;
  ++generation_;
  return copy;
}

OwnerSet::Node& OwnerSet::make_own(NodeRef& node) const {
  if (!node || node->generation != generation_) node = node ? std::make_shared<Node>(*node) : std::make_shared<Node>();
  node->generation = generation_;
  return *node;
}

OwnerSet::NodeRef& OwnerSet::own_leaf(std::uint64_t hash, unsigned& depth) {
  NodeRef* at = &root_;
  while (!make_own(*at).children.empty()) at = &(*at)->children[digit_of(hash, depth++)];
  return *at;
}

const OwnerSet::Node* OwnerSet::find_leaf(std::uint64_t hash) const {
  const Node* at = root_.get();
  for (unsigned depth = 0; at && !at->children.empty(); ++depth) at = at->children[digit_of(hash, depth)].get();
  return at;
}

void OwnerSet::insert(std::uint64_t hash, OwnerSlot owner) {
  unsigned depth = 0;
  Node& leaf = *own_leaf(hash, depth);
  std::vector<OwnerEntry>& entries = leaf.entries;
  if (entries.size() == entries.capacity()) entries.reserve(entries.size() + kSpareEntries);
  auto at = find_entry(entries, hash, owner);
  if (at == entries.end() || at->hash() != hash || at->owner != owner)
    at = entries.insert(at, {static_cast<std::uint32_t>(hash >> 32), static_cast<std::uint32_t>(hash), owner});
  if (at->count < UINT16_MAX) ++at->count;
  if (entries.size() > kMostLeafEntries && depth < kDeepest) split(leaf, depth);
}

void OwnerSet::split(Node& leaf, unsigned depth) const {
  leaf.children.resize(kChildren);
  for (const OwnerEntry& entry : leaf.entries)
    make_own(leaf.children[digit_of(entry.hash(), depth)]).entries.push_back(entry);
  for (const NodeRef& child : leaf.children)
    if (child) child->entries.shrink_to_fit();
  leaf.entries = std::vector<OwnerEntry>();
}

bool OwnerSet::erase(std::uint64_t hash, OwnerSlot owner) {
  const Node* found = find_leaf(hash);
  if (!found) return false;
  const auto seen = find_entry(found->entries, hash, owner);
  if (seen == found->entries.end() || seen->hash() != hash || seen->owner != owner) return false;
  unsigned depth = 0;
  NodeRef& leaf = own_leaf(hash, depth);
  const auto at = find_entry(leaf->entries, hash, owner);
  if (at->count < UINT16_MAX && --at->count == 0) leaf->entries.erase(at);
  if (leaf->entries.empty()) leaf.reset();
  return true;
}

void OwnerSet::erase_owners(const std::vector<bool>& is_erased) {
  root_ = without_owners(root_, is_erased);
}

OwnerSet::NodeRef OwnerSet::without_owners(const NodeRef& node, const std::vector<bool>& is_erased) const {
  if (!node) return nullptr;
  NodeRef result = node;
  const auto goes = [&](const OwnerEntry& each) { return is_erased[each.owner]; };
  if (std::ranges::any_of(node->entries, goes)) {
    std::erase_if(make_own(result).entries, goes);
    result->entries.shrink_to_fit();
  }
  for (std::size_t i = 0; i < node->children.size(); ++i)
    if (NodeRef child = without_owners(node->children[i], is_erased); child != node->children[i])
      make_own(result).children[i] = std::move(child);
  const auto is_there = [](const NodeRef& child) { return child != nullptr; };
  return result->entries.empty() && std::ranges::none_of(result->children, is_there) ? nullptr : result;
}

void OwnerSet::find(std::uint64_t hash, std::vector<OwnerSlot>& appended_to) const {
  const Node* leaf = find_leaf(hash);
  if (!leaf) return;
  for (auto at = find_entry(leaf->entries, hash, 0); at != leaf->entries.end() && at->hash() == hash; ++at)
    appended_to.push_back(at->owner);
}

std::size_t OwnerSet::memory_bytes() const {
  constexpr std::size_t kAllocationBytes = 48;  // A control block, and the headers of two allocations.
  std::size_t bytes = 0;
  for (std::vector<const Node*> open{root_.get()}; !open.empty();) {
    const Node* node = open.back();
    open.pop_back();
    if (!node) continue;
    bytes += sizeof(Node) + kAllocationBytes + node->entries.capacity() * sizeof(OwnerEntry) +
             node->children.capacity() * sizeof(NodeRef);
    for (const NodeRef& child : node->children) open.push_back(child.get());
  }
  return bytes;
}

}  // namespace braid::interest
