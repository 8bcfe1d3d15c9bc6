// Braid, Apache-2.0.
//
// The places of damage that an operator has accepted, one per line in a file of the data directory: the same damage is
// met again after a restart, and is nothing new then.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "persistence/disk.hpp"

namespace braid {

inline constexpr std::string_view kAcceptedDamageFile = "accepted-damage";

/// Blocks: for the start. Nothing when there is no such file, or it cannot be read.
std::vector<std::string> load_accepted_damage(Disk& disk, const std::string& path);
/// Replaces the file as a whole.
void save_accepted_damage(Disk& disk, const std::string& path, const std::vector<std::string>& places, IoDone done);

}  // namespace braid
