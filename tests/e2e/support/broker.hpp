// Braid, Apache-2.0.
//
// The real binary in a process of its own, with a data directory of its own, for tests through real clients. Every
// start uses the same ports, so that clients find the broker again.
//
// With BRAID_CLUSTER=1 in the environment it is the data node of a cluster. Two more nodes start and stop with it, and
// MQTT clients connect to these in turn, so that a publisher and its subscriber are on different nodes.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "e2e/support/ports.hpp"
#include "e2e/support/volume.hpp"

namespace braid::e2e {

/// What the system gives a broker; 0: no limit.
struct BrokerLimits {
  std::uint64_t file_bytes = 0;    ///< no file grows beyond it (ulimit -f)
  std::uint64_t volume_bytes = 0;  ///< its data directory is a file system of its own, of this size
};

class Broker {
 public:
  /// `settings`: "a.b=c", as for --set. Starts, and waits until it is ready; a failure throws with the broker's log.
  explicit Broker(std::vector<std::string> settings = {}, BrokerLimits limits = {});
  ~Broker();
  Broker(const Broker&) = delete;
  Broker& operator=(const Broker&) = delete;

  void start();
  /// SIGTERM; waits for the end and returns the exit code.
  int stop();
  /// SIGKILL; waits for the end.
  void kill();
  void restart() {
    stop();
    start();
  }
  bool running() const;
  /// From the next start on: "a.b=c", in the place of what was said of a.b before.
  void change(const std::string& setting);
  /// From the next start on.
  void limit_files(std::uint64_t bytes) { limits_.file_bytes = bytes; }
  /// To fill and to clear; only with volume_bytes.
  SmallVolume& volume() { return *volume_; }

  std::uint16_t mqtt() const { return others_.empty() ? mqtt_ : others_[next_other_++ % others_.size()]->mqtt(); }
  std::uint16_t kafka() const { return kafka_; }
  std::uint16_t amqp() const { return amqp_; }
  std::uint16_t http() const { return http_; }
  /// Of a listener that the log names so; 0 when there is none.
  std::uint16_t port_of(const std::string& listener) const;
  std::string bootstrap() const { return "127.0.0.1:" + std::to_string(kafka_); }
  const std::string& directory() const { return directory_; }
  pid_t pid() const { return pid_; }
  /// Everything it wrote to standard error so far, over all its starts.
  std::string log() const;
  /// Waits until the log holds `text`; false after `timeout_ms`.
  bool logs(const std::string& text, int timeout_ms = 10000) const;

  /// `braid topic create NAME --partitions N ...` against this broker; fails the test if the command fails.
  void create_topic(const std::string& name, int partitions = 1, const std::vector<std::string>& config = {});

 private:
  void read_ports();

  std::vector<std::string> settings_;
  BrokerLimits limits_;
  std::string directory_;
  std::unique_ptr<SmallVolume> volume_;
  Ports ports_;
  std::unique_ptr<Ports> cluster_ports_;
  std::vector<std::unique_ptr<Broker>> others_;
  mutable std::atomic<std::size_t> next_other_ = 0;
  pid_t pid_ = -1;
  std::uint16_t mqtt_ = 0, kafka_ = 0, amqp_ = 0, http_ = 0;
};

}  // namespace braid::e2e
