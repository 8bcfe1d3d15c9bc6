// Braid, Apache-2.0.
//
// What stores have of one partition, in the order of its log: each extent is an object, or a section of a pack.
// Neighbours may overlap, and where an object was given up there is a hole.
#pragma once

#include <deque>
#include <string>

#include "objects/names.hpp"

namespace braid::objects {

struct PlaceInPack {
  PackName name;
  std::uint64_t position = 0, bytes = 0;  ///< of the section; of the whole
};

struct Extent : ObjectName {
  std::string store;
  std::uint64_t bytes = 0;
  std::optional<PlaceInPack> pack = {};

  /// These four: of the object that has it.
  std::string object_key() const { return pack ? key_of(pack->name) : key_of(*this); }
  const Folder& object_folder() const { return pack ? pack->name.folder : folder; }
  std::uint64_t object_bytes() const { return pack ? pack->bytes : bytes; }
  std::uint64_t position() const { return pack ? pack->position : 0; }

  /// For retention. When records arrived is not known any more, but it was before that.
  Timestamp newest() const { return std::max(max_timestamp, uploaded); }
};

class Extents {
 public:
  void insert(const Extent& extent);
  void erase(const ObjectName& name);
  bool contains(const ObjectName& name) const { return find(name) != all_.end(); }

  /// By their ends.
  const std::deque<Extent>& all() const { return all_; }
  bool empty() const { return all_.empty(); }
  std::uint64_t bytes() const { return bytes_; }
  /// The first that reaches behind `offset`; it may begin there, too.
  std::deque<Extent>::const_iterator behind(Offset offset) const;
  /// Up to where there is no hole, from `offset` on.
  Offset covered_from(Offset offset) const;

 private:
  std::deque<Extent>::const_iterator find(const ObjectName& name) const;

  std::deque<Extent> all_;
  std::uint64_t bytes_ = 0;
};

}  // namespace braid::objects
