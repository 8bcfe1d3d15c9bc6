// Braid, Apache-2.0.
//
// Compares a mirror's copy with its source while both go on: topics, settings, offsets, a checksum of each record,
// groups, ACLs and schemas. What the source gains after the comparison has begun is not compared.
#pragma once

#include "actors/mirrors/topic_keeper.hpp"

namespace braid::mirrors {

/// It blocks, and returns the `verification` of the mirror's description. Throws Failure.
Json verify_mirror(const Definition& definition, const TopicRecords& records, LocalCluster& local);

}  // namespace braid::mirrors
