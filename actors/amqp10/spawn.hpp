// Braid, Apache-2.0.
//
// All that the node needs to know of AMQP 1.0.
#pragma once

#include "actors/access/amqp_access.hpp"

namespace braid::amqp10 {

class Ledgers;
/// One for all connections of the node, which must not outlive `budget`.
std::shared_ptr<Ledgers> make_ledgers(MemoryBudget& budget);

/// `stream` has been counted among the accepted connections, and nothing was taken from it.
void spawn_connection(amqp::Access access, std::shared_ptr<Ledgers> ledgers, std::unique_ptr<Stream> stream);

}  // namespace braid::amqp10
