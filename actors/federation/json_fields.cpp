// Braid, Apache-2.0.
#include "actors/federation/json_fields.hpp"

#include <vector>

namespace braid::federation {

std::int64_t integer_of(const Json& object, std::string_view name, std::int64_t otherwise) {
  const Json* const member = object.find(name);
  return member && member->get<std::int64_t>() ? *member->get<std::int64_t>() : otherwise;
}

bool is_set(const Json& object, std::string_view name) {
  return member_of(object, name) == Json(true);
}

Json member_of(const Json& object, std::string_view name) {
  const Json* const member = object.find(name);
  return member ? *member : Json();
}

Json with_member(const Json& object, std::string_view name, const Json& value) {
  Json::Object members = object.get<Json::Object>() ? *object.get<Json::Object>() : Json::Object();
  std::erase_if(members, [&](const Json::Member& each) { return each.first == name; });
  if (value != Json()) members.emplace_back(name, value);
  return members;
}

Json text_or_null(const std::string& text) {
  return text.empty() ? Json() : Json(text);
}

Json time_or_null(std::int64_t ms) {
  return ms <= 0 ? Json() : Json(ms);
}

}  // namespace braid::federation
