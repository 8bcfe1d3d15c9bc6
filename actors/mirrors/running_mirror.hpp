// Braid, Apache-2.0.
//
// One mirror on the loop of its shard. It starts the mirror's thread from the stored state, and turns that
// thread's reports into the status, the metrics and the health report.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "actors/mirrors/worker.hpp"

namespace braid::mirrors {

TopicRecords stored_records(const ext::Shard& shard, const std::string& mirror);

class RunningMirror final : public federation::Job {
 public:
  RunningMirror(const federation::JobHost& host, std::string name);
  RunningMirror(const RunningMirror&) = delete;
  ~RunningMirror() override;

  void start(const Json& definition) override;
  /// The thread changes nothing more, apart from what it has begun.
  void stop() override;
  std::vector<std::string> tick() override;
  federation::JobStatus status() const override;

  /// Begins a comparison with the source, unless one is under way. The status has its result.
  void verify();
  const Progress& progress() const { return progress_; }

 private:
  void show();
  void stop_verifying();
  std::shared_ptr<ext::Metric> gauge(const char* what, const char* about) const;

  const federation::JobHost& host_;
  const std::string name_;
  std::shared_ptr<LocalCluster> local_;
  std::shared_ptr<ext::Thread> thread_;
  Progress progress_;
  std::shared_ptr<LocalCluster> verifier_;  ///< It and its thread are there during a comparison.
  std::shared_ptr<ext::Thread> verifying_thread_;
  Json verification_;
  std::int64_t max_lag_ms_ = 0, healthy_ms_ = 0, show_at_ms_ = 0;
  std::shared_ptr<ext::Metric> lag_, age_, failing_;
  std::vector<std::string> problems_;  ///< These are for the health report.
};

}  // namespace braid::mirrors
