// Braid, Apache-2.0.
//
// Version N of a table is the file metadata/vN.metadata.json, as in Iceberg's Hadoop tables. Only one writer can create
// it. The file version-hint.text names the newest version for readers that have no catalog.
#include <algorithm>
#include <set>

#include "config/units.hpp"
#include "connect/iceberg/catalog.hpp"

namespace braid::connect::iceberg {
namespace {

constexpr std::string_view kVersionSuffix = ".metadata.json";
constexpr std::int64_t kPreviousVersionsKept = 10;

/// 0 for the name of any other file.
std::int64_t version_in(std::string_view name) {
  if (!name.starts_with('v') || !name.ends_with(kVersionSuffix)) return 0;
  return parse_integer(name.substr(1, name.size() - 1 - kVersionSuffix.size())).value_or(0);
}

void set_member(Json::Object& object, std::string_view name, Json value) {
  const auto found = std::ranges::find(object, name, &Json::Member::first);
  if (found == object.end())
    object.emplace_back(name, std::move(value));
  else
    found->second = std::move(value);
}

Json::Object object_in(const Json& owner, std::string_view name) {
  const Json* member = owner.find(name);
  return member && member->get<Json::Object>() ? *member->get<Json::Object>() : Json::Object();
}

Json::Array without_snapshots(std::span<const Json> entries, std::span<const std::int64_t> ids) {
  Json::Array kept;
  for (const Json& each : entries)
    if (std::ranges::count(ids, formats::number_in(each, "snapshot-id")) == 0) kept.push_back(each);
  return kept;
}

Json apply_change(const TableVersion& base, const TableChange& change) {
  using formats::number_in;
  const Json& old = base.metadata;
  Json::Object next = *old.get<Json::Object>(), properties = object_in(old, "properties");
  Json::Array snapshots = without_snapshots(old.items("snapshots"), change.expired_snapshots),
              history = without_snapshots(old.items("snapshot-log"), change.expired_snapshots);
  std::int64_t now_ms = std::max(wall_clock_ms(), number_in(old, "last-updated-ms"));
  if (change.snapshot) {
    const std::int64_t id = number_in(*change.snapshot, "snapshot-id");
    now_ms = number_in(*change.snapshot, "timestamp-ms");
    snapshots.push_back(*change.snapshot);
    history.emplace_back(Json::Object{{"timestamp-ms", now_ms}, {"snapshot-id", id}});
    Json::Object refs = object_in(old, "refs");
    set_member(refs, "main", Json::Object{{"snapshot-id", id}, {"type", "branch"}});
    set_member(next, "refs", std::move(refs));
    set_member(next, "current-snapshot-id", id);
    set_member(next, "last-sequence-number", number_in(*change.snapshot, "sequence-number"));
  }

  const std::int64_t schema_id =
      change.schema ? number_in(*change.schema, "schema-id") : number_in(old, "current-schema-id");
  std::set<std::int64_t> used_schemas{schema_id};
  for (const Json& each : snapshots) used_schemas.insert(number_in(each, "schema-id"));
  Json::Array schemas;
  for (const Json& each : old.items("schemas"))
    if (used_schemas.contains(number_in(each, "schema-id"))) schemas.push_back(each);
  if (change.schema) {
    schemas.push_back(*change.schema);
    set_member(next, "last-column-id", change.last_column_id);
  }

  const std::span<const Json> log = old.items("metadata-log");
  Json::Array versions(log.end() - std::min<std::int64_t>(std::ssize(log), kPreviousVersionsKept - 1), log.end());
  versions.emplace_back(
      Json::Object{{"timestamp-ms", number_in(old, "last-updated-ms")}, {"metadata-file", base.metadata_location}});
  for (const auto& [name, value] : change.properties) set_member(properties, name, value);

  set_member(next, "current-schema-id", schema_id);
  set_member(next, "schemas", std::move(schemas));
  set_member(next, "snapshots", std::move(snapshots));
  set_member(next, "snapshot-log", std::move(history));
  set_member(next, "metadata-log", std::move(versions));
  set_member(next, "properties", std::move(properties));
  set_member(next, "last-updated-ms", now_ms);
  return next;
}

std::string random_uuid() {
  std::string uuid = random_hex(16);
  uuid[12] = '4';
  uuid[16] = '8';
  for (const std::size_t at : {20U, 16U, 12U, 8U}) uuid.insert(at, "-");
  return uuid;
}

class FolderCatalog final : public Catalog {
 public:
  explicit FolderCatalog(const Warehouse& warehouse)
      : warehouse_(warehouse), folder_(warehouse.table_location() + "/metadata") {}

