// Braid, Apache-2.0.
//
// The calls of a real disk. A write that the system takes only in part is gone on with, and an interrupted call is
// made again, so callers see all or an error.
#include "runtime/uv/uv_disk.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <climits>
#include <cstring>
#include <thread>
#include <utility>

#include "runtime/post_ahead.hpp"
#include "runtime/uv/uv_loop.hpp"

namespace braid {
namespace {

/// Four for each of the threads that the pool has for a loop, so that these need not wait for its turns.
constexpr std::size_t kReadsInPool = 16;
/// Who reads blocking has no timer to ask again by, so the five seconds that a failing disk is given are waited here.
constexpr int kReadPauses = 50;
constexpr std::chrono::milliseconds kReadPause(100);

IoError io_error(const char* operation, const std::string& path, int error) {
  IoErrc code = IoErrc::failed;
  if (error == ENOSPC || error == EDQUOT || error == EFBIG) code = IoErrc::no_space;
  if (error == ENOENT) code = IoErrc::not_found;
  return {code, error, std::string(operation) + ' ' + path + ": " + std::strerror(error)};
}

struct ByteRange {
  std::uint64_t begin = 0, end = 0;
};

/// A descriptor with its file's name; closed with the last user, which may be a read that has outlived its `File`.
struct Descriptor {
  UvLoop& loop;
  int number;
  std::string path;
  /// The loop's: written, and not yet put to the cache's allowance. It begins at a multiple of that one's step.
  ByteRange unjudged;
  Descriptor(UvLoop& l, int n, std::string p) : loop(l), number(n), path(std::move(p)) {}
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  ~Descriptor() {
    if (loop.is_current() && !loop.stopped())
      loop.file_closer().close(number);
    else
      ::close(number);
  }

  Outcome<IoError> write(std::uint64_t position, const std::vector<Bytes>& chunks) const {
    constexpr std::size_t kMost = std::min<std::size_t>(IOV_MAX, 256);
    std::size_t chunk = 0, offset = 0;
    while (true) {
      std::array<iovec, kMost> vectors;
      std::size_t count = 0;
      for (std::size_t i = chunk; i < chunks.size() && count < kMost; ++i) {
        const std::size_t skip = i == chunk ? offset : 0;
        if (chunks[i].size() == skip) continue;
        vectors[count++] = {const_cast<std::uint8_t*>(chunks[i].data()) + skip, chunks[i].size() - skip};
      }
      if (count == 0) return ok;
      const ssize_t written = ::pwritev(number, vectors.data(), static_cast<int>(count), static_cast<off_t>(position));
      if (written < 0 && errno == EINTR) continue;
      if (written <= 0) return Unexpected{io_error("writing", path, written < 0 ? errno : ENOSPC)};
      position += static_cast<std::uint64_t>(written);
      auto left = static_cast<std::size_t>(written);
      while (chunk < chunks.size() && left >= chunks[chunk].size() - offset) {
        left -= chunks[chunk++].size() - offset;
        offset = 0;
      }
      offset += left;
    }
  }
  void note_written(ByteRange range) {
    if (range.begin != unjudged.end) unjudged.begin = range.begin - range.begin % CacheAllowance::kStepBytes;
    unjudged.end = range.end;
  }
  /// `unwanted` leaves the page cache behind it.
  Outcome<IoError> sync(ByteRange unwanted = {}) const {
    // Not repeated when it fails: the system may have dropped what it could not write, and would then say all is well.
    if (::fdatasync(number) != 0) return Unexpected{io_error("syncing", path, errno)};
    if (unwanted.begin < unwanted.end)
      ::posix_fadvise(number, static_cast<off_t>(unwanted.begin), static_cast<off_t>(unwanted.end - unwanted.begin),
                      POSIX_FADV_DONTNEED);
    return ok;
  }
  IoResult<Bytes> read(std::uint64_t position, std::size_t length) const {
    auto block = BlockRef::make(length);
    std::size_t got = 0;
    while (got < length) {
      const ssize_t count = ::pread(number, block->data() + got, length - got, static_cast<off_t>(position + got));
      if (count < 0 && errno == EINTR) continue;
      if (count < 0) return Unexpected{io_error("reading", path, errno)};
      if (count == 0) break;
      got += static_cast<std::size_t>(count);
    }
    const auto* data = block->data();
    return Bytes(std::move(block), data, got);
  }
};

Outcome<IoError> sync_directory_now(const std::string& path) {
  const int number = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (number < 0) return Unexpected{io_error("opening", path, errno)};
  const int result = ::fsync(number);
  const int error = errno;
  ::close(number);
  if (result != 0) return Unexpected{io_error("syncing", path, error)};
  return ok;
}

std::string parent_of(const std::string& path) {
  const std::size_t slash = path.rfind('/');
  if (slash == std::string::npos) return ".";
  return slash == 0 ? "/" : path.substr(0, slash);
}

Outcome<IoError> remove_now(const std::string& path) {
  if (::unlink(path.c_str()) != 0) return Unexpected{io_error("removing", path, errno)};
  return ok;
}

Outcome<IoError> rename_now(const std::string& from, const std::string& to) {
  if (::rename(from.c_str(), to.c_str()) != 0) return Unexpected{io_error("renaming", from, errno)};
  return ok;
}

IoResult<std::shared_ptr<Descriptor>> open_now(UvLoop& loop, const std::string& path, Disk::Open mode) {
  const int flags = O_RDWR | O_CLOEXEC | (mode == Disk::Open::create_new ? O_CREAT | O_EXCL : 0);
  int number;
  do number = ::open(path.c_str(), flags, 0600);
  while (number < 0 && errno == EINTR);
  if (number < 0) return Unexpected{io_error(mode == Disk::Open::existing ? "opening" : "creating", path, errno)};
  return std::make_shared<Descriptor>(loop, number, path);
}

class UvFile final : public File {
 public:
  UvFile(UvLoop& loop, std::shared_ptr<Descriptor> descriptor) : loop_(loop), descriptor_(std::move(descriptor)) {}

