// Braid, Apache-2.0.
//
// Reads what the admin API has answered to an extension.
#pragma once

#include <braid/extension.hpp>
#include <cstdint>
#include <string>
#include <string_view>

#include "config/json.hpp"

namespace braid {

inline std::int64_t integer_in(const Json& object, std::string_view name, std::int64_t otherwise = 0) {
  const Json* member = object.find(name);
  const auto* number = member ? member->get<std::int64_t>() : nullptr;
  return number ? *number : otherwise;
}

inline std::int32_t int32_in(const Json& object, std::string_view name) {
  return static_cast<std::int32_t>(integer_in(object, name));
}

inline ext::Status status_of_admin_answer(int http_status, const Json& body) {
  using enum ext::Status::Code;
  if (http_status < 300) return {};
  const bool may_have_run = body.text("code") == "unknown_outcome" || http_status == 504;
  const auto code = http_status == 401 || http_status == 403 ? denied
                    : http_status == 404                     ? not_found
                    : http_status < 500                      ? invalid
                    : may_have_run                           ? unknown
                                                             : unavailable;
  return {code, body.find("detail") ? body.text("detail") : body.text("reason")};
}

}  // namespace braid
