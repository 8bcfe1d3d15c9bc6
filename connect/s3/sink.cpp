// Braid, Apache-2.0.
//
// A batch as objects in one of the stores of objects/. Their names make it once: formats/layout.hpp.
#include "connect/formats/layout.hpp"
#include "connect/http/cloud_login.hpp"
#include "connect/s3/presets.hpp"

namespace braid::connect::s3 {
namespace {

bool is_denial(const objects::StoreError& error) {
  return error.text.ends_with("(AccessDenied)") || error.text.ends_with("(AuthorizationPermissionMismatch)");
}

std::unique_ptr<objects::CommitStore> open_commit_store(const Task& task) {
  StoreSetting setting = http::store_setting(task.options);
  setting.url.erase(setting.url.find_last_not_of('/') + 1);
  const auto open = setting.kind == StoreKind::webhdfs ? objects::open_webhdfs : objects::open_bucket;
  return open(setting, http::patience_of(task), http::store_extras(task.options));
}

class ObjectSink final : public Sink {
 public:
  explicit ObjectSink(const Task& task) : layout_(task), store_(open_commit_store(task)) {
    const auto listed = store_->list(".probe/");
    // Who may only write is known all the same.
    if (!listed && !is_denial(listed.error())) throw Unavailable(listed.error().text);
  }

  std::vector<Rejection> write(std::span<const Item> items) override {
    std::vector<Rejection> rejected;
    for (const formats::Layout::Whole& whole : layout_.files_of(items, rejected)) store(whole);
    return rejected;
  }

 private:
  void store(const formats::Layout::Whole& whole) const {
    const auto is_new = store_->put_new(whole.folder + whole.name, {&whole.content, 1});
    if (!is_new) throw Unavailable(is_new.error().text);
    if (*is_new) return;
    // What may not be read counts as another content.
    const auto there = store_->read(whole.folder + whole.name);
    if (!there && !is_denial(there.error())) throw Unavailable(there.error().text);
    if (there && there->view() == whole.content.view()) return;
    if (const auto put = store_->put(whole.folder + whole.second_name(), {&whole.content, 1}); !put)
      throw Unavailable(put.error().text);
  }

  const formats::Layout layout_;
  const std::unique_ptr<objects::CommitStore> store_;
};

Complaint check(const Options& options) {
  if (const Complaint complaint = http::check_store(options)) return complaint;
  if (const Complaint complaint = http::check_address(options)) return complaint;
  return formats::Layout::check(options);
}

const Driver& driver() {
  using enum Option::Kind;
  static constexpr Option kOwn[] = {
      {"url", text, nullptr, "The URL of the bucket or container, or the URLs of the name nodes."},
      {"store", choice, "s3", "The type of the store.", "s3 azure webhdfs"},
      {"region", text, "us-east-1", "The S3 region."},
      {"user", text, "", "The S3 access key, or the Hadoop user."},
      {"secret", secret, "", "The S3 secret key, Azure shared access signature, or Hadoop delegation token."},
      {"session_token", secret, "", "The session token of temporary S3 credentials."}};
  static const std::vector<Option> options = http::with_tls_options(
      http::with_store_options(formats::Layout::options_with({std::begin(kOwn), std::end(kOwn)})));
  static const Driver driver{
      .family = "Object stores",
      .about = "JSON lines, CSV or Parquet, an object for each batch and folder",
      .options = options,
      .open_sink = [](const Task& task) -> std::unique_ptr<Sink> { return std::make_unique<ObjectSink>(task); },
      .check = check,
      .repeats_exactly = true,
      .skips_tombstones = true};
  return driver;
}

}  // namespace
}  // namespace braid::connect::s3

namespace braid::connect {

std::vector<Preset> s3_presets() {
  using enum Preset::Tried;
  std::vector<Preset> presets;
  const auto add = [&](std::string_view name, std::string_view about, decltype(Preset::usual) usual,
                       Preset::Tried tried, std::string_view with) {
    usual.insert(usual.end(),
                 {{"batch.count", "100000"}, {"batch.bytes", "16MiB"}, {"batch.time", "1m"}, {"timeout", "2m"}});
    presets.push_back({name, about, &s3::driver(), std::move(usual), {}, tried, with});
  };
  add("s3", "Objects in Amazon S3", {}, stand_in, "s3rver, MinIO");
  add("parquet", "Parquet in S3, or in any other of these stores", {{"format", "parquet"}, {"compression", "snappy"}},
      itself, "MinIO, read by DuckDB");
  add("minio", "Objects in MinIO", {}, itself, "MinIO");
  add("r2", "Objects in Cloudflare R2", {{"region", "auto"}}, stand_in, "s3rver, MinIO");
  add("gcs", "Objects in Google Cloud Storage", {{"region", "auto"}}, stand_in, "s3rver, MinIO");
  add("azure-blob", "Blobs in Azure Storage", {{"store", "azure"}}, stand_in, "Azurite");
  add("hdfs", "Files in Hadoop, by WebHDFS", {{"store", "webhdfs"}}, itself, "Hadoop 3.4");
  return presets;
}

}  // namespace braid::connect
