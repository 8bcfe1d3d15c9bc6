// Braid, Apache-2.0.
//
// The jobs of one shard. Each change stops its job, is committed, and starts the job from the stored state, just as a
// failover of the shard would.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/federation/job.hpp"

namespace braid::federation {

class JobTable {
 public:
  /// It either changes the transaction, or returns the answer and leaves the job running.
  using Edit = std::function<std::optional<ext::Response>(ext::Transaction&)>;

  explicit JobTable(const JobHost& host) : host_(host) {}

  const JobHost& host() const { return host_; }
  /// Starts the jobs of that kind which belong to this shard.
  void add_kind(JobKind kind, std::unique_ptr<JobManager> manager);
  /// Returns false if neither the table nor a kind has the request's path.
  bool serve(const ext::Request& request, const Respond& respond);

  bool is_home_of(JobKind kind, const std::string& name) const;
  /// Returns null if there is no such job.
  Job* find(JobKind kind, const std::string& name) const;
  /// It has the secrets, and is null if there is no such job.
  Json definition(JobKind kind, const std::string& name) const;
  ext::Response describe(JobKind kind, const std::string& name, int status = 200) const;
  /// Unless the edit answers, the answer describes the job, or says that it is deleted.
  void change(JobKind kind, const std::string& name, Edit edit, const Respond& respond);

 private:
  using Key = std::pair<JobKind, std::string>;
  struct Entry {
    std::unique_ptr<Job> job;
    Json definition = {};
    bool is_running = false;
    std::vector<ext::Lease> problems = {};
  };

  void take(const JobRequest& request, const Respond& respond);
  void adopt(const JobRequest& request, const Respond& respond);
  void start(const Key& key, Json definition);
  void tick();
  Json description(const Key& key, const Entry& entry) const;
  static Json shown_definition(const Key& key, const Entry& entry);

  const JobHost& host_;
  std::map<JobKind, std::unique_ptr<JobManager>> managers_;
  std::map<Key, Entry> entries_;
  Timer timer_;
};

}  // namespace braid::federation
