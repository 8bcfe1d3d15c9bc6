// Braid, Apache-2.0.
//
// Files that somebody removes, as a job that cleans up old ones does, are read and written through their handles as
// ever. The next start would lack them, and journals are of no use without their catalog.
#include <fcntl.h>
#include <sqlite3.h>
#include <unistd.h>

#include <cstdio>
#include <cstring>
#include <filesystem>

#include "persistence/catalog/store.hpp"

namespace braid {
namespace {

bool is_gone(const std::string& path) {
  return ::access(path.c_str(), F_OK) != 0 && errno == ENOENT;
}

bool open_and_sync(const std::string& path, int flags) {
  const int file = ::open(path.c_str(), flags | O_CLOEXEC, 0600);
  if (file < 0) return false;
  const bool is_synced = ::fsync(file) == 0;
  ::close(file);
  return is_synced;
}

/// Page for page, so the old write-ahead log does it no harm if a crash leaves that beside it.
Outcome<std::string> copy_database(sqlite::Database& from, const std::string& path) {
  if (!open_and_sync(path, O_WRONLY | O_CREAT | O_TRUNC)) return Unexpected{std::strerror(errno)};
  sqlite::Database to;
  if (!to.open(path) || !to.execute("PRAGMA journal_mode = OFF; PRAGMA synchronous = FULL"))
    return Unexpected{to.error().what};
  sqlite3_backup* const copy = sqlite3_backup_init(to.handle(), "main", from.handle(), "main");
  const int code = copy ? sqlite3_backup_step(copy, -1) : sqlite3_errcode(to.handle());
  sqlite3_backup_finish(copy);
  if (code != SQLITE_DONE) return Unexpected{sqlite3_errstr(code)};
  return ok;
}

Outcome<std::string> check_copy(const std::string& path, const CatalogState& state) {
  const auto copy = CatalogStore::open({.path = path, .defaults = {}});
  if (!copy) return Unexpected{copy.error().what};
  if (const auto topics = (*copy)->load_topics(); !topics) return Unexpected{topics.error().what};
  if ((*copy)->state() != state) return Unexpected{"it has lost changes"};
  return ok;
}

}  // namespace

Result<std::unique_ptr<CatalogStore>, CatalogError> CatalogStore::write_anew_if_removed() {
  const std::string path = sqlite3_db_filename(database_.handle(), "main");  // with links followed
  const std::string log = path + "-wal", fresh = path + ".new";
  int has_moved = 0;
  const bool is_file =
      sqlite3_file_control(database_.handle(), "main", SQLITE_FCNTL_HAS_MOVED, &has_moved) == SQLITE_OK;
  if (!is_file || (!has_moved && !is_gone(log))) return std::unique_ptr<CatalogStore>();

  const auto failure = [&](const std::string& why) {
    return Unexpected{
        CatalogError{Errc::storage_failed, "the catalog " + path + " was removed, and cannot be rewritten: " + why}};
  };
  auto copied = copy_database(database_, fresh);
  if (copied) copied = check_copy(fresh, state_);
  if (!copied) {
    ::unlink(fresh.c_str());
    return failure(copied.error());
  }
  if (has_moved && !is_gone(path))
    return failure("another file has its name. Remove that file before the broker stops; the correct one is " + fresh);
  const std::string directory = std::filesystem::path(path).replace_filename(".");
  if (std::rename(fresh.c_str(), path.c_str()) != 0 || !open_and_sync(directory, O_RDONLY) ||
      (::unlink(log.c_str()) != 0 && errno != ENOENT))
    return failure(std::strerror(errno));
  return open(options_);  // when this one is closed SQLite sees that it has moved, and leaves the new log alone
}

}  // namespace braid
