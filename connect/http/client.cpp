// Braid, Apache-2.0.
#include "connect/http/client.hpp"

#include <openssl/evp.h>
#include <openssl/sha.h>

#include <chrono>
#include <thread>

#include "model/compression.hpp"

namespace braid::connect::http {

std::vector<Option> with_tls_options(std::vector<Option> own) {
  using enum Option::Kind;
  static constexpr Option kOptions[] = {
      {"tls.ca", text, "", "A PEM file with the trusted CAs. Empty: the system's CAs."},
      {"tls.certificate", text, "", "A PEM file with the client certificate."},
      {"tls.key", text, "", "The client certificate's key file."},
      {"tls.verify", flag, "true", "Whether the server's certificate is verified."}};
  own.insert(own.end(), std::begin(kOptions), std::end(kOptions));
  return own;
}

std::vector<Option> with_login_options(std::vector<Option> own) {
  using enum Option::Kind;
  static constexpr Option kOptions[] = {
      {"user", text, "", "The user for basic authentication."},
      {"password", secret, "", "The user's password."},
      {"token", secret, "", "A token for the Authorization header, instead of a user."},
      {"token_scheme", text, "Bearer", "The scheme before the token, such as ApiKey."}};
  own.insert(own.end(), std::begin(kOptions), std::end(kOptions));
  return with_tls_options(std::move(own));
}

objects::HttpTls tls_of(const Options& options) {
  return {.ca = options.text("tls.ca"),
          .certificate = options.text("tls.certificate"),
          .key = options.text("tls.key"),
          .is_verified = options.flag("tls.verify")};
}

objects::Patience patience_of(const Task& task) {
  return {task.options.number("timeout"), &task.is_ending, true};
}

Complaint check_address(const Options& options) {
  const std::string& url = options.text("url");
  if (!url.empty() && !objects::may_follow(url, url)) return {{"url", "must start with http:// or https://"}};
  if (options.text("tls.certificate").empty() != options.text("tls.key").empty())
    return {{"tls.key", "must be set together with tls.certificate"}};
  return {};
}

Complaint check_plain_login(const Options& options) {
  if (!options.text("token").empty() && !options.text("user").empty())
    return {{"token", "cannot be combined with a user"}};
  if (!options.text("password").empty() && options.text("user").empty()) return {{"password", "requires a user"}};
  return check_address(options);
}

std::string plain_authorization(const Options& options) {
  if (!options.text("token").empty()) return options.text("token_scheme") + ' ' + options.text("token");
  if (options.text("user").empty()) return {};
  return "Basic " + base64_of(options.text("user") + ':' + options.text("password"));
}

HttpAnswer exchange(const Task& task, HttpRequest request, std::optional<std::string_view> body) {
  for (const std::string& header : request.headers)
    if (header.find_first_of("\r\n") != header.npos)
      throw Unavailable("the header " + header.substr(0, header.find(':')) + " has a line break");
  const Bytes borrowed = Bytes::literal(body.value_or(""));
  if (body) request.body = {&borrowed, 1};
  request.most_bytes = 32u << 20;
  auto answer = objects::send_http(tls_of(task.options), patience_of(task), request);
  if (!answer) throw Unavailable(answer.error().text);
  return std::move(*answer);
}

std::string summary_of(const HttpAnswer& answer) {
  std::string said(answer.body.view().substr(0, 400));
  for (char& c : said)
    if (c < ' ' || c > '~') c = ' ';
  said.erase(said.find_last_not_of(' ') + 1);
  return "status " + std::to_string(answer.status) + (said.empty() ? "" : ": " + said);
}

const HttpAnswer& expect_done(const HttpAnswer& answer) {
  if (!answer.is_done()) throw Unavailable(summary_of(answer));
  return answer;
}

Json json_of(const HttpAnswer& answer) {
  return parse_json(answer.body.view()).value_or({});
}

std::string address_of(std::string_view url, std::string_view path) {
  if (path.empty()) return std::string(url);
  const std::string encoded = objects::percent_encoded(path, "%/?&=:@!$'()*+,;");
  // The path goes before a query that the URL has, and its own query goes after that.
  const std::size_t own = std::min(encoded.find('?'), encoded.size());
  std::string query(url.substr(std::min(url.find('?'), url.size())));
  url.remove_suffix(query.size());
  query += query.empty() || own == encoded.size() ? encoded.substr(own) : '&' + encoded.substr(own + 1);
  if (own == 0) return std::string(url) + query;
  if (url.ends_with('/')) url.remove_suffix(1);
  return std::string(url) + (path.starts_with('/') ? "" : "/") + encoded.substr(0, own) + query;
}

std::string base64_of(std::string_view bytes) {
  std::string text((bytes.size() + 2) / 3 * 4 + 1, '\0');
  EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()), reinterpret_cast<const unsigned char*>(bytes.data()),
                  static_cast<int>(bytes.size()));
  text.pop_back();
  return text;
}

std::string sha256_of(std::string_view bytes) {
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(),
         reinterpret_cast<unsigned char*>(digest.data()));
  return digest;
}

std::string gzipped(std::string_view body, HttpRequest& request) {
  ByteWriter out;
  if (!compress(Compression::gzip, body, out, 1)) throw std::bad_alloc();
  request.headers.emplace_back("Content-Encoding: gzip");
  return std::string(out.view());
}

std::int64_t steady_ms() {
  return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
}

void rest(const Task& task, std::int64_t ms) {
  for (; ms > 0 && !task.is_ending; ms -= 100)
    std::this_thread::sleep_for(std::chrono::milliseconds(std::min<std::int64_t>(ms, 100)));
}

}  // namespace braid::connect::http
