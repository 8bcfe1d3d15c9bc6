// Braid, Apache-2.0.
#include "actors/vhosts/foreign_properties.hpp"

#include <charconv>

#include "actors/core/record_headers.hpp"
#include "actors/vhosts/message_record.hpp"
#include "model/utf8.hpp"

namespace braid::amqp {

void ForeignProperties::put(std::string_view name, const HeaderView& from) {
  if (name.size() > max_short_string_bytes) return;
  if (!from.value)
    table_.put(name, FieldValue());
  else if (is_utf8(*from.value))
    table_.put(name, FieldValue::text(*from.value));
  else
    table_.put(name, FieldValue::binary(*from.value));
}

void ForeignProperties::set_text(std::string_view BasicProperties::*field, PropertyFlag flag, std::string_view text) {
  if (properties_.has(flag)) return;
  properties_.*field = text;
  properties_.set(flag);
}

void ForeignProperties::add(const HeaderView& one) {
  const std::string_view value = one.value.value_or(std::string_view());
  const bool is_short = value.size() <= max_short_string_bytes;
  if (!one.key.starts_with(header::reserved_prefix)) {
    put(one.key, one);
  } else if (one.key == header::content_type && is_short) {
    set_text(&BasicProperties::content_type, PropertyFlag::content_type, value);
  } else if (one.key == header::reply_to) {
    if (is_short)
      set_text(&BasicProperties::reply_to, PropertyFlag::reply_to, value);
    else
      put("x-reply-to", one);
  } else if (one.key == header::correlation_id) {
    if (is_short && is_utf8(value))
      set_text(&BasicProperties::correlation_id, PropertyFlag::correlation_id, value);
    else
      put("x-correlation-id", one);
  } else if (one.key == header::expiration && parse_expiration(value)) {
    set_text(&BasicProperties::expiration, PropertyFlag::expiration, value);
  } else if (one.key == written_at_header) {
    std::from_chars(value.data(), value.data() + value.size(), time_.value);
  } else if (one.key.starts_with(header::user_prefix)) {
    put(one.key.substr(header::user_prefix.size()), one);
  }
}

const BasicProperties& ForeignProperties::finish() {
  properties_.headers = table_.table();
  if (!properties_.headers.empty()) properties_.set(PropertyFlag::headers);
  properties_.delivery_mode = persistent_delivery;
  properties_.set(PropertyFlag::delivery_mode);
  if (time_.value >= 0) {
    properties_.timestamp = static_cast<std::uint64_t>(time_.value / 1000);
    properties_.set(PropertyFlag::timestamp);
  }
  return properties_;
}

}  // namespace braid::amqp
