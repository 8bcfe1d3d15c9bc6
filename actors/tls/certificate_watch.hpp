// Braid, Apache-2.0.
//
// Certificates last weeks and brokers years. This looks at the files now and then, beside the loop, takes what is new
// if all of it is fit, and says in time what runs out. One for the node; it outlives the turning of its loop.
#pragma once

#include <memory>
#include <mutex>
#include <string>

#include "actors/core/metrics.hpp"
#include "actors/tls/files.hpp"
#include "runtime/loop.hpp"

namespace braid::tls {

class CertificateWatch {
 public:
  /// `metrics` are those of `loop`, where the watch begins in one of the next turns.
  CertificateWatch(Loop& loop, const TlsSettings& settings, LoopMetrics& metrics,
                   std::shared_ptr<const LoadedFiles> first);

  /// For a new connection. From any thread.
  std::shared_ptr<const Context> context() const { return in_use()->context; }
  std::shared_ptr<const LoadedFiles> in_use() const;

 private:
  struct Look {
    bool replaced = false;
    std::string refusal;
  };
  void look_later();
  /// Not on the loop, which so neither makes nor frees a long revocation list.
  Look look_at_files(std::int64_t now_s);
  void report(const Look& look);
  void warn_of_expiry();

  Loop& loop_;
  const TlsSettings& settings_;
  LoopMetrics& metrics_;
  mutable std::mutex mutex_;
  std::shared_ptr<const LoadedFiles> in_use_;  ///< under the mutex
  std::string last_refusal_;
  std::int64_t next_warning_s_ = 0;
};

}  // namespace braid::tls
