// Braid, Apache-2.0.
//
// A Parquet file (parquet-format 2, parquet.thrift) of the plainest kind: flat columns that may be null, one row group,
// one page of PLAIN values for each column, and the least and greatest of numbers, by which readers pass over files.
#pragma once

#include "connect/formats/columns.hpp"
#include "model/compression.hpp"

namespace braid::connect::formats {

class ParquetWriter {
 public:
  explicit ParquetWriter(RowConverter converter);
  /// Members without a column are left out. Throws Refused, and is as it was, when one does not fit its column.
  void add(const Json::Object& row);
  std::size_t rows() const { return rows_; }
  /// With none, snappy, gzip or zstd.
  Bytes finish(Compression codec) const;

 private:
  struct Chunk {
    std::string is_there, values;  ///< the first has a bit for each row
    std::size_t count = 0;
    Json least, greatest;
  };
  void append_cell(Chunk& chunk, const Column& column, const Json& cell) const;
  std::string page_of(const Chunk& chunk) const;

  const RowConverter converter_;
  std::vector<Chunk> chunks_;
  std::size_t rows_ = 0;
};

}  // namespace braid::connect::formats
