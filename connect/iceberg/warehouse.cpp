// Braid, Apache-2.0.
#include "connect/iceberg/warehouse.hpp"

#include <fcntl.h>
#include <openssl/rand.h>
#include <unistd.h>

#include <chrono>

#include "config/units.hpp"
#include "connect/files/folder.hpp"
#include "connect/http/cloud_login.hpp"
#include "objects/names.hpp"

namespace braid::connect::iceberg {
namespace {

using objects::StoreError;
using objects::StoreResult;

/// A store in the folder that connectors may use. It reports failures by throwing, as files::File does.
class FolderStore final : public objects::CommitStore {
 public:
  explicit FolderStore(files::File root) : root_(std::move(root)) {}

  Outcome<StoreError> put(const std::string& key, std::span<const Bytes> parts) override {
    const files::File folder = folder_of(key, true);
    const std::string name = file_name_of(key), unfinished = write_unfinished(folder, name, parts);
    if (::renameat(folder.descriptor(), unfinished.c_str(), folder.descriptor(), name.c_str()) != 0) folder.fail(name);
    folder.sync();
    return ok;
  }

  StoreResult<bool> put_new(const std::string& key, std::span<const Bytes> parts) override {
    const files::File folder = folder_of(key, true);
    const std::string name = file_name_of(key), unfinished = write_unfinished(folder, name, parts);
    const bool is_new = ::linkat(folder.descriptor(), unfinished.c_str(), folder.descriptor(), name.c_str(), 0) == 0;
    if (!is_new && errno != EEXIST) folder.fail(name);
    folder.remove(unfinished);
    folder.sync();
    return is_new;
  }

  StoreResult<Bytes> read(const std::string& key) override { return get(key, 0, SIZE_MAX); }

  StoreResult<Bytes> get(const std::string& key, std::uint64_t position, std::size_t length) override {
    constexpr std::uint64_t kMostBytes = 256 << 20;
    const files::File folder = folder_of(key, false);
    const files::File file = folder ? folder.file(file_name_of(key), O_RDONLY) : files::File(-1, {});
    if (!file) return Unexpected{StoreError{"it does not exist", true}};
    if (file.size() > kMostBytes) return Unexpected{StoreError{"it is larger than 256 MiB"}};
    return Bytes::copy(file.read_at(position, std::min<std::uint64_t>(length, file.size())));
  }

  Outcome<StoreError> remove(const std::string& key) override {
    if (const files::File folder = folder_of(key, false)) folder.remove(file_name_of(key));
    return ok;
  }

  /// A table's folders are flat, and nothing needs the sizes of its files.
  StoreResult<std::vector<objects::ListedObject>> list(const std::string& prefix) override {
    std::vector<objects::ListedObject> found;
    if (const files::File folder = root_.folder(prefix))
      for (const std::string& name : folder.names()) found.push_back({prefix + name});
    return found;
  }

 private:
  files::File folder_of(const std::string& key, bool makes) const {
    return root_.folder(key.substr(0, key.rfind('/') + 1), makes);
  }

  static std::string write_unfinished(const files::File& folder, const std::string& name,
                                      std::span<const Bytes> parts) {
    std::string unfinished = name + '.' + random_hex(4) + std::string(objects::kUnfinished);
    const files::File file = folder.file(unfinished, O_WRONLY | O_CREAT | O_EXCL);
    try {
      for (const Bytes& each : parts) file.write_at(file.size(), each.view());
      file.sync();
    } catch (const Unavailable&) {
      // Otherwise each retry would leave another part on a disk that is already full.
      folder.remove(unfinished);
      throw;
    }
    return unfinished;
  }

