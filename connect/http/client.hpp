// Braid, Apache-2.0.
//
// What the families that speak HTTP have in common: requests with the connector's TLS and time, and plain log-ins.
#pragma once

#include "connect/formats/record.hpp"
#include "objects/http.hpp"

namespace braid::connect::http {

using objects::HttpAnswer;
using objects::HttpRequest;

/// Those that `tls_of` reads, behind `own`; and those of `plain_authorization` too.
std::vector<Option> with_tls_options(std::vector<Option> own);
std::vector<Option> with_login_options(std::vector<Option> own);
objects::HttpTls tls_of(const Options& options);
objects::Patience patience_of(const Task& task);
/// Of the option `url` if there is one, and of TLS.
Complaint check_address(const Options& options);
Complaint check_plain_login(const Options& options);

/// The value of the header, by `token` or by `user` and `password`. Empty without them.
std::string plain_authorization(const Options& options);

/// Whatever the status is. Throws Unavailable when there is no answer.
HttpAnswer exchange(const Task& task, HttpRequest request, std::optional<std::string_view> body = {});
/// "status 400: " and the beginning of what it says.
std::string summary_of(const HttpAnswer& answer);
/// Throws Unavailable unless it is 2xx.
const HttpAnswer& expect_done(const HttpAnswer& answer);
/// Null if it is not JSON.
Json json_of(const HttpAnswer& answer);

/// `url` and a path, with one '/' between them, and without what a request's first line cannot have.
std::string address_of(std::string_view url, std::string_view path);
std::string base64_of(std::string_view bytes);
std::string sha256_of(std::string_view bytes);
/// Also adds the header that says so.
std::string gzipped(std::string_view body, HttpRequest& request);

/// Of a clock that never goes back.
std::int64_t steady_ms();
/// Less if the task is ending.
void rest(const Task& task, std::int64_t ms);

}  // namespace braid::connect::http
