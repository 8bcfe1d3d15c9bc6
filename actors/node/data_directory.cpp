// Braid, Apache-2.0.
#include "actors/node/data_directory.hpp"

#include <cerrno>
#include <filesystem>

#include "actors/door/follower.hpp"
#include "actors/node/broker.hpp"
#include "cluster/storage/replica_files.hpp"
#include "persistence/catalog/disk_vfs.hpp"
#include "runtime/log.hpp"
#include "runtime/node_runtime.hpp"
#include "runtime/this_machine.hpp"
#include "security/stored_accounts.hpp"

namespace braid {
namespace {

Result<DataDirectory, std::string> lock_stopped(Disk& disk, const Settings& settings) {
  const auto has = [&](const char* name) {
    std::error_code error;
    return std::filesystem::exists(settings.storage.path + name, error);
  };
  if (!has("/catalog.db") && !has("/catalog.log"))
    return Unexpected{"no broker data was found in " + settings.storage.path +
                      "; pass the same settings as for `braid serve`"};
  return DataDirectory::open(disk, settings, lock_directory(settings.storage.path));
}

Outcome<std::string> store_administrator(const DataDirectory& directory, const member::Administrator& administrator) {
  const auto catalog = directory.open_catalog();
  if (!catalog) return Unexpected{catalog.error()};
  const auto whole = (*catalog)->load_whole();
  if (!whole) return Unexpected{whole.error().what};
  security::Accounts accounts;
  if (auto read = follow_accounts(accounts, *whole); !read) return read;
  const auto command = administrator.command(accounts);
  if (!command) return Unexpected{command.error()};
  if (const auto applied = (*catalog)->apply(std::vector{*command}); !applied) return Unexpected{applied.error().what};
  return ok;
}

}  // namespace

Result<DataDirectory, std::string> DataDirectory::open(Disk& disk, const Settings& settings,
                                                       const Result<std::shared_ptr<void>, std::string>& lock) {
  if (!lock) return Unexpected{lock.error()};
  const auto address = cluster::ReplicaFiles(disk, settings.storage.path, {}).find_address();
  if (!address) return Unexpected{address.error().what};
  DataDirectory directory(settings);
  directory.lock_ = *lock;
  directory.address_ = *address;
  return directory;
}

Result<std::unique_ptr<CatalogStore>, std::string> DataDirectory::open_catalog() const {
  auto store =
      CatalogStore::open({.path = settings_.storage.path + "/catalog.db", .defaults = settings_.topic_defaults});
  if (!store) return Unexpected{store.error().what};
  return std::move(*store);
}

Outcome<std::string> DataDirectory::note_reset(Disk& disk, const member::Administrator& administrator) const {
  if (const auto tried = administrator.command({}); !tried) return Unexpected{tried.error()};
  const Json note = Json::Object{{"name", administrator.name}, {"user", stored_user(administrator.user)}};
  if (const auto written = reset_file(disk).replace({Bytes::copy(to_json(note))}); !written)
    return Unexpected{written.error().what};
  return ok;
}

Result<std::optional<member::Administrator>, std::string> DataDirectory::noted_reset(Disk& disk) const {
  using Noted = std::optional<member::Administrator>;
  const auto text = reset_file(disk).read();
  if (!text && text.error().system_error != EACCES)
    return Unexpected{text.error().what + "; the administrator is reset by the first start that can read it"};
  if (text && text->empty()) return Noted();
  const Json note = text ? parse_json(text->view()).value_or({}) : Json();
  if (auto user = note.find("user") ? security::read_stored_user(*note.find("user")) : std::nullopt)
    return Noted(member::Administrator{note.text("name"), std::move(*user)});
  return Unexpected{reset_file(disk).path() + " cannot be read: run `braid user reset` again, as the broker's user"};
}

void DataDirectory::forget_reset(Disk& disk) const {
  if (const auto removed = reset_file(disk).remove(); !removed) log::error("access", "{}", removed.error().what);
}

Result<bool, std::string> reset_administrator(const Settings& settings, const std::string& name,
                                              const std::string& password) {
  NodeRuntime runtime({.loops = 1});
  Disk& disk = runtime.loop(0).disk();
  const auto directory = lock_stopped(disk, settings);
  if (!directory) return Unexpected{directory.error()};
  const auto wanted = member::Administrator::with(name, password, settings);
  const auto done =
      directory->address() ? directory->note_reset(disk, wanted) : store_administrator(*directory, wanted);
  if (!done) return Unexpected{done.error()};
  return directory->address().has_value();
}

Outcome<std::string> leave_lost_cluster(const Settings& settings) {
  NodeRuntime runtime({.loops = 1});
  Disk& disk = runtime.loop(0).disk();
  const auto directory = lock_stopped(disk, settings);
  if (!directory) return Unexpected{directory.error()};
  if (!directory->address()) return Unexpected{settings.storage.path + " is not in a cluster"};
  const auto reset = directory->noted_reset(disk);
  if (!reset) return Unexpected{reset.error()};
  if (const auto left = cluster::ReplicaFiles(disk, settings.storage.path, {}).secede(); !left)
    return Unexpected{left.error().what};
  directory->forget_reset(disk);
  return *reset ? store_administrator(*directory, **reset) : ok;
}

Outcome<std::string> skip_lost_ids(const Settings& settings) {
  NodeRuntime runtime({.loops = 1});
  const auto directory = lock_stopped(runtime.loop(0).disk(), settings);
  if (!directory) return Unexpected{directory.error()};
  const auto catalog = directory->open_catalog();
  if (!catalog) return Unexpected{catalog.error()};
  if (const auto skipped = (*catalog)->skip_ids(); !skipped) return Unexpected{skipped.error().what};
  return ok;
}

Outcome<std::string> try_catalog(const std::string& directory, std::uint64_t index) {
  NodeRuntime runtime({.loops = 1});
  Disk& disk = runtime.loop(0).disk();
  if (cluster::WholeFile{disk, directory, "catalog.log"}.exists().value_or(false))
    if (const auto left = cluster::ReplicaFiles(disk, directory, {}).secede(RaftIndex{index}); !left)
      return Unexpected{left.error().what};
  const DiskVfs without_locks(disk);  // which a share for backups may not have
  const auto catalog = CatalogStore::open({directory + "/catalog.db", {}, without_locks.name()});
  if (!catalog) return Unexpected{catalog.error().what};
  const auto whole = (*catalog)->load_whole();
  if (!whole) return Unexpected{whole.error().what};
  if (!whole->facts.empty()) return Unexpected{"it belongs to a cluster, but catalog.log is missing"};
  if (whole->version < std::max<std::uint64_t>(index, 1))
    return Unexpected{"it lacks changes, so catalog.db or catalog.db-wal is missing or damaged"};
  return ok;
}

}  // namespace braid
