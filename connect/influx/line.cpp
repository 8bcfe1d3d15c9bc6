// Braid, Apache-2.0.
#include "connect/influx/line.hpp"

#include <algorithm>
#include <utility>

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

/// The protocol has no line break. Only QuestDB has an escape for it.
std::string quoted_text(std::string_view value, bool escapes_line_breaks) {
  std::string text = "\"";
  for (const char c : value) {
    const bool is_line_break = c == '\n' || c == '\r';
    if (is_line_break && !escapes_line_breaks)
      throw Refused("a field has a line break, which the line protocol cannot carry; remove it with replace()");
    text.append(c == '"' || c == '\\' || is_line_break ? 1 : 0, '\\') += c;
  }
  return text + '"';
}

}  // namespace

std::int64_t TakenTimes::claim(std::string_view series, std::int64_t nanos, const Item& item) {
  constexpr std::size_t kMostRecent = 50'000;
  const std::hash<std::string_view> hash;
  const std::size_t of_series = hash(series);
  const std::size_t owner =
      hash(item.topic + ' ' + std::to_string(item.own_partition()) + ' ' + std::to_string(item.own_offset()));
  if (recent_.size() >= kMostRecent) older_ = std::exchange(recent_, {});
  for (;; nanos += kNsInMs) {
    const std::size_t point = of_series + static_cast<std::size_t>(nanos);
    if (const auto old = older_.find(point); old != older_.end() && old->second != owner) continue;
    if (recent_.try_emplace(point, owner).first->second == owner) return nanos;
  }
}

LineWriter::LineWriter(const Task& task)
    : task_(task),
      conversion_(task.options),
      is_questdb_(task.options.text("server") == "questdb"),
      stores_text_(task.options.text("server") != "victoriametrics"),
      has_time_(!task.options.text("time").empty()),
      measurement_(task.options.text("measurement")),
      time_(task.options.text("time")),
      tags_(patterns_below(task.options, "tags")),
      fields_(patterns_below(task.options, "fields")),
      integers_(formats::parts_of(task.options.text("integers"), " ,")) {}

std::string LineWriter::line_of(const ItemView& item) {
  std::string line = escaped_name(measurement_.text(item), ", "), fields;
  if (line.starts_with('#')) throw Refused("its measurement would be a comment");
  for (const auto& [name, pattern] : tags_)
    if (const std::string value = pattern.text(item); !value.empty())
      line += ',' + escaped_name(name) + '=' + escaped_name(value);
  for (const auto& [name, pattern] : fields_) append_field(fields, name, pattern.value(item));
  const Json payload = fields_.empty() ? item.document() : Json();
  if (!payload.get<Json::Object>()) {
    append_field(fields, "value", payload);
  } else {
    for (const Json::Member& member : *payload.get<Json::Object>()) {
      if (member.first == "time" && !has_time_) task_.report_ignored_field(member.first);
      if (member.first != "time" &&
          std::none_of(tags_.begin(), tags_.end(), [&](const auto& tag) { return tag.first == member.first; }))
        append_field(fields, member.first, member.second);
    }
  }
  if (fields.empty()) throw Refused("it has no field");
  const std::int64_t nanos = nanoseconds_of(item, line);
  line += ' ' + fields + ' ' + std::to_string(nanos);
  if (!is_utf8(line)) throw Refused("it is not UTF-8");
  return line;
}

/// A field has one type for good, and JSON writes 21.0 as 21: so a number is a float unless the settings name it.
void LineWriter::append_field(std::string& fields, const std::string& name, const Json& value) const {
  using Type = formats::Column::Type;
  if (value.get<std::nullptr_t>()) return;
  if (values::is_wrapped(value)) return append_field(fields, name, values::unwrapped(value));
  if (values::not_finite_of(value)) throw Refused("'" + name + "' is not a finite number");
  std::string text;
  if (std::find(integers_.begin(), integers_.end(), name) != integers_.end())
    text = to_json(formats::cell_of(value, {name, Type::int64})) + 'i';
  else if (value.get<bool>())
    text = to_json(value);
  else if (const auto number = values::number_of(value))
    conversion_.check_double(*number, name), text = to_json(value);
  else if (stores_text_)
    text = quoted_text(formats::plain_text_of(value), is_questdb_);
  else if (const auto numeral = values::number_or_numeral_of(value))
    conversion_.check_double(*numeral, name), text = quoted_text(formats::plain_text_of(value), false);
  else
    return task_.report_ignored_field(name);
  fields.append(fields.empty() ? "" : ",").append(escaped_name(name)).append("=").append(text);
}

std::int64_t LineWriter::nanoseconds_of(const ItemView& item, std::string_view series) {
  if (has_time_) {
    const auto time = conversion_.date_time_of(time_.value(item), "time");
    if (!time) throw Refused("its time is neither a number nor in RFC 3339 format");
    return conversion_.as_utc(*time).count(values::kNanosInSecond);
  }
  // Points of one series and time are one point. So those of a millisecond get fractions of their own, the same at each
  // try. QuestDB keeps only microseconds.
  const Item& it = item.item();
  const std::int64_t start = values::DateTime::from_count(it.time_ms, 1000).count(values::kNanosInSecond);
  if (start > INT64_MAX - 3600 * values::kNanosInSecond) throw Refused("its time is out of range");
  const std::int64_t number = it.own_offset() + it.own_partition() * std::int64_t{100'003};
  return is_questdb_ ? taken_.claim(series, start + number % 1000 * 1000, it) : start + number % kNsInMs;
}

}  // namespace braid::connect::influx
