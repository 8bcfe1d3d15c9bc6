// Braid, Apache-2.0.
#include "codecs/amqp10/deaths.hpp"

#include <algorithm>
#include <charconv>
#include <vector>

#include "model/utf8.hpp"

namespace braid::amqp10 {

namespace {

constexpr std::uint8_t kArray32 = 0xf0, kMap32 = 0xd1;

/// Writes the keys and values of one entry, and returns their number.
std::uint32_t write_death_fields(Writer& to, const amqp::Table& death, std::int64_t last_ms) {
  const auto field = [&death](std::string_view name) { return death.find(name).value_or(amqp::FieldValue()); };
  const auto count = static_cast<std::uint64_t>(field("count").as_integer());
  const auto first_ms = static_cast<std::int64_t>(static_cast<std::uint64_t>(field("time").as_integer()) * 1000);
  std::vector<std::string_view> keys;
  if (const amqp::FieldValue all = field("routing-keys"); all.type() == amqp::FieldType::array)
    for (const amqp::Field& key : all.as_array())
      if (is_utf8(key.value.as_text())) keys.push_back(key.value.as_text());
  const std::string_view reason = field("reason").as_text();
  to.symbol("queue").text_or_binary(field("queue").as_text());
  to.symbol("reason").symbol(is_utf8(reason) ? reason : "").symbol("count").ulong(count);
  to.symbol("first-time").timestamp(first_ms);
  to.symbol("last-time").timestamp(count > 1 ? std::max(first_ms, last_ms) : first_ms);
  to.symbol("exchange").text_or_binary(field("exchange").as_text()).symbol("routing-keys").strings(keys);
  constexpr std::uint32_t written = 14;
  const std::string_view expiration = field("original-expiration").as_text();
  std::uint32_t ttl_ms = 0;
  if (std::from_chars(expiration.data(), expiration.data() + expiration.size(), ttl_ms).ec != std::errc())
    return written;
  to.symbol("ttl").uint(ttl_ms);
  return written + 2;
}

}  // namespace

void write_deaths(Writer& to, const amqp::Array& deaths, std::int64_t last_death_ms) {
  ByteWriter maps;
  std::uint32_t count = 0;
  for (const amqp::Field& death : deaths) {
    if (death.value.type() != amqp::FieldType::table) continue;
    ByteWriter fields;
    Writer writer(fields);
    const std::uint32_t items = write_death_fields(writer, death.value.as_table(), count++ == 0 ? last_death_ms : 0);
    maps.u32(static_cast<std::uint32_t>(fields.size() + sizeof items));
    maps.u32(items);
    maps.raw(fields.view());
  }
  ByteWriter array;
  array.u8(kArray32);
  array.u32(static_cast<std::uint32_t>(sizeof count + sizeof kMap32 + maps.size()));
  array.u32(count);
  array.u8(kMap32);
  array.raw(maps.view());
  to.encoded(array.view());
}

}  // namespace braid::amqp10
