// Braid, Apache-2.0.
#include "connect/iceberg/row_group.hpp"

#include <algorithm>
#include <bit>
#include <cassert>
#include <cmath>
#include <map>

#include "connect/driver/driver.hpp"

namespace braid::connect::iceberg {
namespace {

static_assert(std::endian::native == std::endian::little, "numbers are written as they lie in memory");

/// A field that the rows lack is null wherever its struct exists. Any other column in that struct tells where that is.
void fill_absent_fields(const Field& parent, std::vector<ColumnData>& columns, const std::vector<bool>& is_present) {
  const auto first_present = [&](const Field& field) {
    std::size_t leaf = field.first_leaf;
    while (leaf < field.end_leaf && !is_present[leaf]) ++leaf;
    return leaf;
  };
  const ColumnData& sibling = columns[first_present(parent)];
  for (const Field& child : parent.children) {
    if (first_present(child) < child.end_leaf) {
      if (!child.is_leaf()) fill_absent_fields(child, columns, is_present);
      continue;
    }
    if (child.is_required || parent.kind != Kind::structure) throw Refused("'" + child.path + "' has no values");
    ColumnData& first = columns[child.first_leaf];
    for (std::size_t i = 0; i < sibling.definitions.size(); ++i) {
      if (sibling.repetitions[i] > static_cast<char>(parent.repetition)) continue;
      first.repetitions += sibling.repetitions[i];
      first.definitions += std::min(sibling.definitions[i], static_cast<char>(parent.definition));
    }
    for (std::size_t leaf = child.first_leaf + 1; leaf < child.end_leaf; ++leaf) {
      columns[leaf].repetitions = first.repetitions;
      columns[leaf].definitions = first.definitions;
    }
  }
}

void widen_to_doubles(ColumnData& column) {
  for (std::size_t at = 0; at < column.values.size(); at += sizeof(double)) {
    const auto real = static_cast<double>(load_plain<std::int64_t>(&column.values[at]));
    std::memcpy(&column.values[at], &real, sizeof real);
  }
  column.type = Physical::float64;
}

}  // namespace

Physical physical_type(const Field& leaf) {
  switch (leaf.kind) {
    case Kind::boolean:
      return Physical::boolean;
    case Kind::int32:
    case Kind::date:
      return Physical::int32;
    case Kind::float32:
      return Physical::float32;
    case Kind::float64:
      return Physical::float64;
    case Kind::string:
    case Kind::binary:
      return Physical::bytes;
    case Kind::decimal:
      return leaf.precision <= 9 ? Physical::int32 : leaf.precision <= 18 ? Physical::int64 : Physical::fixed;
    default:
      return Physical::int64;
  }
}

std::size_t value_width(const Field& leaf) {
  switch (physical_type(leaf)) {
    case Physical::boolean:
      return 1;
    case Physical::int32:
    case Physical::float32:
      return 4;
    case Physical::bytes:
      return 0;
    case Physical::fixed:
      return static_cast<std::size_t>(std::ceil((leaf.precision * std::log2(10.0) + 1) / 8));
    default:
      return 8;
  }
}

void append_decimal(std::string& bytes, const Field& leaf, const Decimal& number) {
  std::string unscaled = number.to_unscaled(leaf.scale);
  unscaled.insert(0, value_width(leaf) - unscaled.size(), (unscaled.front() & 0x80) != 0 ? '\xff' : '\0');
  if (physical_type(leaf) == Physical::fixed)
    bytes += unscaled;
  else
    bytes.append(unscaled.rbegin(), unscaled.rend());
}

std::size_t RowGroup::bytes() const {
  std::size_t sum = 0;
  for (const ColumnData& each : columns) sum += sizeof each + 2 * each.definitions.size() + each.values.size();
  return sum;
}

bool RowGroup::can_widen(std::int32_t field_id) const {
  const auto column = std::ranges::find(columns, field_id, &ColumnData::field_id);
  if (column == columns.end()) return true;
  for (std::size_t at = 0; at < column->values.size(); at += sizeof(std::int64_t))
    if (!is_exact_as_double(load_plain<std::int64_t>(&column->values[at]))) return false;
  return true;
}

std::vector<RowGroup> RowGroup::split(const Schema& schema, std::span<const std::size_t> places,
                                      std::size_t count) const {
  assert(places.size() == rows && columns.size() == schema.leaves().size());
  std::vector<RowGroup> groups(count);
  for (RowGroup& each : groups) each.conform_to(schema);
  for (const std::size_t place : places)
    if (place < count) ++groups[place].rows;
  for (const Field* leaf : schema.leaves()) {
    const ColumnData& from = columns[leaf->first_leaf];
    const std::size_t width = value_width(*leaf);
    for (std::size_t i = 0, at = 0, rows_begun = 0; i < from.definitions.size(); ++i) {
      if (from.repetitions[i] == 0) ++rows_begun;
      std::size_t size = 0;
      if (from.definitions[i] == static_cast<char>(leaf->definition))
        size = width != 0 ? width : sizeof(std::uint32_t) + load_plain<std::uint32_t>(&from.values[at]);
      if (const std::size_t place = places[rows_begun - 1]; place < count) {
        ColumnData& to = groups[place].columns[leaf->first_leaf];
        to.repetitions += from.repetitions[i];
        to.definitions += from.definitions[i];
        to.values.append(from.values, at, size);
      }
      at += size;
    }
  }
  return groups;
}

void RowGroup::conform_to(const Schema& schema) {
  std::map<std::int32_t, ColumnData> by_id;
  for (ColumnData& each : columns) by_id[each.field_id] = std::move(each);
  columns.clear();
  std::vector<bool> is_present;
  for (const Field* leaf : schema.leaves()) {
    const auto found = by_id.find(by_id.contains(leaf->id) ? leaf->id : leaf->former_id);
    is_present.push_back(found != by_id.end());
    ColumnData& column =
        columns.emplace_back(is_present.back() ? std::move(found->second) : ColumnData{leaf->id, physical_type(*leaf)});
    column.field_id = leaf->id;
    if (column.type == Physical::int64 && leaf->kind == Kind::float64) widen_to_doubles(column);
  }
  if (rows == 0) return;
  if (std::find(is_present.begin(), is_present.end(), true) == is_present.end())
    throw Refused("the rows have none of the table's columns");
  fill_absent_fields(schema.root(), columns, is_present);
}

void RowGroup::append(const RowGroup& other) {
  rows += other.rows;
  for (std::size_t i = 0; i < columns.size(); ++i) {
    columns[i].repetitions += other.columns[i].repetitions;
    columns[i].definitions += other.columns[i].definitions;
    columns[i].values += other.columns[i].values;
  }
}

}  // namespace braid::connect::iceberg
