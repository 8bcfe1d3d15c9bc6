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
  void wait(MemberLink::Done done);

 private:
  void ask();

  Loop& loop_;
  MemberLink& link_;
  std::vector<MemberLink::Done> asking_, next_;
};

}  // namespace braid::cluster
