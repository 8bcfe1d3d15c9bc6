// Braid, Apache-2.0.
//
// A URL with its log-in, which may be a token that has to be fetched, and fetched again before it runs out.
#pragma once

#include "connect/http/cloud_login.hpp"

namespace braid::connect::http {

class Endpoint {
 public:
  /// Fetches the first token. Throws Unavailable, as does `ask`.
  explicit Endpoint(const Task& task);
  static std::vector<Option> options_with(std::vector<Option> own);
  static Complaint check(const Options& options);

  /// The request's `url` is a path behind the option `url`.
  HttpAnswer ask(HttpRequest request, std::optional<std::string_view> body = {});

 private:
  void log_in();
  void take_token(const HttpAnswer& answer);
  void log_in_at_google();
  void log_in_at_snowflake();

  const Task& task_;
  std::unique_ptr<objects::Credentials> credentials_;  ///< It is null unless `credentials.source` names a cloud.
  std::string url_, authorization_;
  std::int64_t good_until_ms_ = INT64_MAX;
};

}  // namespace braid::connect::http
