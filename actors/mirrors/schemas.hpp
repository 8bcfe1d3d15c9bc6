// Braid, Apache-2.0.
//
// Copies the schemas of another registry into this cluster's, with their ids and versions.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>

#include "actors/mirrors/json_api.hpp"

namespace braid::mirrors {

class SchemaFollower {
 public:
  /// Returns a sentence for each subject with a schema that cannot be copied. Nothing here is replaced. Throws Failure.
  std::map<std::string, std::string> follow(JsonApi& source, JsonApi& local);

 private:
  std::set<std::tuple<std::int64_t, std::string, std::int64_t>> copied_;  ///< Each is an id, a subject and a version.
};

}  // namespace braid::mirrors
