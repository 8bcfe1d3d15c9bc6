// Braid, Apache-2.0.
//
// One request to a store, by libcurl. Blocks; each thread keeps its connections.
#pragma once

#include <optional>

#include "objects/store.hpp"

namespace braid::objects {

struct HttpRequest {
  const char* method;
  std::string url;
  std::vector<std::string> headers = {};
  std::span<const Bytes> body = {};
  std::size_t expected_bytes = 0;  ///< of the answer, if that is known
  bool is_signed = false;          ///< with AWS Signature Version 4; the query has to be sorted and escaped
};
struct HttpAnswer {
  long status = 0;
  Bytes body;
  std::string location;

  bool is_done() const { return status / 100 == 2; }
  /// With the code that S3, Azure or Hadoop give for it.
  StoreError refusal() const;
};

StoreResult<HttpAnswer> send_http(const StoreSetting& store, Patience patience, const HttpRequest& request);
/// The body of an answer to a request for `length` bytes.
StoreResult<Bytes> exactly(StoreResult<HttpAnswer> answer, std::size_t length);
Outcome<StoreError> done(const StoreResult<HttpAnswer>& answer);

/// All but letters, digits, "-._~" and `kept` in percent form.
std::string percent_encoded(std::string_view text, std::string_view kept = {});
/// What the next element of that name holds, as it is written; `xml` moves behind it.
std::optional<std::string_view> next_element(std::string_view& xml, std::string_view name);

}  // namespace braid::objects
