// Braid, Apache-2.0.
//
// `braid backup` and `braid restore`. A backup is `manifest.json`, which lists the files of a data directory as they
// were at one moment, and `blocks/`, their parts, each under its SHA-256. Blocks are only added until a new manifest
// has replaced the old one, so whenever a backup is cut off, the one before it is whole.
#include <set>

#include "actors/admin/upkeep/backups.hpp"
#include "actors/node/broker.hpp"
#include "apps/braid/commands.hpp"
#include "apps/braid/files.hpp"
#include "objects/backup_mark.hpp"
#include "runtime/this_machine.hpp"

namespace braid::cli {
namespace {

constexpr std::int64_t manifest_format = 1;

class BackupDirectory {
 public:
  explicit BackupDirectory(std::string path) : path_(std::move(path)) {}

  std::string manifest_path() const { return path_ + "/manifest.json"; }
  std::string block_path(const std::string& hash) const {
    if (hash.size() != 64 || hash.find_first_not_of("0123456789abcdef") != std::string::npos)
      fail(manifest_path() + " is damaged");
    return path_ + "/blocks/" + hash.substr(0, 2) + "/" + hash;
  }

  /// Null when there is none.
  Json read_manifest() const {
    if (!exists(manifest_path())) return {};
    const auto manifest = parse_json(read_input(manifest_path(), 1 << 30));
    if (!manifest || manifest->items("files").empty()) fail(manifest_path() + " is damaged");
    if (number_of(*manifest, "format") != manifest_format)
      fail(manifest_path() + " was written by another version of Braid");
    return *manifest;
  }

  std::string read_block(const std::string& hash) const {
    std::string bytes = read_input(block_path(hash));
    if (block_hash(bytes) != hash)
      fail(block_path(hash) + " is damaged; remove it, and the next backup fetches it again");
    return bytes;
  }

  std::string add_block(const std::string& bytes) const {
    const std::string hash = block_hash(bytes);
    make_directories(path_ + "/blocks/" + hash.substr(0, 2));
    if (!exists(block_path(hash))) replace_file(block_path(hash), bytes);
    return hash;
  }

  void commit(const Json& manifest) const {
    const auto folders = list_directory(path_ + "/blocks");
    for (const std::string& folder : folders) sync_directory(path_ + "/blocks/" + folder);
    replace_file(manifest_path(), to_json(manifest, true) + '\n');
    sync_directory(path_);
    std::set<std::string> used;
    for (const Json& file : manifest.items("files"))
      for (const Json& hash : file.items("blocks")) used.insert(text_of(hash));
    for (const std::string& folder : folders)
      for (const std::string& name : list_directory(path_ + "/blocks/" + folder))
        if (!used.contains(name)) remove_path(path_ + "/blocks/" + folder + "/" + name);
  }

