// Braid, Apache-2.0.
#include "connect/iceberg/evolution.hpp"

#include <algorithm>
#include <utility>

#include "connect/formats/columns.hpp"
#include "connect/values/message_rows.hpp"

namespace braid::connect::iceberg {
namespace {

constexpr std::size_t kLongestName = 255;

/// Readers take a dot in a name for the path to a nested field.
void add_child(Field& parent, Field child, std::string name) {
  if (!is_usable_name(name)) throw Refused("a field's name must have 1 to 255 bytes");
  if (parent.children.size() > kMostColumns) throw Refused("an object has too many fields; declare it as a map");
  std::ranges::replace(name, '.', '_');
  parent.children.emplace_back(std::move(child)).name = std::move(name);
}

/// Structs count as equal, because their fields are compared one by one.
bool has_same_type(const Field& left, const Field& right) {
  if (left.kind != right.kind || left.precision != right.precision || left.scale != right.scale) return false;
  return left.kind <= Kind::structure || has_same_type(left.children.back(), right.children.back());
}

bool merge_fields(Field& table, const Field& wanted, bool replaces);

/// A copy whose names have passed the checks of `add_child`.
Field checked_copy(const Field& wanted) {
  Field copy = wanted;
  if (wanted.kind == Kind::structure) {
    copy.children.clear();
    merge_fields(copy, wanted, false);
  } else if (!wanted.is_leaf()) {
    copy.children.back() = checked_copy(wanted.children.back());
  }
  return copy;
}

bool merge_fields(Field& table, const Field& wanted, bool replaces) {
  if (table.is_leaf()) return false;
  if (table.kind != Kind::structure) return merge_fields(table.children.back(), wanted.children.back(), replaces);
  bool has_changed = false;
  for (const Field& each : wanted.children) {
    Field* const known = table.find(each.name);
    if (known && has_same_type(*known, each)) {
      has_changed |= merge_fields(*known, each, replaces);
      continue;
    }
    if (known && !replaces) continue;
    if (known) {
      const std::string type = type_name(*known);
      std::string retired = known->name + '_' + type.substr(0, type.find('('));
      while (table.find(retired) || wanted.find(retired)) retired += '_';
      known->name = std::move(retired);
      known->is_required = false;
    }
    add_child(table, checked_copy(each), each.name);
    has_changed = true;
  }
  return has_changed;
}

/// Only the full form of RFC 3339 counts, so that a date or a version number stays a string.
bool is_timestamp_text(const std::string& text) {
  if (text.size() < 20 || text[10] != 'T') return false;
  const auto time = values::parse_date_time(text);
  return time && !time->is_local;
}

}  // namespace

bool add_declared_fields(Field& table, const Field& declared) {
  return merge_fields(table, declared, true);
}

bool add_registered_fields(Field& table, const Field& registered) {
  return merge_fields(table, registered, false);
}

bool has_type(const Json& value) {
  if (const auto* items = value.get<Json::Array>()) return std::ranges::any_of(*items, has_type);
  if (const auto* members = value.get<Json::Object>(); members && value.logical_type() == LogicalType::none)
    return std::ranges::any_of(*members, [](const Json::Member& each) { return has_type(each.second); });
  return !value.get<std::nullptr_t>();
}

void add_declared_ids(const Field& table, const Field& declared, std::set<std::int32_t>& ids) {
  for (const Field& each : declared.children)
    if (const Field* const known = table.find(each.name)) {
      ids.insert(known->id);
      add_declared_ids(*known, each, ids);
    }
}

bool is_usable_name(std::string_view name) {
  return !name.empty() && name.size() <= kLongestName;
}

bool Inference::widens(const Field& field, const Json& value) const {
  if (field.kind != Kind::int64 || field.is_required || value.get<std::int64_t>() ||
      value.logical_type() != LogicalType::none || declared.contains(field.id) || fixed.contains(field.id))
    return false;
  const auto number = value.get<Json::Number>() ? Decimal::parse(value.get<Json::Number>()->text) : std::nullopt;
  return number && number->fraction_digits() > 0 && number->fits_double();
}

std::optional<Field> Inference::leaf_for(const Json& value) const try {
  if (values::is_wrapped(value)) return leaf_for(values::unwrapped(value));
  if (value.logical_type() == LogicalType::bytes) return Field{{}, Kind::binary};
  if (value.logical_type() == LogicalType::not_finite) return Field{{}, Kind::float64};
  if (values::typed_time_of_day(value)) return Field{{}, Kind::time};
  if (const auto time = values::typed_date_time(value))
    return Field{{}, values::is_typed_date(value) ? Kind::date : time->is_local ? Kind::timestamp : Kind::timestamptz};
  if (value.get<bool>()) return Field{{}, Kind::boolean};
  if (const auto* text = value.get<std::string>())
    return Field{{}, is_timestamp_text(*text) ? Kind::timestamptz : Kind::string};
  if (!values::is_number(value)) return std::nullopt;
  if (value.logical_type() != LogicalType::decimal)
    return Field{{}, value.get<std::int64_t>() && !are_whole_numbers_doubles ? Kind::int64 : Kind::float64};
  const std::string digits = formats::plain_text_of(value);
  const std::size_t scale = digits.size() - std::min(digits.find('.'), digits.size() - 1) - 1;
  return scale > 38 ? Field{{}, Kind::string} : Field{{}, Kind::decimal, 38, static_cast<std::int32_t>(scale)};
} catch (const Refused&) {
  return Field{{}, Kind::string};
}

std::optional<Field> Inference::field_for(const Json& value, std::size_t& room, int depth) const {
  if (room == 0) return std::nullopt;
  auto leaf = leaf_for(value);
  if (leaf || depth >= kMostNesting) return --room, leaf.value_or(Field{{}, Kind::string});
  Field field;
  if (const auto* items = value.get<Json::Array>()) {
    auto element = field_for(*std::ranges::find_if(*items, has_type), room, depth + 1);
    if (!element) return std::nullopt;
    field.kind = Kind::list;
    add_child(field, std::move(*element), "element");
  }
  add_fields(field, value, room, depth);
  return field.children.empty() ? std::nullopt : std::optional(std::move(field));
}

void Inference::add_fields(Field& field, const Json& value, std::size_t& room, int depth) const {
  if (widens(field, value)) {
    field.kind = Kind::float64;
    field.former_id = std::exchange(field.id, 0);
  }
  if (const auto* items = value.get<Json::Array>(); items && field.kind == Kind::list)
    for (const Json& each : *items) add_fields(field.children.back(), each, room, depth + 1);
  const auto* members = value.get<Json::Object>();
  if (!members || (field.kind != Kind::structure && field.kind != Kind::map)) return;
  for (const auto& [name, each] : *members) {
    if (Field* const known = field.kind == Kind::map ? &field.children.back() : field.find(name)) {
      add_fields(*known, each, room, depth + 1);
    } else if (auto added = has_type(each) && is_usable_name(name) ? field_for(each, room, depth + 1) : std::nullopt) {
      // The columns of plain text must take the next text too.
      if (depth == 0 && each.get<std::string>() && added->kind == Kind::timestamptz &&
          (name == values::kValueColumn || name == values::kTextColumn))
        added->kind = Kind::string;
      add_child(field, std::move(*added), name);
    }
  }
}

}  // namespace braid::connect::iceberg
