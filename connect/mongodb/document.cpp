// Braid, Apache-2.0.
#include "connect/mongodb/document.hpp"

#include "connect/values/scalars.hpp"
#include "connect/values/times.hpp"
#include "model/utf8.hpp"

namespace braid::connect::mongodb {
namespace {

/// A double if that keeps the number, and otherwise a decimal.
bool append_number(bson_t* to, std::string_view name, const Json& value) {
  const int length = static_cast<int>(name.size());
  const Decimal number = values::number_of(value).value_or(Decimal());
  if (value.logical_type() != LogicalType::decimal && number.fits_double())
    return mongoc().bson_append_double(to, name.data(), length, number.to_double());
  bson_decimal128_t decimal;
  if (!mongoc().bson_decimal128_from_string(to_json(value).c_str(), &decimal))
    throw Refused("'" + std::string(name) + "' does not fit the 34 digits of a MongoDB decimal");
  return mongoc().bson_append_decimal128(to, name.data(), length, &decimal);
}

bool append_binary(bson_t* to, std::string_view name, std::string_view bytes) {
  return mongoc().bson_append_binary(to, name.data(), static_cast<int>(name.size()), BSON_SUBTYPE_BINARY,
                                     reinterpret_cast<const std::uint8_t*>(bytes.data()),
                                     static_cast<std::uint32_t>(bytes.size()));
}

bool append_value(bson_t* to, std::string_view name, const Json& value) {
  const Library& it = mongoc();
  const char* const key = name.data();
  const int length = static_cast<int>(name.size());
  if (!is_mqtt_utf8(name)) return false;
  if (values::is_wrapped(value)) return append_value(to, name, values::unwrapped(value));
  if (const auto bytes = values::bytes_of(value)) return append_binary(to, name, *bytes);
  if (const auto time = values::typed_date_time(value))
    return it.bson_append_date_time(to, key, length, time->count(1000));
  if (const auto special = values::not_finite_of(value)) return it.bson_append_double(to, key, length, *special);
  if (value.get<Json::Number>() || value.logical_type() == LogicalType::decimal) return append_number(to, name, value);
  if (const auto* flag = value.get<bool>()) return it.bson_append_bool(to, key, length, *flag);
  if (const auto* whole = value.get<std::int64_t>()) return it.bson_append_int64(to, key, length, *whole);
  if (const auto* real = value.get<double>()) return it.bson_append_double(to, key, length, *real);
  if (const auto* text = value.get<std::string>()) {
    if (is_utf8(*text)) return it.bson_append_utf8(to, key, length, text->data(), static_cast<int>(text->size()));
    return append_binary(to, name, *text);
  }
  bson_t inner;
  if (const auto* items = value.get<Json::Array>()) {
    if (!it.bson_append_array_begin(to, key, length, &inner)) return false;
    bool is_whole = true;
    for (std::size_t i = 0; i < items->size() && is_whole; ++i)
      is_whole = append_value(&inner, std::to_string(i), (*items)[i]);
    return it.bson_append_array_end(to, &inner) && is_whole;
  }
  if (const auto* fields = value.get<Json::Object>()) {
    if (!it.bson_append_document_begin(to, key, length, &inner)) return false;
    bool is_whole = true;
    for (const auto& field : *fields)
      is_whole = is_whole && (values::is_missing(field.second) || append_value(&inner, field.first, field.second));
    return it.bson_append_document_end(to, &inner) && is_whole;
  }
  return it.bson_append_null(to, key, length);
}

}  // namespace

void Document::add(std::string_view name, const Json& value) {
  if (!values::is_missing(value) && !append_value(get(), name, value))
    throw Refused("a field name contains a zero byte, or is not valid text");
}

void Document::add_date(std::string_view name, std::int64_t time_ms) {
  mongoc().bson_append_date_time(get(), name.data(), static_cast<int>(name.size()), time_ms);
}

}  // namespace braid::connect::mongodb
