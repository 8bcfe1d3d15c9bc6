// Braid, Apache-2.0.
#include "connect/formats/layout.hpp"

#include <algorithm>

#include "config/units.hpp"
#include "connect/driver/refusal_run.hpp"
#include "connect/formats/parquet.hpp"
#include "connect/http/client.hpp"
#include "model/utf8.hpp"
#include "objects/http.hpp"
#include "objects/names.hpp"

namespace braid::connect::formats {
namespace {

/// File systems have the first limit; S3 has 1024 bytes for a whole key.
constexpr std::size_t kLongestFolderName = 255, kLongestPath = 600;
constexpr std::int64_t kEndOfYear9999Ms = 253'402'300'799'999;

Compression codec_named(std::string_view name) {
  for (const Compression each : {Compression::gzip, Compression::snappy, Compression::zstd})
    if (to_string(each) == name) return each;
  return Compression::none;
}

void append_dated(std::string& path, std::string_view literal, std::int64_t time_ms) {
  if (literal.find('%') == literal.npos) return void(path += literal);
  constexpr std::string_view kPlaces = "Y----m--d--H--M";  // as in 2031-05-01T12:00
  const std::string moment = format_moment(std::clamp<std::int64_t>(time_ms, 0, kEndOfYear9999Ms));
  for (std::size_t i = 0; i < literal.size(); ++i) {
    const bool is_marked = literal[i] == '%' && i + 1 < literal.size() && literal[i + 1] != '-';
    const std::size_t place = is_marked ? kPlaces.find(literal[i + 1]) : kPlaces.npos;
    if (place == kPlaces.npos)
      path += literal[i];
    else
      path.append(moment, place, literal[++i] == 'Y' ? 4 : 2);
  }
}

/// RFC 4180. An empty text has quotes, and null has nothing.
void append_csv_cell(std::string& line, const std::string& text, bool is_string) {
  const bool is_quoted = is_string && (text.empty() || text.find_first_of(",\"\r\n") != text.npos);
  if (is_quoted) line += '"';
  for (const char c : text) line.append(c == '"' ? 2 : 1, c);
  if (is_quoted) line += '"';
}

/// Whether a spreadsheet would run the text. It reads "-5" as a number.
bool is_formula(std::string_view text) {
  const std::size_t first = text.find_first_not_of(' ');
  return first != text.npos && std::string_view("=+-@\t\r\n").find(text[first]) != text.npos && !Decimal::parse(text);
}

}  // namespace

Layout::Layout(const Task& task)
    : task_(task),
      format_(task.options.text("format")),
      codec_(codec_named(task.options.text("compression"))),
      path_(task.options.text("path")),
      record_(task.options),
      rows_(parse_columns(task.options.text("columns")), values::Conversion(task.options), task.report_ignored_field),
      escapes_formulas_(task.options.flag("escape_formulas")),
      escapes_path_(task.options.flag("escape_path")) {}

std::string Layout::csv_line_of(const std::vector<Json>& cells) const {
  std::string line;
  for (std::size_t i = 0; i < cells.size(); ++i) {
    const Column& column = rows_.columns()[i];
    std::string text = text_of_cell(cells[i], column);
    const bool is_string = cells[i].get<std::string>() != nullptr;
    if (escapes_formulas_ && is_string && is_formula(text)) text.insert(0, 1, '\'');
    append_csv_cell(line.append(i == 0 ? "" : ","), text, is_string);
  }
  return line;
}

std::vector<Option> Layout::options_with(std::vector<Option> own) {
  using enum Option::Kind;
  static constexpr Option kOptions[] = {
      {"path", pattern, "${topic}", "The folder for a message. %Y, %m, %d, %H and %M come from its timestamp, in UTC."},
      {"escape_path", flag, "true",
       "Percent-encodes what a message contributes to `path`. If false, a `/` in that makes folders."},
      {"format", choice, "jsonl", "The file format. With `text`, each message is one unchanged line.",
       "jsonl csv text parquet"},
      {"compression", choice, "none", "The compression codec. Snappy is for Parquet only.", "none gzip zstd snappy"},
      {"columns", text, "",
       "The columns for CSV and Parquet, such as `id, n long, t double, ok boolean, at timestamp, more json`. Parquet "
       "can infer them."},
      {"escape_formulas", flag, "true",
       "In CSV, puts an apostrophe before text that a spreadsheet would run as a formula."},
      kValueOption,
      kFieldsOption,
      values::kTimeUnitOption,
      values::kTimeZoneOption,
      values::kRoundOption};
  own.insert(own.end(), std::begin(kOptions), std::end(kOptions));
  return own;
}

Complaint Layout::check(const Options& options) try {
  const std::string& format = options.text("format");
  const bool has_columns = !parse_columns(options.text("columns")).empty();
  if (format == "csv" && !has_columns) return {{"columns", "required for CSV"}};
  if (has_columns && format != "csv" && format != "parquet") return {{"columns", "applies only to CSV and Parquet"}};
  if (options.text("compression") == "snappy" && format != "parquet")
    return {{"compression", "snappy is for Parquet only"}};
  const std::string& path = options.text("path");
  if (path.starts_with('.') || path.find("/.") != path.npos) return {{"path", "no folder may begin with a dot"}};
  return {};
} catch (const std::invalid_argument& wrong) {
  return {{"columns", wrong.what()}};
}

std::string Layout::extension() const {
  if (format_ == "parquet") return ".parquet";
  return (format_ == "text" ? ".txt" : "." + format_) + (codec_ == Compression::gzip   ? ".gz"
                                                         : codec_ == Compression::zstd ? ".zst"
                                                                                       : "");
}

/// It is named by the first item that is in it: a shorter batch may have only rejected ones, and write nothing there.
Layout::Whole Layout::whole_of(const Part& part, std::span<const Item> items, std::vector<Rejection>& rejected) const {
  const std::size_t before = rejected.size();
  Bytes content = content_of(part, items, true, rejected);
  if (content.empty()) return {};
  std::size_t skipped = 0;
  while (before + skipped < rejected.size() && rejected[before + skipped].index == part.indexes[skipped]) ++skipped;
  const Item& first = items[part.indexes[skipped]];
  return {part.folder, stem_of(first) + padded(first.offset, 19) + extension(), std::move(content)};
}

std::string Layout::Whole::second_name() const {
  const std::size_t extension = name.find('.', name.rfind('+'));
  return std::string(name).insert(extension, '+' + objects::hex_of(http::sha256_of(content.view()).substr(0, 8)));
}

std::vector<Layout::Whole> Layout::files_of(std::span<const Item> items, std::vector<Rejection>& rejected) const {
  std::vector<Whole> files;
  for (const Part& part : parts_of(items, rejected))
    if (Whole whole = whole_of(part, items, rejected); !whole.content.empty()) files.push_back(std::move(whole));
  stop_at_long_run(task_, items, rejected, Tombstones::skipped);
  return files;
}

/// What a message says cannot lead out of the folder that the path begins with.
std::string Layout::folder_of(const Item& item) const {
  const std::vector<Json> values = path_.placeholders(ItemView(item));
  std::string path, folder;
  for (std::size_t i = 0; i <= values.size(); ++i) {
    append_dated(path, path_.literals()[i], item.time_ms);
    if (i == values.size()) break;
    const std::string text = plain_text_of(values[i]);
    if (!escapes_path_ && (!is_utf8(text) || std::ranges::any_of(text, [](unsigned char c) { return c < ' '; })))
      throw Refused("its path is not text");
    path += values[i].get<std::nullptr_t>() || (escapes_path_ && text.empty()) ? "null"
            : escapes_path_                                                    ? objects::percent_encoded(text)
                                                                               : text;
  }
  if (path.size() > kLongestPath) throw Refused("its path is too long");
  for (const std::string_view name : formats::parts_of(path, "/")) {
    if (name.starts_with('.') || name.size() > kLongestFolderName)
      throw Refused("no folder may be named '" + std::string(name) + "'");
    folder.append(name) += '/';
  }
  return folder;
}

std::vector<Layout::Part> Layout::parts_of(std::span<const Item> items, std::vector<Rejection>& rejected) const {
  std::vector<Part> parts;
  std::map<std::string, std::size_t> places;
  for (std::size_t i = 0; i < items.size(); ++i) try {
      const auto place = places.try_emplace(folder_of(items[i]), parts.size()).first;
      if (place->second == parts.size()) parts.push_back({place->first, {}});
      parts[place->second].indexes.push_back(i);
    } catch (const Refused& why) {
      rejected.push_back({i, why.what()});
    }
  return parts;
}

std::string Layout::line_of(const Item& item) const {
  const ItemView view(item);
  if (format_ == "csv") return csv_line_of(rows_.cells_of(record_.object(view)));
  return format_ == "text" ? record_.text(view) : record_.json_line(view);
}

Bytes Layout::content_of(const Part& part, std::span<const Item> items, bool is_first,
                         std::vector<Rejection>& rejected) const {
  if (format_ == "parquet") return parquet_of(part, items, rejected);
  std::string lines;
  if (is_first && format_ == "csv") {
    for (const Column& column : rows_.columns())
      append_csv_cell(lines.append(lines.empty() ? "" : ","), column.name, true);
    lines += '\n';
  }
  const std::size_t header = lines.size();
  for (const std::size_t index : part.indexes) try {
      lines.append(line_of(items[index])) += '\n';
    } catch (const Refused& why) {
      rejected.push_back({index, why.what()});
    }
  if (lines.size() == header) return {};
  ByteWriter out;
  if (!compress(codec_, lines, out)) throw std::bad_alloc();
  return out.finish();
}

Bytes Layout::parquet_of(const Part& part, std::span<const Item> items, std::vector<Rejection>& rejected) const {
  ParquetRows given(rows_);
  InferredColumns inferred(rows_.conversion());
  std::vector<Json::Object> waiting;  // for their columns to be known
  for (const std::size_t index : part.indexes) try {
      Json::Object row = record_.object(ItemView(items[index]));
      if (!rows_.columns().empty()) {
        given.add(row);
        continue;
      }
      inferred.add(row);
      waiting.push_back(std::move(row));
    } catch (const Refused& why) {
      rejected.push_back({index, why.what()});
    }
  if (waiting.empty()) return given.rows() ? given.finish(codec_) : Bytes();
  ParquetRows writer(RowConverter(inferred.columns(), rows_.conversion()));
  for (const Json::Object& row : waiting) writer.add(row);
  return writer.finish(codec_);
}

std::string stem_of(const Item& item) {
  return objects::percent_encoded(item.topic) + '+' + std::to_string(item.partition) + '+';
}

std::string padded(std::int64_t number, std::size_t digits) {
  const std::string text = std::to_string(number);
  return std::string(digits - std::min(digits, text.size()), '0') + text;
}

}  // namespace braid::connect::formats
