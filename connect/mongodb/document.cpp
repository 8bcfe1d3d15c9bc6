// Braid, Apache-2.0.
#include "connect/mongodb/document.hpp"

#include "model/utf8.hpp"

namespace braid::connect::mongodb {
namespace {

bool append_value(bson_t* to, std::string_view name, const Json& value) {
  const Library& it = mongoc();
  const char* const key = name.data();
  const int length = static_cast<int>(name.size());
  if (!is_mqtt_utf8(name)) return false;
  if (const auto* flag = value.get<bool>()) return it.bson_append_bool(to, key, length, *flag);
  if (const auto* whole = value.get<std::int64_t>()) return it.bson_append_int64(to, key, length, *whole);
  if (const auto* real = value.get<double>()) return it.bson_append_double(to, key, length, *real);
  if (const auto* text = value.get<std::string>()) {
    if (is_utf8(*text)) return it.bson_append_utf8(to, key, length, text->data(), static_cast<int>(text->size()));
    return it.bson_append_binary(to, key, length, BSON_SUBTYPE_BINARY,
                                 reinterpret_cast<const std::uint8_t*>(text->data()),
                                 static_cast<std::uint32_t>(text->size()));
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
    for (const auto& field : *fields) is_whole = is_whole && append_value(&inner, field.first, field.second);
    return it.bson_append_document_end(to, &inner) && is_whole;
  }
  return it.bson_append_null(to, key, length);
}

}  // namespace

void Document::add(std::string_view name, const Json& value) {
  if (!append_value(get(), name, value)) throw Refused("a field name contains a zero byte, or is not valid text");
}

void Document::add_date(std::string_view name, std::int64_t time_ms) {
  mongoc().bson_append_date_time(get(), name.data(), static_cast<int>(name.size()), time_ms);
}

}  // namespace braid::connect::mongodb
