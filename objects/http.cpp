// Braid, Apache-2.0.
//
// libcurl brings twenty libraries along, which a broker without stores should neither wait for nor hold: it is loaded
// by the first request.
#include "objects/http.hpp"

#define CURL_DISABLE_TYPECHECK
#include <curl/curl.h>

#include <algorithm>
#include <chrono>

#include "model/byte_io.hpp"
#include "model/ca_certificates.hpp"
#include "model/shared_library.hpp"
#include "objects/steps.hpp"

namespace braid::objects {
namespace {

constexpr long kSocketBufferBytes = 512 << 10, kLeastBytesPerSecond = 1024;

struct Curl : SharedLibrary {
  Curl() : SharedLibrary({"libcurl.so.4"}) {}
  BRAID_SYMBOL(curl_global_init);
  BRAID_SYMBOL(curl_easy_init);
  BRAID_SYMBOL(curl_easy_reset);
  BRAID_SYMBOL(curl_easy_setopt);
  BRAID_SYMBOL(curl_easy_perform);
  BRAID_SYMBOL(curl_easy_getinfo);
  BRAID_SYMBOL(curl_easy_strerror);
  BRAID_SYMBOL(curl_easy_cleanup);
  BRAID_SYMBOL(curl_multi_init);
  BRAID_SYMBOL(curl_multi_add_handle);
  BRAID_SYMBOL(curl_multi_remove_handle);
  BRAID_SYMBOL(curl_multi_perform);
  BRAID_SYMBOL(curl_multi_poll);
  BRAID_SYMBOL(curl_multi_info_read);
  BRAID_SYMBOL(curl_multi_cleanup);
  BRAID_SYMBOL(curl_slist_append);
  BRAID_SYMBOL(curl_slist_free_all);
  bool works = is_whole() && curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
};

struct Transfer {
  std::span<const Bytes> to_send;
  std::size_t part = 0, sent_of_part = 0;
  ByteWriter received;
  std::size_t most_bytes;
  const std::atomic<bool>* stopping;
  curl_off_t moved_bytes = 0;
};

std::size_t give_body(char* to, std::size_t, std::size_t room, void* context) {
  Transfer& it = *static_cast<Transfer*>(context);
  for (; it.part < it.to_send.size() && it.sent_of_part == it.to_send[it.part].size(); ++it.part) it.sent_of_part = 0;
  if (it.part == it.to_send.size()) return 0;
  const std::size_t given = it.to_send[it.part].view().copy(to, room, it.sent_of_part);
  it.sent_of_part += given;
  return given;
}
/// A connection that was kept may turn out to be closed.
int rewind_body(void* context, curl_off_t position, int origin) {
  if (position != 0 || origin != SEEK_SET) return CURL_SEEKFUNC_CANTSEEK;
  static_cast<Transfer*>(context)->part = static_cast<Transfer*>(context)->sent_of_part = 0;
  return CURL_SEEKFUNC_OK;
}
std::size_t take_body(char* from, std::size_t, std::size_t size, void* context) try {
  Transfer& it = *static_cast<Transfer*>(context);
  if (it.received.size() + size > it.most_bytes) return 0;
  it.received.raw(from, size);
  end_step();
  return size;
} catch (const std::bad_alloc&) {
  return 0;
}
/// Also called between the steps by which a request is prepared, which together take longer than one of a body.
int ends_early(void* context, curl_off_t, curl_off_t received, curl_off_t, curl_off_t sent) {
  end_step();
  static_cast<Transfer*>(context)->moved_bytes = received + sent;
  return *static_cast<Transfer*>(context)->stopping;
}

void set_connection(const Curl& curl, CURL* handle, Patience patience) {
  curl.curl_easy_setopt(handle, CURLOPT_NOSIGNAL, 1L);
  curl.curl_easy_setopt(handle, CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
  curl.curl_easy_setopt(handle, CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>(patience.timeout_ms));
  curl.curl_easy_setopt(handle, CURLOPT_LOW_SPEED_LIMIT, kLeastBytesPerSecond);
  curl.curl_easy_setopt(handle, CURLOPT_LOW_SPEED_TIME, static_cast<long>(patience.timeout_ms / 1000));
  curl.curl_easy_setopt(handle, CURLOPT_BUFFERSIZE, between_steps ? long{2 * kStepBytes} : kSocketBufferBytes);
  curl.curl_easy_setopt(handle, CURLOPT_UPLOAD_BUFFERSIZE, kSocketBufferBytes);
  if (patience.is_for_whole) curl.curl_easy_setopt(handle, CURLOPT_TIMEOUT_MS, static_cast<long>(patience.timeout_ms));
}

void set_tls(const Curl& curl, CURL* handle, const HttpTls& tls) {
  curl.curl_easy_setopt(handle, CURLOPT_SSL_VERIFYPEER, tls.is_verified ? 1L : 0L);
  curl.curl_easy_setopt(handle, CURLOPT_SSL_VERIFYHOST, tls.is_verified ? 2L : 0L);
  if (!tls.certificate.empty()) curl.curl_easy_setopt(handle, CURLOPT_SSLCERT, tls.certificate.c_str());
  if (!tls.key.empty()) curl.curl_easy_setopt(handle, CURLOPT_SSLKEY, tls.key.c_str());
  static const std::string system_file = system_ca_file();
  if (tls.ca.empty() && !system_file.empty()) curl.curl_easy_setopt(handle, CURLOPT_CAINFO, system_file.c_str());
  if (tls.ca.empty()) return;
  curl.curl_easy_setopt(handle, CURLOPT_CAINFO, tls.ca.c_str());
  curl.curl_easy_setopt(handle, CURLOPT_CAPATH, static_cast<const char*>(nullptr));
}

/// The caller frees the list.
curl_slist* set_headers(const Curl& curl, CURL* handle, const HttpRequest& request) {
  curl_slist* headers = nullptr;
  for (const std::string& header : request.headers) headers = curl.curl_slist_append(headers, header.c_str());
  if (const AwsKeys* keys = request.signed_with) {
    const std::string provider = keys->is_for_google ? "goog:goog:" : "aws:amz:";
    curl.curl_easy_setopt(handle, CURLOPT_AWS_SIGV4, (provider + keys->region + ":" + keys->service).c_str());
    curl.curl_easy_setopt(handle, CURLOPT_USERNAME, keys->access_key.c_str());
    curl.curl_easy_setopt(handle, CURLOPT_PASSWORD, keys->secret_key.c_str());
    if (!keys->session_token.empty())
      headers = curl.curl_slist_append(headers, ("x-amz-security-token: " + keys->session_token).c_str());
  }
  curl.curl_easy_setopt(handle, CURLOPT_HTTPHEADER, headers);
  return headers;
}

void set_request(const Curl& curl, CURL* handle, const HttpRequest& request, Transfer& transfer) {
  curl.curl_easy_setopt(handle, CURLOPT_URL, request.url.c_str());
  if (request.avoids_proxy) curl.curl_easy_setopt(handle, CURLOPT_NOPROXY, "*");
  curl.curl_easy_setopt(handle, CURLOPT_CUSTOMREQUEST, request.method);
  curl.curl_easy_setopt(handle, CURLOPT_WRITEFUNCTION, take_body);
  curl.curl_easy_setopt(handle, CURLOPT_WRITEDATA, &transfer);
  curl.curl_easy_setopt(handle, CURLOPT_NOPROGRESS, 0L);
  curl.curl_easy_setopt(handle, CURLOPT_XFERINFOFUNCTION, ends_early);
  curl.curl_easy_setopt(handle, CURLOPT_XFERINFODATA, &transfer);
  curl.curl_easy_setopt(handle, CURLOPT_CONNECT_ONLY, request.method ? 0L : 1L);
  curl_off_t bytes = 0;
  for (const Bytes& part : request.body) bytes += static_cast<curl_off_t>(part.size());
  if (!request.method || request.method != std::string_view("PUT")) {
    if (request.body.empty()) return;
    // Only so does libcurl sign it.
    curl.curl_easy_setopt(handle, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request.body[0].size()));
    curl.curl_easy_setopt(handle, CURLOPT_POSTFIELDS, bytes ? request.body[0].view().data() : "");
    return;
  }
  curl.curl_easy_setopt(handle, CURLOPT_UPLOAD, 1L);
  curl.curl_easy_setopt(handle, CURLOPT_INFILESIZE_LARGE, bytes);
  curl.curl_easy_setopt(handle, CURLOPT_READFUNCTION, give_body);
  curl.curl_easy_setopt(handle, CURLOPT_READDATA, &transfer);
  curl.curl_easy_setopt(handle, CURLOPT_SEEKFUNCTION, rewind_body);
  curl.curl_easy_setopt(handle, CURLOPT_SEEKDATA, &transfer);
}

using Handle = std::unique_ptr<CURL, void (*)(CURL*)>;

/// One attempt at a request. It leaves its handle ready for the next one.
class Attempt {
 public:
  Attempt(const Curl& curl, CURL* handle, const HttpTls& tls, Patience patience, const HttpRequest& request)
      : curl_(curl),
        handle_(handle),
        transfer_{.to_send = request.body,
                  .received = ByteWriter(request.expected_bytes + 256),
                  .most_bytes = request.expected_bytes ? request.expected_bytes + (64u << 10) : request.most_bytes,
                  .stopping = patience.stopping} {
    set_connection(curl, handle, patience);
    set_tls(curl, handle, tls);
    set_request(curl, handle, request, transfer_);
    headers_ = set_headers(curl, handle, request);
  }
  Attempt(const Attempt&) = delete;
  ~Attempt() {
    if (pool_) curl_.curl_multi_remove_handle(pool_, handle_);
    curl_.curl_easy_reset(handle_);
    curl_.curl_slist_free_all(headers_);
  }

