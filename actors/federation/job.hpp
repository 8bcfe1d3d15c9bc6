// Braid, Apache-2.0.
//
// What the runner needs of a link, a mirror or a bridge, and what it gives them. All of it runs in the context of the
// job's shard.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "actors/extensions/instance.hpp"
#include "actors/federation/dialer.hpp"
#include "actors/federation/requests.hpp"

namespace braid::federation {

struct JobHost {
  ext::Shard& shard;
  ExtensionInstance& instance;
  kafka::Access& access;  ///< It may use all topics, on any node.
  Dialer& dialer;

  /// Returns null if the key is missing.
  Json stored(const std::string& key) const {
    const auto found = shard.state().find(key);
    return found == shard.state().end() ? Json() : parse_json(found->second).value_or({});
  }
};

struct JobStatus {
  std::string state, error;
  std::int64_t last_contact_ms = 0;  ///< It counts from 1970, and is 0 before the first contact.
  Json::Object details = {};         ///< These are particular to its kind.
};

class Job {
 public:
  virtual ~Job() = default;

  /// It is stopped or new, and begins from the shard's committed state.
  virtual void start(const Json& definition) = 0;
  /// It stores nothing more, and ends its connections.
  virtual void stop() = 0;
  /// It is called four times a second. Each result completes "the link NAME ..." for the health report.
  virtual std::vector<std::string> tick() = 0;
  virtual JobStatus status() const = 0;
};

/// What is particular to one kind of job, at one shard.
class JobManager {
 public:
  virtual ~JobManager() = default;

  virtual std::unique_ptr<Job> make_job(const std::string& name) = 0;
  /// Returns the definitions by name, for a kind that the settings define.
  virtual Json::Object configured() const { return {}; }
  /// Takes an action other than listing and describing. The job exists, unless the action may add it.
  virtual void act(const JobRequest& request, const Respond& respond) = 0;
  /// Takes a request at a path of this kind's own. Returns false for any other path.
  virtual bool serve(const ext::Request& /*request*/, const Respond& /*respond*/) { return false; }
};

}  // namespace braid::federation
