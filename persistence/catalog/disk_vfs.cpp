// Braid, Apache-2.0.
//
// Names are made durable at once, when a file is opened or removed: both are rare.
#include "persistence/catalog/disk_vfs.hpp"

#include <sqlite3.h>

#include <algorithm>

namespace braid {
namespace {

struct VfsFile : sqlite3_file {
  std::shared_ptr<File> file;
};

File& file_of(sqlite3_file* handle) {
  return *static_cast<VfsFile*>(handle)->file;
}
Disk& disk_of(sqlite3_vfs* vfs) {
  return *static_cast<Disk*>(vfs->pAppData);
}

int sqlite_code(const Outcome<IoError>& outcome, int failure) {
  if (outcome) return SQLITE_OK;
  return outcome.error().code == IoErrc::no_space && failure == SQLITE_IOERR_WRITE ? SQLITE_FULL : failure;
}

Outcome<IoError> sync_name(Disk& disk, const std::string& path) {
  const auto slash = path.rfind('/');
  return disk.sync_directory(slash == std::string::npos ? "." : path.substr(0, std::max<std::size_t>(slash, 1)));
}

int vfs_read(sqlite3_file* handle, void* into, int length, sqlite3_int64 position) {
  const auto wanted = static_cast<std::size_t>(length);
  const auto bytes = file_of(handle).read_now(static_cast<std::uint64_t>(position), wanted);
  if (!bytes) return SQLITE_IOERR_READ;
  // SQLite relies on zeros behind the end.
  std::fill_n(std::copy_n(bytes->data(), bytes->size(), static_cast<std::uint8_t*>(into)), wanted - bytes->size(), 0);
  return bytes->size() == wanted ? SQLITE_OK : SQLITE_IOERR_SHORT_READ;
}

int vfs_write(sqlite3_file* handle, const void* from, int length, sqlite3_int64 position) {
  const Bytes borrowed({}, static_cast<const std::uint8_t*>(from), static_cast<std::size_t>(length));
  return sqlite_code(file_of(handle).write_now(static_cast<std::uint64_t>(position), borrowed), SQLITE_IOERR_WRITE);
}

constexpr sqlite3_io_methods vfs_file_methods = [] {
  sqlite3_io_methods methods{};
  methods.iVersion = 1;
  methods.xClose = [](sqlite3_file* handle) {
    static_cast<VfsFile*>(handle)->file.reset();
    return SQLITE_OK;
  };
  methods.xRead = vfs_read;
  methods.xWrite = vfs_write;
  methods.xTruncate = [](sqlite3_file* handle, sqlite3_int64 size) {
    return sqlite_code(file_of(handle).truncate_now(static_cast<std::uint64_t>(size)), SQLITE_IOERR_TRUNCATE);
  };
  methods.xSync = [](sqlite3_file* handle, int) { return sqlite_code(file_of(handle).sync_now(), SQLITE_IOERR_FSYNC); };
  methods.xFileSize = [](sqlite3_file* handle, sqlite3_int64* size) {
    const auto found = file_of(handle).size_now();
    *size = static_cast<sqlite3_int64>(found.value_or(0));
    return found ? SQLITE_OK : SQLITE_IOERR_FSTAT;
  };
  methods.xLock = methods.xUnlock = [](sqlite3_file*, int) { return SQLITE_OK; };
  methods.xCheckReservedLock = [](sqlite3_file*, int* reserved) {
    *reserved = 0;
    return SQLITE_OK;
  };
  methods.xFileControl = [](sqlite3_file*, int, void*) { return SQLITE_NOTFOUND; };
  methods.xSectorSize = [](sqlite3_file*) { return 4096; };
  // As SQLite's own layer assumes: a torn write harms no byte outside of it.
  methods.xDeviceCharacteristics = [](sqlite3_file*) { return SQLITE_IOCAP_POWERSAFE_OVERWRITE; };
  return methods;
}();

int vfs_open(sqlite3_vfs* vfs, const char* path, sqlite3_file* handle, int flags, int* granted) {
  handle->pMethods = nullptr;
  if (!path) return SQLITE_CANTOPEN;
  Disk& disk = disk_of(vfs);
  auto file = disk.open(path, Disk::Open::existing);
  if (!file && file.error().code == IoErrc::not_found && (flags & SQLITE_OPEN_CREATE))
    file = disk.open(path, Disk::Open::create_new);
  // Also of one that was there: its maker may have been killed before this line.
  if (!file || !sync_name(disk, path)) return SQLITE_CANTOPEN;
  new (handle) VfsFile{{&vfs_file_methods}, std::move(*file)};
  if (granted) *granted = flags;
  return SQLITE_OK;
}

int vfs_delete(sqlite3_vfs* vfs, const char* path, int) {
  if (const auto removed = disk_of(vfs).remove(path); !removed)
    return removed.error().code == IoErrc::not_found ? SQLITE_IOERR_DELETE_NOENT : SQLITE_IOERR_DELETE;
  return sqlite_code(sync_name(disk_of(vfs), path), SQLITE_IOERR_DIR_FSYNC);
}

int vfs_access(sqlite3_vfs* vfs, const char* path, int, int* exists) {
  const auto file = disk_of(vfs).open(path, Disk::Open::existing);
  *exists = file.has_value();
  return file || file.error().code == IoErrc::not_found ? SQLITE_OK : SQLITE_IOERR_ACCESS;
}

int vfs_full_path(sqlite3_vfs*, const char* path, int room, char* full) {
  const std::size_t bytes = std::strlen(path) + 1;
  if (bytes > static_cast<std::size_t>(room)) return SQLITE_CANTOPEN;
  std::memcpy(full, path, bytes);
  return SQLITE_OK;
}

}  // namespace

// What has nothing to do with files stays the system's.
DiskVfs::DiskVfs(Disk& disk)
    : name_("braid-disk-" + std::to_string(reinterpret_cast<std::uintptr_t>(this))),
      vfs_(std::make_unique<sqlite3_vfs>()) {
  const sqlite3_vfs& system = *sqlite3_vfs_find(nullptr);
  vfs_->iVersion = 1;
  vfs_->szOsFile = sizeof(VfsFile);
  vfs_->mxPathname = system.mxPathname;
  vfs_->zName = name();
  vfs_->pAppData = &disk;
  vfs_->xOpen = vfs_open;
  vfs_->xDelete = vfs_delete;
  vfs_->xAccess = vfs_access;
  vfs_->xFullPathname = vfs_full_path;
  vfs_->xRandomness = system.xRandomness;
  vfs_->xSleep = system.xSleep;
  vfs_->xCurrentTime = system.xCurrentTime;
  sqlite3_vfs_register(vfs_.get(), 0);
}

DiskVfs::~DiskVfs() {
  sqlite3_vfs_unregister(vfs_.get());
}

}  // namespace braid
