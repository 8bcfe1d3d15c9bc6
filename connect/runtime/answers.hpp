// Braid, Apache-2.0.
//
// What the parts of this extension answer over HTTP with.
#pragma once

#include <braid/extension.hpp>

#include "connect/runtime/plan.hpp"

namespace braid::connect {

using Respond = std::function<void(ext::Response)>;

inline ext::Response json_answer(const Json& body, int status = 200) {
  return {status, to_json(body), true};
}

/// With the members that the admin port's own problems have.
inline ext::Response problem(int status, std::string_view code, std::string detail) {
  return json_answer(Json::Object{{"status", status}, {"code", code}, {"detail", std::move(detail)}}, status);
}

inline ext::Response no_such_connector(const std::string& name) {
  return problem(404, "unknown_connector", "there is no connector '" + name + "'");
}

inline ext::Response refusal_of(std::span<const Mistake> mistakes) {
  Json::Array all;
  for (const Mistake& each : mistakes)
    all.push_back(
        Json::Object{{"option", each.option}, {"line", each.line}, {"column", each.column}, {"text", each.text}});
  return json_answer(
      Json::Object{
          {"status", 400}, {"code", "mistakes"}, {"detail", describe_mistakes(mistakes)}, {"mistakes", std::move(all)}},
      400);
}

/// "/a/b/" has a and b.
inline std::vector<std::string> parts_of(std::string_view path) {
  std::vector<std::string> parts;
  for (std::size_t at = 0, end; at < path.size(); at = end + 1)
    if ((end = std::min(path.find('/', at), path.size())) > at) parts.emplace_back(path.substr(at, end - at));
  return parts;
}

/// Calls `step(i, done)` for each i below `count`, `width` of them side by side, and then `all_done`. No step may call
/// its `done` before it has returned.
void for_each_step(std::size_t count, std::size_t width, std::function<void(std::size_t, std::function<void()>)> step,
                   std::function<void()> all_done);

}  // namespace braid::connect
