// Braid, Apache-2.0.
//
// How an extension reaches the routes of the admin API within its node. The node provides the function.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "actors/door/caller.hpp"
#include "config/json.hpp"

namespace braid {

struct LocalAdminRequest {
  std::string method;
  std::vector<std::string> path;  ///< Its segments, which are not escaped.
  std::map<std::string, std::string> query = {};
  Json body = {};
};

/// `done` runs once, on the same loop.
using AskAdmin = std::function<void(Caller, LocalAdminRequest, std::function<void(int status, const Json& body)> done)>;

}  // namespace braid
