// Braid, Apache-2.0.
//
// A list as RabbitMQ's management API answers it: all at once unless a page is asked for, sorted by any field, with the
// columns that are wanted. It is written on other threads, as quickly as the client reads.
#pragma once

#include "actors/admin/call/call.hpp"

namespace braid {

/// The functions must own what they touch.
struct Listing {
  std::size_t count = 0;
  /// Virtual host and name: its usual order.
  std::function<std::pair<std::string_view, std::string_view>(std::size_t)> names;
  std::function<Json(std::size_t)> row;
};

/// By `columns`, `sort`, `sort_reverse`, `page`, `page_size`, `name` and `use_regex`.
void answer_listing(AdminCall& call, Listing listing);
/// One thing, by `columns`.
void answer_columns(AdminCall& call, Json object);

}  // namespace braid