  bool start_in(CURLM* pool) {
    if (curl_.curl_multi_add_handle(pool, handle_) == CURLM_OK) pool_ = pool;
    return pool_ != nullptr;
  }
  curl_off_t moved_bytes() const { return transfer_.moved_bytes; }

  StoreResult<HttpAnswer> finish(CURLcode result) {
    if (result == CURLE_WRITE_ERROR) return Unexpected{StoreError{"its answer is too long"}};
    if (result != CURLE_OK) return Unexpected{StoreError{curl_.curl_easy_strerror(result)}};
    HttpAnswer answer;
    const char* location = nullptr;
    curl_.curl_easy_getinfo(handle_, CURLINFO_RESPONSE_CODE, &answer.status);
    curl_.curl_easy_getinfo(handle_, CURLINFO_REDIRECT_URL, &location);
    if (location) answer.location = location;
    curl_off_t retry_after_s = 0;
    curl_.curl_easy_getinfo(handle_, CURLINFO_RETRY_AFTER, &retry_after_s);
    answer.retry_after_s = retry_after_s;
    answer.body = transfer_.received.finish();
    return answer;
  }

 private:
  const Curl& curl_;
  CURL* const handle_;
  Transfer transfer_;
  curl_slist* headers_ = nullptr;
  CURLM* pool_ = nullptr;
};

StoreResult<HttpAnswer> send_with_repeat(const Curl& curl, const HttpTls& tls, Patience patience,
                                         const HttpRequest& request) {
  using Clock = std::chrono::steady_clock;
  constexpr int kLookMs = 100;
  const Unexpected out_of_memory{StoreError{"libcurl is out of memory"}};
  thread_local const std::unique_ptr<CURLM, CURLMcode (*)(CURLM*)> pool(curl.curl_multi_init(),
                                                                        curl.curl_multi_cleanup);
  thread_local const Handle usual(curl.curl_easy_init(), curl.curl_easy_cleanup);
  thread_local const Handle spare(curl.curl_easy_init(), curl.curl_easy_cleanup);
  if (!pool || !usual || !spare) return out_of_memory;
  Attempt first(curl, usual.get(), tls, patience, request);
  std::optional<Attempt> second;
  if (!first.start_in(pool.get())) return out_of_memory;
  Clock::time_point moved_at = Clock::now();
  curl_off_t moved_bytes = 0;
  for (int unfinished = 1, count = 0;; curl.curl_multi_poll(pool.get(), nullptr, 0, kLookMs, nullptr)) {
    if (curl.curl_multi_perform(pool.get(), &count) != CURLM_OK) return out_of_memory;
    while (const CURLMsg* const ended = curl.curl_multi_info_read(pool.get(), &count)) {
      auto answer = (ended->easy_handle == usual.get() ? first : *second).finish(ended->data.result);
      if (--unfinished == 0 || (answer && answer->is_done())) return answer;
    }
    if (std::exchange(moved_bytes, first.moved_bytes()) != first.moved_bytes()) moved_at = Clock::now();
    if (second || Clock::now() - moved_at < std::chrono::milliseconds(request.repeat_after_ms)) continue;
    second.emplace(curl, spare.get(), tls, patience, request);
    curl.curl_easy_setopt(spare.get(), CURLOPT_FRESH_CONNECT, 1L);
    unfinished += second->start_in(pool.get());
  }
}

}  // namespace

bool may_follow(std::string_view from, std::string_view to) {
  return to.starts_with("https://") || (to.starts_with("http://") && from.starts_with("http://"));
}

StoreResult<HttpAnswer> send_http(const HttpTls& tls, Patience patience, const HttpRequest& request) {
  // libcurl would read files, too.
  if (!may_follow(request.url, request.url)) return Unexpected{StoreError{"its address is not an HTTP URL"}};
  static const Curl curl;
  if (!curl.works) return Unexpected{StoreError{"libcurl.so.4 cannot be loaded (Debian: libcurl4)"}};
  const auto has_line_break = [](const std::string& header) { return header.find_first_of("\r\n") != header.npos; };
  if (std::ranges::any_of(request.headers, has_line_break)) return Unexpected{StoreError{"a header has a line break"}};
  if (request.repeat_after_ms != 0) return send_with_repeat(curl, tls, patience, request);
  thread_local const Handle own(curl.curl_easy_init(), curl.curl_easy_cleanup);
  // libcurl never uses or closes a connection that was only made.
  const decltype(own) once(request.method ? nullptr : curl.curl_easy_init(), curl.curl_easy_cleanup);
  CURL* const handle = request.method ? own.get() : once.get();
  if (!handle) return Unexpected{StoreError{"libcurl is out of memory"}};
  Attempt attempt(curl, handle, tls, patience, request);
  end_step();
  const CURLcode result = curl.curl_easy_perform(handle);
  end_step();
  return attempt.finish(result);
}

StoreError HttpAnswer::refusal() const {
  std::string_view text = body.view(), code = next_element(text, "Code").value_or("");
  if (const std::size_t at = text.find("\"exception\""); code.empty() && at != text.npos)
    code = text.substr(std::min(text.find_first_not_of("\": ", at + 11), text.size()));
  code = code.substr(0, std::min<std::size_t>(code.find('"'), 64));
  // Without a code it is a proxy's, which has no way to the store.
  const bool is_lost = (status == 404 && !code.empty()) || status == 416;
  return {"status " + std::to_string(status) + (code.empty() ? "" : " (" + percent_encoded(code) + ")"), is_lost};
}

StoreResult<Bytes> exactly(StoreResult<HttpAnswer> answer, std::size_t length, long status_of_part) {
  if (const auto whole = done(answer); !whole) return Unexpected{whole.error()};
  if (answer->body.size() == length) return std::move(answer->body);
  const bool is_shorter = answer->status == status_of_part && answer->body.size() < length;
  return Unexpected{
      StoreError{is_shorter ? "its size has changed" : "its response is not a range of the object", is_shorter}};
}

Outcome<StoreError> done(const StoreResult<HttpAnswer>& answer) {
  if (!answer) return Unexpected{answer.error()};
  if (!answer->is_done()) return Unexpected{answer->refusal()};
  return ok;
}

std::string percent_encoded(std::string_view text, std::string_view kept) {
  std::string encoded;
  for (const char c : text) {
    const bool is_plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
                          c == '.' || c == '_' || c == '~' || kept.find(c) != kept.npos;
    encoded +=
        is_plain ? std::string{c} : std::string{'%', "0123456789ABCDEF"[c >> 4 & 15], "0123456789ABCDEF"[c & 15]};
  }
  return encoded;
}

std::optional<std::string_view> next_element(std::string_view& xml, std::string_view name) {
  const std::string open = "<" + std::string(name) + ">", close = "</" + std::string(name) + ">";
  const std::size_t begin = xml.find(open), end = xml.find(close, begin);
  if (end == xml.npos) return std::nullopt;
  const std::string_view content = xml.substr(begin + open.size(), end - begin - open.size());
  xml.remove_prefix(end + close.size());
  return content;
}

}  // namespace braid::objects
