// Braid, Apache-2.0.
//
// What usually goes wrong with the machine under a broker. A running node looks for it when it is asked to, and
// `braid doctor` by itself when there is none.
#pragma once

#include "config/json.hpp"
#include "config/settings.hpp"

namespace braid {

struct Finding {
  enum class Verdict : std::uint8_t { fine, warning, problem };
  std::string check;
  Verdict verdict;
  std::string text;  ///< with what to do about it

  Json as_json() const;
};

/// Blocks, for about a second at most: it tries the disk.
std::vector<Finding> examine_machine(const Settings& settings, std::int64_t now_ms);

}  // namespace braid
