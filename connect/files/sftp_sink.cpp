// Braid, Apache-2.0.
//
// Files on a server of SFTP, by libcurl. They are named and replaced as objects are, and get their names when whole.
//
// That takes several steps, and one of a try that was given up may arrive when a later try is committed. So no two
// tries write to the same file, and a name is freed only of what has another content.
#define CURL_DISABLE_TYPECHECK
#include <curl/curl.h>

#include <algorithm>
#include <cstdlib>

#include "config/config_list.hpp"
#include "connect/files/folder.hpp"
#include "connect/formats/layout.hpp"
#include "model/shared_library.hpp"
#include "objects/files.hpp"
#include "objects/http.hpp"

namespace braid::connect::files {
namespace {

constexpr std::string_view kScheme = "sftp://", kFingerprint = "SHA256:";

struct Curl : SharedLibrary {
  Curl() : SharedLibrary({"libcurl.so.4"}) {}
  BRAID_SYMBOL(curl_global_init);
  BRAID_SYMBOL(curl_easy_init);
  BRAID_SYMBOL(curl_easy_setopt);
  BRAID_SYMBOL(curl_easy_perform);
  BRAID_SYMBOL(curl_easy_strerror);
  BRAID_SYMBOL(curl_easy_cleanup);
  BRAID_SYMBOL(curl_version_info);
  bool works = is_whole() && curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
};
const Curl& libcurl() {
  static const Curl curl;
  if (!curl.works) throw Unavailable("libcurl.so.4 cannot be loaded (Debian: libcurl4)");
  return curl;
}

/// Returns a sentence if libssh2 is older than 1.11, and so signs RSA keys only with SHA-1, which OpenSSH 8.8 refuses.
std::string describe_old_library() {
  constexpr std::string_view kPrefix = "libssh2/1.";
  const char* const named = libcurl().curl_version_info(CURLVERSION_NOW)->libssh_version;
  const std::string_view version = named ? named : "";
  if (!version.starts_with(kPrefix) || std::strtol(named + kPrefix.size(), nullptr, 10) >= 11) return {};
  return ". RSA keys need libssh2 1.11, which Braid's tar and image have; this system has " + std::string(version);
}

std::size_t give_content(char* to, std::size_t, std::size_t room, void* rest) {
  const std::size_t given = static_cast<std::string_view*>(rest)->copy(to, room);
  static_cast<std::string_view*>(rest)->remove_prefix(given);
  return given;
}
std::size_t compare_content(char* from, std::size_t, std::size_t size, void* rest) {
  if (!static_cast<std::string_view*>(rest)->starts_with(std::string_view(from, size))) return 0;
  static_cast<std::string_view*>(rest)->remove_prefix(size);
  return size;
}
std::size_t drop_answer(char*, std::size_t, std::size_t size, void*) {
  return size;
}
/// Quotas and NFS report when a file is closed, which libcurl only mentions to who listens.
int hear_failed_close(CURL*, curl_infotype kind, char* text, std::size_t size, void* has_failed) {
  if (kind == CURLINFO_TEXT && std::string_view(text, size).find("Failed to close") != std::string_view::npos)
    *static_cast<bool*>(has_failed) = true;
  return 0;
}
int is_ending(void* task, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return static_cast<const Task*>(task)->is_ending;
}

std::string as_argument(std::string_view path) {
  std::string text = " \"";
  for (const char c : path) text.append(c == '"' || c == '\\', '\\') += c;
  return text + '"';
}

/// The file that a task has begun and not named. It outlasts a driver that fails, so that the next can remove it.
thread_local std::string unnamed_file;

class SftpSink final : public Sink {
 public:
  explicit SftpSink(const Task& task)
      : layout_(task), url_(task.options.text("url")), directory_(task.options.text("directory")) {
    if (!handle_) throw std::bad_alloc();
    if (url_.ends_with('/')) url_.pop_back();
    if (!directory_.ends_with('/')) directory_ += '/';
    set_login(task.options);
    set(CURLOPT_NOSIGNAL, 1L);
    set(CURLOPT_ERRORBUFFER, error_);
    set(CURLOPT_TIMEOUT_MS, static_cast<long>(task.options.number("timeout")));
    set(CURLOPT_NOPROGRESS, 0L);
    set(CURLOPT_XFERINFOFUNCTION, is_ending);
    set(CURLOPT_XFERINFODATA, &task);
    set(CURLOPT_DEBUGFUNCTION, hear_failed_close);
    set(CURLOPT_DEBUGDATA, &has_close_failed_);
    set(CURLOPT_VERBOSE, 1L);
    set(CURLOPT_WRITEFUNCTION, drop_answer);
    set(CURLOPT_DIRLISTONLY, 1L);
    connect(task.options);
    set(CURLOPT_WRITEFUNCTION, compare_content);
    set(CURLOPT_WRITEDATA, &rest_);
    set(CURLOPT_READFUNCTION, give_content);
    set(CURLOPT_READDATA, &rest_);
    set(CURLOPT_FTP_CREATE_MISSING_DIRS, 1L);
  }