  const files::File root_;
};

template <class T>
T expect_stored(StoreResult<T> result, const std::string& uri) {
  if (!result) throw Unavailable(uri + ": " + result.error().text);
  return std::move(*result);
}

/// Iceberg's libraries spell some schemes in several ways.
std::string canonical_uri(std::string uri) {
  if (uri.starts_with("s3a://")) uri.erase(2, 1);
  if (uri.starts_with("file:/") && !uri.starts_with("file:///")) uri.insert(5, "//");
  return uri.starts_with('/') ? "file://" + uri : uri;
}

}  // namespace

Warehouse::Warehouse(const Task& task) : task_(task) {
  const Options& options = task.options;
  if (follows_catalog()) return;
  if (options.text("store") == "directory") {
    files::File directory = files::open_directory(task);
    root_ = "file://" + directory.path();
    store_ = std::make_unique<FolderStore>(std::move(directory));
  } else {
    open_object_store(task);
  }
  table_location_ = root_;
  for (const std::string_view part : formats::parts_of(options.text("path"), "/"))
    table_location_.append("/").append(part);
  table_location_ += '/' + options.text(options.text("catalog.table").empty() ? "name" : "catalog.table");
}

void Warehouse::open_object_store(const Task& task) {
  const Options& options = task.options;
  StoreSetting setting = http::store_setting(options);
  while (setting.url.ends_with('/')) setting.url.pop_back();
  const objects::StoreExtras extras = http::store_extras(options);
  const std::size_t host_at = setting.url.find("://") + 3;
  const std::size_t path_at = std::min(setting.url.find_first_of("/,", host_at), setting.url.size());
  const std::string host = setting.url.substr(host_at, path_at - host_at), path = setting.url.substr(path_at);

  if (options.text("store") == "webhdfs") {
    root_ = (setting.url.starts_with("https") ? "swebhdfs://" : "webhdfs://") + host;
    store_ = objects::open_webhdfs(setting, http::patience_of(task), extras);
    return;
  }
  if (options.text("store") == "azure") {
    // An emulator has the account in the path, before the container.
    const auto parts = formats::parts_of(path, "/");
    const std::size_t service_at = host.find(".blob.");
    const std::string account = parts.size() > 1 ? std::string(parts.front()) : host.substr(0, host.find('.'));
    root_ = "abfss://" + file_name_of(path) + '@' + account + ".dfs." +
            (service_at == std::string::npos ? "core.windows.net" : host.substr(service_at + 6));
  } else {
    // The bucket is the URL's path, or else the start of its host name.
    const std::size_t dot =
        std::min(host.rfind(".s3") != std::string::npos ? host.rfind(".s3") : host.find('.'), host.size() - 1);
    root_ = "s3://" + (path.empty() ? host.substr(0, dot) : file_name_of(path));
    const std::string endpoint = path.empty() ? setting.url.substr(0, host_at) + host.substr(dot + 1)
                                              : setting.url.substr(0, setting.url.rfind('/'));
    reader_properties_ = {{"s3.endpoint", endpoint},
                          {"s3.path-style-access", path.empty() ? "false" : "true"},
                          {"s3.region", setting.region},
                          {"client.region", setting.region}};
  }
  store_ = objects::open_bucket(setting, http::patience_of(task), extras);
}

StoreSetting Warehouse::s3_login(const Options& options) {
  StoreSetting setting = http::store_setting(options);
  setting.kind = StoreKind::s3;
  return setting;
}

void Warehouse::follow(const std::string& location, const Json& config) {
  constexpr std::string_view kScheme = "s3://";
  const Options& options = task_.options;
  const std::string uri = canonical_uri(location);
  root_ = uri.substr(0, uri.find('/', kScheme.size()));
  if (!root_.starts_with(kScheme) ||
      root_.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-_", kScheme.size()) != std::string::npos)
    throw Unavailable("`store: catalog` works only with S3, and the table is at " + location);
  const std::string bucket = root_.substr(kScheme.size());

  StoreSetting setting = s3_login(options);
  for (const char* name : {"s3.region", "client.region"})
    if (!config.text(name).empty()) setting.region = config.text(name);
  std::string endpoint = options.text("url").empty() ? config.text("s3.endpoint") : options.text("url");
  endpoint.erase(endpoint.find_last_not_of('/') + 1);
  if (options.text("url").empty() && !endpoint.empty() && !objects::may_follow(options.text("catalog.url"), endpoint))
    throw Unavailable("the catalog names an S3 endpoint without TLS; set `url` to use it");
  // A certificate for *.s3.REGION.amazonaws.com does not cover a bucket whose name has dots.
  const std::string host = "s3." + objects::percent_encoded(setting.region) + ".amazonaws.com";
  setting.url = !endpoint.empty()                       ? endpoint + '/' + bucket
                : bucket.find('.') == std::string::npos ? "https://" + bucket + '.' + host
                                                        : "https://" + host + '/' + bucket;

  if (!config.text("s3.access-key-id").empty()) {
    setting.credentials = CredentialSource::keys;
    setting.user = config.text("s3.access-key-id");
    setting.secret = config.text("s3.secret-access-key");
    setting.session_token = config.text("s3.session-token");
    // A setting can name a file, which a catalog must not.
    for (const std::string* each : {&setting.user, &setting.secret, &setting.session_token})
      if (each->find_first_of("$\r\n") != std::string::npos)
        throw Unavailable("the catalog's credentials are malformed");
    constexpr std::int64_t kShortestLifeMs = 15 * 60'000;
    const std::int64_t now_ms = wall_clock_ms();
    const std::int64_t expires_ms =
        parse_integer(config.text("s3.session-token-expires-at-ms")).value_or(now_ms + kShortestLifeMs);
    renew_at_ms_ = now_ms / 2 + expires_ms / 2;
  } else if (setting.credentials == CredentialSource::keys && setting.user.empty()) {
    throw Unavailable("the catalog vends no credentials; set `user` and `secret`, or credentials.source");
  }
  store_ = objects::open_bucket(setting, http::patience_of(task_), http::store_extras(options));
}

bool Warehouse::needs_renewal() const {
  return wall_clock_ms() >= renew_at_ms_;
}

Complaint Warehouse::check(const Options& options) {
  constexpr std::string_view kPathLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./";
  const std::string &store = options.text("store"), &path = options.text("path"), &url = options.text("url");
  if (path.find_first_not_of(kPathLetters) != std::string::npos || ('/' + path).find("/.") != std::string::npos)
    return {{"path", "expected letters, digits, '-', '_', '.' and '/', and no name that starts with a dot"}};
  if (Complaint complaint = http::check_address(options)) return complaint;
  const bool is_signed = !options.text("catalog.signing_name").empty();
  if (is_signed && store != "s3" && store != "catalog")
    return {{"catalog.signing_name", "requires `store` to be s3 or catalog"}};
  if (store == "catalog") {
    if (options.text("catalog.url").empty()) return {{"store", "`catalog` requires catalog.url"}};
    if (path != "tables" || !options.text("directory").empty())
      return {{path != "tables" ? "path" : "directory", "the catalog chooses the table's location"}};
    if (is_signed && options.text("credentials.source") == "keys" && options.text("user").empty())
      return {{"catalog.signing_name", "requires `user` and `secret`, or credentials.source"}};
    return http::check_credentials(s3_login(options));
  }
  if (Complaint complaint = http::check_credentials(http::store_setting(options))) return complaint;
  if (store == "directory") {
    for (const char* name : {"url", "user", "secret"})
      if (!options.text(name).empty()) return {{name, "requires `store` to be s3, azure or webhdfs"}};
    return files::check_directory(options);
  }
  if (!options.text("directory").empty()) return {{"directory", "applies only to `store: directory`"}};
  if (url.empty()) return {{"url", "this option is required"}};
  if (url.find_first_of("@?") != std::string::npos) return {{"url", "must not have credentials or a query"}};
  return http::check_store(options);
}

std::string Warehouse::key_of(const std::string& uri) const {
  const std::string canonical = canonical_uri(uri);
  if (!canonical.starts_with(root_ + '/') || canonical.find("/../") != std::string::npos)
    throw Unavailable("the table has files at " + uri + ", which is outside the connector's store " + root_);
  return canonical.substr(root_.size() + 1);
}

Bytes Warehouse::read(const std::string& uri) const {
  auto content = store_->read(key_of(uri));
  if (!content && content.error().is_lost) return {};
  return expect_stored(std::move(content), uri);
}

bool Warehouse::exists(const std::string& uri) const {
  auto first_byte = store_->get(key_of(uri), 0, 1);
  if (!first_byte && first_byte.error().is_lost) return false;
  return !expect_stored(std::move(first_byte), uri).empty();
}

void Warehouse::write(const std::string& uri, const Bytes& content) const {
  expect_stored(store_->put(key_of(uri), {&content, 1}), uri);
}

bool Warehouse::write_new(const std::string& uri, const Bytes& content) const {
  return expect_stored(store_->put_new(key_of(uri), {&content, 1}), uri);
}

void Warehouse::remove(const std::string& uri) const {
  expect_stored(store_->remove(key_of(uri)), uri);
}

std::vector<std::string> Warehouse::list(const std::string& folder_uri) const {
  const std::string prefix = key_of(folder_uri + '/');
  std::vector<std::string> names;
  for (const objects::ListedObject& each : expect_stored(store_->list(prefix), folder_uri))
    if (each.key.find('/', prefix.size()) == std::string::npos) names.push_back(file_name_of(each.key));
  return names;
}

std::string random_hex(std::size_t bytes) {
  std::string noise(bytes, '\0');
  if (::RAND_bytes(reinterpret_cast<unsigned char*>(noise.data()), static_cast<int>(bytes)) != 1)
    throw Unavailable("the system has no random numbers");
  return objects::hex_of(noise);
}

std::int64_t wall_clock_ms() {
  return std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
}

}  // namespace braid::connect::iceberg
