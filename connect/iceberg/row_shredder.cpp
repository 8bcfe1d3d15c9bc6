// Braid, Apache-2.0.
#include "connect/iceberg/row_shredder.hpp"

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
  const bool is_fraction = field.kind == Kind::int64 && value.get<Json::Number>();
  throw Refused("'" + field.path + "' is " + std::string(value.type_name()) + " that does not fit its column of type " +
                type_name(field) + (is_fraction ? "; declare it as a double in `columns`" : ""));
}

}  // namespace

bool RowShredder::shred(const Schema& schema, const Row& row, const Inference& inference) {
  inference_ = inference;
  needs_fields_ = false;
  cells_.clear();
  values_.clear();
  members_.clear();
  shred_struct(schema.root(), {&row.message, row.value.get<Json::Object>()}, 0);
  return !needs_fields_;
}

void RowShredder::shred_field(const Field& field, const Json* value, std::uint8_t repetition) {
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
  if (field.kind == Kind::structure) return shred_struct(field, {members}, repetition);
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
                               std::uint8_t repetition) {
  const std::size_t base = members_.size(), count = field.children.size();
  members_.resize(base + count);
  std::size_t next = 0;
  for (const Json::Object* each : objects) match_members(field, *each, base, next);
  for (std::size_t i = 0; i < count; ++i) shred_field(field.children[i], members_[base + i], repetition);
  members_.resize(base);
}

/// Members usually come in the order of the columns, so each search starts at `next`, after the previous match.
void RowShredder::match_members(const Field& field, const Json::Object& members, std::size_t base, std::size_t& next) {
  const std::size_t count = field.children.size();
  for (const auto& [name, value] : members) {
    std::size_t tried = 0;
    for (; tried < count && !is_same_name(field.children[next].name, name); ++tried)
      next = next + 1 == count ? 0 : next + 1;
    if (tried < count) {
      if (std::exchange(members_[base + next], &value))
        throw Refused("two of its fields belong in the column '" + field.children[next].path + "'");
      next = next + 1 == count ? 0 : next + 1;
    } else if (has_type(value)) {
      if (report_ignored_) report_ignored_(field.path.empty() ? name : field.path + '.' + name);
      needs_fields_ |= !report_ignored_;
    }
  }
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
      return text ? encode_text(*text) : encode_text(to_json(value));
    case Kind::binary:
      if (!text) refuse_type(leaf, value);
      return encode_text(values::bytes_of(value).value_or(*text));
    case Kind::decimal:
      return encode_decimal(leaf, value);
    default:
      return encode_time(leaf, value);
  }
}

void RowShredder::encode_text(std::string_view text) {
  append_plain(values_, static_cast<std::uint32_t>(text.size()));
  values_ += text;
}

void RowShredder::encode_decimal(const Field& leaf, const Json& value) {
  const Json cell =
      formats::cell_of(value, {leaf.path, formats::Column::Type::decimal, leaf.precision, leaf.scale}, conversion_);
  std::string bytes = values::number_of(cell).value_or(Decimal()).to_unscaled(leaf.scale);
  bytes.insert(0, value_width(leaf) - bytes.size(), (bytes.front() & 0x80) != 0 ? '\xff' : '\0');
  if (physical_type(leaf) == Physical::fixed)
    values_ += bytes;
  else
    values_.append(bytes.rbegin(), bytes.rend());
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
  if (inference_.may_widen(leaf) && value.get<Json::Number>() && value.logical_type() == LogicalType::none) {
    needs_fields_ = true;
    return 0;
  }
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
