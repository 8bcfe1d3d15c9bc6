// Braid, Apache-2.0.
//
// The Model Context Protocol over HTTP, without sessions: each POST to /mcp has one JSON-RPC message or a batch.
// Version 2026-07-28 names its version in each request, and the earlier ones begin with `initialize`.
#pragma once

#include <string_view>
#include <variant>

#include "actors/admin/mcp/tools.hpp"
#include "actors/admin/routes.hpp"
#include "codecs/http/request_parser.hpp"
#include "config/settings.hpp"

namespace braid::mcp {

inline constexpr std::string_view kPath = "/mcp";

/// The route says only who must log in and what body is allowed. It has no function.
FoundRoute find_mcp_route(const http::RequestHead& head);

/// What the answer to a request must repeat.
struct Envelope {
  Json id;
  bool is_stateless = false;  ///< The request is of version 2026-07-28.
};

struct ToolCall {
  RouteCall route;
  Envelope envelope;
};

/// A request's messages. Only version 2025-03-26 has batches.
struct Messages {
  Json::Array all;
  bool is_batch = false;
};
Result<Messages, AdminResponse> read_messages(const http::RequestHead& head, std::string_view body);

/// Returns the answer, or the route whose answer `to_tool_result` turns into it.
std::variant<AdminResponse, ToolCall> take_message(const http::RequestHead& head, const Json& message,
                                                   const McpSettings& settings, const security::Rights& rights);

/// Joins the answers to the messages of a batch.
AdminResponse to_batch_result(std::vector<AdminResponse> answers);

/// The result's `make_body` does the work, because the route's answer may be long.
AdminResponse to_tool_result(AdminResponse of_route, Envelope envelope, std::size_t max_bytes);

}  // namespace braid::mcp