 private:
  std::string path_;
};

std::shared_ptr<void> lock_or_fail(const std::string& directory) {
  const auto held = lock_directory(directory);
  if (!held) fail(held.error());
  return *held;
}

/// Beside what a new file system has.
std::vector<std::string> content_of(const std::string& directory) {
  auto names = list_directory(directory);
  std::erase(names, "lost+found");
  return names;
}

void restore_file(const BackupDirectory& from, const Json& file, const std::string& data) {
  const std::string name = file.text("name"), path = data + "/" + name;
  if (name.empty() || name.find("..") != std::string::npos) fail(from.manifest_path() + " is damaged");
  const std::string folder = path.substr(0, path.rfind('/'));
  make_directories(folder);
  NewFile restored(path);
  std::int64_t bytes = 0;
  for (const Json& hash : file.items("blocks")) {
    const std::string block = from.read_block(text_of(hash));
    restored.append(block);
    bytes += std::ssize(block);
  }
  if (bytes != number_of(file, "bytes")) fail(from.manifest_path() + " is damaged");
  if (file.find("changed_ns")) restored.set_changed(number_of(file, "changed_ns"));
  restored.sync();
  sync_directory(folder);
}

/// Damage in a journal costs some records. Without its catalog a backup is worth nothing, and must replace no other.
void check_catalog(const BackupDirectory& directory, const Json::Array& files, std::int64_t index) {
  const std::string trial = directory.manifest_path() + ".trial";
  remove_path(trial);
  make_directories(trial);
  for (const Json& file : files)
    if (file.text("name").starts_with("catalog.")) restore_file(directory, file, trial);
  const auto tried = try_catalog(trial, static_cast<std::uint64_t>(index));
  remove_path(trial);
  if (!tried)
    fail("the backup was not updated, because no broker could start from this broker's catalog: " + tried.error());
}

}  // namespace

void backup(Call& call) {
  const std::string& path = call.operands[0];
  const BackupDirectory directory(path);
  make_directories(path);
  for (const std::string& name : content_of(path))
    if (name != "blocks" && !name.starts_with("manifest.json")) fail("'" + path + "' is neither empty nor a backup");
  const auto held = lock_or_fail(path);
  const Json before = directory.read_manifest(), moment = call.ask("POST", "/api/v1/backups");
  const std::string api_backup = "/api/v1/backups/" + escape_path(moment.text("id"));
  if (before.find("cluster_id") && before.text("cluster_id") != moment.text("cluster_id")) {
    call.ask("DELETE", api_backup);
    fail("'" + path + "' is the backup of another broker, of the cluster " + before.text("cluster_id"));
  }
  std::map<std::string, const Json*> known;
  for (const Json& file : before.items("files")) known[file.text("name")] = &file;

  const std::int64_t block_bytes = std::max<std::int64_t>(number_of(moment, "block_bytes"), 1);
  std::int64_t bytes = 0, new_bytes = 0;
  Json::Array files;
  for (const Json& file : moment.items("files")) {
    const Json none, &old = known.contains(file.text("name")) ? *known[file.text("name")] : none;
    const bool is_unchanged = file.find("changed_ns") &&
                              number_of(old, "changed_ns") == number_of(file, "changed_ns") &&
                              number_of(old, "bytes") == number_of(file, "bytes");
    Json::Array blocks;
    for (std::size_t i = 0; std::ssize(blocks) * block_bytes < number_of(file, "bytes"); ++i) {
      std::string hash = i < old.items("blocks").size() ? text_of(old.items("blocks")[i]) : "";
      if (!hash.empty() && !exists(directory.block_path(hash))) hash.clear();
      if (hash.empty() || !is_unchanged) {
        const std::string part = api_backup + "/" + escape_path(file.text("name")) + "/" + std::to_string(i);
        const std::string block = call.admin().fetch(with_query(part, "unless", hash));
        if (!block.empty() || hash.empty()) hash = directory.add_block(block);
        new_bytes += std::ssize(block);
      }
      blocks.push_back(hash);
    }
    Json::Object entry = *file.get<Json::Object>();
    entry.emplace_back("blocks", std::move(blocks));
    files.push_back(std::move(entry));
    bytes += number_of(file, "bytes");
  }
  call.ask("DELETE", api_backup);
  check_catalog(directory, files, number_of(moment, "catalog_index"));
  Json::Object manifest{{"format", manifest_format}};
  for (const char* name : {"cluster_id", "version", "time"}) manifest.emplace_back(name, member_of(moment, name));
  manifest.emplace_back("files", std::move(files));
  directory.commit(manifest);
  call.say(
      Json::Object{
          {"directory", path}, {"time", member_of(moment, "time")}, {"bytes", bytes}, {"new_bytes", new_bytes}},
      "backed up " + rounded_size(bytes) + " to " + path + ", " + rounded_size(new_bytes) + " of it new");
}

void restore(Call& call) {
  if (call.has("store") != call.operands.empty()) fail("expected either DIR or --store", exit_code::usage);
  if (call.has("store")) return restore_from_store(call);
  if (call.has("folder") || call.has("dry-run")) fail("--folder and --dry-run require --store", exit_code::usage);
  const Settings settings = load_named_settings(call).settings;
  const std::string &data = settings.storage.path, mark = data + "/" + std::string(kUnfinishedRestore);
  const BackupDirectory directory(call.operands[0]);
  const Json manifest = directory.read_manifest();
  if (!manifest.find("files")) fail("there is no finished backup in '" + call.operands[0] + "'", exit_code::not_found);
  make_directories(data);
  {
    const auto held = lock_or_fail(data);
    if (!exists(mark) && !content_of(data).empty())
      fail("'" + data + "' is not empty; set storage.path to an empty directory");
    NewFile(mark).sync();
    sync_directory(data);
    for (const std::string& name : content_of(data))
      if (name != kUnfinishedRestore) remove_path(data + "/" + name);
    for (const Json& file : manifest.items("files")) restore_file(directory, file, data);
  }
  const bool was_in_cluster = exists(data + "/catalog.log");
  if (const auto left = was_in_cluster ? leave_lost_cluster(settings) : skip_lost_ids(settings); !left)
    fail(left.error());
  NewFile(data + "/" + std::string(objects::kBackupMark)).sync();
  sync_directory(data);
  remove_path(mark);
  sync_directory(data);
  call.say(Json::Object{{"directory", data}, {"time", member_of(manifest, "time")}, {"was_in_cluster", was_in_cluster}},
           "restored " + data + ": `braid serve` with the same settings starts from it" +
               (was_in_cluster ? ", without seeds; others join it by `braid cluster join-token`" : ""));
}

}  // namespace braid::cli
