// Braid, Apache-2.0.
#include "connect/iceberg/manifest.hpp"

#include <algorithm>

#include "connect/formats/record.hpp"
#include "connect/iceberg/avro_container.hpp"
#include "connect/values/scalars.hpp"

namespace braid::connect::iceberg {
namespace {

// -- Avro schemas, with the field IDs of Iceberg's specification ------------------------------------------------------

Json avro_field(std::string_view name, std::int64_t id, Json type) {
  return Json::Object{{"name", name}, {"type", std::move(type)}, {"field-id", id}};
}

Json avro_optional(std::string_view name, std::int64_t id, Json type) {
  return Json::Object{
      {"name", name}, {"type", Json::Array{"null", std::move(type)}}, {"default", Json()}, {"field-id", id}};
}

Json avro_record(std::string_view name, Json::Array fields) {
  return Json::Object{{"type", "record"}, {"name", name}, {"fields", std::move(fields)}};
}

Json avro_map_by_column(std::string_view name, std::int64_t id, std::int64_t key_id, const char* value_type) {
  const Json pair = avro_record('k' + std::to_string(key_id) + "_v" + std::to_string(key_id + 1),
                                {avro_field("key", key_id, "int"), avro_field("value", key_id + 1, value_type)});
  return avro_optional(name, id, Json::Object{{"type", "array"}, {"logicalType", "map"}, {"items", pair}});
}

Json entry_schema(const Partitioning& partitioning) {
  Json::Array partition;
  if (!partitioning.is_none()) {
    std::string name = partitioning.name;
    std::ranges::replace_if(
        name, [](unsigned char c) { return c > 127 || std::isalnum(c) == 0; }, '_');
    if (name.empty() || name.front() <= '9') name.insert(0, "_");
    const Json day = Json::Object{{"type", "int"}, {"logicalType", "date"}};
    partition.push_back(avro_optional(name, partitioning.field_id, partitioning.transform == "day" ? day : "int"));
  }
  const Json file = avro_record(
      "r2",
      {avro_field("content", 134, "int"), avro_field("file_path", 100, "string"),
       avro_field("file_format", 101, "string"), avro_field("partition", 102, avro_record("r102", partition)),
       avro_field("record_count", 103, "long"), avro_field("file_size_in_bytes", 104, "long"),
       avro_map_by_column("column_sizes", 108, 117, "long"), avro_map_by_column("value_counts", 109, 119, "long"),
       avro_map_by_column("null_value_counts", 110, 121, "long"),
       avro_map_by_column("nan_value_counts", 137, 138, "long"), avro_map_by_column("lower_bounds", 125, 126, "bytes"),
       avro_map_by_column("upper_bounds", 128, 129, "bytes")});
  return avro_record("manifest_entry",
                     {avro_field("status", 0, "int"), avro_optional("snapshot_id", 1, "long"),
                      avro_optional("sequence_number", 3, "long"), avro_optional("file_sequence_number", 4, "long"),
                      avro_field("data_file", 2, file)});
}

Json list_schema() {
  const Json summary =
      avro_record("r508", {avro_field("contains_null", 509, "boolean"), avro_optional("contains_nan", 518, "boolean"),
                           avro_optional("lower_bound", 510, "bytes"), avro_optional("upper_bound", 511, "bytes")});
  return avro_record(
      "manifest_file",
      {avro_field("manifest_path", 500, "string"), avro_field("manifest_length", 501, "long"),
       avro_field("partition_spec_id", 502, "int"), avro_field("content", 517, "int"),
       avro_field("sequence_number", 515, "long"), avro_field("min_sequence_number", 516, "long"),
       avro_field("added_snapshot_id", 503, "long"), avro_field("added_files_count", 504, "int"),
       avro_field("existing_files_count", 505, "int"), avro_field("deleted_files_count", 506, "int"),
       avro_field("added_rows_count", 512, "long"), avro_field("existing_rows_count", 513, "long"),
       avro_field("deleted_rows_count", 514, "long"),
       avro_optional("partitions", 507, Json::Object{{"type", "array"}, {"items", summary}, {"element-id", 508}})});
}

// -- encoding ---------------------------------------------------------------------------------------------------------

class AvroEncoder {
 public:
  void add(std::int64_t number) { out_.zigzag64(number); }
  void add(std::string_view bytes) {
    add(std::ssize(bytes));
    out_.raw(bytes);
  }
  void add_flag(bool flag) { out_.u8(flag ? 1 : 0); }
  /// Encodes the union of null and T.
  template <class T>
  void add_optional(const std::optional<T>& value) {
    add(value ? 1 : 0);
    if (value) add(*value);
  }
  /// Encodes an optional map from the column's ID to what `get` returns for it, if anything.
  template <class Get>
  void add_by_column(std::span<const ColumnMetrics> columns, const Get& get) {
    add(1);
    const auto count = std::ranges::count_if(columns, [&](const ColumnMetrics& each) { return get(each).has_value(); });
    if (count > 0) add(count);
    for (const ColumnMetrics& each : columns)
      if (const auto value = get(each)) {
        add(each.field_id);
        add(*value);
      }
    add(0);
  }
  std::string text() const { return std::string(out_.view()); }

