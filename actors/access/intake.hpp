// Braid, Apache-2.0.
//
// The way in for a batch of records. An entrance decodes its request, calls `admit`, stores what comes back, and
// translates the rest into its protocol's answer. The stages are the same for all, in this order: the ACLs of each
// record, the disk quota, hooks and rules, the schema. A stage that has no work costs nothing.
#pragma once

#include "actors/access/hook_pass.hpp"
#include "actors/access/kafka_access.hpp"

namespace braid {

/// Returns false if every batch for the topic passes as it is, so that an entrance may gather several into one.
bool opens_batches(const kafka::Access& access, const kafka::OpenTopic& topic);

/// `topic` comes from `open_records`, and `plain` is a valid batch without compression. `done` runs in the context of
/// `actor`: at once if the result is null, and otherwise later, unless the result is destroyed first. `access` must
/// outlive the result.
std::shared_ptr<HookPass> admit(PinnedBase& actor, kafka::Access& access, const kafka::OpenTopic& topic,
                                Feedback feedback, const Bytes& plain, HookPass::Done done);

}  // namespace braid