  void write(std::uint64_t position, std::vector<Bytes> chunks, IoDone done) override {
    ByteRange range{position, position};
    for (const Bytes& chunk : chunks) range.end += chunk.size();
    on_disk_thread(
        [position, chunks = std::move(chunks)](const Descriptor& file) { return file.write(position, chunks); },
        [file = descriptor_, range, done = std::move(done)](Outcome<IoError> outcome) {
          file->note_written(range);
          done(std::move(outcome));
        },
        &LoopTimes::writes);
  }
  void sync(IoDone done) override {
    on_disk_thread([unwanted = take_unwanted()](const Descriptor& file) { return file.sync(unwanted); },
                   std::move(done), &LoopTimes::syncs);
  }
  void sync(std::shared_ptr<File> into, Bytes note, IoDone done) override {
    on_disk_thread(
        [into = static_cast<UvFile&>(*into).descriptor_, note = std::move(note),
         unwanted = take_unwanted()](const Descriptor& file) {
          auto synced = file.sync(unwanted);
          if (synced) (void)into->write(0, {note});
          return synced;
        },
        std::move(done), &LoopTimes::syncs);
  }
  void read(std::uint64_t position, std::size_t length, std::function<void(IoResult<Bytes>)> done) override {
    auto answer = std::make_shared<IoResult<Bytes>>(Bytes());
    disk().cache_allowance().note_read(length);
    disk().offload_read(
        [file = descriptor_, answer, position, length] {
          try {
            *answer = file->read(position, length);
          } catch (const std::bad_alloc&) {
            *answer = Unexpected{io_error("reading", file->path, ENOMEM)};
          }
          if (*answer && (*answer)->size() < length)
            *answer = Unexpected{IoError{IoErrc::too_short, 0, "reading " + file->path + ": the file ends before"}};
        },
        [answer, done = std::move(done)] { done(std::move(*answer)); });
  }

  IoResult<std::uint64_t> size_now() override {
    struct stat status {};
    if (::fstat(descriptor_->number, &status) != 0) return Unexpected{io_error("looking at", descriptor_->path, errno)};
    return static_cast<std::uint64_t>(status.st_size);
  }
  IoResult<Timestamp> changed_now() override {
    struct stat status {};
    if (::fstat(descriptor_->number, &status) != 0) return Unexpected{io_error("looking at", descriptor_->path, errno)};
    return Timestamp(std::int64_t{status.st_mtim.tv_sec} * 1000 + status.st_mtim.tv_nsec / 1'000'000);
  }
  IoResult<Bytes> read_now(std::uint64_t position, std::size_t length) override {
    const auto size = size_now();
    if (!size) return Unexpected{size.error()};
    if (position >= *size) return Bytes{};
    length = static_cast<std::size_t>(std::min<std::uint64_t>(length, *size - position));
    for (int pauses = 0;; ++pauses) {
      auto bytes = descriptor_->read(position, length);
      if (bytes || has_waited_in_vain_) return bytes;
      has_waited_in_vain_ = pauses + 1 == kReadPauses;
      std::this_thread::sleep_for(kReadPause);
    }
  }
  Outcome<IoError> write_now(std::uint64_t position, const Bytes& bytes) override {
    return descriptor_->write(position, {bytes});
  }
  Outcome<IoError> truncate_now(std::uint64_t size) override {
    if (::ftruncate(descriptor_->number, static_cast<off_t>(size)) != 0)
      return Unexpected{io_error("cutting", descriptor_->path, errno)};
    return ok;
  }
  Outcome<IoError> sync_now() override { return descriptor_->sync(); }

