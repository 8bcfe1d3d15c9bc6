// Braid, Apache-2.0.
#include "connect/iceberg/schema.hpp"

#include <algorithm>

#include "config/units.hpp"
#include "connect/formats/record.hpp"

namespace braid::connect::iceberg {
namespace {

constexpr std::string_view kKindNames[] = {"boolean", "int",     "long",      "float",       "double",
                                           "date",    "time",    "timestamp", "timestamptz", "string",
                                           "binary",  "decimal", "struct",    "list",        "map"};
constexpr std::int64_t kMostPrecision = 38;

std::optional<Field> primitive_named(std::string_view name) {
  if (name.starts_with("decimal(") && name.ends_with(')')) {
    const auto parts = formats::parts_of(name, "(, )");
    if (parts.size() != 3) return std::nullopt;
    const std::int64_t precision = parse_integer(parts[1]).value_or(0), scale = parse_integer(parts[2]).value_or(-1);
    if (precision < 1 || precision > kMostPrecision || scale < 0 || scale > precision) return std::nullopt;
    return Field{{}, Kind::decimal, static_cast<std::int32_t>(precision), static_cast<std::int32_t>(scale)};
  }
  const auto kind = static_cast<Kind>(std::ranges::find(kKindNames, name) - std::begin(kKindNames));
  return kind < Kind::decimal ? std::optional(Field{{}, kind}) : std::nullopt;
}

Json type_json(const Field& field) {
  if (field.is_leaf()) return type_name(field);
  Json::Object type{{"type", type_name(field)}};
  if (field.kind != Kind::structure) {
    for (const Field& each : field.children) {
      type.emplace_back(each.name + "-id", each.id);
      type.emplace_back(each.name, type_json(each));
      if (each.name != "key") type.emplace_back(each.name + "-required", each.is_required);
    }
    return type;
  }
  Json::Array fields;
  for (const Field& each : field.children) {
    Json::Object it{{"id", each.id}, {"name", each.name}, {"required", each.is_required}, {"type", type_json(each)}};
    if (!each.doc.empty()) it.emplace_back("doc", each.doc);
    fields.emplace_back(std::move(it));
  }
  type.emplace_back("fields", std::move(fields));
  return type;
}

std::vector<std::string> part_names(Kind kind) {
  return kind == Kind::list ? std::vector<std::string>{"element"} : std::vector<std::string>{"key", "value"};
}

Field stored_field(const Json& owner, std::string name, const std::string& type_key, const std::string& prefix) {
  const Json *type = owner.find(type_key), *required = owner.find(prefix + "required");
  const std::int64_t id = formats::number_in(owner, prefix + "id");
  if (!type || id < 1 || id > INT32_MAX) throw Unavailable("the table's schema is malformed");
  Field field = parse_stored_type(*type);
  field.name = std::move(name);
  field.id = static_cast<std::int32_t>(id);
  field.is_required = prefix == "key-" || (required && *required == Json(true));
  field.doc = owner.text("doc");
  return field;
}

class ColumnParser {
 public:
  explicit ColumnParser(std::string_view text) : rest_(text) {}

  Field all() {
    skip_blanks();
    Field root = rest_.empty() ? Field() : fields(0);
    if (!rest_.empty()) fail("a comma");
    return root;
  }

 private:
  Field fields(int depth) {
    Field parent;
    do {
      const std::string name = word();
      if (name.empty() || name.find('.') != std::string::npos) fail("a column name without a dot");
      if (parent.find(name)) throw std::invalid_argument("'" + name + "' appears twice");
      take(':');  // Spark writes struct<name: type>.
      const bool has_type = !rest_.empty() && rest_.front() != ',' && rest_.front() != '>';
      parent.children.emplace_back(has_type ? type(depth + 1) : Field{{}, Kind::string}).name = name;
    } while (take(','));
    return parent;
  }

  Field type(int depth) {
    if (depth > kMostNesting) throw std::invalid_argument("the types are nested too deeply");
    std::string name = keyword();
    if (name == "struct" || name == "list" || name == "map") {
      if (!take('<')) fail("'<'");
      Field nested = name == "struct" ? fields(depth) : Field{{}, name == "list" ? Kind::list : Kind::map};
      if (name == "map") {
        if (keyword() != "string" || !take(',')) fail("map<string, TYPE>");
        nested.children.push_back({.name = "key", .kind = Kind::string, .is_required = true});
      }
      if (name != "struct") nested.children.emplace_back(type(depth + 1)).name = name == "list" ? "element" : "value";
      if (!take('>')) fail("'>'");
      return nested;
    }
    if (name == "decimal" && take('(')) {
      name += '(' + word();
      if (take(',')) name += ',' + word();
      if (take(')')) name += ')';
    }
    // These names mean what they mean in the `columns` of other connectors.
    const auto field = primitive_named(name == "timestamp"       ? "timestamptz"
                                       : name == "timestamp_ntz" ? "timestamp"
                                       : name == "bytes"         ? "binary"
                                                                 : name);
    if (field) return *field;
    throw std::invalid_argument("'" + name +
                                "' is not boolean, int, long, float, double, decimal(P,S), date, time, timestamp, "
                                "timestamp_ntz, string, bytes, list<T>, map<string, T> or struct<NAME T, ...>");
  }

