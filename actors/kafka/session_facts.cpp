// Braid, Apache-2.0.
//
// What an operator sees of the connection, and can do to it.
#include "actors/kafka/session.hpp"

namespace braid::kafka {

bool Session::describe_client(ClientFacts& facts, bool) {
  if (ended_ || !access_.is_in()) return false;
  access_.describe(facts);
  facts.client_id = client_id_;
  if (!software_name_.empty()) facts.software = software_name_ + ' ' + software_version_;
  return true;
}

void Session::kick(std::string_view reason) {
  enter([&] { disconnect(reason); });
}

}  // namespace braid::kafka
