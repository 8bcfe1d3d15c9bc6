// Braid, Apache-2.0.
#include "actors/admin/amqp_table.hpp"

namespace braid {
namespace {

constexpr std::size_t kMaxNameBytes = 255;

Json to_json_value(const amqp::FieldValue& value) {
  switch (value.type()) {
    case amqp::FieldType::none:
      return {};
    case amqp::FieldType::boolean:
      return value.as_bool();
    case amqp::FieldType::table:
      return to_json_object(value.as_table());
    case amqp::FieldType::array: {
      Json::Array list;
      for (const amqp::Field& each : value.as_array()) list.push_back(to_json_value(each.value));
      return list;
    }
    default:
      break;
  }
  if (value.is_bytes()) return value.as_text();
  if (value.is_real()) return Json(Json::Value(value.as_real()));
  return value.as_integer();
}

amqp::FieldValue plain_value(const Json& value) {
  if (const auto* flag = value.get<bool>()) return amqp::FieldValue::boolean(*flag);
  if (const auto* number = value.get<std::int64_t>()) return amqp::FieldValue::integer(*number);
  if (const auto* number = value.get<double>()) return amqp::FieldValue::real(*number);
  if (const auto* text = value.get<std::string>()) return amqp::FieldValue::text(*text);
  return {};
}

/// False when a name is too long. parse_json() has bounded how deep it goes.
bool write_fields(const Json::Object& members, amqp::TableWriter& to);

bool write_elements(const Json::Array& elements, amqp::TableWriter& to) {
  for (const Json& each : elements) {
    if (const auto* members = each.get<Json::Object>()) {
      to.open_table();
      if (!write_fields(*members, to)) return false;
      to.close();
    } else if (each.get<Json::Array>()) {
      return false;
    } else {
      to.add(plain_value(each));
    }
  }
  return true;
}

bool write_fields(const Json::Object& members, amqp::TableWriter& to) {
  for (const auto& [name, value] : members) {
    if (name.size() > kMaxNameBytes) return false;
    if (const auto* inner = value.get<Json::Object>()) {
      to.open_table(name);
      if (!write_fields(*inner, to)) return false;
      to.close();
    } else if (const auto* elements = value.get<Json::Array>()) {
      to.open_array(name);
      if (!write_elements(*elements, to)) return false;
      to.close();
    } else {
      to.put(name, plain_value(value));
    }
  }
  return true;
}

}  // namespace

Json to_json_object(const amqp::Table& table) {
  Json::Object members;
  for (const amqp::Field& field : table) members.emplace_back(field.name, to_json_value(field.value));
  return members;
}

Result<Bytes, std::string> to_table(const Json& object) {
  const auto* members = object.get<Json::Object>();
  if (!members) return Unexpected{"expected an object, not " + std::string(object.type_name())};
  amqp::TableWriter table;
  if (!write_fields(*members, table))
    return Unexpected{std::string("a name is longer than 255 bytes, or lists are nested")};
  const Bytes encoded = Bytes::copy(table.table().encoded());
  if (amqp::check_table(encoded.view(), {})) return Unexpected{std::string("it is too large, or nested too deep")};
  return encoded;
}

}  // namespace braid
