// Braid, Apache-2.0.
//
// The directory or bucket that holds a table. Iceberg names files by URIs, and a store names them by keys. All calls
// block, and throw Unavailable.
#pragma once

#include "connect/formats/record.hpp"
#include "objects/store.hpp"

namespace braid::connect::iceberg {

class Warehouse {
 public:
  explicit Warehouse(const Task& task);
  static Complaint check(const Options& options);

  /// The connector's own credentials for AWS.
  static StoreSetting s3_login(const Options& options);

  /// With `store: catalog`, no file can be used before the catalog has named the location and the credentials.
  bool follows_catalog() const { return task_.options.text("store") == "catalog"; }
  /// `config` has the properties of Iceberg's S3FileIO. Without keys in it, the connector uses its own.
  void follow(const std::string& location, const Json& config);
  /// Whether half of the time of vended credentials has passed.
  bool needs_renewal() const;

  /// The URI of the table that the options describe, without a slash at its end.
  const std::string& table_location() const { return table_location_; }
  /// The properties, other than credentials, that a reader needs to reach the files.
  const Json::Object& reader_properties() const { return reader_properties_; }

  /// Empty if the file does not exist. No file of a table is empty.
  Bytes read(const std::string& uri) const;
  bool exists(const std::string& uri) const;
  void write(const std::string& uri, const Bytes& content) const;
  /// Returns false if the file exists.
  bool write_new(const std::string& uri, const Bytes& content) const;
  void remove(const std::string& uri) const;
  /// The names of the files directly in a folder.
  std::vector<std::string> list(const std::string& folder_uri) const;

 private:
  void open_object_store(const Task& task);
  std::string key_of(const std::string& uri) const;

  const Task& task_;
  std::int64_t renew_at_ms_ = INT64_MAX;
  std::unique_ptr<objects::CommitStore> store_;
  std::string root_, table_location_;
  Json::Object reader_properties_;
};

/// What follows the last slash.
inline std::string file_name_of(const std::string& uri) {
  return uri.substr(uri.rfind('/') + 1);
}
std::string random_hex(std::size_t bytes);
std::int64_t wall_clock_ms();

}  // namespace braid::connect::iceberg
