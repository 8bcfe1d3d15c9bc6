// Braid, Apache-2.0.
//
// The numbers of fields and types are those of Sparkplug 3.0, chapter 6.4.
#include "connect/formats/sparkplug.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cmath>
#include <cstring>

#include "codecs/mqtt/sparkplug_payload.hpp"
#include "config/units.hpp"
#include "connect/values/message_rows.hpp"
#include "connect/values/scalars.hpp"
#include "model/byte_io.hpp"
#include "model/utf8.hpp"
#include "rules/json_text.hpp"

namespace braid::connect::formats {
namespace {

using mqtt::ProtobufFields;

constexpr auto kMetricTypes = std::to_array<std::string_view>({"Unknown",      "Int8",
                                                               "Int16",        "Int32",
                                                               "Int64",        "UInt8",
                                                               "UInt16",       "UInt32",
                                                               "UInt64",       "Float",
                                                               "Double",       "Boolean",
                                                               "String",       "DateTime",
                                                               "Text",         "UUID",
                                                               "DataSet",      "Bytes",
                                                               "File",         "Template",
                                                               "PropertySet",  "PropertySetList",
                                                               "Int8Array",    "Int16Array",
                                                               "Int32Array",   "Int64Array",
                                                               "UInt8Array",   "UInt16Array",
                                                               "UInt32Array",  "UInt64Array",
                                                               "FloatArray",   "DoubleArray",
                                                               "BooleanArray", "StringArray",
                                                               "DateTimeArray"});
constexpr std::uint64_t kInt8 = 1, kInt64 = 4, kFloat = 9, kDouble = 10, kBoolean = 11, kString = 12, kDateTime = 13;
constexpr std::uint64_t kFirstArray = 22;
constexpr int kMaxSparkplugDepth = 12;

struct MalformedSparkplug : std::exception {};

template <class Take>
void for_each_field(std::string_view message, const Take& take) {
  ProtobufFields field(message);
  while (field.next()) take(field);
  if (field.has_failed()) throw MalformedSparkplug();
}

Json typed_as(Json value, LogicalType type) {
  value.set_logical_type(type);
  return value;
}

Json unsigned_json(std::uint64_t number) {
  return number <= INT64_MAX ? Json(static_cast<std::int64_t>(number))
                             : Json::Value(Json::Number{std::to_string(number)});
}

/// A float gets its own shortest digits, so that 21.7 does not become 21.700000762939453.
template <class Real>
Json real_json(Real number) {
  if (!std::isfinite(number))
    return typed_as(std::isnan(number) ? "NaN" : number > 0 ? "Infinity" : "-Infinity", LogicalType::not_finite);
  std::array<char, 32> digits{};
  return Json::Value(
      Json::Number{{digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr}});
}

Json text_json(std::string_view text) {
  return is_utf8(text) ? Json(text) : values::from_bytes(text);
}

/// A signed number is in two's complement, within its own width or extended.
Json number_json(std::uint64_t bits, std::uint64_t type) {
  if (type == kFloat) return real_json(std::bit_cast<float>(static_cast<std::uint32_t>(bits)));
  if (type == kDouble) return real_json(std::bit_cast<double>(bits));
  if (type == kDateTime) return typed_as(static_cast<std::int64_t>(bits), LogicalType::timestamp_ms);
  if (type < kInt8 || type > kInt64) return unsigned_json(bits);
  const std::uint64_t unused_bits = 64 - (8U << (type - kInt8));
  return static_cast<std::int64_t>(bits << unused_bits) >> unused_bits;
}

/// Each kind of value has an int, a long, a float, a double, a boolean and a string, in fields from `first` on.
std::optional<Json> scalar_json(const ProtobufFields& field, std::uint64_t first, std::uint64_t type) {
  switch (field.number - first) {
    case 0:
      return number_json(field.integer & UINT32_MAX, type == kInt64 ? 3 : type >= kFloat ? 0 : type);
    case 1:
      return number_json(field.integer, type == kFloat || type == kDouble ? 0 : type);
    case 2:
      return number_json(field.integer, kFloat);
    case 3:
      return number_json(field.integer, kDouble);
    case 4:
      return field.integer != 0;
    case 5:
      return text_json(field.bytes);
    default:
      return std::nullopt;
  }
}

/// Arrays are packed into bytes, in little-endian order. One that is malformed stays bytes.
Json bytes_json(std::string_view bytes, std::uint64_t type) {
  if (type < kFirstArray || type >= kMetricTypes.size()) return values::from_bytes(bytes);
  const std::uint64_t element = type - kFirstArray + kInt8;
  const auto number_at = [bytes](std::size_t at, std::size_t width) {
    std::uint64_t bits = 0;
    std::memcpy(&bits, &bytes[at], width);
    return bits;
  };
  Json::Array items;
  if (element == kString) {
    for (std::size_t at = 0, end = 0; at < bytes.size(); at = end + 1)
      items.push_back(text_json(bytes.substr(at, (end = std::min(bytes.find('\0', at), bytes.size())) - at)));
  } else if (element == kBoolean) {
    if (bytes.size() < 4 || number_at(0, 4) > 8 * (bytes.size() - 4)) return values::from_bytes(bytes);
    for (std::size_t i = 0; i < number_at(0, 4); ++i)
      items.emplace_back((number_at(4 + i / 8, 1) >> (7 - i % 8) & 1) != 0);
  } else {
    const std::size_t width = element < kFloat ? 1U << (element - kInt8) % 4 : element == kFloat ? 4 : 8;
    if (bytes.size() % width != 0) return values::from_bytes(bytes);
    for (std::size_t at = 0; at < bytes.size(); at += width)
      items.push_back(number_json(number_at(at, width), element));
  }
  return items;
}

std::uint64_t integer_field(std::string_view message, std::uint64_t number) {
  std::uint64_t found = 0;
  for_each_field(message, [&](const ProtobufFields& it) { found = it.number == number ? it.integer : found; });
  return found;
}

/// JSON has no name twice, and none that is not text. Of equal names the last one counts.
Json object_of_pairs(std::span<const std::string_view> names, Json::Array items) {
  std::map<std::string_view, Json> by_name;
  for (std::size_t i = 0; i < std::min(names.size(), items.size()); ++i) {
    if (!is_utf8(names[i])) throw MalformedSparkplug();
    by_name[names[i]] = std::move(items[i]);
  }
  return Json::Object(by_name.begin(), by_name.end());
}

Json properties_json(std::string_view set, int depth) {
  if (depth > kMaxSparkplugDepth) throw MalformedSparkplug();
  std::vector<std::string_view> names;
  Json::Array items;
  for_each_field(set, [&](const ProtobufFields& part) {
    if (part.number == 1) names.push_back(part.bytes);
    if (part.number != 2) return;
    const std::uint64_t type = integer_field(part.bytes, 1);
    Json value;
    for_each_field(part.bytes, [&](const ProtobufFields& it) {
      if (auto scalar = scalar_json(it, 3, type)) value = std::move(*scalar);
      if (it.number == 9) value = properties_json(it.bytes, depth + 1);
      if (it.number != 10) return;
      Json::Array sets;
      for_each_field(it.bytes,
                     [&](const ProtobufFields& each) { sets.push_back(properties_json(each.bytes, depth + 1)); });
      value = std::move(sets);
    });
    items.push_back(std::move(value));
  });
  return object_of_pairs(names, std::move(items));
}

Json data_set_json(std::string_view set) {
  Json::Array columns, rows;
  std::vector<std::uint64_t> types;
  for_each_field(set, [&](const ProtobufFields& it) {
    if (it.number == 2) columns.push_back(text_json(it.bytes));
    if (it.number == 3 && !it.has_length) types.push_back(it.integer);
    for (ByteReader packed(Bytes::literal(it.bytes)); it.number == 3 && packed.remaining() > 0;)
      types.push_back(packed.varint());
  });
  for_each_field(set, [&](const ProtobufFields& row) {
    if (row.number != 4) return;
    Json::Array cells;
    for_each_field(row.bytes, [&](const ProtobufFields& cell) {
      const std::uint64_t type = cells.size() < types.size() ? types[cells.size()] : 0;
      Json& value = cells.emplace_back();
      for_each_field(cell.bytes, [&](const ProtobufFields& it) { value = scalar_json(it, 1, type).value_or(value); });
    });
    rows.emplace_back(std::move(cells));
  });
  return Json::Object{{"columns", std::move(columns)}, {"rows", std::move(rows)}};
}

Json metric_json(std::string_view metric, std::string_view note, int depth);

Json template_json(std::string_view message, int depth) {
  Json::Array metrics, parameters;
  std::vector<std::string_view> names;
  Json version, reference;
  for_each_field(message, [&](const ProtobufFields& part) {
    if (part.number == 1) version = text_json(part.bytes);
    if (part.number == 2) metrics.push_back(metric_json(part.bytes, {}, depth + 1));
    if (part.number == 4) reference = text_json(part.bytes);
    if (part.number != 3) return;
    const std::uint64_t type = integer_field(part.bytes, 2);
    names.emplace_back();
    Json& value = parameters.emplace_back();
    for_each_field(part.bytes, [&](const ProtobufFields& it) {
      if (it.number == 1) names.back() = it.bytes;
      value = scalar_json(it, 3, type).value_or(value);
    });
  });
  return Json::Object{{"template_ref", reference},
                      {"version", version},
                      {"is_definition", integer_field(message, 5) != 0},
                      {"parameters", object_of_pairs(names, std::move(parameters))},
                      {"metrics", std::move(metrics)}};
}

/// `note` is the metric's line of the header.
Json metric_json(std::string_view metric, std::string_view note, int depth) {
  if (depth > kMaxSparkplugDepth) throw MalformedSparkplug();
  const std::size_t space = std::min(note.find(' '), note.size());
  std::uint64_t type = integer_field(metric, mqtt::sparkplug_field::datatype);
  if (type == 0) type = static_cast<std::uint64_t>(parse_integer(note.substr(0, space)).value_or(0));
  Json name = space < note.size() ? text_json(note.substr(space + 1)) : Json(), value;
  std::map<std::string, Json> more;
  for_each_field(metric, [&](const ProtobufFields& it) {
    if (it.number == mqtt::sparkplug_field::name && !it.bytes.empty()) name = text_json(it.bytes);
    if (it.number == mqtt::sparkplug_field::alias) more["alias"] = unsigned_json(it.integer);
    if (it.number == 3) more["timestamp"] = number_json(it.integer, kDateTime);
    if ((it.number == 5 || it.number == 6) && it.integer != 0)
      more[it.number == 5 ? "is_historical" : "is_transient"] = true;
    if (it.number == 8) more["metadata"] = values::from_bytes(it.bytes);
    if (it.number == 9) more["properties"] = properties_json(it.bytes, depth + 1);
    if (auto scalar = scalar_json(it, 10, type)) value = std::move(*scalar);
    if (it.number == 16) value = bytes_json(it.bytes, type);
    if (it.number == 17) value = data_set_json(it.bytes);
    if (it.number == 18) value = template_json(it.bytes, depth);
  });
  Json::Object all{{"name", std::move(name)}, {"datatype", kMetricTypes.at(type < kMetricTypes.size() ? type : 0)}};
  all.emplace_back("value", integer_field(metric, 7) != 0 ? Json() : std::move(value));
  all.insert(all.end(), more.begin(), more.end());
  return all;
}

/// A table has a column for each kind of value, since one metric is a number and the next a text.
Json::Member value_member(const Json& value) {
  if (value.get<bool>()) return {"value_boolean", value};
  if (value.logical_type() == LogicalType::timestamp_ms) return {"value_time", value};
  if (value.logical_type() == LogicalType::bytes) return {values::kBytesColumn, value};
  if (value.get<Json::Array>() || value.get<Json::Object>()) return {"value_json", to_json(value)};
  return {value.get<std::string>() && !values::not_finite_of(value) ? values::kTextColumn : values::kValueColumn,
          value};
}

}  // namespace

std::optional<Json> decode_sparkplug(std::string_view name, std::string_view payload, std::string_view notes) try {
  const auto topic = mqtt::SparkplugTopic::parse(name);
  if (!topic || !is_utf8(name) || (payload.starts_with('{') && rules::check_document(payload).empty()))
    return std::nullopt;
  Json::Array metrics;
  std::map<std::string, Json> more;
  for_each_field(payload, [&](const ProtobufFields& it) {
    if (it.number == 1) more["timestamp"] = number_json(it.integer, kDateTime);
    if (it.number == 3) more["seq"] = unsigned_json(it.integer);
    if (it.number == 4) more["uuid"] = text_json(it.bytes);
    if (it.number == 5) more["body"] = values::from_bytes(it.bytes);
    if (it.number > 5 || it.has_length != (it.number != 1 && it.number != 3)) throw MalformedSparkplug();
    if (it.number != mqtt::sparkplug_field::metrics) return;
    const std::string_view note = notes.substr(0, notes.find('\n'));
    notes.remove_prefix(std::min(notes.size(), note.size() + 1));
    metrics.push_back(metric_json(it.bytes, note, 0));
  });
  Json::Object all{{"group_id", topic->group}, {"message_type", topic->type}, {"edge_node_id", topic->edge_node}};
  if (!topic->device.empty()) all.emplace_back("device_id", topic->device);
  all.insert(all.end(), more.begin(), more.end());
  all.emplace_back("metrics", std::move(metrics));
  return Json(std::move(all));
} catch (const MalformedSparkplug&) {
  return std::nullopt;
}

bool decode_sparkplug_item(Item& item) {
  if (!item.key || !item.value || !item.value_types.empty() || !mqtt::SparkplugTopic::parse(*item.key)) return false;
  std::string notes;
  for (const auto& [name, value] : item.headers)
    if (name == mqtt::kSparkplugHeader) notes += value;
  const std::optional<Json> decoded = decode_sparkplug(*item.key, *item.value, notes);
  if (!decoded) return false;
  item.value = to_typed_json(*decoded, item.value_types);
  std::erase_if(item.headers, [](const auto& each) { return each.first == mqtt::kSparkplugHeader; });
  return item.is_sparkplug = true;
}

std::vector<Json::Object> rows_of_sparkplug(const Json& message) {
  Json::Object common = *message.get<Json::Object>();
  std::erase_if(common, [](const Json::Member& it) { return it.first == "metrics"; });
  if (message.items("metrics").empty()) return {common};
  // Only the first row has these, which can be large.
  Json::Object repeated = common;
  std::erase_if(repeated, [](const Json::Member& it) { return it.first == "body" || it.first == "uuid"; });
  std::vector<Json::Object> rows;
  for (const Json& metric : message.items("metrics")) {
    Json::Object& row = rows.emplace_back(rows.empty() ? common : repeated);
    if (metric.find("timestamp")) std::erase_if(row, [](const Json::Member& it) { return it.first == "timestamp"; });
    for (const Json::Member& each : *metric.get<Json::Object>())
      row.push_back(each.first == "value"        ? value_member(each.second)
                    : each.first == "properties" ? Json::Member{each.first, to_json(each.second)}
                                                 : each);
  }
  return rows;
}

}  // namespace braid::connect::formats
