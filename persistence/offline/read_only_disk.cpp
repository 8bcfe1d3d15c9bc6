// Braid, Apache-2.0.
#include "persistence/offline/read_only_disk.hpp"

#include <algorithm>
#include <cerrno>

#include "persistence/offline/read_length.hpp"

namespace braid::offline {
namespace {

class ReadOnlyFile final : public File, public std::enable_shared_from_this<ReadOnlyFile> {
 public:
  ReadOnlyFile(SourceFile source, TaskQueue& tasks) : source_(std::move(source)), tasks_(tasks) {}

  void read(std::uint64_t position, std::size_t length, std::function<void(IoResult<Bytes>)> done) override {
    tasks_.add([self = shared_from_this(), position, length, done = std::move(done)] {
      done(require_length(self->read_now(position, length), length));
    });
  }
  IoResult<Bytes> read_now(std::uint64_t position, std::size_t length) override {
    if (position >= source_.bytes || length == 0) return Bytes();
    return source_.read(position, std::min<std::uint64_t>(length, source_.bytes - position));
  }
  IoResult<std::uint64_t> size_now() override { return source_.bytes; }
  IoResult<Timestamp> changed_now() override { return source_.changed; }

  Outcome<IoError> write_now(std::uint64_t, const Bytes&) override { return ok; }
  Outcome<IoError> truncate_now(std::uint64_t) override { return ok; }
  Outcome<IoError> sync_now() override { return ok; }

  void write(std::uint64_t, std::vector<Bytes>, IoDone) override {}
  void sync(IoDone) override {}
  void sync(std::shared_ptr<File>, Bytes, IoDone) override {}

 private:
  const SourceFile source_;
  TaskQueue& tasks_;
};

}  // namespace

IoResult<std::shared_ptr<File>> ReadOnlyDisk::open(const std::string& path, Open mode) {
  const auto found = files_.find(path);
  if (mode == Open::existing && found == files_.end())
    return Unexpected{IoError{IoErrc::not_found, ENOENT, "open " + path}};
  return std::shared_ptr<File>(
      std::make_shared<ReadOnlyFile>(mode == Open::existing ? found->second : SourceFile{}, tasks_));
}

IoResult<std::vector<std::string>> ReadOnlyDisk::list(const std::string& directory) {
  const std::string prefix = directory + "/";
  std::vector<std::string> names;
  for (auto file = files_.lower_bound(prefix); file != files_.end() && file->first.starts_with(prefix); ++file)
    if (file->first.find('/', prefix.size()) == std::string::npos) names.push_back(file->first.substr(prefix.size()));
  if (names.empty()) return Unexpected{IoError{IoErrc::not_found, ENOENT, "list " + directory}};
  return names;
}

}  // namespace braid::offline
