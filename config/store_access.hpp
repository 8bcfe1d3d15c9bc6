// Braid, Apache-2.0.
//
// Checks the fields that say how a store, or a connector's cloud service, gets its credentials and writes objects.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "config/settings.hpp"

namespace braid {

/// Returns the name of a field that does not fit the others, and the rest of a sentence about it.
std::optional<std::pair<std::string, std::string>> check_store_access(const StoreSetting& store);

}  // namespace braid
