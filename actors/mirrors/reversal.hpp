// Braid, Apache-2.0.
//
// Finds what a former source has to give up to follow the cluster that was its mirror.
#pragma once

#include <cstdint>

#include "actors/mirrors/topic_keeper.hpp"

namespace braid::mirrors {

struct Reversal {
  Json definition;  ///< It has the patterns of the other cluster's mirror, unless the request has its own.
  TopicRecords records;
  Json::Array topics;    ///< These are for the answer.
  std::int64_t cut = 0;  ///< This counts the offsets here that the other cluster never got.
};

/// `request` is a definition whose `from` is the other cluster. It changes nothing, blocks, and throws Failure.
Reversal plan_reversal(const Json& request, LocalCluster& local);

}  // namespace braid::mirrors
