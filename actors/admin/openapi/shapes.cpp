// Braid, Apache-2.0.
#include "actors/admin/openapi/shapes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cassert>

#include "config/suggest.hpp"
#include "config/units.hpp"

namespace braid {
namespace {

constexpr std::string_view kSchemaPlace = "#/components/schemas/";
/// Of a list or a map in a request, which is looked through on a loop.
constexpr std::size_t kMostItems = 2000;

Json named_schema(std::string_view name) {
  const auto found = std::ranges::find(named_shapes(), name, &NamedShape::name);
  assert(found != named_shapes().end());
  return schema_of(found->shape);
}

class ShapeReader {
 public:
  explicit ShapeReader(std::string_view text) : rest_(text) {}

  Json whole() {
    Json schema = alternatives();
    assert(rest_.empty());
    return schema;
  }

 private:
  bool take(std::string_view sign) {
    while (rest_.starts_with(' ')) rest_.remove_prefix(1);
    if (!rest_.starts_with(sign)) return false;
    rest_.remove_prefix(sign.size());
    return true;
  }
  Json::Object closed_by(std::string_view sign, Json::Object schema) {
    [[maybe_unused]] const bool is_there = take(sign);
    assert(is_there);
    return schema;
  }
  std::string_view word() {
    take("");
    const std::string_view found = rest_.substr(0, rest_.find_first_of(" .?:|'()[]{}"));
    assert(!found.empty());
    rest_.remove_prefix(found.size());
    return found;
  }

  Json alternatives() {
    Json::Array all, words;
    do {
      if (!take("'")) {
        all.push_back(one());
        continue;
      }
      words.push_back(word());
      take("'");
    } while (take("|"));
    if (!words.empty()) all.insert(all.begin(), Json::Object{{"type", "string"}, {"enum", words}});
    return all.size() == 1 ? all.front() : Json(Json::Object{{"anyOf", all}});
  }

  Json one() {
    if (take("[")) return closed_by("]", {{"type", "array"}, {"items", alternatives()}});
    if (take("map(")) return closed_by(")", {{"type", "object"}, {"additionalProperties", alternatives()}});
    if (take("{")) return fields();
    if (take("int(")) {
      Json::Object schema{{"type", "integer"}, {"minimum", parse_integer(word()).value()}};
      take("..");
      if (take(")")) return schema;
      schema.emplace_back("maximum", parse_integer(word()).value());
      return closed_by(")", schema);
    }
    const std::string_view name = word();
    if (name == "any") return Json::Object{};
    if (name.front() <= 'Z') return Json::Object{{"$ref", fmt::format("{}{}", kSchemaPlace, name)}};
    return Json::Object{{"type", name == "text"   ? "string"
                                 : name == "int"  ? "integer"
                                 : name == "bool" ? "boolean"
                                                  : name}};
  }

  Json fields() {
    Json::Object properties;
    Json::Array required;
    while (!take("}")) {
      if (take("..")) {
        const Json other = named_schema(word());
        std::ranges::copy(*other.find("properties")->get<Json::Object>(), std::back_inserter(properties));
        std::ranges::copy(other.items("required"), std::back_inserter(required));
        continue;
      }
      const std::string_view name = word();
      if (!take("?")) required.push_back(name);
      take(":");
      properties.emplace_back(name, alternatives());
    }
    Json::Object schema{{"type", "object"}, {"properties", properties}};
    if (!required.empty()) schema.emplace_back("required", required);
    return schema;
  }

