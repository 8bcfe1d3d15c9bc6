// Braid, Apache-2.0.
#include "connect/iceberg/evolution.hpp"

#include <algorithm>

#include "connect/formats/columns.hpp"

namespace braid::connect::iceberg {
namespace {

constexpr std::size_t kLongestName = 255;

/// Readers take a dot in a name for the path to a nested field.
void add_child(Field& parent, Field child, std::string name) {
  if (name.empty() || name.size() > kLongestName) throw Refused("a field's name must have 1 to 255 bytes");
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

Field Inference::number_field_for(const Json& value) const {
  const std::string digits = formats::plain_text_of(value);
  if (value.logical_type() == LogicalType::decimal) {
    const std::size_t scale = digits.size() - std::min(digits.find('.'), digits.size() - 1) - 1;
    return scale > 38 ? Field{{}, Kind::string} : Field{{}, Kind::decimal, 38, static_cast<std::int32_t>(scale)};
  }
  if (value.get<std::int64_t>()) return {{}, are_whole_numbers_doubles ? Kind::float64 : Kind::int64};
  const bool is_large_integer = digits.size() > 18 && digits.find_first_of(".eE") == std::string::npos;
  return is_large_integer ? Field{{}, Kind::decimal, 38, 0} : Field{{}, Kind::float64};
}

Field Inference::field_for(const Json& value, int depth) const {
  if (values::is_wrapped(value)) return field_for(values::unwrapped(value), depth);
  if (value.logical_type() == LogicalType::bytes) return {{}, Kind::binary};
  if (value.logical_type() == LogicalType::not_finite) return {{}, Kind::float64};
  if (values::typed_time_of_day(value)) return {{}, Kind::time};
  if (const auto time = values::typed_date_time(value))
    return {{}, values::is_typed_date(value) ? Kind::date : time->is_local ? Kind::timestamp : Kind::timestamptz};
  if (value.get<bool>()) return {{}, Kind::boolean};
  if (const auto* text = value.get<std::string>())
    return {{}, is_timestamp_text(*text) ? Kind::timestamptz : Kind::string};
  if (values::is_number(value)) {
    Field field = number_field_for(value);
    field.is_inferred = true;
    return field;
  }
  if (depth >= kMostNesting || !has_type(value)) return {{}, Kind::string};
  Field field;
  if (const auto* items = value.get<Json::Array>()) {
    field.kind = Kind::list;
    add_child(field, field_for(*std::ranges::find_if(*items, has_type), depth + 1), "element");
  }
  add_fields(field, value, depth);
  return field;
}

void Inference::add_fields(Field& field, const Json& value, int depth) const {
  if (may_widen(field) && value.get<Json::Number>() && value.logical_type() == LogicalType::none)
    field.kind = Kind::float64;
  if (const auto* items = value.get<Json::Array>(); items && field.kind == Kind::list)
    for (const Json& each : *items) add_fields(field.children.back(), each, depth + 1);
  const auto* members = value.get<Json::Object>();
  if (!members || (field.kind != Kind::structure && field.kind != Kind::map)) return;
  for (const auto& [name, each] : *members) {
    if (Field* const known = field.kind == Kind::map ? &field.children.back() : field.find(name))
      add_fields(*known, each, depth + 1);
    else if (has_type(each))
      add_child(field, field_for(each, depth + 1), name);
  }
}

}  // namespace braid::connect::iceberg