 private:
  ByteWriter out_;
};

std::string encode_entry(const ManifestEntry& entry, const Partitioning& partitioning) {
  AvroEncoder out;
  out.add(static_cast<std::int64_t>(entry.status));
  for (const std::int64_t each : {entry.snapshot_id, entry.sequence, entry.sequence})
    out.add_optional(std::optional(each));
  out.add(0);  // A data file, not a delete file.
  out.add(entry.path);
  out.add("PARQUET");
  if (!partitioning.is_none()) out.add_optional(entry.partition);
  out.add(entry.rows);
  out.add(entry.bytes);
  for (const auto count : {&ColumnMetrics::bytes, &ColumnMetrics::values, &ColumnMetrics::nulls})
    out.add_by_column(entry.metrics, [count](const ColumnMetrics& it) { return std::optional(it.*count); });
  out.add_by_column(entry.metrics, [](const ColumnMetrics& it) { return it.nans; });
  for (const auto bound : {&ColumnMetrics::lower, &ColumnMetrics::upper})
    out.add_by_column(entry.metrics, [bound](const ColumnMetrics& it) { return it.*bound; });
  return out.text();
}

std::string encode_manifest(const Manifest& it) {
  AvroEncoder out;
  out.add(it.path);
  for (const std::int64_t each :
       {it.bytes, it.spec_id, std::int64_t{it.has_deletes}, it.sequence, it.min_sequence, it.snapshot_id})
    out.add(each);
  for (const auto& counts : {it.files, it.rows})
    for (const std::int64_t each : counts) out.add(each);
  out.add(1);
  if (!it.partitions.empty()) out.add(std::ssize(it.partitions));
  for (const Manifest::PartitionSummary& each : it.partitions) {
    out.add_flag(each.has_null);
    out.add(each.has_nan ? 1 : 0);
    if (each.has_nan) out.add_flag(*each.has_nan);
    out.add_optional(each.lower);
    out.add_optional(each.upper);
  }
  out.add(0);
  return out.text();
}

Manifest::PartitionSummary summarize_partitions(std::span<const ManifestEntry> entries) {
  Manifest::PartitionSummary summary{false, false};
  Partition lowest, highest;
  for (const ManifestEntry& each : entries) {
    summary.has_null |= !each.partition;
    if (each.partition && (!lowest || each.partition < lowest)) lowest = each.partition;
    highest = std::max(highest, each.partition);
  }
  if (lowest) append_plain(summary.lower.emplace(), *lowest);
  if (highest) append_plain(summary.upper.emplace(), *highest);
  return summary;
}

// -- decoding ---------------------------------------------------------------------------------------------------------

std::optional<std::string> bytes_in(const Json& record, std::string_view name) {
  const Json* value = record.find(name);
  return value ? values::bytes_of(*value) : std::nullopt;
}

std::vector<ColumnMetrics> decode_metrics(const Json& file) {
  using formats::number_in;
  std::map<std::int64_t, ColumnMetrics> by_id;
  const auto column = [&by_id](const Json& pair) -> ColumnMetrics& { return by_id[number_in(pair, "key")]; };
  for (const Json& each : file.items("column_sizes")) column(each).bytes = number_in(each, "value");
  for (const Json& each : file.items("value_counts")) column(each).values = number_in(each, "value");
  for (const Json& each : file.items("null_value_counts")) column(each).nulls = number_in(each, "value");
  for (const Json& each : file.items("nan_value_counts")) column(each).nans = number_in(each, "value");
  for (const Json& each : file.items("lower_bounds")) column(each).lower = bytes_in(each, "value");
  for (const Json& each : file.items("upper_bounds")) column(each).upper = bytes_in(each, "value");
  std::vector<ColumnMetrics> all;
  all.reserve(by_id.size());
  for (auto& [id, metrics] : by_id) all.emplace_back(std::move(metrics)).field_id = static_cast<std::int32_t>(id);
  return all;
}

ManifestEntry decode_entry(const Json& record) {
  using formats::number_in;
  const Json* file = record.find("data_file");
  const std::int64_t status = number_in(record, "status");
  if (!file || file->text("file_path").empty() || status < 0 || status > 2) throw Unreadable("an entry is malformed");
  ManifestEntry entry{static_cast<ManifestEntry::Status>(status),
                      number_in(record, "snapshot_id"),
                      number_in(record, "sequence_number"),
                      file->text("file_path"),
                      {},
                      number_in(*file, "record_count"),
                      number_in(*file, "file_size_in_bytes"),
                      decode_metrics(*file)};
  const Json* partition = file->find("partition");
  if (const auto* fields = partition ? partition->get<Json::Object>() : nullptr; fields && !fields->empty())
    if (const auto* number = fields->front().second.get<std::int64_t>())
      entry.partition = static_cast<std::int32_t>(*number);
  return entry;
}

Manifest decode_manifest(const Json& record) {
  using formats::number_in;
  Manifest it{record.text("manifest_path"),
              number_in(record, "manifest_length"),
              number_in(record, "partition_spec_id"),
              number_in(record, "content") == 1,
              std::max<std::int64_t>(number_in(record, "sequence_number"), 0),
              std::max<std::int64_t>(number_in(record, "min_sequence_number"), 0),
              number_in(record, "added_snapshot_id")};
  std::size_t place = 0;
  for (const std::string status : {"added", "existing", "deleted"}) {
    // Older versions of the Java library have another name for the count of files.
    it.files[place] =
        std::max(number_in(record, status + "_files_count"), number_in(record, status + "_data_files_count"));
    it.rows[place] = number_in(record, status + "_rows_count");
    if (it.path.empty() || it.files[place] < 0 || it.rows[place] < 0) throw Unreadable("an entry is malformed");
    ++place;
  }
  for (const Json& each : record.items("partitions")) {
    const Json *has_null = each.find("contains_null"), *has_nan = each.find("contains_nan");
    it.partitions.push_back({!has_null || *has_null != Json(false),
                             has_nan && has_nan->get<bool>() ? std::optional(*has_nan->get<bool>()) : std::nullopt,
                             bytes_in(each, "lower_bound"), bytes_in(each, "upper_bound")});
  }
  return it;
}

}  // namespace

std::int32_t Partitioning::partition_of(std::int64_t time_us) const {
  const std::int64_t length_us = std::int64_t{transform == "day" ? 24 : 1} * 3'600'000'000;
  return static_cast<std::int32_t>(time_us / length_us - (time_us % length_us < 0 ? 1 : 0));
}

Json Partitioning::fields_json() const {
  Json::Array fields;
  if (!is_none())
    fields.emplace_back(
        Json::Object{{"name", name}, {"transform", transform}, {"source-id", source_id}, {"field-id", field_id}});
  return fields;
}

Bytes write_manifest(std::span<const ManifestEntry> entries, const Json& schema, const Partitioning& partitioning,
                     Manifest& summary) {
  using Status = ManifestEntry::Status;
  std::vector<std::string> records;
  summary.min_sequence = summary.sequence;
  for (const ManifestEntry& each : entries) {
    records.push_back(encode_entry(each, partitioning));
    const std::size_t place = each.status == Status::added ? 0 : each.status == Status::existing ? 1 : 2;
    ++summary.files[place];
    summary.rows[place] += each.rows;
    if (each.status != Status::deleted) summary.min_sequence = std::min(summary.min_sequence, each.sequence);
  }
  if (!partitioning.is_none()) summary.partitions = {summarize_partitions(entries)};
  Bytes file = write_avro_container({{"avro.schema", to_json(entry_schema(partitioning))},
                                     {"schema", to_json(schema)},
                                     {"schema-id", std::to_string(formats::number_in(schema, "schema-id"))},
                                     {"partition-spec", to_json(partitioning.fields_json())},
                                     {"partition-spec-id", std::to_string(partitioning.spec_id)},
                                     {"format-version", "2"},
                                     {"content", "data"}},
                                    records);
  summary.spec_id = partitioning.spec_id;
  summary.bytes = std::ssize(file);
  return file;
}

Bytes write_manifest_list(std::span<const Manifest> manifests) {
  std::vector<std::string> records;
  for (const Manifest& each : manifests) records.push_back(encode_manifest(each));
  return write_avro_container({{"avro.schema", to_json(list_schema())}, {"format-version", "2"}}, records);
}

std::vector<ManifestEntry> read_manifest(const Bytes& file) {
  std::vector<ManifestEntry> entries;
  read_avro_container(file, [&entries](const Json& record) { entries.push_back(decode_entry(record)); });
  return entries;
}

std::vector<std::string> read_live_paths(const Bytes& file) {
  std::vector<std::string> paths;
  read_avro_container(file, [&paths](const Json& record) {
    const Json* data_file = record.find("data_file");
    if (!data_file) throw Unreadable("an entry is malformed");
    if (formats::number_in(record, "status") != static_cast<int>(ManifestEntry::Status::deleted))
      paths.push_back(data_file->text("file_path"));
  });
  return paths;
}

std::vector<Manifest> read_manifest_list(const Bytes& file) {
  std::vector<Manifest> manifests;
  read_avro_container(file, [&manifests](const Json& record) { manifests.push_back(decode_manifest(record)); });
  return manifests;
}

}  // namespace braid::connect::iceberg
