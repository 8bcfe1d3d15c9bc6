// Braid, Apache-2.0.
//
// The objects of one partition, in the order of its log. Neighbours may overlap, and where an object was given up
// there is a hole.
#pragma once

#include <deque>
#include <string>

#include "objects/names.hpp"

namespace braid::objects {

struct Extent : ObjectName {
  std::string store;
  std::uint64_t bytes = 0;

  /// For retention. When records arrived is not known any more, but it was before that.
  Timestamp newest() const { return std::max(max_timestamp, uploaded); }
};

class Extents {
 public:
  void insert(const Extent& extent);
  void erase(const ObjectName& name);

  /// By their ends.
  const std::deque<Extent>& all() const { return all_; }
  bool empty() const { return all_.empty(); }
  std::uint64_t bytes() const { return bytes_; }
  /// The first that reaches behind `offset`; it may begin there, too.
  std::deque<Extent>::const_iterator behind(Offset offset) const;
  /// Up to where there is no hole, from `offset` on.
  Offset covered_from(Offset offset) const;

 private:
  std::deque<Extent> all_;
  std::uint64_t bytes_ = 0;
};

}  // namespace braid::objects