  std::vector<Rejection> write(std::span<const Item> items) override {
    std::vector<Rejection> rejected;
    for (const formats::Layout::Whole& whole : layout_.files_of(items, rejected)) upload(whole);
    return rejected;
  }

 private:
  enum class Way : std::uint8_t { up, down, neither };

  template <class Value>
  void set(CURLoption option, Value value) const {
    if (libcurl().curl_easy_setopt(handle_.get(), option, value) != CURLE_OK)
      throw Unavailable("this libcurl has no SFTP, or is older than 7.80");
  }

  void set_login(const Options& options) const {
    set(CURLOPT_USERNAME, options.text("user").c_str());
    // Never with the keys or the agent of the broker's own account.
    const bool has_key = !options.text("key").empty();
    set(CURLOPT_SSH_AUTH_TYPES, long{has_key ? CURLSSH_AUTH_PUBLICKEY : CURLSSH_AUTH_PASSWORD | CURLSSH_AUTH_KEYBOARD});
    set(has_key ? CURLOPT_KEYPASSWD : CURLOPT_PASSWORD, options.text("password").c_str());
    if (has_key) set(CURLOPT_SSH_PRIVATE_KEYFILE, options.text("key").c_str());
  }

  /// libcurl takes one fingerprint, and the client cannot choose which of its keys the server shows.
  void connect(const Options& options) {
    CURLcode result = CURLE_PEER_FAILED_VERIFICATION;
    for (const std::string& fingerprint : split_config_list(options.text("host_key"))) {
      set(CURLOPT_SSH_HOST_PUBLIC_KEY_SHA256, fingerprint.c_str() + kFingerprint.size());
      if ((result = perform(Way::down, directory_)) != CURLE_PEER_FAILED_VERIFICATION) break;
    }
    if (result == CURLE_FAILED_INIT || (result == CURLE_LOGIN_DENIED && !options.text("key").empty()))
      throw Unavailable(libcurl().curl_easy_strerror(result) + std::string(": ") + error_ + describe_old_library());
    expect_done(result);
  }

  /// A star lets a command fail.
  CURLcode perform(Way way, const std::string& path, std::vector<std::string> commands = {}) {
    std::vector<curl_slist> list(commands.size());
    for (std::size_t i = 0; i < list.size(); ++i)
      list[i] = {commands[i].data(), i + 1 < list.size() ? &list[i + 1] : nullptr};
    set(CURLOPT_POSTQUOTE, list.empty() ? nullptr : list.data());
    set(CURLOPT_UPLOAD, long{way == Way::up});
    set(CURLOPT_NOBODY, long{way == Way::neither});
    set(CURLOPT_URL, (url_ + objects::percent_encoded(path, "/")).c_str());
    return libcurl().curl_easy_perform(handle_.get());
  }
  void expect_done(CURLcode result) const {
    if (result != CURLE_OK) throw Unavailable(libcurl().curl_easy_strerror(result) + std::string(": ") + error_);
  }

