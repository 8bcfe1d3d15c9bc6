// Braid, Apache-2.0.
#include "connect/files/folder.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

#include <system_error>

#include "connect/files/presets.hpp"

namespace braid::connect::files {
namespace {

std::string the_root;
bool is_default_root = false;

/// Every data directory has one of them.
constexpr const char* kOfBrokers[] = {"catalog.db", "catalog.votes"};

[[noreturn]] void refuse_data_directory(const std::string& path) {
  throw Unavailable(path + " is the data directory of a broker");
}

}  // namespace

Complaint check_directory(const Options& options) {
  const std::string& directory = options.text("directory");
  if (directory.starts_with('/') || ('/' + directory + '/').find("/../") != std::string::npos)
    return {{"directory", "must be relative to `extensions.connect.files`, without '..'"}};
  return {};
}

File& File::operator=(File&& other) noexcept {
  std::swap(descriptor_, other.descriptor_);
  std::swap(path_, other.path_);
  return *this;
}

File::~File() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

void File::fail(std::string_view name) const {
  const std::string why = errno == ELOOP ? "links are not followed" : std::generic_category().message(errno);
  throw Unavailable(path_ + (name.empty() ? "" : "/") + std::string(name) + ": " + why);
}

struct stat File::facts() const {
  struct stat facts {};
  if (::fstat(descriptor_, &facts) != 0) fail();
  return facts;
}

std::string File::read_at(std::uint64_t position, std::size_t length) const {
  std::string bytes(length, '\0');
  std::size_t have = 0;
  while (have < length) {
    const ssize_t got = ::pread(descriptor_, bytes.data() + have, length - have, static_cast<off_t>(position + have));
    if (got < 0 && errno != EINTR) fail();
    if (got == 0) break;
    if (got > 0) have += static_cast<std::size_t>(got);
  }
  bytes.resize(have);
  return bytes;
}

void File::write_at(std::uint64_t position, std::string_view bytes) const {
  for (std::size_t done = 0; done < bytes.size();) {
    const ssize_t written =
        ::pwrite(descriptor_, bytes.data() + done, bytes.size() - done, static_cast<off_t>(position + done));
    if (written < 0 && errno != EINTR) fail();
    if (written > 0) done += static_cast<std::size_t>(written);
  }
}

void File::truncate(std::uint64_t size) const {
  if (::ftruncate(descriptor_, static_cast<off_t>(size)) != 0) fail();
}

void File::sync() const {
  if (::fsync(descriptor_) != 0) fail();
}

File File::folder(std::string_view path, bool makes) const {
  File at(::fcntl(descriptor_, F_DUPFD_CLOEXEC, 0), path_);
  if (!at) fail();
  for (const std::string_view part : formats::parts_of(path, "/")) {
    const std::string name(part);
    errno = EACCES;
    if (name == "..") at.fail(name);
    if (makes && ::mkdirat(at.descriptor_, name.c_str(), 0750) == 0)
      at.sync();
    else if (makes && errno != EEXIST)
      at.fail(name);
    const int next = ::openat(at.descriptor_, name.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (next < 0 && errno == ENOENT && !makes) return {-1, {}};
    if (next < 0) at.fail(name);
    at = File(next, at.path_ + '/' + name);
    for (const char* each : kOfBrokers)
      if (S_ISREG(at.facts_of(each).st_mode)) refuse_data_directory(at.path_);
  }
  return at;
}

File File::file(const std::string& name, int flags) const {
  const int opened = ::openat(descriptor_, name.c_str(), flags | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0640);
  if (opened < 0 && (errno != ENOENT || (flags & O_CREAT))) fail(name);
  File file(opened, path_ + '/' + name);
  if (file && !S_ISREG(file.facts().st_mode)) throw Unavailable(file.path_ + " is not a regular file");
  return file;
}

std::vector<std::string> File::names() const {
  const int again = ::openat(descriptor_, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  const std::unique_ptr<DIR, int (*)(DIR*)> listing(again < 0 ? nullptr : ::fdopendir(again), ::closedir);
  if (!listing) fail();
  std::vector<std::string> names;
  while (const dirent* entry = (errno = 0, ::readdir(listing.get())))
    if (const std::string_view name = entry->d_name; name != "." && name != "..") names.emplace_back(name);
  if (errno != 0) fail();
  return names;
}

struct stat File::facts_of(const std::string& name) const {
  struct stat facts {};
  if (::fstatat(descriptor_, name.c_str(), &facts, AT_SYMLINK_NOFOLLOW) != 0 && errno != ENOENT) fail(name);
  return facts;
}

void File::remove(const std::string& name) const {
  if (::unlinkat(descriptor_, name.c_str(), 0) != 0 && errno != ENOENT) fail(name);
}

namespace {

File open_default_directory(const std::string& directory) {
  const std::size_t slash = the_root.rfind('/');
  const std::unique_ptr<char, void (*)(void*)> real(::realpath(the_root.substr(0, slash).c_str(), nullptr), ::free);
  const int opened = real ? ::open(real.get(), O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
  if (opened < 0) throw Unavailable(the_root + ": " + std::generic_category().message(errno));
  return File(opened, real.get()).folder(the_root.substr(slash + 1) + '/' + directory, true);
}

File open_existing_directory(const std::string& name) {
  if (the_root.empty())
    throw Unavailable(
        "connectors may not use files: set `extensions.connect.files` on the broker to the folder that they may use");
  const std::unique_ptr<char, void (*)(void*)> real(::realpath(the_root.c_str(), nullptr), ::free);
  const int opened = real ? ::open(real.get(), O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
  if (opened < 0) throw Unavailable(the_root + ": " + std::generic_category().message(errno));
  const File root(opened, real.get());
  for (std::string above = root.path(); !above.empty(); above.erase(above.rfind('/')))
    for (const char* each : kOfBrokers)
      if (struct stat facts{}; ::stat((above + '/' + each).c_str(), &facts) == 0 && S_ISREG(facts.st_mode))
        refuse_data_directory(above);
  File directory = root.folder(name);
  if (!directory) throw Unavailable(root.path() + '/' + name + " does not exist");
  return directory;
}

}  // namespace

File open_directory(const Task& task) {
  return (is_default_root ? open_default_directory : open_existing_directory)(task.options.text("directory"));
}

bool has_default_root() {
  return is_default_root;
}

void require_directory(const Options& options) {
  if (!is_default_root) open_existing_directory(options.text("directory"));
}

}  // namespace braid::connect::files

void braid::connect::set_files_root(std::string path, bool is_default) {
  files::is_default_root = is_default;
  files::the_root = std::move(path);
}
