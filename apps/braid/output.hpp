// Braid, Apache-2.0.
//
// Tables for people, made of the same answers that scripts get as JSON.
#pragma once

#include <ostream>
#include <string>
#include <vector>

#include "config/json.hpp"

namespace braid::cli {

enum class OutputForm { table, json, yaml, name };

using Row = std::vector<std::string>;

/// Columns as wide as they need to be, two spaces apart, nothing after the last. Control characters, which a broker
/// at the other end could send to the terminal, become '?'.
void print_table(std::ostream& out, const std::vector<Row>& rows);

/// Members of the items: "log_start" is shown under LOG START, "TOPIC=name" is `name` under TOPIC.
using Columns = std::vector<std::string_view>;
void print_items(std::ostream& out, std::span<const Json> items, const Columns& columns, bool with_headers = true);
/// One member in each line.
void print_members(std::ostream& out, const Json& object, const Columns& columns);
/// Behind an empty line; nothing without items.
void print_section(std::ostream& out, std::span<const Json> items, const Columns& columns);

/// Null when there is none.
const Json& member_of(const Json& object, std::string_view name);
/// For a cell: a list is "a,b", an object "a=1 b=x", and null, which stands for unknown, "-".
std::string text_of(const Json& value);
/// Empty when there is no such member.
std::string text_of(const Json& object, std::string_view name);
/// 0 when it is no whole number.
std::int64_t number_of(const Json& object, std::string_view name);

/// "1 partition", "2 partitions"
std::string counted(std::int64_t count, std::string_view thing);
/// "3.2 MiB"
std::string rounded_size(std::int64_t bytes);

}  // namespace braid::cli
