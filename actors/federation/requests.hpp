// Braid, Apache-2.0.
//
// Sends requests to the shards of the service, from any loop of any node.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "actors/federation/json_fields.hpp"
#include "actors/federation/kinds.hpp"
#include "actors/hooks/extension.hpp"
#include "actors/log/services.hpp"

namespace braid::federation {

/// No HTTP request has this method.
inline constexpr const char* kInternalMethod = "LINK";
/// Shard 0 takes a JobRequest at the first path, and a job's own shard at the second.
inline constexpr const char *kDispatchPath = "/dispatch", *kJobsPath = "/jobs";

using Respond = std::function<void(ext::Response)>;

struct JobRequest {
  JobKind kind = JobKind::link;
  std::string action = {};  ///< It is "list", "describe", or one that the kind knows.
  std::string name = {};
  Json body = {};
  Json::Array others = {};  ///< If it may add a job: the definitions of all others of its kind, without secrets.

  bool may_add() const { return action == "create" || action == "replace" || action == "check" || action == "reverse"; }
  std::string encode() const;
  static JobRequest decode(const std::string& text);
};

inline ext::Response json_response(const Json& body, int status = 200) {
  return {status, to_json(body), true};
}
ext::Response no_such_job(JobKind kind, const std::string& name);

/// Returns a sentence if the settings turn this kind off, and else an empty text.
std::string why_disabled(const Settings& settings, JobKind kind);

/// Returns null on a node that runs without the service, as in a simulation.
Extension* find_service(LoopServices& services);
/// Returns 0 until the first request has created the shards.
std::size_t count_shards(LogServices& services);

/// Asks the shard with the number `selector` modulo their count. `done` runs later on this loop, and gets the status
/// 503 if the shard does not answer. The body of an error is a sentence.
void ask_shard(LogServices& services, std::uint32_t selector, std::string path, std::string body, Respond done);
/// The same for all shards, which must exist. The answer is the first error, or has all items of their member `list`.
void gather(LogServices& services, const std::string& path, const std::string& body, const std::string& list,
            Respond done);
/// Only a request that may add a job creates the shards.
void ask_about_jobs(LogServices& services, const JobRequest& request, Respond done);

}  // namespace braid::federation