 private:
  UvDisk& disk() const { return static_cast<UvDisk&>(loop_.disk()); }
  /// Of what a sync that begins now has: the whole steps for which the allowance does not last.
  ByteRange take_unwanted() {
    constexpr std::uint64_t step = CacheAllowance::kStepBytes;
    ByteRange& unjudged = descriptor_->unjudged;
    ByteRange unwanted{unjudged.begin, unjudged.end - unjudged.end % step};
    unjudged.begin = unwanted.end;
    while (unwanted.begin < unwanted.end && disk().cache_allowance().take(step, loop_.now_ms())) unwanted.begin += step;
    return unwanted;
  }
  template <class Work, class Done>
  void on_disk_thread(Work work, Done done, DurationHistogram LoopTimes::*measured) {
    struct Call {
      Outcome<IoError> answer = ok;
      std::uint64_t took_ns = 0;
    };
    auto call = std::make_shared<Call>();
    loop_.disk_threads().offload(
        [file = descriptor_, call, work = std::move(work)] {
          const std::uint64_t began_ns = uv_hrtime();
          call->answer = work(*file);
          call->took_ns = uv_hrtime() - began_ns;
        },
        [call, done = std::move(done), measured, &loop = loop_] {
          (loop.times().*measured).add_ns(call->took_ns);
          done(std::move(call->answer));
        });
  }
  UvLoop& loop_;
  std::shared_ptr<Descriptor> descriptor_;
  std::atomic<bool> has_waited_in_vain_ = false;  ///< bad sectors come in numbers, and are not waited for one by one
};

}  // namespace

IoResult<std::shared_ptr<File>> UvDisk::open(const std::string& path, Open mode) {
  auto opened = open_now(loop_, path, mode);
  if (!opened) return Unexpected{opened.error()};
  return std::shared_ptr<File>(std::make_shared<UvFile>(loop_, *opened));
}

IoResult<std::vector<std::string>> UvDisk::list(const std::string& directory) {
  DIR* const opened = ::opendir(directory.c_str());
  if (!opened) return Unexpected{io_error("listing", directory, errno)};
  std::vector<std::string> names;
  errno = 0;
  while (const dirent* entry = ::readdir(opened)) {
    bool file = entry->d_type == DT_REG;
    if (entry->d_type == DT_UNKNOWN) {
      struct stat status {};
      file = ::stat((directory + '/' + entry->d_name).c_str(), &status) == 0 && S_ISREG(status.st_mode);
    }
    if (file) names.emplace_back(entry->d_name);
    errno = 0;
  }
  const int error = errno;
  ::closedir(opened);
  if (error != 0) return Unexpected{io_error("listing", directory, error)};
  std::sort(names.begin(), names.end());
  return names;
}

Outcome<IoError> UvDisk::make_directories(const std::string& path) {
  for (std::size_t end = 1; end <= path.size(); ++end) {
    if (end < path.size() && path[end] != '/') continue;
    const std::string part = path.substr(0, end);
    if (::mkdir(part.c_str(), 0700) != 0) {
      if (errno == EEXIST) continue;
      return Unexpected{io_error("creating directory", part, errno)};
    }
    // What is synced within it is promised only as far as its own name is.
    if (auto synced = sync_directory_now(parent_of(part)); !synced) return synced;
  }
  struct stat status {};
  if (::stat(path.c_str(), &status) != 0) return Unexpected{io_error("creating directory", path, errno)};
  if (!S_ISDIR(status.st_mode)) return Unexpected{io_error("creating directory", path, ENOTDIR)};
  return ok;
}

Outcome<IoError> UvDisk::remove(const std::string& path) {
  return remove_now(path);
}
Outcome<IoError> UvDisk::rename(const std::string& from, const std::string& to) {
  return rename_now(from, to);
}
Outcome<IoError> UvDisk::sync_directory(const std::string& path) {
  return sync_directory_now(path);
}

void UvDisk::create(const std::string& path, std::function<void(IoResult<std::shared_ptr<File>>)> done) {
  auto answer = std::make_shared<std::optional<IoResult<std::shared_ptr<Descriptor>>>>();
  loop_.offload(
      [this, path, answer] {
        answer->emplace(open_now(loop_, path, Open::create_new));
        if (!**answer) return;
        const auto synced = sync_directory_now(parent_of(path));
        if (synced) return;
        answer->emplace(Unexpected{synced.error()});
        (void)remove_now(path);  // its caller takes it for missing, and would never remove it
      },
      [this, answer, done = std::move(done)] {
        if (!**answer) return done(Unexpected{(*answer)->error()});
        done(std::shared_ptr<File>(std::make_shared<UvFile>(loop_, ***answer)));
      });
}

void UvDisk::remove_later(const std::string& path, IoDone done) {
  auto answer = std::make_shared<Outcome<IoError>>(ok);
  loop_.offload([path, answer] { *answer = remove_now(path); }, [answer, done = std::move(done)] { done(*answer); });
}

void UvDisk::rename_later(const std::string& from, const std::string& to, IoDone done) {
  auto answer = std::make_shared<Outcome<IoError>>(ok);
  loop_.offload(
      [from, to, answer] {
        *answer = rename_now(from, to);
        if (*answer) *answer = sync_directory_now(parent_of(to));
      },
      [answer, done = std::move(done)] { done(*answer); });
}

IoResult<VolumeSize> UvDisk::measure_volume_now(const std::string& path) {
  struct statvfs volume {};
  if (::statvfs(path.c_str(), &volume) != 0) return Unexpected{io_error("measuring the volume of", path, errno)};
  return VolumeSize{std::uint64_t{volume.f_blocks} * volume.f_frsize, std::uint64_t{volume.f_bavail} * volume.f_frsize};
}

void UvDisk::measure_volume(const std::string& path, std::function<void(IoResult<VolumeSize>)> done) {
  auto answer = std::make_shared<IoResult<VolumeSize>>(VolumeSize{});
  loop_.offload([this, path, answer] { *answer = measure_volume_now(path); },
                [answer, done = std::move(done)] { done(*answer); });
}

void UvDisk::allocate(const std::string& path, std::uint64_t bytes, IoDone done) {
  auto answer = std::make_shared<Outcome<IoError>>(ok);
  loop_.offload(
      [this, path, bytes, answer] {
        auto file = open_now(loop_, path, Open::create_new);
        if (!file) {
          *answer = Unexpected{file.error()};
          return;
        }
        const int error = ::posix_fallocate((*file)->number, 0, static_cast<off_t>(bytes));
        if (error == 0) return;
        (void)remove_now(path);
        *answer = Unexpected{io_error("allocating", path, error)};
      },
      [answer, done = std::move(done)] { done(*answer); });
}

void UvDisk::offload_read(std::function<void()> work, std::function<void()> done) {
  if (loop_.stopped()) return;
  waiting_reads_.push_back({std::move(work), std::move(done)});
  begin_reads();
}

void UvDisk::begin_reads() {
  while (reads_in_pool_.size() < kReadsInPool && !waiting_reads_.empty()) {
    Read next = std::move(waiting_reads_.front());
    waiting_reads_.pop_front();
    const auto is_at_work = std::make_shared<std::atomic<bool>>(false);
    loop_.offload(
        [is_at_work, work = std::move(next.work)] {
          *is_at_work = true;
          work();
          *is_at_work = false;
        },
        [this, number = ++reads_, done = std::move(next.done)] {
          reads_in_pool_.erase(number);
          begin_reads();
          done();
        });
    reads_in_pool_.emplace(reads_, is_at_work);
  }
}

std::uint64_t UvDisk::oldest_read() const {
  for (const auto& [number, is_at_work] : reads_in_pool_)
    if (*is_at_work) return number;
  return 0;
}

void UvDisk::drop_waiting_reads() {
  std::exchange(waiting_reads_, {}).clear();
}

void UvDisk::at_turn_end(std::function<void()> work) {
  loop_.at_turn_end(std::move(work));
}
void UvDisk::in_next_turn(std::function<void()> work) {
  post_ahead(loop_, std::move(work));
}

}  // namespace braid
