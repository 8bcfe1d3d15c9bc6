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

/// The registry that a mirror's definition names, or else that of a source which is a Braid.
class SourceRegistry {
 public:
  SourceRegistry(const Definition& definition, const std::atomic<bool>& is_ending);
  JsonApi& of(Source& source);

 private:
  std::optional<RemoteApi> named_;
};

/// Returns a sentence for each schema of the source that its id does not find here. Throws Failure.
std::set<std::string> compare_schemas(JsonApi& source, JsonApi& local);

class SchemaFollower {
 public:
  /// Returns a sentence for each subject with a schema that cannot be copied. Nothing here is replaced. Throws Failure.
  std::map<std::string, std::string> follow(JsonApi& source, JsonApi& local);

 private:
  std::set<std::tuple<std::int64_t, std::string, std::int64_t>> copied_;  ///< Each is an id, a subject and a version.
};

}  // namespace braid::mirrors
