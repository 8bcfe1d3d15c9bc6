// Braid, Apache-2.0.
//
// Lets a journal be opened and read without any change to its files, which may also be the blocks of a backup.
//
// Opening a journal repairs it: recovery cuts a torn tail, removes leftovers, and writes again what may not be durable.
// None of that changes what a read returns, so the blocking calls that modify files succeed without an effect. The
// calls with a callback never complete, so the journal does not count on a footer or a checkpoint that is not there.
#pragma once

#include <map>

#include "persistence/disk.hpp"
#include "persistence/offline/task_queue.hpp"

namespace braid::offline {

struct SourceFile {
  std::uint64_t bytes = 0;
  Timestamp changed{-1};
  /// Is asked only for ranges within `bytes`.
  std::function<IoResult<Bytes>(std::uint64_t position, std::size_t length)> read;
};
/// By their paths.
using SourceFiles = std::map<std::string, SourceFile>;

class ReadOnlyDisk final : public Disk {
 public:
  explicit ReadOnlyDisk(SourceFiles files) : files_(std::move(files)) {}

  /// Completes all reads that have been started.
  void run_tasks() { tasks_.run_all(); }

  IoResult<std::shared_ptr<File>> open(const std::string& path, Open mode) override;
  IoResult<std::vector<std::string>> list(const std::string& directory) override;
  void at_turn_end(std::function<void()> work) override { tasks_.add(std::move(work)); }
  void in_next_turn(std::function<void()> work) override { tasks_.add(std::move(work)); }

  Outcome<IoError> make_directories(const std::string&) override { return ok; }
  Outcome<IoError> remove(const std::string&) override { return ok; }
  Outcome<IoError> rename(const std::string&, const std::string&) override { return ok; }
  Outcome<IoError> sync_directory(const std::string&) override { return ok; }
  IoResult<VolumeSize> measure_volume_now(const std::string&) override { return VolumeSize{}; }

  void create(const std::string&, std::function<void(IoResult<std::shared_ptr<File>>)>) override {}
  void remove_later(const std::string&, IoDone) override {}
  void rename_later(const std::string&, const std::string&, IoDone) override {}
  void measure_volume(const std::string&, std::function<void(IoResult<VolumeSize>)>) override {}
  void allocate(const std::string&, std::uint64_t, IoDone) override {}

 private:
  const SourceFiles files_;
  TaskQueue tasks_;
};

}  // namespace braid::offline