  void upload(const formats::Layout::Whole& whole) {
    remove_unnamed_file();
    const std::string folder = directory_ + whole.folder;
    const std::string_view content = whole.content.view();
    unnamed_file = folder + objects::new_hidden_name();
    rest_ = content;
    set(CURLOPT_INFILESIZE_LARGE, static_cast<curl_off_t>(content.size()));
    has_close_failed_ = false;
    expect_done(perform(Way::up, unnamed_file));
    if (has_close_failed_)
      throw Unavailable("the file cannot be closed: the server is out of space or has disconnected");
    const auto rename_to = [&](const std::string& name) {
      return perform(Way::neither, directory_, {"rename" + as_argument(unnamed_file) + as_argument(folder + name)});
    };
    // SFTP renames onto nothing that is there.
    CURLcode result = rename_to(whole.name);
    if (result == CURLE_QUOTE_ERROR) {
      if (has_content(folder + whole.name, content)) return remove_unnamed_file();
      result = rename_to(whole.second_name());
      if (result == CURLE_QUOTE_ERROR && is_there(folder + whole.second_name())) return remove_unnamed_file();
    }
    expect_done(result);
    unnamed_file.clear();
  }

  /// What may not be read counts as another content.
  bool has_content(const std::string& path, std::string_view content) {
    const std::string renaming = error_;
    rest_ = content;
    const CURLcode result = perform(Way::down, path);
    if (result == CURLE_WRITE_ERROR || result == CURLE_REMOTE_ACCESS_DENIED) return false;
    if (result != CURLE_OK) throw Unavailable(renaming + "; then: " + error_);
    return rest_.empty();
  }

  bool is_there(const std::string& path) {
    const std::string renaming = error_;
    rest_ = {};
    const CURLcode result = perform(Way::down, path);
    if (result == CURLE_OK || result == CURLE_WRITE_ERROR || result == CURLE_REMOTE_ACCESS_DENIED) return true;
    throw Unavailable(renaming + "; then: " + error_);
  }

  void remove_unnamed_file() {
    if (!unnamed_file.empty()) expect_done(perform(Way::neither, directory_, {"*rm" + as_argument(unnamed_file)}));
    unnamed_file.clear();
  }

  const formats::Layout layout_;
  std::string url_, directory_;
  std::string_view rest_;  ///< of what is sent or compared
  bool has_close_failed_ = false;
  char error_[CURL_ERROR_SIZE] = {};
  const std::unique_ptr<CURL, void (*)(CURL*)> handle_{libcurl().curl_easy_init(), libcurl().curl_easy_cleanup};
};

Complaint check_sftp(const Options& options) {
  const std::string& url = options.text("url");
  if (!url.starts_with(kScheme) || url.find('/', kScheme.size()) < url.size() - 1)
    return {{"url", "expected sftp://HOST or sftp://HOST:PORT"}};
  if (!options.text("directory").starts_with('/')) return {{"directory", "must start with /"}};
  const std::vector<std::string> fingerprints = split_config_list(options.text("host_key"));
  const auto is_fingerprint = [](const std::string& it) {
    return it.size() > kFingerprint.size() && it.starts_with(kFingerprint);
  };
  if (fingerprints.empty() || !std::ranges::all_of(fingerprints, is_fingerprint))
    return {{"host_key", "must start with SHA256:"}};
  return formats::Layout::check(options);
}

}  // namespace

const Driver& sftp_driver() {
  using enum Option::Kind;
  static const std::vector<Option> options = formats::Layout::options_with(
      {{"url", text, nullptr, "sftp://HOST:PORT"},
       {"directory", text, nullptr, "An existing directory on the server, as an absolute path."},
       {"host_key", text, nullptr,
        "The fingerprints of all of the server's keys, as `ssh-keygen -l` shows them. The server may present any of "
        "them."},
       {"user", text, nullptr, "The user name."},
       {"password", secret, "", "The password of the user or of the key."},
       {"key", text, "", "A private key file to authenticate with."}});
  static const Driver driver{
      .family = "Files",
      .about = "Files on an SFTP server, one for each batch and folder",
      .options = options,
      .open_sink = [](const Task& task) -> std::unique_ptr<Sink> { return std::make_unique<SftpSink>(task); },
      .check = check_sftp,
      .repeats_exactly = true,
      .skips_tombstones = true,
      .check_node = [](const Options&) { libcurl(); }};
  return driver;
}

}  // namespace braid::connect::files
