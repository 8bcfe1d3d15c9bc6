// Braid, Apache-2.0.
//
// What an operator sees of the connection, and can do to it.
#include "actors/mqtt/session.hpp"

namespace braid::mqtt {

std::string Session::why_denied(std::string_view name) const {
  if (access_.is_unlimited()) return {};
  const std::string said(mqtt_name_within(access_.tenant(), name).value_or(""));
  if (said.empty()) return "it belongs to another tenant";
  const security::Decision decision = access_.decide_names(Verb::read, said, name);
  return decision ? "" : decision.why();
}

bool Session::describe_client(ClientFacts& facts, bool with_details) {
  if (phase_ != Phase::connected) return false;
  access_.describe(facts);
  facts.version = v5() ? "5.0" : level_ == ProtocolLevel::v3_1 ? "3.1" : "3.1.1";
  facts.client_id = client_id_;
  facts.keep_alive_s = keep_alive_s_;
  facts.dropped = state_.dropped;
  if (probe_ && loop().wall_clock() < probe_->late_until) facts.late_ms = probe_->late_ms;
  facts.has_session = lasting_ != nullptr;
  facts.in_flight = lasting_ ? lasting_->window.size() : state_.outbound.in_flight();
  // Else the registry of clients has its subscriptions, and its queue what waits.
  if (lasting_) return true;
  facts.subscriptions = state_.filters.size();
  facts.waiting = state_.queue ? state_.queue->messages() : 0;
  if (with_details)
    state_.filters.all_of([&](std::string_view filter) {
      facts.filters.emplace_back(filter);
      return facts.filters.size() < ClientFacts::kMostDetails;
    });
  return true;
}

void Session::kick(std::string_view reason) {
  enter([&] { end(ReasonCode::administrative_action, reason); });
}

}  // namespace braid::mqtt
