// Braid, Apache-2.0.
//
// Parquet files, for tables and for all other sinks. Each column of a row group is one page, with run-length encoded
// levels, PLAIN values and a checksum. The reader, which merging needs, accepts only that form, with field IDs and
// zstd.
#pragma once

#include <functional>
#include <stdexcept>

#include "connect/iceberg/row_group.hpp"
#include "model/byte_io.hpp"
#include "model/compression.hpp"

namespace braid::connect::iceberg {

/// A file of the table is damaged, or has a form that this connector does not read.
struct Unreadable : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// What a manifest says about a column, so that readers can skip the file.
struct ColumnMetrics {
  std::int32_t field_id = 0;
  std::int64_t bytes = 0, values = 0, nulls = 0;
  std::optional<std::int64_t> nans = {};
  std::optional<std::string> lower = {}, upper = {};  ///< In Iceberg's single-value serialization.
};

struct FileStyle {
  Compression codec = Compression::zstd;  ///< None, snappy, gzip or zstd.
  /// A file outside a table has none, or a table that imports it would match its columns by them.
  bool has_field_ids = true;
};

class DataFileWriter {
 public:
  explicit DataFileWriter(const Schema& schema, FileStyle style = {});

  /// The group must have rows, and conform to the schema.
  void add(const RowGroup& group);
  Bytes finish();
  std::int64_t rows() const { return rows_; }
  /// For the first 100 columns that are in no list or map.
  std::vector<ColumnMetrics> metrics() const;

  /// The counts of a column, and its least and greatest value as they lie in ColumnData, without a length.
  struct Statistics {
    std::size_t values = 0, nulls = 0, nans = 0;
    std::optional<std::string> least = {}, greatest = {};
  };
  struct Chunk {
    std::size_t position = 0, plain_bytes = 0, packed_bytes = 0;
    Statistics statistics = {};
    Compression codec = Compression::zstd;
  };

 private:
  struct Group {
    std::size_t rows;
    std::vector<Chunk> chunks;
  };
  Chunk write_chunk(const Field& leaf, const ColumnData& column);

  const Schema& schema_;
  const FileStyle style_;
  ByteWriter out_;
  std::vector<Group> groups_;
  std::int64_t rows_ = 0;
};

/// Calls `take` with each row group, conformed to the schema. Throws Unreadable.
void read_data_file(const Bytes& file, const Schema& schema, const std::function<void(RowGroup)>& take);

inline constexpr std::string_view kParquetMagic = "PAR1";
std::uint32_t page_checksum(std::string_view page);

}  // namespace braid::connect::iceberg
