// Braid, Apache-2.0.
#include "connect/influx/line.hpp"

#include <algorithm>
#include <cmath>

#include "connect/formats/columns.hpp"
#include "model/utf8.hpp"

namespace braid::connect::influx {
namespace {

constexpr std::int64_t kNsInMs = 1'000'000;

/// Servers disagree on a backslash before what is escaped, so that one of them would see the name end there.
std::string escaped_name(std::string_view name, std::string_view special = ", =") {
  if (name.empty()) throw Refused("a name is empty");
  std::string text;
  for (const char c : name) {
    const bool is_special = special.find(c) != special.npos;
    if (static_cast<unsigned char>(c) < ' ') throw Refused("a name or tag has a control character");
    if (text.ends_with('\\') && (is_special || c == '\\')) break;
    text.append(is_special, '\\') += c;
  }
  if (text.ends_with('\\')) throw Refused("a name or tag has a backslash that cannot be escaped");
  return text;
}

/// The protocol has no line break: it becomes a backslash and an n.
std::string quoted_text(std::string_view value) {
  std::string text = "\"";
  for (const char c : value) {
    if (c == '\n' || c == '\r')
      text += c == '\n' ? "\\\\n" : "\\\\r";
    else
      text.append(c == '"' || c == '\\', '\\') += c;
  }
  return text + '"';
}

std::int64_t times(std::int64_t count, std::int64_t unit_ns) {
  std::int64_t ns = 0;
  if (__builtin_mul_overflow(count, unit_ns, &ns) || ns > INT64_MAX - 2 * kNsInMs)
    throw Refused("its time is out of range");
  return ns;
}

}  // namespace

LineWriter::LineWriter(const Options& options)
    : options_(options),
      measurement_(options.text("measurement")),
      time_(options.text("time")),
      tags_(patterns_below(options, "tags")),
      fields_(patterns_below(options, "fields")),
      integers_(formats::parts_of(options.text("integers"), " ,")) {}

std::string LineWriter::line_of(const ItemView& item) const {
  std::string line = escaped_name(measurement_.text(item), ", "), fields;
  if (line.starts_with('#')) throw Refused("its measurement would be a comment");
  for (const auto& [name, pattern] : tags_)
    if (const std::string value = pattern.text(item); !value.empty())
      line += ',' + escaped_name(name) + '=' + escaped_name(value);
  for (const auto& [name, pattern] : fields_) append_field(fields, name, pattern.value(item));
  const Json payload = fields_.empty() ? formats::read_json(item.item().value.value_or("")) : Json();
  if (!payload.get<Json::Object>())
    append_field(fields, "value", payload);
  else
    for (const Json::Member& member : *payload.get<Json::Object>())
      if (member.first != "time" &&
          std::none_of(tags_.begin(), tags_.end(), [&](const auto& tag) { return tag.first == member.first; }))
        append_field(fields, member.first, member.second);
  if (fields.empty()) throw Refused("it has no field");
  line += ' ' + fields + ' ' + std::to_string(nanoseconds_of(item));
  if (!is_utf8(line)) throw Refused("it is not UTF-8");
  return line;
}

/// A field has one type for good, and JSON writes 21.0 as 21: so a number is a float unless the settings name it.
void LineWriter::append_field(std::string& fields, const std::string& name, const Json& value) const {
  if (value.get<std::nullptr_t>()) return;
  fields.append(!fields.empty(), ',').append(escaped_name(name)) += '=';
  if (std::find(integers_.begin(), integers_.end(), name) != integers_.end())
    fields += to_json(formats::cell_of(value, {name, formats::Column::Type::int64})) + 'i';
  else if (value.get<bool>() || value.get<std::int64_t>() || value.get<double>())
    fields += to_json(value);
  else
    fields += quoted_text(formats::plain_text_of(value));
}

std::int64_t LineWriter::nanoseconds_of(const ItemView& item) const {
  if (options_.text("time").empty()) {
    // Points of one series and time are one point. So those of a millisecond get nanoseconds of their own, the same at
    // each try.
    const Item& it = item.item();
    return times(it.time_ms, kNsInMs) + (it.offset + it.partition * std::int64_t{100'003}) % kNsInMs;
  }
  const std::string& unit = options_.text("time_unit");
  const std::int64_t unit_ns = unit == "s" ? 1000 * kNsInMs : unit == "ms" ? kNsInMs : unit == "us" ? 1000 : 1;
  const Json time = time_.value(item);
  if (const auto* whole = time.get<std::int64_t>()) return times(*whole, unit_ns);
  if (const auto* real = time.get<double>(); real && *real >= 0 && *real < 0x1p62)
    return times(static_cast<std::int64_t>(*real) + 1, unit_ns) -
           std::llround((std::trunc(*real) + 1 - *real) * static_cast<double>(unit_ns));
  if (const auto ms = formats::parse_time_ms(formats::plain_text_of(time))) return times(*ms, kNsInMs);
  throw Refused("its time is neither a number nor in RFC 3339 format");
}

}  // namespace braid::connect::influx
