// Braid, Apache-2.0.
//
// Runs the admin requests that other nodes forward to this one while it leads shard 0.
#pragma once

namespace braid {

class AdminApi;
class Door;
struct LogServices;

/// The arguments belong to the same loop, and outlive it.
void serve_forwarded_requests(LogServices& services, Door& door, AdminApi& api);

}  // namespace braid
