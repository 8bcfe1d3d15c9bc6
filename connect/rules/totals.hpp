// Braid, Apache-2.0.
//
// Each node counts what its own rules do. The status of a rule adds that up.
#pragma once

#include <array>
#include <map>
#include <string>
#include <vector>

#include "connect/rules/book.hpp"

namespace braid::connect::ruling {

/// The method of a request for `report_figures`. No HTTP client can send it.
inline constexpr const char* kReportFigures = "FIGURES";

struct RuleTotals {
  std::array<std::int64_t, 4> counts = {};  ///< By Figures::Of.
  bool is_failing = false;
  std::string last_failure = {};
};

/// Returns the figures of all rules that have done anything on this node.
ext::Response report_figures(const Book& book);

class ClusterFigures {
 public:
  /// It takes the reports of the other nodes.
  explicit ClusterFigures(const std::vector<ext::Response>& reports);

  /// Adds those to the figures of this node.
  RuleTotals of(const std::string& name, const Entry& entry) const;

 private:
  std::map<std::string, RuleTotals> others_;
};

}  // namespace braid::connect::ruling
