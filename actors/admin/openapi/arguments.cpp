// Braid, Apache-2.0.
#include "actors/admin/openapi/arguments.hpp"

#include "actors/admin/openapi/calls.hpp"
#include "actors/admin/openapi/shapes.hpp"
#include "config/units.hpp"

namespace braid {

const Json* CallArguments::find(std::string_view name) const {
  const Json* field = body_->find(name);
  return field ? field : query_.find(name);
}

std::string CallArguments::text(std::string_view name) const {
  const Json* found = find(name);
  return !found ? "" : found->get<std::string>() ? *found->get<std::string>() : to_json(*found);
}

std::int64_t CallArguments::number(std::string_view name, std::int64_t otherwise) const {
  return parse_integer(text(name)).value_or(otherwise);
}

bool CallArguments::flag(std::string_view name, bool otherwise) const {
  return has(name) ? text(name) == "true" : otherwise;
}

/// Counts `left` down, and no further than to zero.
static bool has_no_more_parts(const Json& value, std::size_t& left) {
  const auto fits = [&](const Json& part) { return left-- > 0 && has_no_more_parts(part, left); };
  if (const auto* array = value.get<Json::Array>()) return std::ranges::all_of(*array, fits);
  const auto* object = value.get<Json::Object>();
  return !object || std::ranges::all_of(*object, [&](const auto& field) { return fits(field.second); });
}

Result<CallArguments, AdminResponse> read_arguments(const AdminRequest& request) {
  const std::string_view path = request.route->path;
  // It is checked and copied on the loop.
  if (std::size_t left = 20'000; !has_no_more_parts(*request.body, left))
    return Unexpected{error_at(path, 413, "too_large", "the body has more than 20,000 values")};
  const CallText* call = find_call(request.route->method, path).text;
  const bool is_open = is_rabbitmq_path(path);
  // Only what the schema names is kept, so that nothing unchecked is found under the name of something else.
  const auto checked = [&](std::string_view shape, const Json& value, bool lenient) -> Result<Json, std::string> {
    const Json schema = schema_of(shape.empty() ? "{}" : shape);
    if (std::string problem = shape_problem(schema, value, "", lenient, is_open); !problem.empty())
      return Unexpected{problem};
    Json::Object known;
    for (const auto& field : *value.get<Json::Object>())
      if (schema.find("properties")->find(field.first)) known.push_back(field);
    return Json(std::move(known));
  };
  const Json no_body = Json::Object{};
  auto query = checked(call ? call->query : "", Json::Object(request.query.begin(), request.query.end()), true);
  auto body = checked(call ? call->body : "", request.body->get<std::nullptr_t>() ? no_body : *request.body, is_open);
  if (query && body) return CallArguments(std::move(*query), std::make_shared<const Json>(std::move(*body)));
  return Unexpected{
      error_at(path, 400, "bad_request", query ? body.error() : query.error(), "/api/openapi.json describes the call")};
}

}  // namespace braid
