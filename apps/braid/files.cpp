// Braid, Apache-2.0.
#include "apps/braid/files.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>

#include "apps/braid/exit_codes.hpp"

namespace braid::cli {
namespace {

[[noreturn]] void cannot(const char* what, const std::string& path, int error = errno) {
  fail(std::string("cannot ") + what + " '" + path + "': " + std::strerror(error));
}

}  // namespace

NewFile::NewFile(std::string path, unsigned mode)
    : path_(std::move(path)), file_(::open(path_.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode)) {
  if (file_ < 0) cannot("write", path_);
}

NewFile::~NewFile() {
  ::close(file_);
}

void NewFile::append(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(file_, bytes.data(), bytes.size());
    if (written < 0) cannot("write", path_);
    bytes.remove_prefix(static_cast<std::size_t>(written));
  }
}

void NewFile::sync() {
  if (::fdatasync(file_) != 0) cannot("sync", path_);
}

void NewFile::set_changed(std::int64_t ns_since_1970) {
  const ::timespec then{ns_since_1970 / 1'000'000'000, ns_since_1970 % 1'000'000'000}, both[] = {then, then};
  if (::futimens(file_, both) != 0) cannot("set the time of", path_);
}

void replace_file(const std::string& path, std::string_view content) {
  const std::string beside = path + ".new";
  NewFile file(beside);
  file.append(content);
  file.sync();
  if (::rename(beside.c_str(), path.c_str()) != 0) cannot("replace", path);
}

void sync_directory(const std::string& path) {
  const int directory = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (directory < 0) cannot("open", path);
  const int error = ::fsync(directory) == 0 ? 0 : errno;
  ::close(directory);
  if (error != 0) cannot("sync", path, error);
}

void make_directories(const std::string& path, unsigned mode) {
  if (exists(path)) return;
  const std::string whole = absolute_path(path.substr(0, path.find_last_not_of('/') + 1));
  const std::string outer = std::filesystem::path(whole).parent_path();
  make_directories(outer, mode);
  if (::mkdir(whole.c_str(), mode) != 0 && errno != EEXIST) cannot("create the directory", path);
  sync_directory(outer);
}

std::vector<std::string> list_directory(const std::string& path) {
  std::vector<std::string> names;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(path, error)) names.push_back(entry.path().filename());
  if (error && error.value() != ENOENT) cannot("list", path, error.value());
  std::sort(names.begin(), names.end());
  return names;
}

bool exists(const std::string& path) {
  return ::access(path.c_str(), F_OK) == 0;
}

void remove_path(const std::string& path) {
  std::error_code error;
  std::filesystem::remove_all(path, error);
  if (error) cannot("remove", path, error.value());
}

std::string absolute_path(const std::string& path) {
  if (path.empty()) fail_usage("expected a path, not an empty text");
  return std::filesystem::absolute(path);
}

}  // namespace braid::cli
