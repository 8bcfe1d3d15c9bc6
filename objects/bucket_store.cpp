// Braid, Apache-2.0.
//
// S3 with what speaks like it, and Azure's blobs: the same four requests in other words. Both write atomically, and
// check the digest that comes with a body.
#include <openssl/evp.h>

#include <ctime>

#include "config/units.hpp"
#include "objects/credentials.hpp"
#include "objects/http.hpp"
#include "objects/names.hpp"

namespace braid::objects {
namespace {

/// A PUT is repeated when it has stood still for this long, and for the time that a store may need for its size.
constexpr std::int64_t kRepeatAfterMs = 2000, kStoredBytesPerMs = 4000;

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

std::string date_header() {
  const std::time_t now = std::time(nullptr);
  std::tm parts{};
  char text[64];
  return {text, std::strftime(text, sizeof text, "Date: %a, %d %b %Y %H:%M:%S GMT", ::gmtime_r(&now, &parts))};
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
      : setting_(setting),
        patience_(patience),
        extras_(extras),
        is_azure_(setting.kind == StoreKind::azure),
        is_google_(setting.credentials == CredentialSource::google_workload || is_at_google(setting.url)),
        credentials_(setting, patience, extras) {}

  Outcome<StoreError> put(const std::string& key, std::span<const Bytes> parts) override {
    HttpRequest request = put_request(key, parts);
    // Where a key can get another content, the attempt that was given up could arrive late and bring the old one back.
    if (!extras_.replaces) request.repeat_after_ms = kRepeatAfterMs;
    for (const Bytes& part : parts)
      if (!extras_.replaces) request.repeat_after_ms += static_cast<std::int64_t>(part.size()) / kStoredBytesPerMs;
    return done_silently(send(std::move(request)));
  }

  StoreResult<bool> put_new(const std::string& key, std::span<const Bytes> parts) override {
    HttpRequest request = put_request(key, parts);
    request.headers.emplace_back(is_google_ ? "x-goog-if-generation-match: 0" : "If-None-Match: *");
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
    HttpRequest request{"PUT", url_of(key), {"Content-Type: application/octet-stream", md5_header(parts)}, parts};
    const auto add = [&](std::string_view of_s3, std::string_view of_google, std::string_view of_azure,
                         const std::string& value) {
      const std::string_view name = is_azure_ ? of_azure : is_google_ ? of_google : of_s3;
      if (!name.empty() && !value.empty()) request.headers.push_back(std::string(name) + ": " + value);
    };
    add("", "", "x-ms-blob-type", "BlockBlob");
    add("x-amz-storage-class", "x-goog-storage-class", "x-ms-access-tier", setting_.storage_class);
    add("x-amz-server-side-encryption", "", "", setting_.kms_key.empty() ? "" : "aws:kms");
    add("x-amz-server-side-encryption-aws-kms-key-id", "x-goog-encryption-kms-key-name", "x-ms-encryption-scope",
        setting_.kms_key);
    return request;
  }
  std::string url_of(const std::string& key) const {
    return setting_.url + "/" + setting_.prefix + percent_encoded(key, "/");
  }
  std::string url_of_list(const std::string& prefix, const std::string& more) const {
    const std::string below = prefix.empty() ? "" : "&prefix=" + percent_encoded(prefix);
    if (is_azure_)
      return setting_.url + "?restype=container&comp=list" + below +
             (more.empty() ? "" : "&marker=" + percent_encoded(more));
    return setting_.url + "/?" + (more.empty() ? "" : "continuation-token=" + percent_encoded(more) + "&") +
           "list-type=2" + below;
  }

  StoreResult<HttpAnswer> send(HttpRequest request) {
    const auto credential = credentials_.get();
    if (!credential) return Unexpected{credential.error()};
    const AwsKeys keys{setting_.region,    is_google_ ? "storage" : "s3", credential->user,
                       credential->secret, credential->session_token,     is_google_};
    if (is_azure_) request.headers.emplace_back("x-ms-version: 2021-08-06");
    if (!credential->bearer_token.empty()) {
      request.headers.insert(request.headers.end(),
                             {"Authorization: Bearer " + credential->bearer_token, date_header()});
    } else if (is_azure_) {
      request.url += request.url.find('?') == std::string::npos ? '?' : '&';
      request.url.append(credential->secret, credential->secret.starts_with('?') ? 1 : 0);
    } else {
      request.signed_with = &keys;
      request.headers.push_back((is_google_ ? "x-goog-content-sha256: " : "x-amz-content-sha256: ") +
                                hex_of(digest_of(EVP_sha256(), request.body)));
    }
    auto answer = send_http(extras_.tls, patience_, request);
    // S3 answers an expired token with 400.
    if (answer && (answer->status == 400 || answer->status == 401 || answer->status == 403))
      credentials_.note_refusal();
    return answer;
  }

  const StoreSetting setting_;
  const Patience patience_;
  const StoreExtras extras_;
  const bool is_azure_, is_google_;
  Credentials credentials_;
};

}  // namespace

std::unique_ptr<CommitStore> open_bucket(const StoreSetting& setting, Patience patience, const StoreExtras& extras) {
  return std::make_unique<BucketStore>(setting, patience, extras);
}

bool is_at_google(std::string_view url) {
  const std::string_view rest = url.substr(std::min(url.find("://") + 3, url.size()));
  const std::string_view host = rest.substr(0, rest.find_first_of(":/"));
  return host == "storage.googleapis.com" || host.ends_with(".storage.googleapis.com") ||
         (host.starts_with("storage.") && host.ends_with(".rep.googleapis.com"));
}

}  // namespace braid::objects
