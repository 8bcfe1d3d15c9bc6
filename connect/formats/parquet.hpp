// Braid, Apache-2.0.
//
// Rows with flat columns as a Parquet file of one row group.
#pragma once

#include "connect/formats/columns.hpp"
#include "connect/iceberg/row_group.hpp"
#include "model/compression.hpp"

namespace braid::connect::formats {

class ParquetRows {
 public:
  explicit ParquetRows(RowConverter converter);
  /// Members without a column are left out. Throws Refused, and is as it was, when one does not fit its column.
  void add(const Json::Object& row);
  std::size_t rows() const { return group_.rows; }
  /// With none, snappy, gzip or zstd.
  Bytes finish(Compression codec) const;

 private:
  const RowConverter converter_;
  const iceberg::Schema schema_;
  iceberg::RowGroup group_;
};

}  // namespace braid::connect::formats
