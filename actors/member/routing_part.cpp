// Braid, Apache-2.0.
#include "actors/member/routing_part.hpp"

namespace braid::member {

void RoutingPart::follow_facts() {
  const bool have_incarnations_changed = leases_.follow_facts();
  if (interest_) interest_->follow_facts(have_incarnations_changed);
}

void RoutingPart::look(const Situation& now) {
  if (interest_ && interest_->link() != now.link) {
    interest_.reset();
    leases_.look({});  // Each run of the node is an incarnation of its own.
  }
  if (!interest_ && now.link) interest_.emplace(member_, leases_, now.link);
  leases_.look(
      {now.link != nullptr && !now.gives_up_lease, has_lost_subscribers(), now.is_stalled, now.service_leader});
  if (interest_) interest_->look();
  changes_.look();
  complain();
}

void RoutingPart::complain() {
  if (member_.loop.now_ms() < complain_at_ms_) return;
  complain_at_ms_ = member_.loop.now_ms() + leases::kRenewEveryMs;
  leases_.complain(changes_.complaints());
  if (interest_) leases_.complain(interest_->complaints());
}

bool RoutingPart::hear(NodeId from, const Note& note) {
  const bool has_command = leases_.hear(from, note);
  changes_.hear(from, note);
  if (!interest_) return has_command;
  interest_->hear(from, note);
  interest_->show_lease();
  return has_command || std::holds_alternative<interest::PieceId>(note);
}

}  // namespace braid::member
