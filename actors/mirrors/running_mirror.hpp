// Braid, Apache-2.0.
//
// One mirror on the loop of the extension's shard. It starts the mirror's thread from the stored state, and turns that
// thread's reports into the status, the metrics and the health report.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "actors/mirrors/worker.hpp"

namespace braid::mirrors {

/// Returns null if the key is missing.
Json stored_json(const ext::Shard& shard, const std::string& key);
TopicRecords stored_records(const ext::Shard& shard, const std::string& mirror);

class RunningMirror {
 public:
  RunningMirror(const LocalCluster::Anchor& anchor, std::string name);
  RunningMirror(const RunningMirror&) = delete;
  ~RunningMirror();

  void start();
  /// The thread changes nothing more, apart from what it has begun.
  void stop();

  /// Begins a comparison with the source, unless one is under way. `describe` has its result.
  void verify();
  const Progress& progress() const { return progress_; }
  Json describe() const;

 private:
  void show();
  void stop_verifying();
  std::shared_ptr<ext::Metric> gauge(const char* what, const char* about) const;

  const LocalCluster::Anchor anchor_;
  const std::string name_;
  std::shared_ptr<LocalCluster> local_;
  std::shared_ptr<ext::Thread> thread_;
  Progress progress_;
  std::shared_ptr<LocalCluster> verifier_;  ///< It and its thread are there during a comparison.
  std::shared_ptr<ext::Thread> verifying_thread_;
  Json verification_;
  std::int64_t max_lag_ms_ = 0, healthy_ms_ = 0;
  std::shared_ptr<ext::Metric> lag_, age_, failing_;
  std::string problem_;
  ext::Lease problem_lease_;
  Timer timer_;
};

}  // namespace braid::mirrors