  std::string_view rest_;
};

/// "a number from 1 to 1000"
std::string expectation(const Json& schema) {
  std::string said;
  for (const Json& each : schema.items("anyOf")) said += (said.empty() ? "" : " or ") + expectation(each);
  for (const Json& each : schema.items("enum")) said += (said.empty() ? "" : " or ") + *each.get<std::string>();
  if (!said.empty()) return said;
  if (const Json* least = schema.find("minimum"), *most = schema.find("maximum"); least)
    return "a number from " + to_json(*least) + (most ? " to " + to_json(*most) : " on");
  const std::string type = schema.text("type");
  return type == "string"    ? "a text"
         : type == "integer" ? "a whole number"
         : type == "boolean" ? "true or false"
         : type == "array"   ? "a list"
         : type == "null"    ? "null"
                             : "an object";
}

bool is_of_type(const Json& schema, const Json& value, bool lenient) {
  const std::string type = schema.text("type");
  const std::string* text = value.get<std::string>();
  if (type == "string") return text && (!schema.find("enum") || std::ranges::count(schema.items("enum"), value) != 0);
  if (type == "boolean") return value.get<bool>() || (lenient && text && (*text == "true" || *text == "false"));
  if (type == "array") return value.get<Json::Array>();
  if (type == "object") return value.get<Json::Object>();
  if (type == "null") return value.get<std::nullptr_t>();
  if (type != "integer") return true;
  const auto number = value.get<std::int64_t>() ? *value.get<std::int64_t>()
                      : lenient && text         ? parse_integer(*text)
                                                : std::nullopt;
  const Json *least = schema.find("minimum"), *most = schema.find("maximum");
  return number && (!least || *number >= *least->get<std::int64_t>()) &&
         (!most || *number <= *most->get<std::int64_t>());
}

std::string fields_problem(const Json& schema, const Json& value, const std::string& where, bool lenient, bool open) {
  const Json *known = schema.find("properties"), *others = schema.find("additionalProperties");
  const std::string front = where.empty() ? "" : where + '.';
  for (const auto& [name, field] : *value.get<Json::Object>()) {
    if (const Json* its = known ? known->find(name) : others) {
      if (std::string problem = shape_problem(*its, field, front + name, lenient, open); !problem.empty())
        return problem;
    } else if (known && !open) {
      std::vector<std::string_view> names;
      for (const auto& each : *known->get<Json::Object>()) names.push_back(each.first);
      const std::string_view near = nearest_name(name.substr(0, 64), names);
      return fmt::format("unknown {} '{}{}'{}", lenient ? "parameter" : "field", front, name.substr(0, 64),
                         near.empty() ? "" : fmt::format(", did you mean '{}'?", near));
    }
  }
  for (const Json& name : schema.items("required"))
    if (!value.find(*name.get<std::string>())) return fmt::format("'{}{}' is missing", front, *name.get<std::string>());
  return {};
}

}  // namespace

Json schema_of(std::string_view shape) {
  return ShapeReader(shape).whole();
}

std::string shape_problem(const Json& schema, const Json& value, const std::string& where, bool lenient, bool open) {
  if (const std::string name = schema.text("$ref"); !name.empty())
    return shape_problem(named_schema(std::string_view(name).substr(kSchemaPlace.size())), value, where, lenient, open);
  const std::string subject = where.empty() ? "the body" : "'" + where + "'";
  const auto fits = [&](const Json& each) { return shape_problem(each, value, where, lenient, open).empty(); };
  if (schema.find("anyOf") ? std::ranges::none_of(schema.items("anyOf"), fits) : !is_of_type(schema, value, lenient))
    return subject + ": expected " + expectation(schema);
  const auto* items = value.get<Json::Array>();
  const auto* fields = value.get<Json::Object>();
  if ((items ? items->size() : fields ? fields->size() : 0) > kMostItems)
    return fmt::format("{}: expected at most {} items", subject, kMostItems);
  if (fields) return fields_problem(schema, value, where, lenient, open);
  for (std::size_t i = 0; items && schema.find("items") && i < items->size(); ++i)
    if (std::string problem =
            shape_problem(*schema.find("items"), (*items)[i], fmt::format("{}[{}]", where, i), lenient, open);
        !problem.empty())
      return problem;
  return {};
}

}  // namespace braid
