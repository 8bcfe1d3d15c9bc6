// Braid, Apache-2.0.
//
// Real files. What must not block a loop runs on other threads (own_threads.hpp, libuv's pool), and the answer comes
// back to the loop that asked.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <map>

#include "persistence/disk.hpp"
#include "runtime/uv/cache_allowance.hpp"

namespace braid {

class UvLoop;

class UvDisk final : public Disk {
 public:
  UvDisk(UvLoop& loop, std::uint64_t page_cache_bytes_per_second)
      : loop_(loop), cache_allowance_(page_cache_bytes_per_second) {}

  IoResult<std::shared_ptr<File>> open(const std::string& path, Open mode) override;
  IoResult<std::vector<std::string>> list(const std::string& directory) override;
  Outcome<IoError> make_directories(const std::string& path) override;
  Outcome<IoError> remove(const std::string& path) override;
  Outcome<IoError> rename(const std::string& from, const std::string& to) override;
  Outcome<IoError> sync_directory(const std::string& path) override;
  void create(const std::string& path, std::function<void(IoResult<std::shared_ptr<File>>)> done) override;
  void remove_later(const std::string& path, IoDone done) override;
  void rename_later(const std::string& from, const std::string& to, IoDone done) override;
  void measure_volume(const std::string& path, std::function<void(IoResult<VolumeSize>)> done) override;
  IoResult<VolumeSize> measure_volume_now(const std::string& path) override;
  void allocate(const std::string& path, std::uint64_t bytes, IoDone done) override;
  std::uint64_t oldest_read() const override;
  void at_turn_end(std::function<void()> work) override;
  void in_next_turn(std::function<void()> work) override;

  /// As Loop::offload, but only a few are in the pool at a time. Clients can ask for any number, and the pool has one
  /// line for them and for a journal's next file, the catalog, and every handshake.
  void offload_read(std::function<void()> work, std::function<void()> done);
  /// At the loop's end; nobody is told.
  void drop_waiting_reads();
  CacheAllowance& cache_allowance() { return cache_allowance_; }

 private:
  struct Read {
    std::function<void()> work, done;
  };
  void begin_reads();

  UvLoop& loop_;
  CacheAllowance cache_allowance_;
  std::deque<Read> waiting_reads_;
  std::map<std::uint64_t, std::shared_ptr<std::atomic<bool>>> reads_in_pool_;  ///< by number: whether a thread is at it
  std::uint64_t reads_ = 0;
};

}  // namespace braid
