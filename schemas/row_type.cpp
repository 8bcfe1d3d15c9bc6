// Braid, Apache-2.0.
#include "schemas/row_type.hpp"

#include <google/protobuf/descriptor.h>

#include <algorithm>

#include "schemas/avro/avro.hpp"

namespace braid::schemas {
namespace {

namespace pb = google::protobuf;

Json struct_type(Json::Array fields) {
  return Json::Object{{"type", "struct"}, {"fields", std::move(fields)}};
}
Json field_type(std::string_view name, Json type) {
  return Json::Object{{"name", name}, {"type", std::move(type)}};
}
Json list_type(Json element) {
  return Json::Object{{"type", "list"}, {"element", std::move(element)}};
}
Json map_type(Json value) {
  return Json::Object{{"type", "map"}, {"key", "string"}, {"value", std::move(value)}};
}

/// Bounds the size of a row type: named types can multiply it at each level.
class RowTypeBuilder {
 public:
  Json of_avro(const avro::Type& type) {
    using avro::Sort;
    return visit(&type, [&]() -> Json {
      switch (type.sort) {
        case Sort::null:
          return {};
        case Sort::boolean:
          return "boolean";
        case Sort::int32:
        case Sort::int64:
          return integer_type(type.logical_type);
        case Sort::float32:
        case Sort::float64:
          return "double";
        case Sort::bytes:
        case Sort::fixed:
          if (!type.scale) return "binary";
          return *type.scale > 38 ? "string" : "decimal(38, " + std::to_string(*type.scale) + ')';
        case Sort::array:
          return list_type(of_avro(*type.parts.front()));
        case Sort::map:
          return map_type(of_avro(*type.parts.front()));
        case Sort::choice:
          return of_avro_union(type);
        case Sort::record: {
          Json::Array fields;
          for (const avro::Field& each : type.fields)
            if (has_room()) fields.push_back(field_type(each.name, of_avro(*each.type)));
          return struct_type(std::move(fields));
        }
        default:
          return "string";
      }
    });
  }

  Json of_message(const pb::Descriptor& type) {
    return visit(&type, [&]() -> Json {
      const std::string& name = type.full_name();
      if (name == "google.protobuf.Timestamp") return "timestamptz";
      if (name == "google.type.Date") return "date";
      if (name == "google.type.TimeOfDay") return "time";
      if (name == "google.type.Decimal" || name == "confluent.type.Decimal") return "decimal(38, 9)";
      if (type.file()->name() == "google/protobuf/wrappers.proto" && type.field_count() == 1)
        return of_single_field(*type.field(0));
      Json::Array fields;
      for (int i = 0; i < type.field_count() && has_room(); ++i)
        fields.push_back(field_type(type.field(i)->name(), of_field(*type.field(i))));
      return struct_type(std::move(fields));
    });
  }

  Json of_json(const Json& schema, const Json& document) {
    return visit(&schema, [&]() -> Json {
      if (const Json* target = local_target(schema.text("$ref"), document)) return of_json(*target, document);
      for (const char* choice : {"oneOf", "anyOf"})
        if (!schema.items(choice).empty()) return of_json_choice(schema.items(choice), document);
      const std::string type = json_type_name(schema), format = schema.text("format");
      if (type == "string") return format == "date-time" ? "timestamptz" : format == "date" ? "date" : "string";
      if (type == "integer") return "long";
      if (type == "number") return "double";
      if (type == "boolean") return "boolean";
      if (const Json* items = schema.find("items"); type == "array" && items)
        return list_type(of_json(*items, document));
      if (const Json* properties = schema.find("properties"); properties && properties->get<Json::Object>()) {
        Json::Array fields;
        for (const auto& [name, each] : *properties->get<Json::Object>())
          if (has_room()) fields.push_back(field_type(name, of_json(each, document)));
        return struct_type(std::move(fields));
      }
      const Json* others = schema.find("additionalProperties");
      return others && others->get<Json::Object>() ? map_type(of_json(*others, document)) : Json();
    });
  }

