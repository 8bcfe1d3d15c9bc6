// Braid, Apache-2.0.
//
// What an operator does with the log while it runs. From any thread.
#pragma once

#include <functional>
#include <map>

#include "runtime/log.hpp"

namespace braid::log {

struct Levels {
  Level usual = Level::info;
  std::map<std::string, Level, std::less<>> components = {};
};

/// Returns them as they are then. `change` does not log.
Levels change_levels(const std::function<void(Levels&)>& change);
/// As the settings have it.
std::string_view name_of(Level level);

/// For a simulation: lines are text, and begin with what this yields in place of the time. Null: as before. While no
/// other thread logs.
void stamp_lines(std::function<std::string()> stamp);

/// The last that were written, a quarter of a megabyte at most.
std::string recent_lines();

}  // namespace braid::log
