// Braid, Apache-2.0.
//
// The numbers of fields and constants are those of parquet.thrift.
#include <snappy.h>
#include <zlib.h>

#include <algorithm>
#include <cmath>
#include <limits>

#include "connect/driver/driver.hpp"
#include "connect/formats/thrift.hpp"
#include "connect/iceberg/parquet.hpp"
#include "model/compression.hpp"

namespace braid::connect::iceberg {
namespace {

using formats::Thrift;
using Statistics = DataFileWriter::Statistics;

constexpr int kPlainEncoding = 0, kRleEncoding = 3, kZstdLevel = 1;
constexpr std::size_t kLongestBound = 48, kMostColumnsWithMetrics = 100;

// -- statistics -------------------------------------------------------------------------------------------------------

template <class T>
bool precedes_as(std::string_view left, std::string_view right) {
  return load_plain<T>(left.data()) < load_plain<T>(right.data());
}

bool precedes(Physical type, std::string_view left, std::string_view right) {
  switch (type) {
    case Physical::int32:
      return precedes_as<std::int32_t>(left, right);
    case Physical::int64:
      return precedes_as<std::int64_t>(left, right);
    case Physical::float32:
      return precedes_as<float>(left, right);
    case Physical::float64:
      return precedes_as<double>(left, right);
    case Physical::fixed:
      return left[0] != right[0] ? precedes_as<std::int8_t>(left, right) : left < right;
    default:
      return left < right;
  }
}

bool is_real(Physical type) {
  return type == Physical::float32 || type == Physical::float64;
}

double real_in(std::string_view value) {
  return value.size() == sizeof(float) ? double{load_plain<float>(value.data())} : load_plain<double>(value.data());
}

template <class T>
void scan_numbers(std::string_view values, Statistics& result) {
  T least = std::numeric_limits<T>::max(), greatest = std::numeric_limits<T>::lowest();
  if constexpr (std::is_floating_point_v<T>) greatest = -(least = std::numeric_limits<T>::infinity());
  for (std::size_t at = 0; at < values.size(); at += sizeof(T)) {
    const T value = load_plain<T>(&values[at]);
    if constexpr (std::is_floating_point_v<T>) result.nans += std::isnan(value) ? 1 : 0;
    if (value < least) least = value;
    if (value > greatest) greatest = value;
  }
  result.nulls -= values.size() / sizeof(T);
  if (least > greatest) return;
  append_plain(result.least.emplace(), least);
  append_plain(result.greatest.emplace(), greatest);
}

void scan_bytes(const ColumnData& column, std::size_t width, Statistics& result) {
  std::string_view least, greatest;
  for (std::string_view rest = column.values; !rest.empty(); --result.nulls) {
    const std::size_t size = width != 0 ? width : load_plain<std::uint32_t>(rest.data());
    if (width == 0) rest.remove_prefix(sizeof(std::uint32_t));
    const std::string_view value = rest.substr(0, size);
    rest.remove_prefix(size);
    if (!least.data()) least = greatest = value;
    if (precedes(column.type, value, least))
      least = value;
    else if (precedes(column.type, greatest, value))
      greatest = value;
  }
  if (!least.data()) return;
  // One more byte than a bound keeps shows that the value was longer.
  result.least = least.substr(0, kLongestBound + 1);
  result.greatest = greatest.substr(0, kLongestBound + 1);
}

Statistics statistics_of(const Field& leaf, const ColumnData& column) {
  Statistics result{column.definitions.size(), column.definitions.size()};
  if (leaf.repetition > 0)  // No reader skips by the bounds of a list's elements.
    result.nulls -=
        static_cast<std::size_t>(std::ranges::count(column.definitions, static_cast<char>(leaf.definition)));
  else if (column.type == Physical::int32)
    scan_numbers<std::int32_t>(column.values, result);
  else if (column.type == Physical::int64)
    scan_numbers<std::int64_t>(column.values, result);
  else if (column.type == Physical::float32)
    scan_numbers<float>(column.values, result);
  else if (column.type == Physical::float64)
    scan_numbers<double>(column.values, result);
  else
    scan_bytes(column, value_width(leaf), result);
  if (!result.least || !result.greatest) return result;
  // Zero has two signs, and bounds have to hold both.
  if (is_real(column.type) && real_in(*result.least) == 0) result.least->back() = '\x80';
  if (is_real(column.type) && real_in(*result.greatest) == 0) result.greatest->back() = '\0';
  return result;
}

/// Cuts a long value before a whole character.
std::string lower_bound_of(std::string value) {
  if (value.size() <= kLongestBound) return value;
  std::size_t size = kLongestBound;
  while (size > 0 && (value[size] & 0xc0) == 0x80) --size;
  value.resize(size);
  return value;
}

/// A shortened value stays an upper bound if its last ASCII character is raised.
std::optional<std::string> upper_bound_of(std::string value) {
  if (value.size() <= kLongestBound) return value;
  value.resize(kLongestBound);
  while (!value.empty() && static_cast<unsigned char>(value.back()) >= 0x7f) value.pop_back();
  if (value.empty()) return std::nullopt;
  ++value.back();
  return value;
}

/// Iceberg wants a decimal in big-endian order and as short as possible. Other values are as in Parquet.
std::string iceberg_bound(const Field& leaf, std::string value) {
  if (leaf.kind != Kind::decimal) return value;
  if (physical_type(leaf) != Physical::fixed) std::ranges::reverse(value);
  while (value.size() > 1 && value[0] == ((value[1] & 0x80) != 0 ? '\xff' : '\0')) value.erase(0, 1);
  return value;
}

// -- pages ------------------------------------------------------------------------------------------------------------

/// Writes runs of equal levels after their total length. No level needs more than a byte.
void write_levels(ByteWriter& page, std::string_view levels) {
  ByteWriter runs;
  for (std::size_t at = 0, end = 0; at < levels.size(); at = end) {
    end = std::min(levels.find_first_not_of(levels[at], at), levels.size());
    runs.varint((end - at) << 1);
    runs.raw(levels.substr(at, 1));
  }
  const auto length = static_cast<std::uint32_t>(runs.size());
  page.raw(&length, sizeof length);
  page.raw(runs.view());
}

void write_values(ByteWriter& page, const ColumnData& column) {
  if (column.type != Physical::boolean) return page.raw(column.values);
  std::string bits((column.values.size() + 7) / 8, '\0');
  for (std::size_t i = 0; i < column.values.size(); ++i)
    bits[i / 8] = static_cast<char>(bits[i / 8] | column.values[i] << i % 8);
  page.raw(bits);
}

/// Snappy has no frames here.
void compress_page(Compression codec, std::string_view page, ByteWriter& out) {
  if (codec == Compression::snappy) {
    std::string packed;
    snappy::Compress(page.data(), page.size(), &packed);
    return out.raw(packed);
  }
  if (!(codec == Compression::zstd ? compress(codec, page, out, kZstdLevel) : compress(codec, page, out)))
    throw std::bad_alloc();
}

// -- the footer -------------------------------------------------------------------------------------------------------

std::size_t count_elements(const Field& field) {
  std::size_t count = field.kind > Kind::structure ? 2 : 1;
  for (const Field& each : field.children) count += count_elements(each);
  return count;
}

const char* repeated_group_name(const Field& field) {
  return field.kind == Kind::list ? "list" : "key_value";
}

std::size_t codec_number(Compression codec) {
  return codec == Compression::snappy ? 1 : codec == Compression::gzip ? 2 : codec == Compression::zstd ? 6 : 0;
}

std::optional<std::size_t> converted_type(const Field& field) {
  if (field.annotation == Annotation::nanoseconds) return std::nullopt;
  if (field.annotation != Annotation::none) return field.annotation == Annotation::json ? 19 : 9;
  constexpr std::pair<Kind, std::size_t> kConverted[] = {{Kind::string, 0},  {Kind::map, 1},  {Kind::list, 3},
                                                         {Kind::decimal, 5}, {Kind::date, 6}, {Kind::timestamptz, 10}};
  for (const auto& [each, number] : kConverted)
    if (each == field.kind) return number;
  return std::nullopt;
}

/// The logical type TIME or TIMESTAMP.
void write_time_type(Thrift& file, const Field& field) {
  file.begin_struct(10);
  file.begin_struct(field.kind == Kind::time ? 7 : 8);
  field.kind == Kind::timestamptz ? file.set_true(1) : file.set_false(1);
  file.begin_struct(2);
  file.begin_struct(field.annotation == Annotation::milliseconds  ? 1
                    : field.annotation == Annotation::nanoseconds ? 3
                                                                  : 2);
  for (int open = 4; open > 0; --open) file.end_struct();
}

void write_schema_element(Thrift& file, const Field& field, const FileStyle& style) {
  constexpr std::size_t kRepeated = 2;
  file.begin_element();
  if (field.is_leaf()) file.i32(1, static_cast<std::size_t>(physical_type(field)));
  if (field.is_leaf() && physical_type(field) == Physical::fixed) file.i32(2, value_width(field));
  file.i32(3, field.is_required ? 0 : 1);
  file.text(4, field.name);
  if (!field.is_leaf()) file.i32(5, field.kind == Kind::structure ? field.children.size() : 1);
  if (const auto converted = converted_type(field)) file.i32(6, *converted);
  if (field.kind == Kind::decimal) {
    file.i32(7, static_cast<std::size_t>(field.scale));
    file.i32(8, static_cast<std::size_t>(field.precision));
  }
  if (style.has_field_ids) file.i32(9, static_cast<std::size_t>(field.id));
  if (field.kind >= Kind::time && field.kind <= Kind::timestamptz) write_time_type(file, field);
  file.end_struct();
  if (field.kind > Kind::structure) {
    file.begin_element();
    file.i32(3, kRepeated);
    file.text(4, repeated_group_name(field));
    file.i32(5, field.children.size());
    file.end_struct();
  }
  for (const Field& each : field.children) write_schema_element(file, each, style);
}

void write_chunk_metadata(Thrift& file, const Field& leaf, std::span<const std::string_view> path,
                          const DataFileWriter::Chunk& chunk) {
  const Statistics& statistics = chunk.statistics;
  file.begin_element();
  file.i64(2, 0);
  file.begin_struct(3);
  file.i32(1, static_cast<std::size_t>(physical_type(leaf)));
  file.list(2, Thrift::kI32, 2);
  file.i32_element(kPlainEncoding);
  file.i32_element(kRleEncoding);
  file.list(3, Thrift::kBinary, path.size());
  for (const std::string_view each : path) file.text_element(each);
  file.i32(4, codec_number(chunk.codec));
  file.i64(5, statistics.values);
  file.i64(6, chunk.plain_bytes);
  file.i64(7, chunk.packed_bytes);
  file.i64(9, chunk.position);
  file.begin_struct(12);
  file.i64(3, statistics.nulls);
  // Readers take these bounds for exact values, and some would skip the rows with a NaN.
  if (statistics.least && statistics.greatest && statistics.nans == 0 &&
      std::max(statistics.least->size(), statistics.greatest->size()) <= kLongestBound) {
    file.text(5, *statistics.greatest);
    file.text(6, *statistics.least);
  }
  for (int open = 3; open > 0; --open) file.end_struct();
}

void write_chunks_below(Thrift& file, const Field& field, std::vector<std::string_view>& path,
                        std::span<const DataFileWriter::Chunk> chunks) {
  if (field.is_leaf()) return write_chunk_metadata(file, field, path, chunks[field.first_leaf]);
  if (field.kind != Kind::structure) path.emplace_back(repeated_group_name(field));
  for (const Field& each : field.children) {
    path.emplace_back(each.name);
    write_chunks_below(file, each, path, chunks);
    path.pop_back();
  }
  if (field.kind != Kind::structure) path.pop_back();
}

}  // namespace

std::uint32_t page_checksum(std::string_view page) {
  return static_cast<std::uint32_t>(::crc32_z(0, reinterpret_cast<const Bytef*>(page.data()), page.size()));
}

DataFileWriter::DataFileWriter(const Schema& schema, FileStyle style) : schema_(schema), style_(style) {
  out_.raw(kParquetMagic);
}

void DataFileWriter::add(const RowGroup& group) {
  Group& written = groups_.emplace_back(Group{group.rows, {}});
  for (std::size_t i = 0; i < group.columns.size(); ++i)
    written.chunks.push_back(write_chunk(*schema_.leaves()[i], group.columns[i]));
  rows_ += static_cast<std::int64_t>(group.rows);
}

DataFileWriter::Chunk DataFileWriter::write_chunk(const Field& leaf, const ColumnData& column) {
  ByteWriter plain(column.values.size() + 256), packed;
  if (leaf.repetition > 0) write_levels(plain, column.repetitions);
  if (leaf.definition > 0) write_levels(plain, column.definitions);
  write_values(plain, column);
  compress_page(style_.codec, plain.view(), packed);
  if (std::max(plain.size(), packed.size()) > INT32_MAX)
    throw Unavailable("a column has over 2 GiB: lower batch.bytes");

  const std::size_t position = out_.size();
  Thrift header(out_);
  header.i32(1, 0);  // A data page of version 1.
  header.i32(2, plain.size());
  header.i32(3, packed.size());
  header.i32(4, static_cast<std::size_t>(static_cast<std::int32_t>(page_checksum(packed.view()))));
  header.begin_struct(5);
  header.i32(1, column.definitions.size());
  header.i32(2, kPlainEncoding);
  header.i32(3, kRleEncoding);
  header.i32(4, kRleEncoding);
  header.end_struct();
  header.end_struct();
  const std::size_t header_bytes = out_.size() - position;
  out_.raw(packed.view());
  return {position, header_bytes + plain.size(), header_bytes + packed.size(), statistics_of(leaf, column),
          style_.codec};
}

Bytes DataFileWriter::finish() {
  const std::size_t begin = out_.size(), columns = schema_.leaves().size();
  Thrift file(out_);
  file.i32(1, 1);
  file.list(2, Thrift::kStruct, count_elements(schema_.root()));
  file.begin_element();
  file.text(4, "table");
  file.i32(5, schema_.root().children.size());
  file.end_struct();
  for (const Field& each : schema_.root().children) write_schema_element(file, each, style_);
  file.i64(3, static_cast<std::size_t>(rows_));
  file.list(4, Thrift::kStruct, groups_.size());
  for (const Group& group : groups_) {
    std::vector<std::string_view> path;
    std::size_t plain_bytes = 0;
    for (const Chunk& each : group.chunks) plain_bytes += each.plain_bytes;
    file.begin_element();
    file.list(1, Thrift::kStruct, columns);
    write_chunks_below(file, schema_.root(), path, group.chunks);
    file.i64(2, plain_bytes);
    file.i64(3, group.rows);
    file.end_struct();
  }
  file.text(6, "braid version 1");
  // Each column is ordered as its type is. Without this list, readers ignore the bounds.
  file.list(7, Thrift::kStruct, columns);
  for (std::size_t i = 0; i < columns; ++i) {
    file.begin_element();
    file.begin_struct(1);
    file.end_struct();
    file.end_struct();
  }
  file.end_struct();
  const auto length = static_cast<std::uint32_t>(out_.size() - begin);
  out_.raw(&length, sizeof length);
  out_.raw(kParquetMagic);
  return out_.finish();
}

std::vector<ColumnMetrics> DataFileWriter::metrics() const {
  std::vector<ColumnMetrics> all;
  for (const Field* leaf : schema_.leaves()) {
    if (leaf->repetition > 0 || all.size() == kMostColumnsWithMetrics) continue;
    const Physical type = physical_type(*leaf);
    ColumnMetrics& metrics = all.emplace_back(ColumnMetrics{leaf->id});
    const std::string *least = nullptr, *greatest = nullptr;
    for (const Group& group : groups_) {
      const Chunk& chunk = group.chunks[leaf->first_leaf];
      const Statistics& it = chunk.statistics;
      metrics.bytes += static_cast<std::int64_t>(chunk.packed_bytes);
      metrics.values += static_cast<std::int64_t>(it.values);
      metrics.nulls += static_cast<std::int64_t>(it.nulls);
      if (is_real(type)) metrics.nans = metrics.nans.value_or(0) + static_cast<std::int64_t>(it.nans);
      if (it.least && (!least || precedes(type, *it.least, *least))) least = &*it.least;
      if (it.greatest && (!greatest || precedes(type, *greatest, *it.greatest))) greatest = &*it.greatest;
    }
    if (least) metrics.lower = lower_bound_of(iceberg_bound(*leaf, *least));
    if (greatest) metrics.upper = upper_bound_of(iceberg_bound(*leaf, *greatest));
  }
  return all;
}

}  // namespace braid::connect::iceberg
