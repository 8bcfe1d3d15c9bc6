// Braid, Apache-2.0.
//
// The results of several simulations as a table and as a plot. Each result is a verdict, with its "parameters" if the
// scenario has a sweep.
#pragma once

#include <span>
#include <string>

#include "config/json.hpp"

namespace braid::cli {

/// It has a row for each verdict.
std::string sweep_as_csv(std::span<const Json> verdicts);

/// It has a panel for each measure. The first parameter is on the horizontal axis, and the others make the lines.
std::string sweep_as_svg(std::span<const Json> verdicts);

}  // namespace braid::cli
