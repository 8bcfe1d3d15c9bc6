// Braid, Apache-2.0.
//
// Figures of one topic or of consumer groups. Their names are labels, and there may be very many of them, so they are
// not among those of GET /metrics: who wants them asks, and says which (GET /metrics/detail).
#pragma once

#include <string>

#include "actors/admin/admin_api.hpp"

namespace braid {

std::string exposition(const TopicDescription& topic);
std::string exposition(const GroupLags& lags);
/// Their part of docs/metrics.md.
std::string detail_reference();

}  // namespace braid
