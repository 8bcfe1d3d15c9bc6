// Braid, Apache-2.0.
//
// Keeps a record from reaching a topic by two paths.
//
// A record's origin is the topic that it was first written to. For each origin, a target takes records from only one
// flow, which claims the origin first. If that flow comes straight from the origin and is open, it brings every record,
// so other flows skip theirs. Any other second path is refused, and its records wait. A claim passes to another flow
// once its own no longer exists. The shard that a target's id selects stores that target's claims.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include "actors/federation/job.hpp"

namespace braid::links {

/// The body of a request at the second path is a scope. The answer is 404 if that is gone, and else has its flows as
/// Connection::incoming_flows returns them.
inline constexpr const char *kClaimPath = "/claim", *kFlowsPath = "/flows";

struct PathRequest {
  TopicId target;
  std::string scope, source, target_name;  ///< These identify the flow.
  std::string label;                       ///< For example, "the site 'plant7'".
  std::string direct_origin;               ///< The source topic itself.
  std::set<std::string> origins;
};

struct PathVerdict {
  std::string error = {};
  std::set<std::string> skipped = {};  ///< Without an error, the flow has the other origins.
  bool is_waiting = false;             ///< The error lasts only until the other flow is open again.
};

/// `done` runs later on this loop.
void claim_origins(LogServices& services, const PathRequest& request, std::function<void(PathVerdict)> done);

/// The shard's end of `claim_origins`.
class PathClaims {
 public:
  explicit PathClaims(const federation::JobHost& host);

  void take_request(const std::string& body, const federation::Respond& respond);

 private:
  enum class FlowState : std::uint8_t { open, away, gone };
  struct Claiming;

  /// Finds the state of each other flow that has one of the origins.
  void ask_owners(const std::shared_ptr<Claiming>& claiming);
  void decide(ext::Transaction& transaction, Claiming& claiming) const;
  void delete_claims_of_deleted_topics();

  const federation::JobHost& host_;
  std::map<std::string, std::size_t> counts_;  ///< By scope.
};

}  // namespace braid::links
