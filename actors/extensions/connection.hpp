// Braid, Apache-2.0.
//
// The session of a client that speaks an extension's protocol. The extension parses and answers; limits, the log-in and
// rights are the broker's, as for any client.
#pragma once

#include "actors/extensions/agent.hpp"

namespace braid {

using Accepted = std::function<void(ext::Connection&)>;

AgentActor spawn_extension_session(Services& services, Extension& extension, const Accepted& accepted, Caller caller,
                                   std::unique_ptr<Stream> stream);

}  // namespace braid
