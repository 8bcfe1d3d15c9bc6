// Braid, Apache-2.0.
//
// The tools of the MCP endpoint. Each is a route of the admin API: its arguments and its description come from
// openapi/calls.hpp, and calling it runs the route with the caller's rights.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "config/json.hpp"
#include "model/result.hpp"
#include "security/rights.hpp"

namespace braid::mcp {

struct RouteCall {
  std::string method, path;
  std::map<std::string, std::string> query = {};
  std::string body = {};
};

/// Returns the tools that these rights can use on something, as `tools/list` describes them.
Json::Array list_tools(bool allows_writes, const security::Rights& rights);

bool has_tool(std::string_view name, bool allows_writes);

/// The tool must exist. The error is a sentence about the arguments.
Result<RouteCall, std::string> to_route_call(std::string_view name, const Json& arguments);

}  // namespace braid::mcp
