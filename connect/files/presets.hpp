// Braid, Apache-2.0.
//
// Files on the broker's machines.
#pragma once

#include "connect/driver/driver.hpp"

namespace braid::connect {

std::vector<Preset> files_presets();
/// Below which alone they may be; empty: nowhere. It is of the process, and is set before any connector runs.
void set_files_root(std::string path, bool is_default);

}  // namespace braid::connect
