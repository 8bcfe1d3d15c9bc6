// Braid, Apache-2.0.
//
// New content is written beside the old, and takes its name when it is synced.
#include "cluster/storage/whole_file.hpp"

namespace braid::cluster {

IoResult<bool> WholeFile::exists() const {
  const auto file = disk.open(path(), Disk::Open::existing);
  if (!file && file.error().code != IoErrc::not_found) return Unexpected{file.error()};
  return file.has_value();
}

IoResult<Bytes> WholeFile::read() const {
  const auto file = disk.open(path(), Disk::Open::existing);
  if (file) return (*file)->read_now(0, SIZE_MAX);
  if (file.error().code == IoErrc::not_found) return Bytes{};
  return Unexpected{file.error()};
}

IoResult<std::shared_ptr<File>> WholeFile::replace(const std::vector<Bytes>& chunks) const {
  const std::string draft = path() + ".new";
  (void)disk.remove(draft);  // if one stays, the next line says so
  auto file = disk.open(draft, Disk::Open::create_new);
  if (!file) return file;
  Outcome<IoError> done = ok;
  std::uint64_t position = 0;
  for (const auto& chunk : chunks) {
    if (done) done = (*file)->write_now(position, chunk);
    position += chunk.size();
  }
  if (done) done = (*file)->sync_now();
  if (done) done = disk.rename(draft, path());
  if (done) done = disk.sync_directory(directory);
  if (done) return file;
  (void)disk.remove(draft);  // it may be what fills the disk
  return Unexpected{done.error()};
}

Outcome<IoError> WholeFile::remove() const {
  if (auto removed = disk.remove(path()); !removed && removed.error().code != IoErrc::not_found) return removed;
  return disk.sync_directory(directory);
}

Outcome<IoError> write_and_sync(File& file, std::uint64_t position, const Bytes& bytes) {
  if (auto written = file.write_now(position, bytes); !written) return written;
  return file.sync_now();
}

}  // namespace braid::cluster
