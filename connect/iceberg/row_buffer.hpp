// Braid, Apache-2.0.
//
// The rows that are not in a file yet. Those of all partitions lie together, so that memory grows only with the rows.
#pragma once

#include <functional>

#include "connect/iceberg/manifest.hpp"
#include "connect/iceberg/row_shredder.hpp"

namespace braid::connect::iceberg {

class RowBuffer {
 public:
  std::size_t rows() const { return group_.rows; }
  std::size_t bytes() const { return bytes_; }
  bool can_widen(std::int32_t field_id) const { return group_.can_widen(field_id); }

  /// It must precede the first row, and each row of another schema.
  void conform_to(const Schema& schema);
  void add(const RowShredder& row, Partition partition);
  /// Calls `take` with the rows of each partition, and is empty afterwards.
  void drain(const Schema& schema, const std::function<void(const RowGroup&, Partition)>& take);

 private:
  RowGroup group_;
  std::vector<Partition> partitions_;  ///< Of each row.
  std::size_t bytes_ = 0;
};

}  // namespace braid::connect::iceberg
