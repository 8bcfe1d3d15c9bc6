// Braid, Apache-2.0.
//
// What a look-up has found goes into a stored session's queue by way of the keeper. A newer message under one of those
// names may have gone there meanwhile, and the old one behind it would be the client's last word for good.
#pragma once

#include "actors/queues/interface.hpp"
#include "actors/routing/interface.hpp"

namespace braid {

struct QueueRetained {
  QueueId queue;
  std::vector<Delivery> deliveries;
  std::uint64_t as_of = 0;  ///< of the look-up: what was replaced or cleared behind this mark is left out
};
struct RetainedQueued {
  StoredForSessions stored;
  std::uint64_t left_out = 0;
};
/// The keeper takes this beside what `RetainedActor` has.
using RetainedQueuer = Interface<Answers<QueueRetained, RetainedQueued>>;

}  // namespace braid

BRAID_MESSAGE(braid::QueueRetained)
BRAID_MESSAGE(braid::RetainedQueued)
