// Braid, Apache-2.0.
#include "persistence/offline/blocking_disk.hpp"

#include <cerrno>

#include "persistence/offline/read_length.hpp"

namespace braid::offline {
namespace {

class BlockingFile final : public File {
 public:
  BlockingFile(std::shared_ptr<File> base, TaskQueue& tasks) : base_(std::move(base)), tasks_(tasks) {}

  void write(std::uint64_t position, std::vector<Bytes> chunks, IoDone done) override {
    tasks_.add([base = base_, position, chunks = std::move(chunks), done = std::move(done)] {
      std::string whole;
      for (const Bytes& chunk : chunks) whole += chunk.view();
      done(base->write_now(position, Bytes::copy(whole)));
    });
  }
  void sync(IoDone done) override {
    tasks_.add([base = base_, done = std::move(done)] { done(base->sync_now()); });
  }
  void sync(std::shared_ptr<File> into, Bytes note, IoDone done) override {
    sync([into = std::move(into), note = std::move(note), done = std::move(done)](const Outcome<IoError>& synced) {
      if (synced) (void)into->write_now(0, note);
      done(synced);
    });
  }
  void read(std::uint64_t position, std::size_t length, std::function<void(IoResult<Bytes>)> done) override {
    tasks_.add([base = base_, position, length, done = std::move(done)] {
      done(require_length(base->read_now(position, length), length));
    });
  }

  IoResult<std::uint64_t> size_now() override { return base_->size_now(); }
  IoResult<Timestamp> changed_now() override { return base_->changed_now(); }
  IoResult<Bytes> read_now(std::uint64_t position, std::size_t length) override {
    return base_->read_now(position, length);
  }
  Outcome<IoError> write_now(std::uint64_t position, const Bytes& bytes) override {
    return base_->write_now(position, bytes);
  }
  Outcome<IoError> truncate_now(std::uint64_t size) override { return base_->truncate_now(size); }
  Outcome<IoError> sync_now() override { return base_->sync_now(); }

 private:
  const std::shared_ptr<File> base_;
  TaskQueue& tasks_;
};

}  // namespace

IoResult<std::shared_ptr<File>> BlockingDisk::open(const std::string& path, Open mode) {
  auto file = base_.open(path, mode);
  if (!file) return file;
  return std::shared_ptr<File>(std::make_shared<BlockingFile>(std::move(*file), tasks_));
}

Outcome<IoError> BlockingDisk::sync_parent_of(const std::string& path) {
  return base_.sync_directory(path.substr(0, path.rfind('/')));
}

void BlockingDisk::create(const std::string& path, std::function<void(IoResult<std::shared_ptr<File>>)> done) {
  tasks_.add([this, path, done = std::move(done)] {
    auto file = open(path, Open::create_new);
    if (const auto synced = file ? sync_parent_of(path) : ok; !synced) return done(Unexpected{synced.error()});
    done(std::move(file));
  });
}

void BlockingDisk::remove_later(const std::string& path, IoDone done) {
  tasks_.add([this, path, done = std::move(done)] { done(remove(path)); });
}

void BlockingDisk::rename_later(const std::string& from, const std::string& to, IoDone done) {
  tasks_.add([this, from, to, done = std::move(done)] {
    const auto renamed = rename(from, to);
    done(renamed ? sync_parent_of(to) : renamed);
  });
}

void BlockingDisk::measure_volume(const std::string& path, std::function<void(IoResult<VolumeSize>)> done) {
  tasks_.add([this, path, done = std::move(done)] { done(measure_volume_now(path)); });
}

void BlockingDisk::allocate(const std::string& path, std::uint64_t, IoDone done) {
  tasks_.add([path, done = std::move(done)] {
    done(Unexpected{IoError{IoErrc::failed, ENOTSUP, "allocate " + path}});
  });
}

}  // namespace braid::offline
