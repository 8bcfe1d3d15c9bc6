// Braid, Apache-2.0.
//
// Runs a request to the admin API that comes from an extension of this node, with the checks of any other request.
#pragma once

#include <functional>

#include "actors/extensions/admin_requests.hpp"

namespace braid {

class AdminApi;
struct Services;

/// `done` runs once, on the loop of `services`.
void run_local_request(Services& services, AdminApi& api, Caller caller, LocalAdminRequest request,
                       std::function<void(int status, const Json& body)> done);

}  // namespace braid
