// Braid, Apache-2.0.
//
// The cloud's end of a link: a client of the HTTP port that logs in as a site.
#pragma once

#include <memory>

#include "actors/access/services.hpp"
#include "actors/door/caller.hpp"

namespace braid::links {

/// `stream` carries the WebSocket's payload.
void spawn_site_session(Services& services, Caller caller, std::unique_ptr<Stream> stream);

}  // namespace braid::links
