// Braid, Apache-2.0.
//
// Read index for the sessions of one loop. One question to the cluster is under way at a time, and all who come
// meanwhile share the next: however many clients ask, the member has as many requests as the node has loops.
#pragma once

#include "cluster/member_link.hpp"

namespace braid::cluster {

class ReadBarrier {
 public:
  ReadBarrier(Loop& loop, MemberLink& link) : loop_(loop), link_(link) {}

  /// `done`, later, when this loop has every change of the catalog that anybody was told of before, or with why not.
  void wait(MemberLink::Done done) {
    next_.push_back(std::move(done));
    if (asking_.empty()) ask();
  }

 private:
  void ask() {
    asking_ = std::exchange(next_, {});
    const auto answered = link_.back_to(loop_, [this](const MemberAnswer& answer) {
      for (auto& each : std::exchange(asking_, {})) loop_.post([done = std::move(each), answer] { done(answer); });
      if (!next_.empty()) ask();
    });
    link_.visit([answered](MemberRequests& member) { member.catch_up(answered); });
  }

  Loop& loop_;
  MemberLink& link_;
  std::vector<MemberLink::Done> asking_, next_;
};

}  // namespace braid::cluster
