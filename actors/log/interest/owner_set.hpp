// Braid, Apache-2.0.
//
// A multiset of pairs of a hash and an owner, as a persistent tree over the hash's digits. A shared copy is cheap, and
// is not affected by changes to the original.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

namespace braid::interest {

/// The table's own number for an owner.
using OwnerSlot = std::uint16_t;

class OwnerSet {
 public:
  void insert(std::uint64_t hash, OwnerSlot owner);
  /// Returns false if the pair is not there. One that was inserted 65,535 times stays until `erase_owners`.
  bool erase(std::uint64_t hash, OwnerSlot owner);
  /// Reads the whole set. `is_erased` has an element for each owner.
  void erase_owners(const std::vector<bool>& is_erased);
  void find(std::uint64_t hash, std::vector<OwnerSlot>& appended_to) const;
  /// Reads every node of the tree.
  std::size_t memory_bytes() const;
  /// Returns a copy for other threads. Nodes are changed in place only if they were made since the last such copy.
  OwnerSet share();

 private:
  struct Node;
  using NodeRef = std::shared_ptr<Node>;

  Node& make_own(NodeRef& node) const;
  NodeRef& own_leaf(std::uint64_t hash, unsigned& depth);
  const Node* find_leaf(std::uint64_t hash) const;
  void split(Node& leaf, unsigned depth) const;
  NodeRef without_owners(const NodeRef& node, const std::vector<bool>& is_erased) const;

  NodeRef root_;
  std::uint64_t generation_ = 0;
};

}  // namespace braid::interest
