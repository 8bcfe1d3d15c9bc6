// Braid, Apache-2.0.
#include "connect/iceberg/message_row.hpp"

#include <algorithm>

#include "codecs/mqtt/topic.hpp"
#include "connect/http/client.hpp"
#include "model/utf8.hpp"

namespace braid::connect::iceberg {
namespace {

std::string as_text(const std::string& bytes) {
  return is_utf8(bytes) ? bytes : "base64:" + http::base64_of(bytes);
}

/// A message that came over MQTT has its MQTT topic as its key. With a route, the first level is not the topic's name.
bool has_mqtt_topic(const Item& item) {
  return item.key && (*item.key == item.topic || item.key->find('/') != std::string::npos) && item.key_types.empty() &&
         is_utf8(*item.key) && mqtt::valid_topic_name(*item.key);
}

/// Of several headers with one name, the last one stays.
Json headers_of(const Item& item) {
  std::map<std::string, std::string> by_name;
  for (const auto& [name, value] : item.headers) by_name[as_text(name)] = as_text(value);
  return Json::Object(by_name.begin(), by_name.end());
}

Json::Object message_fields(const Item& item) {
  Json::Object fields;
  fields.reserve(message_columns().children.size());
  if (item.time_ms >= 0)
    fields.emplace_back(kTimeColumn, item.time_ms).second.set_logical_type(LogicalType::timestamp_ms);
  fields.emplace_back("_topic", item.topic);
  fields.emplace_back("_partition_id", item.own_partition());
  fields.emplace_back("_offset", item.own_offset());
  if (item.key) fields.emplace_back("_key", as_text(*item.key));
  if (has_mqtt_topic(item)) fields.emplace_back("_mqtt_topic", *item.key);
  fields.emplace_back("_headers", headers_of(item));
  return fields;
}

}  // namespace

const Field& message_columns() {
  // Spark reserves the name _partition.
  static const Field columns = parse_declared_columns(
      "_time timestamp, _topic string, _partition_id int, _offset long, _key string, _mqtt_topic string, "
      "_headers map<string, string>, _overflow string");
  return columns;
}

RowMaker::RowMaker(const Options& options, std::string partition_field)
    : fields_(patterns_below(options, "fields")), partition_field_(std::move(partition_field)) {}

bool RowMaker::is_reserved(std::string_view name) const {
  if (!partition_field_.empty() && is_same_name(name, partition_field_)) return true;
  if (!name.starts_with('_') && !name.starts_with('.')) return false;
  constexpr std::string_view kOfIceberg[] = {"_file", "_pos", "_deleted", "_spec_id", "_partition"};
  return message_columns().find(name) ||
         std::ranges::any_of(kOfIceberg, [name](std::string_view each) { return is_same_name(each, name); });
}

std::vector<Row> RowMaker::rows_of(const Item& item, values::ValueColumn value_column) const {
  Json::Object added;
  if (!fields_.empty()) {
    const ItemView view(item);
    for (const auto& [name, pattern] : fields_)
      if (const auto* text = added.emplace_back(name, pattern.value(view)).second.get<std::string>();
          text && !is_utf8(*text))
        throw Refused("'" + name + "' is not UTF-8");
  }
  std::vector<Row> rows;
  for (Json::Object& row : values::rows_of_message(item, value_column)) {
    for (const Json::Member& field : added) {
      std::erase_if(row, [&](const Json::Member& each) { return is_same_name(each.first, field.first); });
      row.push_back(field);
    }
    for (Json::Member& each : row)
      while (is_reserved(each.first)) each.first += '_';
    rows.push_back({std::move(row), message_fields(item)});
  }
  return rows;
}

Field RowMaker::columns_of(const Json& row_type) const {
  Field columns;
  auto type = parse_row_type(row_type);
  if (type && type->kind == Kind::structure)
    columns = std::move(*type);
  else if (type)
    columns.children.emplace_back(std::move(*type)).name = values::kValueColumn;
  for (Field& each : columns.children)
    while (is_reserved(each.name)) each.name += '_';
  return columns;
}

}  // namespace braid::connect::iceberg
