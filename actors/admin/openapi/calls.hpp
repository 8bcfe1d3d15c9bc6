// Braid, Apache-2.0.
//
// What each route takes and answers, in the notation of shapes.hpp. The OpenAPI document is made of the tables of
// routes and of this one, and tasks get their arguments checked by it.
#pragma once

#include <span>
#include <string_view>

namespace braid {

struct CallText {
  /// "GET /api/v1/topics/{topic}": a route's method, and its path with names for its stars; or several paths.
  std::string_view calls;
  std::string_view summary;
  std::string_view answer = {};  ///< a shape; "events" of messages; "figures" or other text; "bytes"; empty: no body
  std::string_view query = {}, body = {};
  std::string_view statuses = {};  ///< of success, with blanks; empty: 200, or 204 without a body
};
struct CallSection {
  std::string_view name;
  std::span<const CallText> calls;
};
std::span<const CallSection> call_sections();

struct FoundCall {
  std::string_view section, path;  ///< with names
  const CallText* text = nullptr;  ///< null: nobody has described it
};
/// `path` as in the table of routes.
FoundCall find_call(std::string_view method, std::string_view path);

/// A list that comes in pages, and live to who accepts events.
bool is_paged(std::string_view method, std::string_view path);
/// Whether its GET gives an ETag, which its changes take as If-Match.
bool has_entity_tag(std::string_view path);
/// Whether the call creates or else changes something, and takes `If-None-Match: *` to do only the first.
bool can_require_new(std::string_view method, std::string_view path);

/// Parameters and fields mean the same wherever they stand. Empty: its name says it all.
std::string_view meaning_of(std::string_view name);

}  // namespace braid
