// Braid, Apache-2.0.
//
// One request to a store or a connector's target, by libcurl. Blocks; each thread keeps its connections.
#pragma once

#include <optional>

#include "objects/store.hpp"

namespace braid::objects {

/// For AWS Signature Version 4.
struct AwsKeys {
  std::string region, service, access_key, secret_key, session_token;
  bool is_for_google = false;  ///< The same algorithm under Google's names.
};

struct HttpRequest {
  const char* method;  ///< null: connects, and sends nothing
  std::string url;
  std::vector<std::string> headers = {};
  std::span<const Bytes> body = {};      ///< in one part, unless it is PUT
  std::size_t expected_bytes = 0;        ///< of the answer, if that is known
  std::size_t most_bytes = 256u << 20;   ///< if it is not
  const AwsKeys* signed_with = nullptr;  ///< then the query has to be sorted and escaped
  bool avoids_proxy = false;             ///< Otherwise the variables https_proxy, http_proxy and no_proxy apply.
  /// If this is not 0, a request that stands still for so long is sent again on a second connection, and the first
  /// answer counts. Only a request that may take effect twice can ask for that.
  std::int64_t repeat_after_ms = 0;
};
struct HttpAnswer {
  long status = 0;
  Bytes body;
  std::string location;
  std::int64_t retry_after_s = 0;

  bool is_done() const { return status / 100 == 2; }
  /// With the code that S3, Azure or Hadoop give for it.
  StoreError refusal() const;
};

StoreResult<HttpAnswer> send_http(const HttpTls& tls, Patience patience, const HttpRequest& request);
/// Whether who was told to ask `from` may be sent on to `to`: never from TLS to plain text.
bool may_follow(std::string_view from, std::string_view to);
/// The body of an answer to a request for `length` bytes. With another status than the store has for a part of an
/// object, its size says nothing of that.
StoreResult<Bytes> exactly(StoreResult<HttpAnswer> answer, std::size_t length, long status_of_part);
Outcome<StoreError> done(const StoreResult<HttpAnswer>& answer);

/// All but letters, digits, "-._~" and `kept` in percent form.
std::string percent_encoded(std::string_view text, std::string_view kept = {});
/// What the next element of that name holds, as it is written; `xml` moves behind it.
std::optional<std::string_view> next_element(std::string_view& xml, std::string_view name);

}  // namespace braid::objects