  std::optional<TableVersion> load() override {
    std::int64_t newest = 0;
    for (const std::string& name : warehouse_.list(folder_)) newest = std::max(newest, version_in(name));
    if (newest == 0) return std::nullopt;
    if (auto version = read(newest)) return version;
    throw Unavailable(location_of(newest) + " is missing or empty");
  }

  std::optional<TableVersion> load_for_reading() override {
    const std::int64_t hinted = parse_integer(warehouse_.read(hint_location()).view()).value_or(0);
    auto version = hinted < 1 || hinted == INT64_MAX ? std::nullopt : read(hinted);
    return version && !warehouse_.exists(location_of(hinted + 1)) ? version : load();
  }

  TableVersion create(const Schema& schema, const Partitioning& partitioning) override {
    const auto only = [](const Json& item) { return Json::Array(1, item); };
    return publish(
        1, Json::Object{{"format-version", 2},
                        {"table-uuid", random_uuid()},
                        {"location", warehouse_.table_location()},
                        {"last-sequence-number", 0},
                        {"last-updated-ms", wall_clock_ms()},
                        {"last-column-id", schema.last_id()},
                        {"current-schema-id", 0},
                        {"schemas", only(schema.json(0))},
                        {"default-spec-id", 0},
                        {"partition-specs", only(Json::Object{{"spec-id", 0}, {"fields", partitioning.fields_json()}})},
                        {"last-partition-id", partitioning.field_id - (partitioning.is_none() ? 1 : 0)},
                        {"default-sort-order-id", 0},
                        {"sort-orders", only(Json::Object{{"order-id", 0}, {"fields", Json::Array()}})},
                        {"properties", Json::Object()},
                        {"current-snapshot-id", -1},
                        {"refs", Json::Object()},
                        {"snapshots", Json::Array()}});
  }

  void recover(const TableVersion& current) override { write_hint(number_of(current)); }

  TableVersion commit(const TableVersion& base, const TableChange& change) override {
    return publish(number_of(base) + 1, apply_change(base, change));
  }

  std::vector<std::string> obsolete_files(const TableVersion& current,
                                          std::span<const std::string> names) const override {
    std::vector<std::string> found;
    for (const std::string& name : names)
      if (const std::int64_t version = version_in(name);
          version > 0 ? version < number_of(current) - kPreviousVersionsKept : is_unfinished(name))
        found.push_back(name);
    std::ranges::sort(found, {}, version_in);
    return found;
  }

  void drop() const {
    std::vector<std::string> names = warehouse_.list(folder_);
    std::ranges::sort(names, {}, version_in);
    for (const std::string& name : names)
      if (version_in(name) > 0 || is_unfinished(name)) warehouse_.remove(folder_ + '/' + name);
    warehouse_.remove(hint_location());
  }

 private:
  static std::int64_t number_of(const TableVersion& it) { return version_in(file_name_of(it.metadata_location)); }
  static bool is_unfinished(const std::string& name) {
    return (name.starts_with('v') || name.starts_with('.')) && name.ends_with(objects::kUnfinished);
  }
  std::string hint_location() const { return folder_ + "/version-hint.text"; }
  std::string location_of(std::int64_t version) const {
    return folder_ + "/v" + std::to_string(version) + std::string(kVersionSuffix);
  }
  void write_hint(std::int64_t version) const {
    warehouse_.write(hint_location(), Bytes::copy(std::to_string(version)));
  }

  std::optional<TableVersion> read(std::int64_t version) const {
    const Bytes text = warehouse_.read(location_of(version));
    if (text.empty()) return std::nullopt;
    auto metadata = parse_json(text.view(), kMostJsonDepth);
    if (!metadata || !metadata->get<Json::Object>()) throw Unavailable(location_of(version) + " is not table metadata");
    return TableVersion{location_of(version), std::move(*metadata)};
  }

  TableVersion publish(std::int64_t version, Json metadata) const {
    // Old versions are deleted in ascending order. If the previous one is gone, this number may have been used before.
    if (!warehouse_.write_new(location_of(version), Bytes::copy(to_json(metadata))) ||
        (version > 1 && !warehouse_.exists(location_of(version - 1))))
      throw Unavailable("another writer has changed the table");
    write_hint(version);
    return {location_of(version), std::move(metadata)};
  }

  const Warehouse& warehouse_;
  const std::string folder_;
};

}  // namespace

std::unique_ptr<Catalog> open_folder_catalog(const Warehouse& warehouse) {
  return std::make_unique<FolderCatalog>(warehouse);
}

void drop_from_folder_catalog(const Warehouse& warehouse) {
  FolderCatalog(warehouse).drop();
}

}  // namespace braid::connect::iceberg
