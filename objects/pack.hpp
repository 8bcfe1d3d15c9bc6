// Braid, Apache-2.0.
//
// Ranges of many partitions in one object, so that slow ones share a request:
//
//   | section | section | section | each one's name and size; CRC32C |
//
// A section is byte for byte what its range would be as an object of its own, index included (log_object.hpp). Readers
// go there straight from the manifest; the table is for who has none.
#pragma once

#include "objects/extents.hpp"
#include "objects/log_object.hpp"

namespace braid::objects {

class PackWriter {
 public:
  /// `extent` has the name of what `section` was given.
  void add(Extent extent, ObjectWriter section);
  std::uint64_t bytes() const { return bytes_; }

  struct Object {
    std::vector<Bytes> parts;
    std::vector<Extent> extents;  ///< as they were added, and complete
  };
  /// After one `add` at least. A section alone, of that folder, becomes an object of its own.
  Object finish(const Folder& folder, Timestamp now, std::uint32_t chance);

 private:
  Object object_;
  std::uint64_t bytes_ = 0;
};

/// Nothing unless `table` is that of this pack, which has `object_bytes` with it.
std::optional<std::vector<Extent>> read_pack_table(const Bytes& table, const PackName& name, const std::string& store,
                                                   std::uint64_t object_bytes);

}  // namespace braid::objects
