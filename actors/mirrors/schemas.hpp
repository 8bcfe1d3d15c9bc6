// Braid, Apache-2.0.
//
// Copies the schemas of another registry into this cluster's, with their ids and versions.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <tuple>

#include "actors/mirrors/json_api.hpp"

namespace braid::mirrors {

class SchemaFollower {
 public:
  /// Returns a sentence if a schema conflicts with one that is here. Nothing here is replaced. Throws Failure.
  std::optional<std::string> follow(JsonApi& source, JsonApi& local);

 private:
  std::set<std::tuple<std::int64_t, std::string, std::int64_t>> copied_;  ///< Each is an id, a subject and a version.
};

}  // namespace braid::mirrors
