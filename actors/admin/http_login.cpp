// Braid, Apache-2.0.
#include "actors/admin/http_login.hpp"

#include <strings.h>

#include "security/crypto.hpp"
#include "security/text.hpp"

namespace braid {

std::optional<security::Claim> claim_of(const http::RequestHead& head) {
  using security::Claim, security::take_until;
  if (std::string_view given = head.field("authorization"); !given.empty()) {
    const std::string scheme(take_until(given, ' '));
    if (::strcasecmp(scheme.c_str(), "bearer") == 0) return Claim{Claim::By::token, {}, std::string(given)};
    const auto both = ::strcasecmp(scheme.c_str(), "basic") == 0 ? security::from_base64(given) : std::nullopt;
    if (!both || both->find(':') == std::string::npos) return Claim{};
    std::string_view rest = *both;
    return Claim{Claim::By::password, std::string(take_until(rest, ':')), std::string(rest)};
  }
  for (std::string_view cookies = head.field("cookie"); !cookies.empty();) {
    std::string_view cookie = take_until(cookies, ';');
    if (cookie.starts_with(' ')) cookie.remove_prefix(1);
    if (take_until(cookie, '=') == kSessionCookie) return Claim{Claim::By::session, {}, std::string(cookie)};
  }
  return std::nullopt;
}

bool is_cross_site(const http::RequestHead& head) {
  if (const std::string_view site = head.field("sec-fetch-site"); !site.empty())
    return site != "same-origin" && site != "none";
  const std::string_view origin = head.field("origin");
  const std::string host(head.field("host"));
  return !origin.empty() && origin != "http://" + host && origin != "https://" + host;
}

}  // namespace braid
