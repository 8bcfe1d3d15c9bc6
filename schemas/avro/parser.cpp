// Braid, Apache-2.0.
//
// Reads a schema and spells it anew on the way, as Avro's own library for Java does: the attributes in one order, a
// namespace only where it changes, a primitive without attributes as its bare name.
#include <algorithm>
#include <deque>

#include "schemas/avro/avro.hpp"

namespace braid::schemas::avro {
namespace {

std::optional<Sort> primitive_named(std::string_view name) {
  const auto end = kSortNames.begin() + static_cast<std::ptrdiff_t>(Sort::record);
  const auto at = std::find(kSortNames.begin(), end, name);
  return at == end ? std::nullopt : std::optional(static_cast<Sort>(at - kSortNames.begin()));
}

/// Letters beyond ASCII pass, as they do in Java.
void check_name(std::string_view name) {
  const auto is_letter = [](char c) { return ((c | 32) >= 'a' && (c | 32) <= 'z') || c == '_' || (c & 0x80) != 0; };
  if (name.empty() || name.size() > kMaxNameBytes || !is_letter(name.front()) ||
      !std::all_of(name.begin(), name.end(), [&](char c) { return is_letter(c) || (c >= '0' && c <= '9'); }))
    invalid(in_quotes(name) + " is not a valid name");
}

std::string full_name(const std::string& name, const std::string& space) {
  if (name.size() + space.size() > kMaxNameBytes) invalid("the name " + in_quotes(name) + " is too long");
  if (name.starts_with('.')) return name.substr(1);
  return space.empty() || name.find('.') != std::string::npos ? name : space + '.' + name;
}

std::string space_of(const Type& type) {
  const auto dot = type.name.rfind('.');
  return dot == std::string::npos ? "" : type.name.substr(0, dot);
}

template <class T>
const T& needed(const Json& object, std::string_view name, std::string_view of) {
  const Json* member = object.find(name);
  if (!member) invalid(in_quotes(of) + " has no " + in_quotes(name));
  if constexpr (std::is_same_v<T, Json>) {
    return *member;
  } else {
    if (!member->get<T>())
      invalid(in_quotes(name) + " of " + in_quotes(of) + " cannot be " + std::string(member->type_name()));
    return *member->get<T>();
  }
}

const std::string& text_of(const Json& item, std::string_view of) {
  if (!item.get<std::string>())
    invalid(in_quotes(of) + " has " + std::string(item.type_name()) + " where a name belongs");
  return *item.get<std::string>();
}

/// Appends the members of `given` that `spelled` has not and that are not `left_out`.
void add_the_rest(Json::Object& spelled, const Json& given, std::string_view left_out = "type") {
  const auto known = static_cast<std::ptrdiff_t>(spelled.size());
  for (const auto& member : *given.get<Json::Object>())
    if (member.first != left_out && std::none_of(spelled.begin(), spelled.begin() + known,
                                                 [&](const auto& there) { return there.first == member.first; }))
      spelled.push_back(member);
}

void add_if_given(Json::Object& spelled, const Json& given, const char* name) {
  if (const Json* member = given.find(name)) spelled.emplace_back(name, *member);
}

std::optional<std::int64_t> scale_of(const Json& given) {
  if (given.text("logicalType") != "decimal") return std::nullopt;
  const Json* scale = given.find("scale");
  return scale && scale->get<std::int64_t>() ? std::clamp<std::int64_t>(*scale->get<std::int64_t>(), 0, 10'000) : 0;
}

/// By `logicalType`, or by the `connect.name` that Debezium writes instead. Avro ignores one on the wrong base type.
LogicalType time_type_of(const Json& given, std::string_view base) {
  struct Known {
    std::string_view base, name, connect_name;
    LogicalType type;
  };
  constexpr Known kKnown[] = {
      {"int", "date", "io.debezium.time.Date", LogicalType::date},
      {"int", "time-millis", "io.debezium.time.Time", LogicalType::time_ms},
      {"long", "time-micros", "io.debezium.time.MicroTime", LogicalType::time_us},
      {"long", "timestamp-millis", "org.apache.kafka.connect.data.Timestamp", LogicalType::timestamp_ms},
      {"long", "timestamp-micros", "", LogicalType::timestamp_us},
      {"long", "timestamp-nanos", "", LogicalType::timestamp_ns},
      {"long", "local-timestamp-millis", "io.debezium.time.Timestamp", LogicalType::local_timestamp_ms},
      {"long", "local-timestamp-micros", "io.debezium.time.MicroTimestamp", LogicalType::local_timestamp_us},
      {"long", "local-timestamp-nanos", "io.debezium.time.NanoTimestamp", LogicalType::local_timestamp_ns}};
  const std::string name = given.text("logicalType"), connect_name = given.text("connect.name");
  for (const Known& each : kKnown)
    if (each.base == base &&
        (each.name == name || (name.empty() && !connect_name.empty() && each.connect_name == connect_name)))
      return each.type;
  return LogicalType::none;
}

/// Avro's library for Java accepts comments of both C++ kinds. They become blanks, so that an error keeps its position.
Json parse_with_comments(std::string_view given) {
  std::string text(given);
  bool is_in_string = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (is_in_string && text[i] == '\\')
      ++i;
    else if (text[i] == '"')
      is_in_string = !is_in_string;
    if (is_in_string || (text.compare(i, 2, "//") != 0 && text.compare(i, 2, "/*") != 0)) continue;
    const bool is_block = text[i + 1] == '*';
    const std::size_t close = is_block ? text.find("*/", i + 2) : text.find_first_of("\r\n", i);
    if (is_block && close == std::string::npos) invalid("a comment is not closed");
    for (const std::size_t end = is_block ? close + 2 : std::min(close, text.size()); i < end; ++i)
      if (text[i] != '\n') text[i] = ' ';
    --i;
  }
  return parse_schema_json(text);
}

class AvroSchema final : public Schema {
  /// A named type as an import defines it, and the namespace around it there.
  struct Definition {
    const Json* given;
    std::string around;
  };
  using Definitions = std::map<std::string, Definition>;

