// Braid, Apache-2.0.
//
// libcurl brings twenty libraries along, which a broker without stores should neither wait for nor hold: it is loaded
// by the first request.
#include "objects/http.hpp"

#define CURL_DISABLE_TYPECHECK
#include <curl/curl.h>
#include <dlfcn.h>

#include "model/byte_io.hpp"

namespace braid::objects {
namespace {

/// Of an answer whose size is not known before: a page of a list, an error.
constexpr std::size_t kLongestAnswerBytes = 256u << 20;
constexpr long kSocketBufferBytes = 512 << 10, kLeastBytesPerSecond = 1024;

struct Curl {
  void* library = dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
  bool is_whole = library != nullptr;
  void* find(const char* name) {
    void* found = library ? dlsym(library, name) : nullptr;
    is_whole = is_whole && found;
    return found;
  }
#define BRAID_CURL(name) decltype(&curl_##name) name = reinterpret_cast<decltype(&curl_##name)>(find("curl_" #name))
  BRAID_CURL(global_init);
  BRAID_CURL(easy_init);
  BRAID_CURL(easy_reset);
  BRAID_CURL(easy_setopt);
  BRAID_CURL(easy_perform);
  BRAID_CURL(easy_getinfo);
  BRAID_CURL(easy_strerror);
  BRAID_CURL(easy_cleanup);
  BRAID_CURL(slist_append);
  BRAID_CURL(slist_free_all);
#undef BRAID_CURL
  bool works = is_whole && global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
};

struct Transfer {
  std::span<const Bytes> to_send;
  std::size_t part = 0, sent_of_part = 0;
  ByteWriter received;
  std::size_t most_bytes;
  const std::atomic<bool>* stopping;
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
  return size;
} catch (const std::bad_alloc&) {
  return 0;
}
int ends_early(void* context, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return *static_cast<Transfer*>(context)->stopping;
}

void set_connection(const Curl& curl, CURL* handle, const StoreSetting& store, Patience patience) {
  curl.easy_setopt(handle, CURLOPT_NOSIGNAL, 1L);
  curl.easy_setopt(handle, CURLOPT_PROTOCOLS_STR, store.url.starts_with("https") ? "https" : "http,https");
  curl.easy_setopt(handle, CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
  curl.easy_setopt(handle, CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>(patience.timeout_ms));
  curl.easy_setopt(handle, CURLOPT_LOW_SPEED_LIMIT, kLeastBytesPerSecond);
  curl.easy_setopt(handle, CURLOPT_LOW_SPEED_TIME, static_cast<long>(patience.timeout_ms / 1000));
  curl.easy_setopt(handle, CURLOPT_BUFFERSIZE, kSocketBufferBytes);
  curl.easy_setopt(handle, CURLOPT_UPLOAD_BUFFERSIZE, kSocketBufferBytes);
  if (store.ca.empty()) return;
  curl.easy_setopt(handle, CURLOPT_CAINFO, store.ca.c_str());
  curl.easy_setopt(handle, CURLOPT_CAPATH, static_cast<const char*>(nullptr));
}

void set_request(const Curl& curl, CURL* handle, const HttpRequest& request, Transfer& transfer) {
  curl.easy_setopt(handle, CURLOPT_URL, request.url.c_str());
  curl.easy_setopt(handle, CURLOPT_CUSTOMREQUEST, request.method);
  curl.easy_setopt(handle, CURLOPT_WRITEFUNCTION, take_body);
  curl.easy_setopt(handle, CURLOPT_WRITEDATA, &transfer);
  curl.easy_setopt(handle, CURLOPT_NOPROGRESS, 0L);
  curl.easy_setopt(handle, CURLOPT_XFERINFOFUNCTION, ends_early);
  curl.easy_setopt(handle, CURLOPT_XFERINFODATA, &transfer);
  if (request.method != std::string_view("PUT")) return;
  curl_off_t bytes = 0;
  for (const Bytes& part : request.body) bytes += static_cast<curl_off_t>(part.size());
  curl.easy_setopt(handle, CURLOPT_UPLOAD, 1L);
  curl.easy_setopt(handle, CURLOPT_INFILESIZE_LARGE, bytes);
  curl.easy_setopt(handle, CURLOPT_READFUNCTION, give_body);
  curl.easy_setopt(handle, CURLOPT_READDATA, &transfer);
  curl.easy_setopt(handle, CURLOPT_SEEKFUNCTION, rewind_body);
  curl.easy_setopt(handle, CURLOPT_SEEKDATA, &transfer);
}

}  // namespace

StoreResult<HttpAnswer> send_http(const StoreSetting& store, Patience patience, const HttpRequest& request) {
  // A name node says where to go on, and a libcurl before 7.85 ignores our list of protocols.
  if (!request.url.starts_with("https://") && !(request.url.starts_with("http://") && store.url.starts_with("http://")))
    return Unexpected{StoreError{"it sends on to an address of another protocol"}};
  static const Curl curl;
  if (!curl.works) return Unexpected{StoreError{"libcurl.so.4 cannot be loaded (Debian: libcurl4)"}};
  thread_local const std::unique_ptr<CURL, void (*)(CURL*)> own(curl.easy_init(), curl.easy_cleanup);
  CURL* const handle = own.get();
  if (!handle) return Unexpected{StoreError{"libcurl has no memory"}};
  Transfer transfer{.to_send = request.body,
                    .received = ByteWriter(request.expected_bytes + 256),
                    .most_bytes = request.expected_bytes ? request.expected_bytes + (64u << 10) : kLongestAnswerBytes,
                    .stopping = patience.stopping};
  set_connection(curl, handle, store, patience);
  set_request(curl, handle, request, transfer);
  if (request.is_signed) {
    curl.easy_setopt(handle, CURLOPT_AWS_SIGV4, ("aws:amz:" + store.region + ":s3").c_str());
    curl.easy_setopt(handle, CURLOPT_USERNAME, store.user.c_str());
    curl.easy_setopt(handle, CURLOPT_PASSWORD, store.secret.c_str());
  }
  curl_slist* headers = nullptr;
  for (const std::string& header : request.headers) headers = curl.slist_append(headers, header.c_str());
  curl.easy_setopt(handle, CURLOPT_HTTPHEADER, headers);
  const CURLcode result = curl.easy_perform(handle);
  HttpAnswer answer;
  const char* location = nullptr;
  curl.easy_getinfo(handle, CURLINFO_RESPONSE_CODE, &answer.status);
  curl.easy_getinfo(handle, CURLINFO_REDIRECT_URL, &location);
  if (location) answer.location = location;
  curl.easy_reset(handle);
  curl.slist_free_all(headers);
  if (result != CURLE_OK) return Unexpected{StoreError{curl.easy_strerror(result)}};
  answer.body = transfer.received.finish();
  return answer;
}

StoreError HttpAnswer::refusal() const {
  std::string_view text = body.view(), code = next_element(text, "Code").value_or("");
  if (const std::size_t at = text.find("\"exception\""); code.empty() && at != text.npos)
    code = text.substr(std::min(text.find_first_not_of("\": ", at + 11), text.size()));
  code = code.substr(0, std::min<std::size_t>(code.find('"'), 64));
  return {"status " + std::to_string(status) + (code.empty() ? "" : " (" + percent_encoded(code) + ")"),
          status == 404 || status == 416};
}

StoreResult<Bytes> exactly(StoreResult<HttpAnswer> answer, std::size_t length) {
  if (const auto whole = done(answer); !whole) return Unexpected{whole.error()};
  if (answer->body.size() != length) return Unexpected{StoreError{"it has another size than it had", true}};
  return std::move(answer->body);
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
