// Braid, Apache-2.0.
//
// `braid backup` and `braid restore`. A backup is `manifest.json`, which lists the files of a data directory as they
// were at one moment, and `blocks/`, their parts, each under its SHA-256. Blocks are only added until a new manifest
// has replaced the old one, so whenever a backup is cut off, the one before it is whole.
//
// A cluster's backup has the catalog's files, the journals of each node that led shards, and a list of those leaders.
#include <set>

#include "actors/admin/upkeep/backups.hpp"
#include "actors/node/broker.hpp"
#include "apps/braid/commands.hpp"
#include "apps/braid/files.hpp"
#include "apps/braid/rebuild/new_data_directory.hpp"
#include "apps/braid/rebuild/progress.hpp"
#include "apps/braid/rebuild/source_files.hpp"
#include "objects/backup_mark.hpp"
#include "persistence/journal/journal.hpp"
#include "runtime/this_machine.hpp"

namespace braid::cli {
namespace {

/// The second is for the backup of a cluster, which an older release would restore without its journals.
constexpr std::int64_t manifest_format = 1, cluster_manifest_format = 2;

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
    if (const auto format = number_of(*manifest, "format");
        format != manifest_format && format != cluster_manifest_format)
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

std::uint64_t total_bytes_of(const Json& listing) {
  std::uint64_t bytes = 0;
  for (const Json& file : listing.items("files")) bytes += static_cast<std::uint64_t>(number_of(file, "bytes"));
  return bytes;
}

/// Returns null unless it is the backup of a cluster, with the journals of its leaders.
const Json* find_leaders_file(const Json& listing) {
  for (const Json& file : listing.items("files"))
    if (file.text("name") == kShardLeadersFile) return &file;
  return nullptr;
}

void restore_file(const BackupDirectory& from, const Json& file, const std::string& data,
                  Progress* progress = nullptr) {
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
    if (progress) progress->add(block.size());
  }
  if (bytes != number_of(file, "bytes")) fail(from.manifest_path() + " is damaged");
  if (file.find("changed_ns")) restored.set_changed(number_of(file, "changed_ns"));
  restored.sync();
  sync_directory(folder);
}

/// Reads a file from its blocks, and checks each block when it is first used.
offline::SourceFile open_in_backup(const BackupDirectory& from, const Json& file) {
  constexpr std::uint64_t block_bytes = HeldFiles::kBlockBytes;
  const auto bytes = static_cast<std::uint64_t>(number_of(file, "bytes"));
  if (number_of(file, "bytes") < 0 || file.items("blocks").size() != (bytes + block_bytes - 1) / block_bytes)
    fail(from.manifest_path() + " is damaged");
  const auto is_checked = std::make_shared<std::vector<bool>>(file.items("blocks").size());
  const auto read = [&from, &file, is_checked](std::uint64_t position, std::size_t length) -> IoResult<Bytes> {
    std::string content;
    while (content.size() < length) {
      const std::uint64_t at = position + content.size(), index = at / block_bytes, within = at % block_bytes;
      const std::string hash = text_of(file.items("blocks")[index]);
      if (!(*is_checked)[index]) from.read_block(hash);
      (*is_checked)[index] = true;
      const auto part =
          read_range(from.block_path(hash), within, std::min(length - content.size(), block_bytes - within));
      if (!part) fail(part.error().what);
      content += part->view();
    }
    return Bytes::copy(content);
  };
  return {bytes, Timestamp(number_of(file, "changed_ns") / 1'000'000), read};
}

std::vector<NodeId> read_leaders(const BackupDirectory& from, const Json& file) {
  std::string text;
  for (const Json& hash : file.items("blocks")) text += from.read_block(text_of(hash));
  const Json content = parse_json(text).value_or(Json());
  std::vector<NodeId> leaders;
  for (const Json& leader : content.items("leaders")) {
    const auto* id = leader.get<std::int64_t>();
    if (!id) fail(from.manifest_path() + " is damaged");
    leaders.emplace_back(static_cast<std::int32_t>(*id));
  }
  if (leaders.empty() || leaders.size() > journal::kMaxShards) fail(from.manifest_path() + " is damaged");
  return leaders;
}

StoredNode open_node_in_backup(const BackupDirectory& from, const Json& manifest, NodeId node, std::size_t shards) {
  const std::string folder = backup_folder_of(node);
  offline::SourceFiles files;
  for (const Json& file : manifest.items("files"))
    if (const std::string name = file.text("name"); name.starts_with(folder))
      files[name.substr(folder.size())] = open_in_backup(from, file);
  return {"node " + std::to_string(node.value), files, static_cast<std::uint32_t>(shards)};
}

/// Takes each shard from the journals of the node that led it.
void restore_shards(Call& call, const BackupDirectory& from, const Json& manifest, NewDataDirectory& data) {
  for (const Json& file : manifest.items("files"))
    if (file.text("name").starts_with("catalog.")) restore_file(from, file, data.path());
  const std::vector<NodeId> leaders = read_leaders(from, *find_leaders_file(manifest));
  std::map<NodeId, StoredNode> nodes;
  for (const NodeId node : std::set(leaders.begin(), leaders.end()))
    for (const std::string& damage :
         nodes.emplace(node, open_node_in_backup(from, manifest, node, leaders.size())).first->second.damages())
      call.err << "braid: " << damage << "\n";
  std::vector<const StoredReplica*> replicas;
  for (std::uint32_t shard = 0; shard < leaders.size(); ++shard) {
    const StoredNode& leader = nodes.at(leaders[shard]);
    if (const StoredReplica* replica = leader.find(ShardId(shard)))
      replicas.push_back(replica);
    else if (leader.damages().empty())
      fail(from.manifest_path() + " is damaged: it lacks the journal of shard " + std::to_string(shard));
    else
      call.err << "braid: shard " << shard << " is lost, because the journals of its leader are damaged\n";
  }
  data.write_journals(call, manifest.text("cluster_id"), replicas);
}

void restore_files(Call& call, const BackupDirectory& from, const Json& manifest, const std::string& data) {
  Progress progress(call, "restoring", total_bytes_of(manifest));
  for (const Json& file : manifest.items("files")) restore_file(from, file, data, &progress);
  progress.finish();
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
  Progress progress(call, "backing up", total_bytes_of(moment));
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
      progress.add(static_cast<std::uint64_t>(
          std::min(block_bytes, number_of(file, "bytes") - std::ssize(blocks) * block_bytes)));
      blocks.push_back(hash);
    }
    Json::Object entry = *file.get<Json::Object>();
    entry.emplace_back("blocks", std::move(blocks));
    files.push_back(std::move(entry));
    bytes += number_of(file, "bytes");
  }
  progress.finish();
  call.ask("DELETE", api_backup);
  check_catalog(directory, files, number_of(moment, "catalog_index"));
  Json::Object manifest{{"format", find_leaders_file(moment) ? cluster_manifest_format : manifest_format}};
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
  if (call.has("store") && (call.has("progress") || call.has("new-cluster")))
    fail("--progress and --new-cluster require DIR", exit_code::usage);
  if (call.has("store")) return restore_from_store(call);
  if (call.has("folder") || call.has("dry-run")) fail("--folder and --dry-run require --store", exit_code::usage);
  const Settings settings = load_named_settings(call).settings;
  const std::string& data = settings.storage.path;
  const BackupDirectory directory(call.operands[0]);
  const Json manifest = directory.read_manifest();
  if (!manifest.find("files")) fail("there is no finished backup in '" + call.operands[0] + "'", exit_code::not_found);
  if (call.has("new-cluster"))
    if (const auto fit = check_founder(settings, {}); !fit) fail(fit.error());
  NewDataDirectory restored(settings, call.operands);
  if (find_leaders_file(manifest))
    restore_shards(call, directory, manifest, restored);
  else
    restore_files(call, directory, manifest, data);
  const bool was_in_cluster = restored.make_standalone();
  NewFile(data + "/" + std::string(objects::kBackupMark)).sync();
  if (call.has("new-cluster")) NewFile(data + "/" + std::string(kFounderMark)).sync();
  restored.finish();
  const char* next = call.has("new-cluster") ? "; start the other nodes with empty data directories"
                     : was_in_cluster        ? ", without seeds; others join it by `braid cluster join-token`"
                                             : "";
  call.say(Json::Object{{"directory", data}, {"time", member_of(manifest, "time")}, {"was_in_cluster", was_in_cluster}},
           "restored " + data + ": `braid serve` with the same settings starts from it" + next);
}

}  // namespace braid::cli
