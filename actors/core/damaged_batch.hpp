// Braid, Apache-2.0.
//
// A batch whose records cannot be read is met by everybody who wants to show it to somebody: the routers of all loops
// and each consumer of the topic, each time. The log says so once.
#pragma once

#include <string_view>

#include "model/ids.hpp"

namespace braid {

/// `who` does not get the batch, and why.
void report_damaged_batch(std::string_view topic, Offset base_offset, std::string_view who, std::string_view why);

}  // namespace braid
