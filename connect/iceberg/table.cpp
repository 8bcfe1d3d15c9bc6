// Braid, Apache-2.0.
#include "connect/iceberg/table.hpp"

#include <algorithm>

#include "config/units.hpp"
#include "connect/http/client.hpp"
#include "connect/iceberg/message_row.hpp"
#include "objects/names.hpp"

namespace braid::connect::iceberg {
namespace {

using formats::number_in;
using EntryStatus = ManifestEntry::Status;

constexpr std::size_t kMostOpenFiles = 512, kMostSnapshots = 500;
constexpr std::string_view kOpenSuffix = "-open.avro";
constexpr const char* kConnectorProperty = "braid.connector";
constexpr const char* kPositionsOfSnapshot = "braid.positions";
constexpr const char* kDeletesOldMetadata = "write.metadata.delete-after-commit.enabled";

const Json* find_by_id(std::span<const Json> list, std::string_view id_name, std::int64_t id) {
  for (const Json& each : list)
    if (number_in(each, id_name) == id) return &each;
  return nullptr;
}

Partitioning partitioning_of(const Json& metadata) {
  const std::int64_t id = number_in(metadata, "default-spec-id");
  const Json* spec = find_by_id(metadata.items("partition-specs"), "spec-id", id);
  if (!spec) throw Unavailable("the table's metadata lacks its partition spec");
  if (spec->items("fields").empty()) return {"none", id};
  const Json& field = spec->items("fields").front();
  const std::string transform = field.text("transform");
  if (spec->items("fields").size() > 1 || (transform != "hour" && transform != "day"))
    throw Unavailable("the table is partitioned by something other than the hour or day of one column");
  return {transform, id, number_in(field, "source-id"), number_in(field, "field-id"), field.text("name")};
}

std::int64_t random_snapshot_id() {
  return static_cast<std::int64_t>(std::stoull(random_hex(8), nullptr, 16) >> 1 | 1);
}

struct FileTotals {
  std::int64_t files = 0, rows = 0, bytes = 0;
};

FileTotals totals_of(std::span<const ManifestEntry> entries, EntryStatus status) {
  FileTotals totals;
  for (const ManifestEntry& each : entries)
    if (each.status == status) totals = {totals.files + 1, totals.rows + each.rows, totals.bytes + each.bytes};
  return totals;
}

/// A total that the parent snapshot lacks is left out, as Iceberg's own library does.
Json::Object summary_of(std::span<const ManifestEntry> entries, const Json* parent) {
  const FileTotals added = totals_of(entries, EntryStatus::added), gone = totals_of(entries, EntryStatus::deleted);
  Json::Object summary{{"operation", gone.files == 0 ? "append" : added.files == 0 ? "delete" : "replace"}};
  const std::pair<const char*, std::int64_t> changes[] = {
      {"added-data-files", added.files},  {"added-records", added.rows},  {"added-files-size", added.bytes},
      {"deleted-data-files", gone.files}, {"deleted-records", gone.rows}, {"removed-files-size", gone.bytes}};
  for (const auto& [name, count] : changes)
    if (count != 0) summary.emplace_back(name, std::to_string(count));
  const std::pair<const char*, std::int64_t> totals[] = {{"total-data-files", added.files - gone.files},
                                                         {"total-records", added.rows - gone.rows},
                                                         {"total-files-size", added.bytes - gone.bytes},
                                                         {"total-delete-files", 0},
                                                         {"total-position-deletes", 0},
                                                         {"total-equality-deletes", 0}};
  const Json* before = parent ? parent->find("summary") : nullptr;
  for (const auto& [name, change] : totals)
    if (const auto total = parse_integer(before ? before->text(name) : parent ? "" : "0"))
      summary.emplace_back(name, std::to_string(*total + change));
  return summary;
}

std::vector<ManifestEntry> without_metrics(std::vector<ManifestEntry> entries) {
  std::erase_if(entries, [](const ManifestEntry& it) { return it.status == EntryStatus::deleted; });
  for (ManifestEntry& each : entries) each.metrics = std::vector<ColumnMetrics>();
  return entries;
}

}  // namespace

Table::Table(const Task& task) : task_(task), warehouse_(task), catalog_(open_catalog(task, warehouse_)) {
  if (auto version = catalog_->load()) adopt(std::move(*version));
}

void Table::prepare(const Schema& schema, const Partitioning& partitioning) {
  exists() ? catalog_->recover(version_) : adopt(catalog_->create(schema, partitioning));
  read_manifests();
  read_positions();
}

void Table::adopt(TableVersion version) {
  version_ = std::move(version);
  const Json& metadata = version_.metadata;
  if (number_in(metadata, "format-version") != 2) throw Unavailable("the table does not have format version 2");
  const Json* schema = find_by_id(metadata.items("schemas"), "schema-id", number_in(metadata, "current-schema-id"));
  if (!schema) throw Unavailable("the table's metadata lacks its schema");
  schema_ = std::make_shared<Schema>(parse_stored_type(*schema),
                                     static_cast<std::int32_t>(number_in(metadata, "last-column-id")));
  partitioning_ = partitioning_of(metadata);
  const std::string writer = http::sha256_of(metadata.text("table-uuid") + task_.options.text("name"));
  file_prefix_ = std::string(kFilePrefix) + objects::hex_of(writer.substr(0, 6)) + '-';
}

void Table::read_manifests() try {
  const Json* snapshot = current_snapshot();
  if (!snapshot) return;
  for (Manifest& each : read_manifest_list(read(snapshot->text("manifest-list")))) {
    const bool is_own = sequence_of_own_file(file_name_of(each.path)) && each.spec_id == partitioning_.spec_id;
    if (is_own && each.path.ends_with(kOpenSuffix))
      std::ranges::move(read_live_entries(each), std::back_inserter(open_files_));
    else
      sealed_.push_back({std::move(each), is_own});
  }
} catch (const Unreadable& problem) {
  throw Unavailable(std::string("a manifest of the table cannot be read: ") + problem.what());
}

std::vector<ManifestEntry> Table::read_live_entries(const Manifest& manifest) const try {
  std::vector<ManifestEntry> entries = read_manifest(read(manifest.path));
  std::erase_if(entries, [](const ManifestEntry& it) { return it.status == EntryStatus::deleted; });
  return entries;
} catch (const Unreadable& problem) {
  throw Unavailable(std::string("a manifest of the table cannot be read: ") + problem.what());
}

std::vector<const ManifestEntry*> Table::own_files() {
  std::vector<const ManifestEntry*> files;
  for (Sealed& each : sealed_) {
    if (!each.is_own) continue;
    if (!each.files) each.files = without_metrics(read_live_entries(each.manifest));
    for (const ManifestEntry& file : *each.files) files.push_back(&file);
  }
  for (const ManifestEntry& file : open_files_) files.push_back(&file);
  return files;
}

bool Table::is_all_own() const {
  const auto is_own_or_empty = [](const Sealed& it) {
    return it.is_own || it.manifest.files[0] + it.manifest.files[1] == 0;
  };
  return schema_->root().children.front().name == kTimeColumn && std::ranges::all_of(sealed_, is_own_or_empty);
}

bool Table::collects_garbage() const {
  return allows_garbage_collection(version_.metadata);
}

void Table::renew_access() {
  if (warehouse_.needs_renewal()) catalog_->load();
}

// -- positions --------------------------------------------------------------------------------------------------------

std::string Table::position_property(const std::string& place) const {
  return std::string(kPositionProperty) + task_.options.text("name") + '/' + place;
}

std::set<std::string> Table::written_topics() const {
  std::set<std::string> topics;
  const std::string prefix = position_property("");
  const Json* const properties = version_.metadata.find("properties");
  if (!properties || !properties->get<Json::Object>()) return topics;
  for (const auto& [name, value] : *properties->get<Json::Object>())
    if (name.starts_with(prefix)) topics.insert(name.substr(prefix.size(), name.rfind('/') - prefix.size()));
  return topics;
}

/// The newest snapshot of this connector has them. The table's properties stand in if that has expired, or is from
/// version 0.1.0.
void Table::read_positions() {
  const std::span<const Json> snapshots = version_.metadata.items("snapshots");
  const Json* snapshot = current_snapshot();
  if (!snapshot) return;
  for (std::size_t left = snapshots.size(); snapshot && left > 0; --left) {
    const Json* const summary = snapshot->find("summary");
    if (summary && summary->text(kConnectorProperty) == task_.options.text("name")) {
      const Json stored = parse_json(summary->text(kPositionsOfSnapshot)).value_or({});
      if (!stored.get<Json::Object>()) break;
      for (const auto& [place, text] : *stored.get<Json::Object>())
        if (text.get<std::string>()) positions_[place] = *text.get<std::string>();
      return;
    }
    const std::int64_t parent = number_in(*snapshot, "parent-snapshot-id");
    // A catalog may drop the parent's ID together with the parent.
    if (parent == -1 && number_in(*snapshot, "sequence-number") == 1) return;
    snapshot = find_by_id(snapshots, "snapshot-id", parent);
  }
  const std::string prefix = position_property("");
  if (const Json* all = version_.metadata.find("properties"); all && all->get<Json::Object>())
    for (const auto& [name, text] : *all->get<Json::Object>())
      if (name.starts_with(prefix) && text.get<std::string>())
        positions_[name.substr(prefix.size())] = *text.get<std::string>();
}

std::string Table::position(const std::string& place) const {
  const auto found = positions_.find(place);
  return found == positions_.end() ? "" : found->second;
}

// -- the metadata -----------------------------------------------------------------------------------------------------

const Json* Table::current_snapshot() const {
  const std::int64_t id = number_in(version_.metadata, "current-snapshot-id");
  const Json* snapshot = find_by_id(version_.metadata.items("snapshots"), "snapshot-id", id);
  if (!snapshot && id != -1) throw Unavailable("the table's metadata lacks its current snapshot");
  return snapshot;
}

std::int64_t Table::sequence() const {
  return number_in(version_.metadata, "last-sequence-number");
}

std::string Table::property(std::string_view name) const {
  const Json* properties = version_.metadata.find("properties");
  return properties ? properties->text(name) : "";
}

bool Table::has_delete_files() const {
  return std::ranges::any_of(sealed_, [](const Sealed& it) {
    return it.manifest.has_deletes && it.manifest.files[0] + it.manifest.files[1] > 0;
  });
}

Bytes Table::read(const std::string& uri) const {
  Bytes content = warehouse_.read(uri);
  if (content.empty()) throw Unreadable(uri + " is missing or empty");
  return content;
}

std::string Table::new_file(std::string_view folder, std::string_view suffix) const {
  return location() + '/' + std::string(folder) + '/' + file_prefix_ + std::to_string(sequence() + 1) + '-' +
         random_hex(8) + std::string(suffix);
}

std::optional<std::int64_t> Table::sequence_of_own_file(std::string_view name) const {
  if (!name.starts_with(file_prefix_)) return std::nullopt;
  name.remove_prefix(file_prefix_.size());
  return parse_integer(name.substr(0, name.find('-')));
}

ManifestEntry Table::store(DataFileWriter& writer, Partition partition) const {
  const Bytes content = writer.finish();
  ManifestEntry entry{.path = new_file("data", ".parquet"),
                      .partition = partition,
                      .rows = writer.rows(),
                      .bytes = std::ssize(content),
                      .metrics = writer.metrics()};
  warehouse_.write(entry.path, content);
  return entry;
}

// -- commits ----------------------------------------------------------------------------------------------------------

Json Table::schema_json(const Schema& schema, std::int64_t schema_id) const {
  const Json& metadata = version_.metadata;
  const Json* const current =
      find_by_id(metadata.items("schemas"), "schema-id", number_in(metadata, "current-schema-id"));
  Json::Object all = *schema.json(schema_id).get<Json::Object>();
  const std::span<const Json> identifiers = current ? current->items("identifier-field-ids") : std::span<const Json>();
  for (const Json& each : identifiers) {
    const auto* id = each.get<std::int64_t>();
    const Field* const field = id ? schema.find_leaf(static_cast<std::int32_t>(*id)) : nullptr;
    if (!field || !field->is_required)
      throw Unavailable("the type of one of the table's identifier fields cannot change");
  }
  if (!identifiers.empty())
    all.emplace_back("identifier-field-ids", Json::Array(identifiers.begin(), identifiers.end()));
  return all;
}

void Table::commit(Commit commit) {
  TableChange change{.expired_snapshots = expired_snapshots()};
  for (const auto& [place, text] : commit.positions) {
    positions_[place] = text;
    change.properties.emplace_back(position_property(place), text);
  }
  // Each commit leaves a file of metadata. What the table's owner has set stays.
  if (!task_.options.text("catalog.url").empty() && collects_garbage() && property(kDeletesOldMetadata).empty() &&
      !commit.added.empty())
    change.properties.emplace_back(kDeletesOldMetadata, "true");
  std::int64_t schema_id = number_in(version_.metadata, "current-schema-id");
  if (commit.schema != schema_) {
    for (const Json& each : version_.metadata.items("schemas"))
      schema_id = std::max(schema_id, number_in(each, "schema-id"));
    change.schema = schema_json(*commit.schema, ++schema_id);
    change.last_column_id = commit.schema->last_id();
  }
  if (!commit.added.empty() || !commit.removed.empty())
    change.snapshot = write_snapshot(commit, schema_json(*commit.schema, schema_id));
  if (!change.schema && !change.snapshot && change.properties.empty() && change.expired_snapshots.empty()) return;
  if (task_.is_ending) throw Unavailable("the task is ending");
  const std::int64_t head = change.snapshot ? number_in(*change.snapshot, "snapshot-id")
                                            : number_in(version_.metadata, "current-snapshot-id");
  version_ = catalog_->commit(version_, change);
  schema_ = commit.schema;
  // A REST catalog may answer with a later version, whose manifests this object does not know.
  if (number_in(version_.metadata, "current-snapshot-id") != head)
    throw Unavailable("another writer has changed the table");
}

std::vector<ManifestEntry> Table::reopen_manifests(const std::set<std::string>& removed) {
  if (!removed.empty()) own_files();
  std::vector<ManifestEntry> entries = std::move(open_files_);
  const auto is_removed = [&removed](const ManifestEntry& it) { return removed.contains(it.path); };
  // One that lists deleted files is rewritten too, so that no nearly empty manifests are left.
  const auto reopened = std::stable_partition(sealed_.begin(), sealed_.end(), [&](const Sealed& it) {
    return !it.is_own || (it.manifest.files[2] == 0 && !(it.files && std::ranges::any_of(*it.files, is_removed)));
  });
  for (const Sealed& each : std::span(reopened, sealed_.end()))
    std::ranges::move(read_live_entries(each.manifest), std::back_inserter(entries));
  sealed_.erase(reopened, sealed_.end());
  return entries;
}

/// The small files of the newest partitions are the most likely to be merged, so they stay in `entries`.
void Table::seal_manifests(std::vector<ManifestEntry>& entries, const Json& schema, std::int64_t snapshot_id) {
  if (entries.size() <= kMostOpenFiles) return;
  std::ranges::stable_sort(entries, {}, [large = large_file_bytes()](const ManifestEntry& it) {
    return std::tuple(it.status == EntryStatus::deleted, it.bytes < large, it.partition);
  });
  std::span<const ManifestEntry> rest = entries;
  while (rest.size() > kMostOpenFiles) {
    const auto part = rest.first(std::min(rest.size() - kMostOpenFiles / 2, kMostOpenFiles));
    sealed_.push_back(
        {store_manifest(part, schema, snapshot_id, "-sealed.avro"), true, without_metrics({part.begin(), part.end()})});
    rest = rest.subspan(part.size());
  }
  entries.erase(entries.begin(), entries.end() - std::ssize(rest));
}

Json Table::write_snapshot(Commit& commit, const Json& schema) {
  const std::int64_t id = random_snapshot_id();
  std::vector<ManifestEntry> entries = reopen_manifests(commit.removed);
  for (ManifestEntry& each : entries) {
    each.status = commit.removed.contains(each.path) ? EntryStatus::deleted : EntryStatus::existing;
    if (each.status == EntryStatus::deleted) each.snapshot_id = id;
  }
  for (ManifestEntry& each : commit.added) {
    each.snapshot_id = id;
    each.sequence = sequence() + 1;
    entries.push_back(std::move(each));
  }
  const Json* parent = current_snapshot();
  Json::Object summary = summary_of(entries, parent);
  summary.emplace_back(kConnectorProperty, task_.options.text("name"));
  summary.emplace_back(kPositionsOfSnapshot, to_json(Json::Object(positions_.begin(), positions_.end())));

  seal_manifests(entries, schema, id);
  std::vector<Manifest> manifests;
  for (const Sealed& each : sealed_) manifests.push_back(each.manifest);
  manifests.push_back(store_manifest(entries, schema, id, kOpenSuffix));
  const std::string list = new_file("metadata", "-list.avro");
  warehouse_.write(list, write_manifest_list(manifests));
  std::erase_if(entries, [](const ManifestEntry& it) { return it.status == EntryStatus::deleted; });
  open_files_ = std::move(entries);

  Json::Object snapshot{
      {"snapshot-id", id},
      {"sequence-number", sequence() + 1},
      {"timestamp-ms", std::max(wall_clock_ms(), number_in(version_.metadata, "last-updated-ms") + 1)},
      {"manifest-list", list},
      {"schema-id", number_in(schema, "schema-id")},
      {"summary", std::move(summary)}};
  if (parent) snapshot.emplace_back("parent-snapshot-id", number_in(*parent, "snapshot-id"));
  return snapshot;
}

Manifest Table::store_manifest(std::span<const ManifestEntry> entries, const Json& schema, std::int64_t snapshot_id,
                               std::string_view suffix) const {
  Manifest manifest{.path = new_file("metadata", suffix), .sequence = sequence() + 1, .snapshot_id = snapshot_id};
  warehouse_.write(manifest.path, write_manifest(entries, schema, partitioning_, manifest));
  return manifest;
}

/// A snapshot is kept while it was the current one at some time within `snapshots.keep`. The snapshots of other
/// writers, and those that a tag or branch names, never expire.
std::vector<std::int64_t> Table::expired_snapshots() const {
  if (!collects_garbage()) return {};
  std::set<std::int64_t> named{number_in(version_.metadata, "current-snapshot-id")};
  if (const Json* refs = version_.metadata.find("refs"); refs && refs->get<Json::Object>())
    for (const auto& [name, ref] : *refs->get<Json::Object>()) named.insert(number_in(ref, "snapshot-id"));
  std::vector<const Json*> snapshots;
  for (const Json& each : version_.metadata.items("snapshots")) snapshots.push_back(&each);
  std::ranges::sort(snapshots, {}, [](const Json* it) { return number_in(*it, "sequence-number"); });

  const std::int64_t oldest_ms = wall_clock_ms() - task_.options.number("snapshots.keep");
  std::vector<std::int64_t> expired;
  for (std::size_t i = 0; i + 1 < snapshots.size(); ++i) {
    if (number_in(*snapshots[i + 1], "timestamp-ms") > oldest_ms && snapshots.size() - i < kMostSnapshots) break;
    const std::int64_t id = number_in(*snapshots[i], "snapshot-id");
    const Json* summary = snapshots[i]->find("summary");
    if (summary && summary->text(kConnectorProperty) == task_.options.text("name") && !named.contains(id))
      expired.push_back(id);
  }
  return expired;
}

}  // namespace braid::connect::iceberg
