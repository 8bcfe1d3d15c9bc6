// Braid, Apache-2.0.
#include "connect/values/message_rows.hpp"

#include "connect/database/values.hpp"
#include "connect/formats/sparkplug.hpp"
#include "connect/values/scalars.hpp"
#include "model/utf8.hpp"
#include "rules/json_text.hpp"

namespace braid::connect::values {

std::vector<Json::Object> rows_of_message(const Item& item, ValueColumn value_column) {
  const std::string_view payload = item.value ? std::string_view(*item.value) : "";
  auto document = rules::parse_document(payload, item.value_types);
  if (document && item.is_sparkplug) return formats::rows_of_sparkplug(*document);
  std::vector<Json::Object> rows(1);
  if (document && document->get<Json::Object>() && document->logical_type() == LogicalType::none)
    rows[0] = database::fields_of(std::move(*document));
  else if (document)
    rows[0].emplace_back(kValueColumn, std::move(*document));
  else if (value_column == ValueColumn::bytes || !is_utf8(payload) || payload.find('\0') != std::string_view::npos)
    rows[0].emplace_back(value_column == ValueColumn::bytes ? kValueColumn : kBytesColumn, from_bytes(payload));
  else
    rows[0].emplace_back(value_column == ValueColumn::text ? kValueColumn : kTextColumn, payload);
  return rows;
}

}  // namespace braid::connect::values