 private:
  static constexpr std::size_t kMostVisits = 4000, kMostDepth = 24;

  bool has_room() const { return visits_ < kMostVisits; }

  template <class Make>
  Json visit(const void* type, const Make& make) {
    ++visits_;
    if (open_.size() >= kMostDepth || std::ranges::count(open_, type) != 0) return "string";
    open_.push_back(type);
    Json made = make();
    open_.pop_back();
    return made;
  }

  static const char* integer_type(LogicalType logical) {
    using enum LogicalType;
    if (logical == date) return "date";
    if (logical == time_ms || logical == time_us) return "time";
    if (logical >= timestamp_ms && logical <= timestamp_ns) return "timestamptz";
    return logical >= local_timestamp_ms && logical <= local_timestamp_ns ? "timestamp" : "long";
  }

  Json of_avro_union(const avro::Type& type) {
    const avro::Type* only = nullptr;
    for (const avro::Type* each : type.parts)
      if (each->sort != avro::Sort::null && std::exchange(only, each)) return "string";
    return only ? of_avro(*only) : Json();
  }

  Json of_field(const pb::FieldDescriptor& field) {
    ++visits_;
    if (field.is_map()) return map_type(of_single_field(*field.message_type()->map_value()));
    return field.is_repeated() ? list_type(of_single_field(field)) : of_single_field(field);
  }

  Json of_single_field(const pb::FieldDescriptor& field) {
    using Is = pb::FieldDescriptor;
    switch (field.cpp_type()) {
      case Is::CPPTYPE_MESSAGE:
        return of_message(*field.message_type());
      case Is::CPPTYPE_BOOL:
        return "boolean";
      case Is::CPPTYPE_FLOAT:
      case Is::CPPTYPE_DOUBLE:
        return "double";
      case Is::CPPTYPE_UINT64:
        return "decimal(20, 0)";
      case Is::CPPTYPE_ENUM:
      case Is::CPPTYPE_STRING:
        return field.type() == Is::TYPE_BYTES ? "binary" : "string";
      default:
        return "long";
    }
  }

  Json of_json_choice(std::span<const Json> branches, const Json& document) {
    const Json* only = nullptr;
    for (const Json& each : branches)
      if (each.text("type") != "null" && std::exchange(only, &each)) return {};
    return only ? of_json(*only, document) : Json();
  }

  /// The one type that the schema allows besides null, or an empty text.
  static std::string json_type_name(const Json& schema) {
    std::string only = schema.text("type");
    for (const Json& each : schema.items("type")) {
      if (!each.get<std::string>() || each == Json("null")) continue;
      if (!std::exchange(only, *each.get<std::string>()).empty()) return {};
    }
    return only;
  }

  static const Json* local_target(std::string_view reference, const Json& document) {
    if (!reference.starts_with('#')) return nullptr;
    const Json* target = &document;
    for (reference.remove_prefix(1); target && reference.starts_with('/');) {
      const std::string_view name = reference.substr(1, reference.find('/', 1) - 1);
      target = target->find(name);
      reference.remove_prefix(name.size() + 1);
    }
    return reference.empty() ? target : nullptr;
  }

  std::vector<const void*> open_;
  std::size_t visits_ = 0;
};

}  // namespace

Json row_type_of(const avro::Type& root) {
  return RowTypeBuilder().of_avro(root);
}

Json row_type_of(const pb::Descriptor& message) {
  return RowTypeBuilder().of_message(message);
}

Json row_type_of_json_schema(const Json& document) {
  return RowTypeBuilder().of_json(document, document);
}

std::shared_ptr<const Json> PayloadReader::row_type(const Payload& payload) const {
  constexpr std::size_t kMostKept = 32;
  std::string name = record_name(payload);
  const std::lock_guard lock(row_types_mutex_);
  if (const auto found = row_types_.find(name); found != row_types_.end()) return found->second;
  if (row_types_.size() >= kMostKept) row_types_.clear();
  return row_types_[std::move(name)] = std::make_shared<const Json>(compute_row_type(payload));
}

}  // namespace braid::schemas
