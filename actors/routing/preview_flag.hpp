// Braid, Apache-2.0.
#pragma once

#include "actors/log/published.hpp"

namespace braid {

/// A further bit of PublishFlags, which only routers read. The record is a copy of one that comes later, so queues and
/// shared subscriptions, which must get it once, skip it.
inline constexpr std::uint8_t kPreviewFlag = 0x10;
static_assert((kPreviewFlag & (PublishFlags::qos_mask | PublishFlags::retain | PublishFlags::key_within_tenant)) == 0);

}  // namespace braid
