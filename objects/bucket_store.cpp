// Braid, Apache-2.0.
//
// S3 with what speaks like it, and Azure's blobs: the same four requests in other words. Both write atomically, and
// check the digest that comes with a body.
#include <openssl/evp.h>

#include "config/units.hpp"
#include "objects/http.hpp"
#include "objects/names.hpp"

namespace braid::objects {
namespace {

std::string digest_of(const EVP_MD* kind, std::span<const Bytes> parts) {
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  const std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  if (!context || !EVP_DigestInit(context.get(), kind)) return {};  // the store refuses that
  for (const Bytes& part : parts) EVP_DigestUpdate(context.get(), part.data(), part.size());
  EVP_DigestFinal(context.get(), digest, &size);
  return {reinterpret_cast<const char*>(digest), size};
}

std::string md5_header(std::span<const Bytes> parts) {
  const std::string digest = digest_of(EVP_md5(), parts);
  unsigned char text[32] = {};
  EVP_EncodeBlock(text, reinterpret_cast<const unsigned char*>(digest.data()), static_cast<int>(digest.size()));
  return "Content-MD5: " + std::string(reinterpret_cast<const char*>(text));
}

/// Neither has anything to say about a change that it has made. A proxy's page may have the same status.
Outcome<StoreError> done_silently(const StoreResult<HttpAnswer>& answer) {
  if (!done(answer) || answer->body.empty()) return done(answer);
  return Unexpected{StoreError{answer->refusal().text + ", with a text where a store has none"}};
}

struct ListWords {
  std::string_view whole, item, key, size, more;
};
constexpr ListWords kS3List{"</ListBucketResult>", "Contents", "Key", "Size", "NextContinuationToken"};
constexpr ListWords kAzureList{"</EnumerationResults>", "Blob", "Name", "Content-Length", "NextMarker"};

class BucketStore final : public CommitStore {
 public:
  BucketStore(const StoreSetting& setting, Patience patience, const StoreExtras& extras)
      : setting_(setting), patience_(patience), extras_(extras), is_azure_(setting.kind == StoreKind::azure) {
    if (is_azure_ && setting_.secret.starts_with('?')) setting_.secret.erase(0, 1);
  }

  Outcome<StoreError> put(const std::string& key, std::span<const Bytes> parts) override {
    return done_silently(send(put_request(key, parts)));
  }

  StoreResult<bool> put_new(const std::string& key, std::span<const Bytes> parts) override {
    HttpRequest request = put_request(key, parts);
    request.headers.emplace_back("If-None-Match: *");
    const auto answer = send(std::move(request));
    if (answer && (answer->status == 409 || answer->status == 412)) return false;
    if (const auto stored = done_silently(answer); !stored) return Unexpected{stored.error()};
    return true;
  }

  StoreResult<Bytes> read(const std::string& key) override {
    const auto answer = send({"GET", url_of(key)});
    if (const auto whole = done(answer); !whole) return Unexpected{whole.error()};
    return answer->body;
  }

  StoreResult<Bytes> get(const std::string& key, std::uint64_t position, std::size_t length) override {
    const std::string range = "Range: bytes=" + std::to_string(position) + "-" + std::to_string(position + length - 1);
    return exactly(send({"GET", url_of(key), {range}, {}, length}), length, 206);
  }

  Outcome<StoreError> remove(const std::string& key) override {
    const auto answer = send({"DELETE", url_of(key)});
    return answer && answer->refusal().is_lost ? ok : done_silently(answer);
  }

  StoreResult<std::vector<ListedObject>> list(const std::string& folder) override {
    const ListWords& words = is_azure_ ? kAzureList : kS3List;
    std::vector<ListedObject> found;
    std::string more;
    do {
      const auto answer = send({"GET", url_of_list(setting_.prefix + folder, more)});
      if (const auto whole = done(answer); !whole) return Unexpected{whole.error()};
      std::string_view xml = answer->body.view(), items = xml;
      // Taken for an empty list, a proxy's page would make everything look lost.
      if (xml.find(words.whole) == xml.npos) return Unexpected{StoreError{"its response is not a list"}};
      while (auto item = next_element(items, words.item)) {
        std::string_view again = *item;
        const std::string_view key = next_element(*item, words.key).value_or("");
        const auto bytes = parse_integer(next_element(again, words.size).value_or(""));
        if (!bytes || *bytes < 0 || !key.starts_with(setting_.prefix))
          return Unexpected{StoreError{"its list is malformed"}};
        found.push_back({std::string(key.substr(setting_.prefix.size())), static_cast<std::uint64_t>(*bytes)});
      }
      const std::string before = std::exchange(more, next_element(xml, words.more).value_or(""));
      // One that knows only the lists of version 1: what it leaves out would look lost.
      if (more.empty() && answer->body.view().find("<IsTruncated>true<") != xml.npos)
        return Unexpected{StoreError{"its list is truncated, and has no continuation token"}};
      if (!more.empty() && more == before) return Unexpected{StoreError{"its list has no end"}};
    } while (!more.empty());
    return found;
  }

 private:
  HttpRequest put_request(const std::string& key, std::span<const Bytes> parts) const {
    HttpRequest request{"PUT", url_of(key), {"Content-Type: application/octet-stream"}, parts};
    if (is_azure_) request.headers.insert(request.headers.end(), {"x-ms-blob-type: BlockBlob", md5_header(parts)});
    return request;
  }
  std::string url_of(const std::string& key) const {
    return setting_.url + "/" + setting_.prefix + percent_encoded(key, "/") + (is_azure_ ? "?" + setting_.secret : "");
  }
  std::string url_of_list(const std::string& prefix, const std::string& more) const {
    const std::string below = prefix.empty() ? "" : "&prefix=" + percent_encoded(prefix);
    if (is_azure_)
      return setting_.url + "?restype=container&comp=list" + below +
             (more.empty() ? "" : "&marker=" + percent_encoded(more)) + "&" + setting_.secret;
    return setting_.url + "/?" + (more.empty() ? "" : "continuation-token=" + percent_encoded(more) + "&") +
           "list-type=2" + below;
  }

  StoreResult<HttpAnswer> send(HttpRequest request) const {
    const AwsKeys keys{setting_.region, "s3", setting_.user, setting_.secret, extras_.session_token};
    if (!is_azure_) request.signed_with = &keys;
    request.headers.push_back(is_azure_ ? "x-ms-version: 2021-08-06"
                                        : "x-amz-content-sha256: " + hex_of(digest_of(EVP_sha256(), request.body)));
    return send_http(extras_.tls, patience_, request);
  }

  StoreSetting setting_;
  const Patience patience_;
  const StoreExtras extras_;
  const bool is_azure_;
};

}  // namespace

std::unique_ptr<CommitStore> open_bucket(const StoreSetting& setting, Patience patience, const StoreExtras& extras) {
  return std::make_unique<BucketStore>(setting, patience, extras);
}

}  // namespace braid::objects
