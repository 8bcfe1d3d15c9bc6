// Braid, Apache-2.0.
#include "connect/iceberg/presets.hpp"

#include "connect/driver/inbox.hpp"
#include "connect/files/folder.hpp"
#include "connect/http/cloud_login.hpp"
#include "connect/iceberg/table.hpp"
#include "connect/iceberg/table_sink.hpp"
#include "connect/values/conversion.hpp"

namespace braid::connect::iceberg {
namespace {

Complaint check_catalog(const Options& options) {
  for (const char* name : {"catalog.url", "catalog.oauth.url"})
    if (const std::string& url = options.text(name); !url.empty() && !objects::may_follow(url, url))
      return {{name, "must start with http:// or https://"}};
  for (const char* name :
       {"catalog.warehouse", "catalog.table", "catalog.token", "catalog.credential", "catalog.signing_name"})
    if (!options.text(name).empty() && options.text("catalog.url").empty()) return {{name, "requires catalog.url"}};
  if (options.text("catalog.namespace") != "braid" && options.text("catalog.url").empty())
    return {{"catalog.namespace", "requires catalog.url"}};
  if (formats::parts_of(options.text("catalog.namespace"), ".").empty())
    return {{"catalog.namespace", "must not be empty"}};
  if (const std::string& table = options.text("catalog.table"); !table.empty() && !is_connector_name(table))
    return {{"catalog.table", "expected 1 to 64 letters, digits, '-', '_' and '.'"}};
  const bool has_credential = !options.text("catalog.credential").empty();
  if (has_credential && !options.text("catalog.token").empty())
    return {{"catalog.token", "cannot be combined with catalog.credential"}};
  if (!options.text("catalog.signing_name").empty() && (has_credential || !options.text("catalog.token").empty()))
    return {{"catalog.signing_name", "cannot be combined with catalog.token or catalog.credential"}};
  if (!has_credential && !options.text("catalog.oauth.url").empty())
    return {{"catalog.oauth.url", "requires catalog.credential"}};
  return {};
}

Complaint check_table(const Options& options) {
  if (options.number("tasks") != 1) return {{"tasks", "a table has one writer, so this must be 1"}};
  if (options.text("time_zone") == "target") return {{"time_zone", "a table has no zone of its own"}};
  for (const auto check : {Warehouse::check, check_columns, check_catalog})
    if (Complaint complaint = check(options)) return complaint;
  return {};
}

bool is_in_directory(const Options& options) {
  return options.text("store") == "directory";
}

std::vector<Option> table_options() {
  using enum Option::Kind;
  constexpr std::int64_t kDayMs = 86'400'000;
  return http::with_tls_options(http::with_store_options({
      {"store", choice, "directory",
       "Where the table's files are. With `catalog`, that chooses a place in S3 and can vend credentials.",
       "directory s3 azure webhdfs catalog"},
      files::kDirectoryOption,
      {"url", text, "", "The URL of the bucket, container or name node. With `store: catalog`, an S3 endpoint."},
      {"path", text, "tables", "The folder in the store below which the table has a folder of its name."},
      {"region", text, "us-east-1", "The S3 region."},
      {"user", text, "", "The S3 access key, or the Hadoop user."},
      {"secret", secret, "", "The S3 secret key, Azure shared access signature, or Hadoop delegation token."},
      {"session_token", secret, "", "The session token of temporary S3 credentials."},
      {"columns", text, "", "Columns with their types, such as `price decimal(12,2), tags map<string, string>`."},
      {"new_fields", choice, "add", "Whether a field without a column adds one, or is left out.", "add ignore"},
      values::kWholeNumbersOption,
      {"fields.*", pattern, "", "Fields to add to each row."},
      values::kTimeUnitOption,
      {"time_zone", text, "UTC", "The zone of times and columns that have none: `UTC`, or an offset such as `+08:00`."},
      values::kRoundOption,
      {"partition", choice, "day", "The time span of a partition. It cannot change.", "day hour none"},
      {"partition_column", text, "_time", "The timestamp column that selects the partition. It cannot change."},
      {"files.bytes", size, "32MiB", "Small files are merged up to this size.", {}, 64 << 10, 256 << 20},
      {"snapshots.keep",
       duration,
       "1h",
       "How far back time travel reaches, within 500 snapshots.",
       {},
       0,
       365 * kDayMs},
      {"rows.keep",
       duration,
       "0s",
       "A partition is removed this long after its time has ended. With 0, rows stay.",
       {},
       0,
       36'500 * kDayMs},
      {"cleanup.delay", duration, "1h", "How long a file stays after no snapshot needs it.", {}, 0, 365 * kDayMs},
      {"maintenance.interval", duration, "5m", "How often old snapshots and files are looked for.", {}, 100, kDayMs},
      {"catalog.url", text, "", "An Iceberg REST catalog to commit to, instead of Braid's."},
      {"catalog.warehouse", text, "", "The warehouse to ask that catalog for."},
      {"catalog.namespace", text, "braid", "The namespace in that catalog, with dots between its levels."},
      {"catalog.table", text, "", "The table's name in that catalog. Empty: the connector's name."},
      {"catalog.token", secret, "", "A bearer token for that catalog."},
      {"catalog.credential", secret, "", "`CLIENT_ID:SECRET`, to get tokens by OAuth 2."},
      {"catalog.signing_name", text, "",
       "Signs requests to that catalog for this AWS service, such as `glue` or `s3tables`."},
      {"catalog.oauth.url", text, "", "The token endpoint. Empty: the catalog's own."},
      {"catalog.oauth.scope", text, "catalog", "The scope of the token."},
  }));
}

}  // namespace

const Driver& table_driver() {
  static const std::vector<Option> options = table_options();
  static const Driver driver{
      .family = "Iceberg",
      .about = "An Apache Iceberg table in a directory or an object store, with each message once",
      .options = options,
      .open_sink = open_table_sink,
      .check = check_table,
      .skips_tombstones = true,
      .check_node = [](const Options& it) { is_in_directory(it) ? files::require_directory(it) : void(); },
      .is_transactional = true,
      .is_node_local = [](const Options& it) { return is_in_directory(it) && files::has_default_root(); }};
  return driver;
}

Json load_table(const Task& task) {
  Warehouse warehouse(task);
  auto version = open_catalog(task, warehouse)->load_for_reading();
  if (!version) return {};
  std::set<std::string> topics;
  if (const Json* properties = version->metadata.find("properties"); properties && properties->get<Json::Object>())
    for (const auto& [name, value] : *properties->get<Json::Object>())
      if (const auto parts = formats::parts_of(name, "/"); name.starts_with(kPositionProperty) && parts.size() == 3)
        topics.emplace(parts[1]);
  return Json::Object{{"topics", Json::Array(topics.begin(), topics.end())},
                      {"table", Json::Object{{"metadata-location", version->metadata_location},
                                             {"metadata", std::move(version->metadata)},
                                             {"config", warehouse.reader_properties()}}}};
}

void purge_table(const Task& task) {
  const Warehouse warehouse(task);
  drop_from_folder_catalog(warehouse);
  for (const std::string& folder : {warehouse.table_location() + "/metadata", warehouse.table_location() + "/data"})
    for (const std::string& name : warehouse.list(folder))
      if (name.starts_with(kFilePrefix)) warehouse.remove(std::string(folder).append("/").append(name));
}

}  // namespace braid::connect::iceberg

std::vector<braid::connect::Preset> braid::connect::iceberg_presets() {
  return {{"iceberg",
           "An Apache Iceberg table that maintains itself",
           &iceberg::table_driver(),
           {{"from.decode", "true"},
            {"batch.count", "100000"},
            {"batch.bytes", "8MiB"},
            {"batch.time", "30s"},
            {"timeout", "2m"}},
           {},
           Preset::Tried::itself,
           "PyIceberg, DuckDB and Iceberg's Java library"}};
}
