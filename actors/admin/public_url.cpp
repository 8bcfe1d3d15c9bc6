// Braid, Apache-2.0.
#include "actors/admin/public_url.hpp"

#include <fmt/format.h>

namespace braid {

std::string public_url(const http::RequestHead& head, bool is_encrypted, std::string_view path) {
  // Each proxy appends to these fields, so the first value is the client's. The URL may end up between quotes.
  const auto first_of = [&head](std::string_view name) {
    const std::string_view values = head.field(name);
    return values.substr(0, values.find_first_of(", \t\"\\"));
  };
  const std::string_view host = first_of("x-forwarded-host").empty() ? first_of("host") : first_of("x-forwarded-host");
  std::string_view prefix = first_of("x-forwarded-prefix");
  prefix = prefix.starts_with('/') ? prefix.substr(0, prefix.find_last_not_of('/') + 1) : "";
  return fmt::format("http{}://{}{}{}", is_encrypted || first_of("x-forwarded-proto") == "https" ? "s" : "", host,
                     prefix, path);
}

}  // namespace braid
