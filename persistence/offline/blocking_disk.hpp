// Braid, Apache-2.0.
//
// A disk without an event loop. It does each operation with the blocking calls of another disk, when its tasks are run.
#pragma once

#include "persistence/disk.hpp"
#include "persistence/offline/task_queue.hpp"

namespace braid::offline {

class BlockingDisk final : public Disk {
 public:
  explicit BlockingDisk(Disk& base) : base_(base) {}

  /// Completes all operations that have been started.
  void run_tasks() { tasks_.run_all(); }

  IoResult<std::shared_ptr<File>> open(const std::string& path, Open mode) override;
  IoResult<std::vector<std::string>> list(const std::string& directory) override { return base_.list(directory); }
  Outcome<IoError> make_directories(const std::string& path) override { return base_.make_directories(path); }
  Outcome<IoError> remove(const std::string& path) override { return base_.remove(path); }
  Outcome<IoError> rename(const std::string& from, const std::string& to) override { return base_.rename(from, to); }
  Outcome<IoError> sync_directory(const std::string& path) override { return base_.sync_directory(path); }
  IoResult<VolumeSize> measure_volume_now(const std::string& path) override { return base_.measure_volume_now(path); }

  void create(const std::string& path, std::function<void(IoResult<std::shared_ptr<File>>)> done) override;
  void remove_later(const std::string& path, IoDone done) override;
  void rename_later(const std::string& from, const std::string& to, IoDone done) override;
  void measure_volume(const std::string& path, std::function<void(IoResult<VolumeSize>)> done) override;
  /// Fails, because only a running broker reserves space.
  void allocate(const std::string& path, std::uint64_t bytes, IoDone done) override;
  void at_turn_end(std::function<void()> work) override { tasks_.add(std::move(work)); }
  void in_next_turn(std::function<void()> work) override { tasks_.add(std::move(work)); }

 private:
  Outcome<IoError> sync_parent_of(const std::string& path);

  Disk& base_;
  TaskQueue tasks_;
};

}  // namespace braid::offline