 public:
  AvroSchema(std::string_view text, std::span<const Import> imports, Work& work) {
    for (const Import& import : imports) {
      read(imports_.emplace_back(parse_with_comments(import.text)), "", spelled_, work);
      defined_.clear();
    }
    is_reading_imports_ = false;
    root_ = read(parse_with_comments(text), "", spelled_, work);
  }
  /// Reads `spelled` anew, and defines each type of `imported` where it is first named.
  AvroSchema(const Json& spelled, const Definitions& imported, Work& work)
      : to_inline_(&imported), is_reading_imports_(false) {
    root_ = read(spelled, "", spelled_, work);
  }

  const Type& root() const { return *root_; }
  std::string text() const override { return to_json(spelled_); }
  std::string normalized(Work&) const override { return to_json(sorted(spelled_)); }
  std::string resolved(Work& work) const override { return AvroSchema(spelled_, imported_, work).text(); }
  Breaks breaks_reading(const Schema& writer, Work& work) const override {
    return compare(*static_cast<const AvroSchema&>(writer).root_, *root_, work);
  }

 private:
  Type& make(Sort sort) {
    Type& type = types_.emplace_back();
    type.sort = sort;
    type.name = kSortNames[static_cast<std::size_t>(sort)];
    return type;
  }

  /// `space`: the namespace around it.
  const Type* read(const Json& given, const std::string& space, Json& spelled, Work& work) {
    // The nesting of one text is bounded, but that of imports within imports is not.
    constexpr int most_levels = 256;
    if (++depth_ > most_levels) invalid("its references are nested too deeply to be written out");
    const Type* type = read_type(given, space, spelled, work);
    --depth_;
    return type;
  }

