// Braid, Apache-2.0.
//
// A client's connection at its entrance: the actor between its socket and its strand. Each side is read only as fast as
// the other takes.
#pragma once

#include "actors/relay/relay.hpp"

namespace braid::relay {

/// `stream` can be taken over (runtime/take_over.hpp): the node may come to lead while the client waits.  The
/// connection ends with its strand.
void spawn_splice(Relay& relay, std::string listener, std::unique_ptr<Stream> stream, Admission admission);

}  // namespace braid::relay
