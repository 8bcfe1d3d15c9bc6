// Braid, Apache-2.0.
#include "apps/braid/output.hpp"

#include <algorithm>
#include <cctype>
#include <cstdio>

namespace braid::cli {
namespace {

std::string_view member_in(std::string_view column) {
  return column.substr(column.find('=') + 1);
}

std::string title_of(std::string_view column, int (*change_case)(int)) {
  std::string title(column.substr(0, column.find('=')));
  for (char& c : title) c = c == '_' || c == '-' ? ' ' : static_cast<char>(change_case(c));
  return title;
}

/// A terminal also obeys U+0080 to U+009F: U+009B is ESC [.
std::string without_controls(std::string text) {
  for (std::size_t i = 0; i < text.size(); ++i) {
    const auto byte = static_cast<unsigned char>(text[i]);
    if (byte < 0x20 || byte == 0x7f) text[i] = '?';
    if (i > 0 && text[i - 1] == '\xC2' && byte >= 0x80 && byte <= 0x9f) text[i - 1] = text[i] = '?';
  }
  return text;
}

}  // namespace

void print_table(std::ostream& out, const std::vector<Row>& rows) {
  std::vector<std::size_t> widths;
  for (const auto& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (std::size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], row[i].size());
  }
  for (const auto& row : rows) {
    auto cells = row.size();
    while (cells > 0 && row[cells - 1].empty()) --cells;  // no blanks at the end of a line
    for (std::size_t i = 0; i < cells; ++i) {
      out << without_controls(row[i]);
      if (i + 1 < cells) out << std::string(widths[i] - row[i].size() + 2, ' ');
    }
    out << '\n';
  }
}

void print_items(std::ostream& out, std::span<const Json> items, const Columns& columns, bool with_headers) {
  std::vector<Row> rows(with_headers ? 1 : 0);
  if (with_headers)
    for (const std::string_view column : columns) rows.front().push_back(title_of(column, ::toupper));
  for (const Json& item : items) {
    Row& row = rows.emplace_back();
    for (const std::string_view column : columns) row.push_back(text_of(item, member_in(column)));
  }
  print_table(out, rows);
}

void print_members(std::ostream& out, const Json& object, const Columns& columns) {
  std::vector<Row> rows;
  for (const std::string_view column : columns)
    if (object.find(member_in(column)))
      rows.push_back({title_of(column, ::tolower), text_of(object, member_in(column))});
  print_table(out, rows);
}

void print_section(std::ostream& out, std::span<const Json> items, const Columns& columns) {
  if (!items.empty()) print_items(out << '\n', items, columns);
}

const Json& member_of(const Json& object, std::string_view name) {
  static const Json none;
  const Json* member = object.find(name);
  return member ? *member : none;
}

std::string text_of(const Json& value) {
  if (const auto* text = value.get<std::string>()) return *text;
  std::string text;
  if (const auto* items = value.get<Json::Array>())
    for (const Json& item : *items) text += (text.empty() ? "" : ",") + text_of(item);
  else if (const auto* members = value.get<Json::Object>())
    for (const auto& [name, member] : *members) text += (text.empty() ? "" : " ") + name + "=" + text_of(member);
  else
    text = value.get<std::nullptr_t>() ? "-" : to_json(value);
  return text;
}

std::string text_of(const Json& object, std::string_view name) {
  return object.find(name) ? text_of(*object.find(name)) : "";
}

std::int64_t number_of(const Json& object, std::string_view name) {
  const auto* number = member_of(object, name).get<std::int64_t>();
  return number ? *number : 0;
}

std::string counted(std::int64_t count, std::string_view thing) {
  return std::to_string(count) + ' ' + std::string(thing) + (count == 1 ? "" : "s");
}

std::string rounded_size(std::int64_t bytes) {
  constexpr const char* units[] = {"B", "KiB", "MiB", "GiB", "TiB"};
  auto size = static_cast<double>(bytes);
  std::size_t unit = 0;
  for (; size >= 1024 && unit + 1 < std::size(units); ++unit) size /= 1024;
  char text[40];
  std::snprintf(text, sizeof text, "%.*f %s", unit == 0 ? 0 : 1, size, units[unit]);
  return text;
}

}  // namespace braid::cli