  const Type* read_type(const Json& given, const std::string& space, Json& spelled, Work& work) {
    work.spend((given.get<std::string>() ? 10 : 50) + space.size() / 8);
    if (const auto* name = given.get<std::string>()) {
      const Definition* imported = find_to_inline(*name, space);
      return imported ? read_imported(*imported, space, spelled, work) : read_name(*name, space, spelled);
    }
    if (const auto* branches = given.get<Json::Array>()) return read_union(*branches, space, spelled, work);
    if (!given.get<Json::Object>()) invalid(std::string(given.type_name()) + " is not a type");
    const auto& sort = needed<std::string>(given, "type", given.find("name") ? given.text("name") : "an object");
    if (const Definition* imported = find_to_inline(sort, space)) return read_imported(*imported, space, spelled, work);
    // An imported type may contain the definition of one that has been written out already.
    if (to_inline_ && given.find("name") && (sort == "record" || sort == "error" || sort == "enum" || sort == "fixed"))
      if (const std::string name = name_of(given, sort, space); named_.contains(name))
        return read_name(name, space, spelled);
    Json::Object members{{"type", sort}};
    const Type* type = nullptr;
    if (sort == "record" || sort == "error" || sort == "enum" || sort == "fixed") {
      type = read_named(given, sort, space, members, work);
    } else if (sort == "array" || sort == "map") {
      const char* part = sort == "array" ? "items" : "values";
      Type& made = make(sort == "array" ? Sort::array : Sort::map);
      made.parts = {read(needed<Json>(given, part, sort), space, members.emplace_back(part, Json()).second, work)};
      type = &made;
    } else if (sort == "bytes" && scale_of(given)) {
      Type& made = make(Sort::bytes);
      made.scale = scale_of(given);
      type = &made;
    } else if (const LogicalType logical_type = time_type_of(given, sort); logical_type != LogicalType::none) {
      Type& made = make(*primitive_named(sort));
      made.logical_type = logical_type;
      type = &made;
    } else {
      type = read_name(sort, space, members.front().second);
    }
    add_the_rest(members, given, type->is_named() ? "namespace" : "type");
    spelled = members.size() == 1 ? std::move(members.front().second) : Json(std::move(members));
    return type;
  }

  const Definition* find_to_inline(const std::string& name, const std::string& space) const {
    if (!to_inline_ || primitive_named(name)) return nullptr;
    for (const std::string& each : {full_name(name, space), name}) {
      if (named_.contains(each)) return nullptr;
      if (const auto found = to_inline_->find(each); found != to_inline_->end()) return &found->second;
    }
    return nullptr;
  }

  const Type* read_imported(const Definition& imported, const std::string& space, Json& spelled, Work& work) {
    work.spend(to_json(*imported.given).size());
    Json::Object members = *imported.given->get<Json::Object>();
    if (const Json* own = imported.given->find("namespace"); !own || !own->get<std::string>()) {
      std::erase_if(members, [](const auto& member) { return member.first == "namespace"; });
      members.emplace_back("namespace", imported.around);
    }
    return read(Json(std::move(members)), space, spelled, work);
  }

  static std::string name_of(const Json& given, const std::string& sort, const std::string& around) {
    const Json* own_space = given.find("namespace");
    return full_name(needed<std::string>(given, "name", sort),
                     own_space && own_space->get<std::string>() ? *own_space->get<std::string>() : around);
  }

  const Type* read_name(const std::string& name, const std::string& space, Json& spelled) {
    spelled = name;
    if (const auto sort = primitive_named(name)) {
      const Type*& type = primitives_[static_cast<std::size_t>(*sort)];
      return type ? type : type = &make(*sort);
    }
    auto at = named_.find(full_name(name, space));
    if (at == named_.end()) at = named_.find(name);
    if (at == named_.end()) invalid("the type " + in_quotes(name) + " is not defined");
    const Type& type = *at->second;
    if (!space.empty() && space_of(type) == space && !primitive_named(type.short_name())) spelled = type.short_name();
    return &type;
  }

  const Type* read_union(const Json::Array& branches, const std::string& space, Json& spelled, Work& work) {
    Type& type = make(Sort::choice);
    Json::Array items;
    std::set<std::pair<bool, std::string_view>> names;
    for (const Json& given : branches) {
      const Type* branch = type.parts.emplace_back(read(given, space, items.emplace_back(), work));
      if (branch->sort == Sort::choice) invalid("a union is a branch of a union");
      if (!names.emplace(branch->is_named(), branch->name).second)
        invalid("a union has " + in_quotes(branch->name) + " twice");
    }
    spelled = std::move(items);
    return &type;
  }

