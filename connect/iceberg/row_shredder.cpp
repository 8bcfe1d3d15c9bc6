// Braid, Apache-2.0.
#include "connect/iceberg/row_shredder.hpp"

#include <cassert>
#include <charconv>
#include <cmath>
#include <limits>
#include <utility>

#include "connect/formats/columns.hpp"

namespace braid::connect::iceberg {
namespace {

/// Each element of a list of wide structs takes a cell for every column, so a short message can need very many.
constexpr std::size_t kMostCellsInRow = 1 << 20, kMostBytesInRow = 64 << 20;

[[noreturn]] void refuse_type(const Field& field, const Json& value) {
  throw Refused("'" + field.path + "' is " + std::string(value.type_name()) + " that does not fit its column of type " +
                type_name(field));
}

std::string path_of(const Field& parent, const std::string& name) {
  return parent.path.empty() ? name : parent.path + '.' + name;
}

}  // namespace

void RowShredder::shred(const Schema& schema, const Row& row) {
  overflow_column_ = schema.root().find(values::kOverflowColumn);
  assert(overflow_column_);
  has_room_ = schema.leaves().size() < kMostColumns;
  wants_fields_ = false;
  cells_.clear();
  values_.clear();
  members_.clear();
  ignored_.clear();
  overflowed_.clear();
  Json::Object overflow;
  shred_struct(schema.root(), {&row.message, row.value.get<Json::Object>()}, 0, &overflow);
  const Json whole = overflow.empty() ? Json() : Json(std::move(overflow));
  shred_field(*overflow_column_, &whole, 0);
}

void RowShredder::report(const Report& ignored, const Report& overflowed) const {
  for (const std::string& each : ignored_) ignored(each);
  for (const std::string& each : overflowed_) overflowed(each);
}

void RowShredder::shred_field(const Field& field, const Json* value, std::uint8_t repetition, Json::Object* overflow) {
  if (!value || value->get<std::nullptr_t>()) {
    if (field.is_required) throw Refused("'" + field.path + "' is required");
    return add_nulls(field, repetition, field.definition - 1);
  }
  if (field.is_leaf()) {
    const std::size_t begin = values_.size();
    encode(field, *value);
    return add_cell(field.first_leaf, begin, repetition, field.definition);
  }
  const auto* items = value->get<Json::Array>();
  const auto* members = value->get<Json::Object>();
  if (field.kind == Kind::list ? !items : !members) refuse_type(field, *value);
  if (field.kind == Kind::structure) return shred_struct(field, {members}, repetition, overflow);
  if (items ? items->empty() : members->empty()) return add_nulls(field, repetition, field.definition);
  const Field& inner = field.children.back();
  if (items) {
    for (const Json& each : *items) shred_field(inner, &each, std::exchange(repetition, inner.repetition));
    return;
  }
  for (const auto& [name, each] : *members) {
    const Json key(name);
    shred_field(field.children.front(), &key, repetition);
    shred_field(inner, &each, std::exchange(repetition, inner.repetition));
  }
}

void RowShredder::shred_struct(const Field& field, std::initializer_list<const Json::Object*> objects,
                               std::uint8_t repetition, Json::Object* overflow) {
  const std::size_t base = members_.size(), count = field.children.size();
  members_.resize(base + count);
  std::size_t next = 0;
  for (const Json::Object* each : objects) match_members(field, *each, base, next, overflow);
  for (std::size_t i = 0; i < count; ++i) {
    const Json::Member* const member = members_[base + i];
    if (member && overflow)
      shred_or_overflow(field.children[i], *member, *overflow);
    else if (&field.children[i] != overflow_column_)
      shred_field(field.children[i], member ? &member->second : nullptr, repetition);
  }
  members_.resize(base);
}

void RowShredder::shred_or_overflow(const Field& field, const Json::Member& member, Json::Object& overflow) {
  const std::size_t cells = cells_.size(), bytes = values_.size(), members = members_.size();
  try {
    if (field.kind != Kind::structure) return shred_field(field, &member.second, 0);
    Json::Object inner;
    shred_field(field, &member.second, 0, &inner);
    if (!inner.empty()) overflow.emplace_back(member.first, std::move(inner));
  } catch (const Refused&) {
    if (field.is_required || inference_.declared.contains(field.id)) throw;
    cells_.resize(cells);
    values_.resize(bytes);
    members_.resize(members);
    add_nulls(field, 0, field.definition - 1);
    overflow.push_back(member);
    overflowed_.push_back(field.path);
  }
}

/// Members usually come in the order of the columns, so each search starts at `next`, after the previous match.
void RowShredder::match_members(const Field& field, const Json::Object& members, std::size_t base, std::size_t& next,
                                Json::Object* overflow) {
  const std::size_t count = field.children.size();
  for (const Json::Member& member : members) {
    std::size_t tried = 0;
    for (; tried < count && !is_same_name(field.children[next].name, member.first); ++tried)
      next = next + 1 == count ? 0 : next + 1;
    if (tried < count) {
      // Of two members for one column, the one with its exact name has it.
      const Json::Member*& place = members_[base + next];
      const bool takes_place = !place || member.first == field.children[next].name;
      if (const Json::Member* const other = takes_place ? std::exchange(place, &member) : &member)
        add_overflow(field, *other, overflow);
      next = next + 1 == count ? 0 : next + 1;
    } else if (has_type(member.second) && ignores_new_fields_) {
      ignored_.push_back(path_of(field, member.first));
    } else if (has_type(member.second)) {
      wants_fields_ |= has_room_ && is_usable_name(member.first);
      add_overflow(field, member, overflow);
    }
  }
}

void RowShredder::add_overflow(const Field& parent, const Json::Member& member, Json::Object* overflow) {
  if (!overflow) throw Refused("'" + path_of(parent, member.first) + "' has no column");
  overflow->push_back(member);
  overflowed_.push_back(path_of(parent, member.first));
}

void RowShredder::add_nulls(const Field& field, std::uint8_t repetition, std::uint8_t definition) {
  for (std::size_t leaf = field.first_leaf; leaf < field.end_leaf; ++leaf)
    add_cell(leaf, values_.size(), repetition, definition);
}

/// The cell's value is what `values_` has from `begin` on.
void RowShredder::add_cell(std::size_t leaf, std::size_t begin, std::uint8_t repetition, std::uint8_t definition) {
  if (cells_.size() >= kMostCellsInRow) throw Refused("its row would have over a million values");
  if (values_.size() > kMostBytesInRow) throw Refused("its row would have over 64 MiB");
  Cell& cell = cells_.emplace_back();
  cell.leaf = static_cast<std::uint32_t>(leaf);
  cell.begin = static_cast<std::uint32_t>(begin);
  cell.size = static_cast<std::uint32_t>(values_.size() - begin);
  cell.repetition = repetition;
  cell.definition = definition;
}

void RowShredder::encode(const Field& leaf, const Json& value) {
  if (values::is_wrapped(value)) return encode(leaf, values::unwrapped(value));
  const auto* text = value.get<std::string>();
  switch (leaf.kind) {
    case Kind::boolean:
      if (!value.get<bool>()) refuse_type(leaf, value);
      return values_.push_back(static_cast<char>(*value.get<bool>()));
    case Kind::int32: {
      const std::int64_t number = integer_of(leaf, value);
      if (!std::in_range<std::int32_t>(number)) refuse_type(leaf, value);
      return append_plain(values_, static_cast<std::int32_t>(number));
    }
    case Kind::int64:
      return append_plain(values_, integer_of(leaf, value));
    case Kind::float32: {
      if (const auto number = values::number_of(value)) values::Conversion::check_float(*number, leaf.path);
      const double real = real_of(leaf, value);
      if (std::isfinite(real) && std::abs(real) > double{std::numeric_limits<float>::max()}) refuse_type(leaf, value);
      return append_plain(values_, static_cast<float>(real));
    }
    case Kind::float64:
      return append_plain(values_, real_of(leaf, value));
    case Kind::string:
      return text ? append_sized(values_, *text) : append_sized(values_, to_json(value));
    case Kind::binary:
      if (!text) refuse_type(leaf, value);
      return append_sized(values_, values::bytes_of(value).value_or(*text));
    case Kind::decimal: {
      const formats::Column column{leaf.path, formats::Column::Type::decimal, leaf.precision, leaf.scale};
      return append_decimal(values_, leaf,
                            values::number_of(formats::cell_of(value, column, conversion_)).value_or(Decimal()));
    }
    default:
      return encode_time(leaf, value);
  }
}

void RowShredder::encode_time(const Field& leaf, const Json& value) {
  if (leaf.kind == Kind::time) {
    const Json cell = formats::cell_of(value, {leaf.path, formats::Column::Type::time});
    return append_plain(values_, *cell.get<std::int64_t>());
  }
  const auto time = conversion_.date_time_of(value, leaf.path);
  if (!time) refuse_type(leaf, value);
  if (leaf.kind == Kind::date)
    return append_plain(values_, static_cast<std::int32_t>(conversion_.as_date(*time, leaf.path).days()));
  const values::DateTime exact = leaf.kind == Kind::timestamp ? conversion_.as_local(*time) : conversion_.as_utc(*time);
  append_plain(values_, exact.count(1'000'000));
}

std::int64_t RowShredder::integer_of(const Field& leaf, const Json& value) {
  if (const auto* whole = value.get<std::int64_t>()) return *whole;
  wants_fields_ |= inference_.widens(leaf, value);
  const auto number = values::number_of(value);
  const auto whole = number ? number->to_integer() : std::nullopt;
  if (!whole) refuse_type(leaf, value);
  return *whole;
}

double RowShredder::real_of(const Field& leaf, const Json& value) const {
  // A double keeps any number of up to 15 digits, which spares most values the exact check.
  constexpr std::int64_t kShortLimit = 1'000'000'000'000'000;
  if (const auto* whole = value.get<std::int64_t>(); whole && *whole > -kShortLimit && *whole < kShortLimit)
    return static_cast<double>(*whole);
  if (const auto* number = value.get<Json::Number>(); number && number->text.size() <= 15) {
    const char *begin = number->text.data(), *end = begin + number->text.size();
    if (double real = 0; std::from_chars(begin, end, real, std::chars_format::fixed).ptr == end) return real;
  }
  if (!values::is_number(value) && !values::not_finite_of(value)) refuse_type(leaf, value);
  return *formats::cell_of(value, {leaf.path, formats::Column::Type::real}, conversion_).get<double>();
}

std::optional<std::int64_t> RowShredder::timestamp_in(const Field& leaf) const {
  for (const Cell& each : cells_)
    if (each.leaf == leaf.first_leaf && each.size != 0) return load_plain<std::int64_t>(&values_[each.begin]);
  return std::nullopt;
}

std::size_t RowShredder::append_to(RowGroup& group) const {
  for (const Cell& each : cells_) {
    ColumnData& column = group.columns[each.leaf];
    column.repetitions.push_back(static_cast<char>(each.repetition));
    column.definitions.push_back(static_cast<char>(each.definition));
    column.values.append(values_.data() + each.begin, each.size);
  }
  ++group.rows;
  return 2 * cells_.size() + values_.size();
}

}  // namespace braid::connect::iceberg
