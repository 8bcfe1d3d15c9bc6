// Braid, Apache-2.0.
//
// From a proxy's connection to its client's: reads the PROXY header off its front. That is before TLS, and before
// anything is decided by the client's address.
#pragma once

#include "actors/core/connection_gate.hpp"
#include "actors/core/services.hpp"
#include "runtime/stream.hpp"

namespace braid {

/// `accepted` gets the connection, not started yet and with the addresses that the header says; or it ends, and the log
/// says why. `meanwhile` is given back before.
void read_proxy_header(LoopServices& services, std::unique_ptr<Stream> tcp, Admission meanwhile,
                       Network::Accepted accepted);

}  // namespace braid