  const Type* read_named(const Json& given, const std::string& sort, const std::string& around, Json::Object& spelled,
                         Work& work) {
    Type& type = make(sort == "enum" ? Sort::enumeration : sort == "fixed" ? Sort::fixed : Sort::record);
    type.name = name_of(given, sort, around);
    check_name(type.short_name());
    if (primitive_named(type.name) || type.name.starts_with('.')) invalid(in_quotes(type.name) + " cannot be defined");
    // Two imports may well bring the same type.
    if (!defined_.insert(type.name).second) invalid(in_quotes(type.name) + " is defined twice");
    named_[type.name] = &type;
    if (is_reading_imports_) imported_[type.name] = {&given, around};
    const std::string space = space_of(type);
    spelled.emplace_back("name", type.short_name());
    if (space != around) spelled.emplace_back("namespace", space);
    add_if_given(spelled, given, "doc");
    for (const Json& alias : given.items("aliases")) {
      work.spend(space.size());
      type.aliases.insert(full_name(text_of(alias, type.name), space));
    }
    if (type.sort == Sort::record) {
      Json::Array fields;
      for (const Json& field : needed<Json::Array>(given, "fields", type.name))
        fields.push_back(read_field(field, type, space, work));
      spelled.emplace_back("fields", std::move(fields));
    } else if (type.sort == Sort::enumeration) {
      read_symbols(given, type);
      add_if_given(spelled, given, "symbols");
      add_if_given(spelled, given, "default");
    } else {
      type.size = needed<std::int64_t>(given, "size", type.name);
      if (type.size < 0) invalid("the size of " + in_quotes(type.name) + " is negative");
      spelled.emplace_back("size", type.size);
      type.scale = scale_of(given);
    }
    return &type;
  }

  static void read_symbols(const Json& given, Type& type) {
    for (const Json& item : needed<Json::Array>(given, "symbols", type.name)) {
      const std::string& symbol = text_of(item, type.name);
      check_name(symbol);
      const auto [kept, is_new] = type.symbols.insert(symbol);
      if (!is_new) invalid(in_quotes(type.name) + " has " + in_quotes(symbol) + " twice");
      type.symbols_in_order.push_back(*kept);
    }
    const Json* fallback = given.find("default");
    type.has_default = fallback && fallback->get<std::string>();
    if (type.has_default && !type.symbols.contains(*fallback->get<std::string>()))
      invalid("the default of " + in_quotes(type.name) + " is none of its symbols");
  }

  Json read_field(const Json& given, Type& record, const std::string& space, Work& work) {
    Field field;
    field.name = needed<std::string>(given, "name", "a field");
    check_name(field.name);
    if (!record.field_numbers.emplace(field.name, record.fields.size()).second)
      invalid(in_quotes(record.name) + " has the field " + in_quotes(field.name) + " twice");
    Json::Object spelled{{"name", field.name}, {"type", Json()}};
    field.type = read(needed<Json>(given, "type", field.name), space, spelled.back().second, work);
    field.has_default = given.find("default") != nullptr;
    for (const Json& alias : given.items("aliases")) field.aliases.insert(text_of(alias, field.name));
    for (const char* name : {"doc", "default", "order", "aliases"}) add_if_given(spelled, given, name);
    add_the_rest(spelled, given);
    record.fields.push_back(std::move(field));
    return spelled;
  }

  std::deque<Json> imports_;
  Definitions imported_;
  const Definitions* to_inline_ = nullptr;
  bool is_reading_imports_ = true;
  int depth_ = 0;
  std::deque<Type> types_;
  std::array<const Type*, static_cast<std::size_t>(Sort::record)> primitives_{};
  std::map<std::string, const Type*> named_;
  std::set<std::string> defined_;  ///< by the text that is being read
  const Type* root_ = nullptr;
  Json spelled_;
};

}  // namespace

std::unique_ptr<Schema> parse(std::string_view text, std::span<const Import> imports, Work& work) {
  return std::make_unique<AvroSchema>(text, imports, work);
}

const Type& root_of(const Schema& schema) {
  return static_cast<const AvroSchema&>(schema).root();
}

}  // namespace braid::schemas::avro
