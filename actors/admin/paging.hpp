// Braid, Apache-2.0.
//
// A page of a list (pager.hpp) as it is asked for and answered.
#pragma once

#include "actors/admin/openapi/arguments.hpp"

namespace braid {

/// Any key as a text that needs no escaping.
std::string to_cursor(std::string_view key);

/// Or the answer that says what is wrong.
Result<PageWish, AdminResponse> page_wish_of(const CallArguments& given);
Result<PageWish, AdminResponse> page_wish_of(const AdminRequest& request);

Json::Object page_json(std::string list, Json::Array things, std::uint64_t total,
                       const std::optional<std::string>& next);

/// For a list that another thread may go through: `offer_all(Pager<Thing>&)` and `json_of(key, thing)` run
/// there.
template <class Thing, class OfferAll, class JsonOf>
AdminResponse page_made_elsewhere(std::string list, PageWish wish, OfferAll offer_all, JsonOf json_of) {
  return made_elsewhere([=] {
    Pager<Thing> pager(wish);
    offer_all(pager);
    Json::Array things;
    for (const auto& [key, thing] : pager.things) things.push_back(json_of(key, thing));
    return page_json(list, std::move(things), pager.total, pager.next());
  });
}

}  // namespace braid
