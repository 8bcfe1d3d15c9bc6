// Braid, Apache-2.0.
#include "actors/admin/paging.hpp"

#include <algorithm>

#include "security/crypto.hpp"

namespace braid {

std::string to_cursor(std::string_view key) {
  std::string cursor = security::to_base64(key);
  std::erase(cursor, '=');
  std::ranges::replace(cursor, '+', '-');
  std::ranges::replace(cursor, '/', '_');
  return cursor;
}

Result<PageWish, AdminResponse> page_wish_of(const CallArguments& given) {
  const auto after_key = security::from_base64(given.text("after"));
  if (!after_key)
    return Unexpected{
        error_response(400, "bad_request", "'after' is not a valid cursor", "use the 'next' of the previous page")};
  return PageWish{*after_key, static_cast<std::size_t>(given.number("limit", 100)), given.text("search"),
                  given.text("prefix")};
}

Result<PageWish, AdminResponse> page_wish_of(const AdminRequest& request) {
  const auto given = read_arguments(request);
  if (!given) return Unexpected{given.error()};
  return page_wish_of(*given);
}

Json::Object page_json(std::string list, Json::Array things, std::uint64_t total,
                       const std::optional<std::string>& next) {
  Json::Object page;
  page.emplace_back(std::move(list), std::move(things));
  page.emplace_back("total", count_json(total));
  if (next) page.emplace_back("next", to_cursor(*next));
  return page;
}

}  // namespace braid
