// Braid, Apache-2.0.
//
// Reads back what parquet_writer.cpp wrote. The numbers of fields are those of parquet.thrift.
#include <algorithm>

#include "connect/driver/driver.hpp"
#include "connect/formats/thrift.hpp"
#include "connect/iceberg/parquet.hpp"
#include "model/compression.hpp"

namespace braid::connect::iceberg {
namespace {

/// No row group of the writer comes near this size in memory.
constexpr std::size_t kMostRowGroupBytes = 256 << 20;
constexpr std::size_t kMostFooterBytes = 8 << 20;
constexpr int kMostThriftDepth = 12;

void expect_readable(bool condition) {
  if (!condition) throw Unreadable("it is damaged, or its columns have other types than the table's");
}

/// A value of Thrift's compact protocol. The children are a struct's fields or a list's elements.
struct ThriftValue {
  int field_number = 0;
  std::int64_t number = 0;
  std::string_view text = {};
  std::vector<ThriftValue> children = {};

  const ThriftValue* find(int wanted) const {
    const auto found = std::ranges::find(children, wanted, &ThriftValue::field_number);
    return found == children.end() ? nullptr : &*found;
  }
  const ThriftValue& at(int wanted) const {
    const ThriftValue* found = find(wanted);
    expect_readable(found);
    return *found;
  }
  std::size_t size_at(int wanted) const {
    expect_readable(at(wanted).number >= 0);
    return static_cast<std::size_t>(at(wanted).number);
  }
};

ThriftValue read_thrift(ByteReader& in, int kind, int depth = 0) {
  using formats::Thrift;
  expect_readable(depth < kMostThriftDepth);
  ThriftValue value;
  if (kind == Thrift::kI32 || kind == Thrift::kI64) {
    value.number = in.zigzag64();
  } else if (kind == Thrift::kBinary) {
    value.text = in.take_sized();
  } else if (kind == Thrift::kList) {
    const std::uint8_t head = in.u8();
    expect_readable((head & 15) > Thrift::kFalse);
    for (std::size_t left = head >> 4 == 15 ? in.varint32() : head >> 4; left > 0; --left)
      value.children.push_back(read_thrift(in, head & 15, depth + 1));
  } else if (kind == Thrift::kStruct) {
    for (int number = 0, head = 0; (head = in.u8()) != 0;)
      value.children.emplace_back(read_thrift(in, head & 15, depth + 1)).field_number = number += head >> 4;
  } else {
    expect_readable(kind == Thrift::kTrue || kind == Thrift::kFalse);
  }
  expect_readable(!in.failed());
  return value;
}

/// For each column of the file, its field in the table. A column that the table has dropped gets a null.
std::vector<const Field*> match_columns(const ThriftValue& elements, const Schema& schema) {
  struct Level {
    std::size_t children_left;
    int definition, repetition;
  };
  std::vector<Level> open;
  std::vector<const Field*> fields;
  for (const ThriftValue& element : elements.children) {
    while (!open.empty() && open.back().children_left == 0) open.pop_back();
    Level level{element.find(5) ? element.size_at(5) : 0, 0, 0};
    if (!open.empty()) {
      --open.back().children_left;
      level.definition = open.back().definition + (element.at(3).number != 0 ? 1 : 0);
      level.repetition = open.back().repetition + (element.at(3).number == 2 ? 1 : 0);
    }
    open.push_back(level);
    if (element.find(5)) continue;
    const Field* leaf = fields.emplace_back(schema.find_leaf(static_cast<std::int32_t>(element.at(9).number)));
    expect_readable(!leaf || (element.at(1).number == static_cast<int>(physical_type(*leaf)) &&
                              (!element.find(2) || element.size_at(2) == value_width(*leaf)) &&
                              level.definition == leaf->definition && level.repetition == leaf->repetition));
  }
  return fields;
}

std::string read_levels(ByteReader& page, std::size_t count, std::uint8_t highest) {
  std::string levels(highest == 0 ? count : 0, '\0');
  if (highest == 0) return levels;
  for (ByteReader runs(page.take(byteswap_integer(page.u32()))); runs.remaining() > 0;) {
    const std::uint64_t head = runs.varint();
    const std::uint8_t level = runs.u8();
    expect_readable(!runs.failed() && head % 2 == 0 && head / 2 <= count - levels.size() && level <= highest);
    levels.append(head / 2, static_cast<char>(level));
  }
  expect_readable(!page.failed() && levels.size() == count);
  return levels;
}

std::string read_values(ByteReader& page, const Field& leaf, std::size_t count) {
  const Bytes bytes = page.take(page.remaining());
  if (leaf.kind == Kind::boolean) {
    expect_readable(bytes.size() == (count + 7) / 8);
    std::string flags;
    for (std::size_t i = 0; i < count; ++i) flags += static_cast<char>(bytes[i / 8] >> i % 8 & 1);
    return flags;
  }
  ByteReader values(bytes);
  if (const std::size_t width = value_width(leaf); width != 0)
    values.skip(count * width);
  else
    for (std::size_t i = 0; i < count && !values.failed(); ++i) values.skip(byteswap_integer(values.u32()));
  expect_readable(!values.failed() && values.remaining() == 0);
  return bytes.str();
}

/// `room` is what the row group may still take in memory.
ColumnData read_column(const Bytes& file, const ThriftValue& chunk, const Field& leaf, std::size_t& room) {
  ByteReader in(file.slice(chunk.at(3).size_at(9)));
  const ThriftValue header = read_thrift(in, formats::Thrift::kStruct);
  const Bytes packed = in.take(header.size_at(3));
  const std::size_t count = header.at(5).size_at(1), plain_bytes = header.size_at(2);
  expect_readable(!in.failed() && page_checksum(packed.view()) == static_cast<std::uint32_t>(header.at(4).number));
  expect_readable(count <= room / 3 && plain_bytes <= room - 3 * count);
  room -= 3 * count + plain_bytes;
  const auto plain = decompress(Compression::zstd, packed, plain_bytes);
  expect_readable(plain.has_value());

  ByteReader page(*plain);
  ColumnData column{leaf.id, physical_type(leaf)};
  column.repetitions = read_levels(page, count, leaf.repetition);
  column.definitions = read_levels(page, count, leaf.definition);
  const auto present = std::ranges::count(column.definitions, static_cast<char>(leaf.definition));
  column.values = read_values(page, leaf, static_cast<std::size_t>(present));
  return column;
}

}  // namespace

void read_data_file(const Bytes& file, const Schema& schema, const std::function<void(RowGroup)>& take) {
  constexpr std::size_t kTailBytes = 8;
  expect_readable(file.size() > kTailBytes && file.view().ends_with(kParquetMagic));
  const std::size_t end = file.size() - kTailBytes, length = load_plain<std::uint32_t>(file.view().data() + end);
  expect_readable(length <= std::min(end, kMostFooterBytes));
  ByteReader in(file.slice(end - length, length));
  const ThriftValue footer = read_thrift(in, formats::Thrift::kStruct);
  const std::vector<const Field*> fields = match_columns(footer.at(2), schema);
  for (const ThriftValue& stored : footer.at(4).children) {
    RowGroup group{stored.size_at(3), {}};
    const std::vector<ThriftValue>& chunks = stored.at(1).children;
    expect_readable(group.rows > 0 && chunks.size() == fields.size());
    std::size_t room = kMostRowGroupBytes;
    for (std::size_t i = 0; i < chunks.size(); ++i) {
      if (!fields[i]) continue;
      const ColumnData& column = group.columns.emplace_back(read_column(file, chunks[i], *fields[i], room));
      expect_readable(std::cmp_equal(std::ranges::count(column.repetitions, '\0'), group.rows));
    }
    // The columns that the table has gained take room too.
    if (schema.leaves().size() > group.columns.size() &&
        group.rows > room / 2 / (schema.leaves().size() - group.columns.size()))
      throw Unreadable("it is too large with the table's new columns");
    try {
      group.conform_to(schema);
    } catch (const Refused& refusal) {
      throw Unreadable(refusal.what());
    }
    take(std::move(group));
  }
}

}  // namespace braid::connect::iceberg
