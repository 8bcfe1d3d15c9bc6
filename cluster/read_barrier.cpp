// Braid, Apache-2.0.
#include "cluster/read_barrier.hpp"

namespace braid::cluster {

void ReadBarrier::wait(MemberLink::Done done) {
  next_.push_back(std::move(done));
  if (asking_.empty()) ask();
}

void ReadBarrier::ask() {
  asking_ = std::exchange(next_, {});
  const auto answered = link_.back_to(loop_, [this](const MemberAnswer& answer) {
    for (auto& each : std::exchange(asking_, {})) loop_.post([done = std::move(each), answer] { done(answer); });
    if (!next_.empty()) ask();
  });
  link_.visit([answered](MemberRequests& member) { member.catch_up(answered); });
}

}  // namespace braid::cluster
