// Braid, Apache-2.0.
//
// The JSON of the two facts of the catalog that routing rests on: the nodes' incarnations, and the shards' summaries
// of interest. Each has a counter, so that a compare-and-set never finds an earlier text again.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "actors/log/interest/summary.hpp"
#include "cluster/leases/incarnations.hpp"

namespace braid::member {

inline constexpr const char *kIncarnationsFact = "incarnations", *kSummariesFact = "interest";

struct IncarnationsFact {
  leases::Incarnations incarnations = {};
  leases::Voters voters = {};
};

IncarnationsFact read_incarnations(std::string_view text);
std::string write_incarnations(const IncarnationsFact& fact, std::string_view replaced);

interest::StoredSummaries read_summaries(std::string_view text);
std::string write_summaries(const interest::StoredSummaries& summaries, std::string_view replaced);

}  // namespace braid::member