  std::string word() {
    const std::string_view found = rest_.substr(0, rest_.find_first_of(" \n\t,:<>()"));
    rest_.remove_prefix(found.size());
    skip_blanks();
    return std::string(found);
  }
  /// SQL's types may be written in capitals.
  std::string keyword() {
    std::string found = word();
    for (char& c : found) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c;
    return found;
  }
  bool take(char sign) {
    if (!rest_.starts_with(sign)) return false;
    rest_.remove_prefix(1);
    skip_blanks();
    return true;
  }
  void skip_blanks() { rest_.remove_prefix(std::min(rest_.find_first_not_of(" \n\t"), rest_.size())); }
  [[noreturn]] void fail(const std::string& expected) const {
    throw std::invalid_argument("expected " + expected +
                                (rest_.empty() ? " at the end" : " at '" + std::string(rest_.substr(0, 20)) + "'"));
  }

  std::string_view rest_;
};

}  // namespace

bool is_same_name(std::string_view left, std::string_view right) {
  const auto folded = [](char c) { return c == '.' ? '_' : c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; };
  return left.size() == right.size() && (left == right || std::ranges::equal(left, right, {}, folded, folded));
}

const Field* Field::find(std::string_view wanted) const {
  for (const Field& each : children)
    if (is_same_name(each.name, wanted)) return &each;
  return nullptr;
}

Field* Field::find(std::string_view wanted) {
  return const_cast<Field*>(std::as_const(*this).find(wanted));
}

Schema::Schema(Field root, std::int32_t last_id) : root_(std::move(root)), last_id_(last_id) {
  index(root_);
  // A table that was full before it had an overflow column gains that too.
  if (leaves_.size() > kMostColumns + 1)
    throw Refused("the table would have over " + std::to_string(kMostColumns) +
                  " columns; declare an object with varying names as a map");
}

void Schema::index(Field& field) {
  field.first_leaf = leaves_.size();
  if (field.is_leaf()) leaves_.push_back(&field);
  const int repeats = field.kind == Kind::structure ? 0 : 1;
  for (Field& each : field.children) {
    if (each.id == 0 && last_id_ == INT32_MAX) throw Unavailable("the table has no field IDs left");
    if (each.id == 0) each.id = ++last_id_;
    each.path = field.path.empty() ? each.name : field.path + '.' + each.name;
    each.definition = static_cast<std::uint8_t>(field.definition + repeats + (each.is_required ? 0 : 1));
    each.repetition = static_cast<std::uint8_t>(field.repetition + repeats);
    index(each);
  }
  field.end_leaf = leaves_.size();
}

const Field* Schema::find_leaf(std::int32_t id) const {
  const auto found = std::ranges::find(leaves_, id, &Field::id);
  return found == leaves_.end() ? nullptr : *found;
}

Json Schema::json(std::int64_t schema_id) const {
  Json::Object schema = *type_json(root_).get<Json::Object>();
  schema.emplace_back("schema-id", schema_id);
  return schema;
}

Field parse_stored_type(const Json& type) {
  const std::string name = type.get<std::string>() ? *type.get<std::string>() : type.text("type");
  if (const auto primitive = primitive_named(name)) return *primitive;
  Field field{{}, name == "list" ? Kind::list : name == "map" ? Kind::map : Kind::structure};
  if (field.kind != Kind::structure) {
    for (const std::string& part : part_names(field.kind))
      field.children.push_back(stored_field(type, part, part, part + '-'));
    return field;
  }
  for (const Json& each : type.items("fields"))
    field.children.push_back(stored_field(each, each.text("name"), "type", ""));
  if (name != "struct" || field.children.empty())
    throw Unavailable("the table has a column of the type '" + name + "', which this connector cannot write");
  return field;
}

std::optional<Field> parse_row_type(const Json& type) {
  if (const auto* name = type.get<std::string>()) return primitive_named(*name);
  const std::string name = type.text("type");
  Field field{{}, name == "list" ? Kind::list : name == "map" ? Kind::map : Kind::structure};
  const auto add = [&field](std::string child_name, const Json* child_type) {
    auto child = child_type ? parse_row_type(*child_type) : std::nullopt;
    if (child) field.children.emplace_back(std::move(*child)).name = std::move(child_name);
    return child.has_value();
  };
  if (field.kind == Kind::structure) {
    for (const Json& each : type.items("fields")) add(each.text("name"), each.find("type"));
    if (field.children.empty()) return std::nullopt;
    return field;
  }
  for (const std::string& part : part_names(field.kind))
    if (!add(part, type.find(part))) return std::nullopt;
  field.children.front().is_required = field.kind == Kind::map;
  return field;
}

Field parse_declared_columns(std::string_view text) {
  return ColumnParser(text).all();
}

std::string type_name(const Field& field) {
  if (field.kind != Kind::decimal) return std::string(kKindNames[static_cast<std::size_t>(field.kind)]);
  return "decimal(" + std::to_string(field.precision) + ", " + std::to_string(field.scale) + ')';
}

}  // namespace braid::connect::iceberg
