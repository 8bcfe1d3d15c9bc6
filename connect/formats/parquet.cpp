// Braid, Apache-2.0.
#include "connect/formats/parquet.hpp"

#include <snappy.h>
#include <cmath>

#include "connect/formats/thrift.hpp"

namespace braid::connect::formats {
namespace {

static_assert(std::endian::native == std::endian::little, "numbers are written as they lie in memory");

constexpr std::string_view kMagic = "PAR1";
constexpr int kPlain = 0, kRle = 3, kOptional = 1, kDataPage = 0;
/// By Column::Type: BYTE_ARRAY as UTF8, BOOLEAN, INT64, DOUBLE, INT64 as TIMESTAMP_MILLIS, BYTE_ARRAY as JSON, INT64 as
/// TIMESTAMP_MICROS, INT64 with a logical type, INT32 as DATE, INT64 as TIME_MICROS, BYTE_ARRAY, BYTE_ARRAY as DECIMAL.
struct Stored {
  std::size_t physical;
  std::optional<std::size_t> converted;
};
constexpr Stored kStored[] = {{6, 0},  {0, {}}, {2, {}}, {5, {}}, {2, 9},  {6, 19},
                              {2, 10}, {2, {}}, {1, 6},  {2, 8},  {6, {}}, {6, 5}};
const Stored& stored_as(const Column& column) {
  return kStored[static_cast<std::size_t>(column.type)];
}
std::size_t number_of(Compression codec) {
  return codec == Compression::snappy ? 1 : codec == Compression::gzip ? 2 : codec == Compression::zstd ? 6 : 0;
}

template <class T>
std::string bytes_of(T value) {
  return {reinterpret_cast<const char*>(&value), sizeof value};
}

void set_bit(std::string& bits, std::size_t place, bool is_set) {
  bits.resize(place / 8 + 1);
  bits.back() = static_cast<char>(bits.back() | is_set << place % 8);
}

/// Zero has two signs, and bounds have to hold both.
std::string bound_of(const Json& number, double zero) {
  if (const auto* whole = number.get<std::int64_t>()) return bytes_of(*whole);
  return bytes_of(*number.get<double>() == 0 ? zero : *number.get<double>());
}

bool is_less(const Json& a, const Json& b) {
  return a.get<double>() ? *a.get<double>() < *b.get<double>() : *a.get<std::int64_t>() < *b.get<std::int64_t>();
}

/// Snappy has no frames here.
std::string packed(Compression codec, const std::string& page) {
  std::string result;
  ByteWriter out;
  if (codec == Compression::snappy)
    snappy::Compress(page.data(), page.size(), &result);
  else if (compress(codec, page, out))
    result = out.view();
  else
    throw std::bad_alloc();
  return result;
}

void write_page_header(ByteWriter& out, std::size_t rows, std::size_t plain_bytes, std::size_t packed_bytes) {
  Thrift header(out);
  header.i32(1, kDataPage);
  header.i32(2, plain_bytes);
  header.i32(3, packed_bytes);
  header.begin_struct(5);
  header.i32(1, rows);
  header.i32(2, kPlain);
  header.i32(3, kRle);  // of the levels of definition
  header.i32(4, kRle);  // and of repetition
  header.end_struct();
  header.end_struct();
}

/// Nanoseconds have no converted type, only the logical type TIMESTAMP(isAdjustedToUTC, NANOS).
void write_nanosecond_type(Thrift& file) {
  file.begin_struct(10);
  file.begin_struct(8);
  file.set_true(1);
  file.begin_struct(2);
  file.begin_struct(3);
  for (int open = 4; open > 0; --open) file.end_struct();
}

void write_schema(Thrift& file, std::span<const Column> columns) {
  file.list(2, Thrift::kStruct, columns.size() + 1);
  file.begin_element();
  file.text(4, "schema");
  file.i32(5, columns.size());
  file.end_struct();
  for (const Column& column : columns) {
    file.begin_element();
    file.i32(1, stored_as(column).physical);
    file.i32(3, kOptional);
    file.text(4, column.name);
    if (const auto converted = stored_as(column).converted) file.i32(6, *converted);
    if (column.type == Column::Type::decimal) {
      file.i32(7, static_cast<std::size_t>(column.scale));
      file.i32(8, static_cast<std::size_t>(column.precision));
    }
    if (column.type == Column::Type::timestamp_ns) write_nanosecond_type(file);
    file.end_struct();
  }
}

/// Where a column lies, and what is known of it. Sizes include the page's header.
struct Written {
  std::size_t position, plain_bytes, packed_bytes, nulls;
  const Json *least, *greatest;
};

void write_column_chunk(Thrift& file, const Column& column, const Written& written, std::size_t rows,
                        Compression codec) {
  file.begin_element();
  file.i64(2, 0);  // required, and no longer used
  file.begin_struct(3);
  file.i32(1, stored_as(column).physical);
  file.list(2, Thrift::kI32, 2);
  file.i32_element(kPlain);
  file.i32_element(kRle);
  file.list(3, Thrift::kBinary, 1);
  file.text_element(column.name);
  file.i32(4, number_of(codec));
  file.i64(5, rows);
  file.i64(6, written.plain_bytes);
  file.i64(7, written.packed_bytes);
  file.i64(9, written.position);
  file.begin_struct(12);
  file.i64(3, written.nulls);
  if (!written.least->get<std::nullptr_t>()) {
    const std::size_t width = column.type == Column::Type::date ? 4 : 8;
    file.text(5, bound_of(*written.greatest, 0.0).substr(0, width));
    file.text(6, bound_of(*written.least, -0.0).substr(0, width));
  }
  file.end_struct();
  file.end_struct();
  file.end_struct();
}

void write_footer(ByteWriter& out, std::span<const Column> columns, std::span<const Written> written, std::size_t rows,
                  Compression codec) {
  const std::size_t begin = out.size();
  Thrift file(out);
  file.i32(1, 1);  // the version
  write_schema(file, columns);
  file.i64(3, rows);
  file.list(4, Thrift::kStruct, 1);
  file.begin_element();
  file.list(1, Thrift::kStruct, columns.size());
  std::size_t plain_bytes = 0;
  for (std::size_t i = 0; i < columns.size(); ++i) {
    write_column_chunk(file, columns[i], written[i], rows, codec);
    plain_bytes += written[i].plain_bytes;
  }
  file.i64(2, plain_bytes);
  file.i64(3, rows);
  file.end_struct();
  file.text(6, "braid version 1");
  file.list(7, Thrift::kStruct, columns.size());  // each is ordered as its type is: else the bounds mean nothing
  for (std::size_t i = 0; i < columns.size(); ++i) {
    file.begin_element();
    file.begin_struct(1);
    file.end_struct();
    file.end_struct();
  }
  file.end_struct();
  out.raw(bytes_of(static_cast<std::uint32_t>(out.size() - begin)));
  out.raw(kMagic);
}

}  // namespace

ParquetWriter::ParquetWriter(RowConverter converter)
    : converter_(std::move(converter)), chunks_(converter_.columns().size()) {}

void ParquetWriter::add(const Json::Object& row) {
  const std::vector<Json> cells = converter_.cells_of(row);
  for (std::size_t i = 0; i < cells.size(); ++i)
    if (!cells[i].get<std::nullptr_t>()) append_cell(chunks_[i], converter_.columns()[i], cells[i]);
  ++rows_;
}

void ParquetWriter::append_cell(Chunk& chunk, const Column& column, const Json& cell) const {
  const auto append_array = [&](const std::string& bytes) {
    chunk.values.append(bytes_of(static_cast<std::uint32_t>(bytes.size()))).append(bytes);
  };
  set_bit(chunk.is_there, rows_, true);
  if (const auto* flag = cell.get<bool>()) {
    set_bit(chunk.values, chunk.count, *flag);
  } else if (column.type == Column::Type::bytes) {
    append_array(values::bytes_of(cell).value_or(""));
  } else if (column.type == Column::Type::decimal) {
    append_array(values::number_of(cell).value_or(Decimal()).to_unscaled(column.scale));
  } else if (const auto* text = cell.get<std::string>()) {
    append_array(*text);
  } else {
    const auto* real = cell.get<double>();
    chunk.values.append(real ? bytes_of(*real) : bytes_of(*cell.get<std::int64_t>()), 0,
                        column.type == Column::Type::date ? 4 : 8);
    const bool is_first = chunk.least.get<std::nullptr_t>() != nullptr, is_ordered = !real || !std::isnan(*real);
    if (is_ordered && (is_first || is_less(cell, chunk.least))) chunk.least = cell;
    if (is_ordered && (is_first || is_less(chunk.greatest, cell))) chunk.greatest = cell;
  }
  ++chunk.count;
}

/// The levels of definition are one run of packed bits, behind their length.
std::string ParquetWriter::page_of(const Chunk& chunk) const {
  const std::size_t groups = (rows_ + 7) / 8;
  ByteWriter levels;
  levels.varint(groups << 1 | 1);
  levels.raw(chunk.is_there);
  levels.raw(std::string(groups - chunk.is_there.size(), '\0'));
  return bytes_of(static_cast<std::uint32_t>(levels.size())).append(levels.view()).append(chunk.values);
}

Bytes ParquetWriter::finish(Compression codec) const {
  ByteWriter out;
  out.raw(kMagic);
  std::vector<Written> written;
  for (const Chunk& chunk : chunks_) {
    const std::string plain = page_of(chunk), page = packed(codec, plain);
    if (std::max(plain.size(), page.size()) > INT32_MAX)
      throw Unavailable("a column has over 2 GiB: lower batch.bytes");
    const std::size_t position = out.size();
    write_page_header(out, rows_, plain.size(), page.size());
    const std::size_t header = out.size() - position;
    out.raw(page);
    written.push_back(
        {position, header + plain.size(), header + page.size(), rows_ - chunk.count, &chunk.least, &chunk.greatest});
  }
  write_footer(out, converter_.columns(), written, rows_, codec);
  return out.finish();
}

}  // namespace braid::connect::formats
