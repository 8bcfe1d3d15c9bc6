// Braid, Apache-2.0.
//
// The only way of connectors to files. It begins at the root that the broker's settings name, follows no link and no
// "..", and enters no data directory of a broker, except for the default root in this one's. All of it throws
// Unavailable.
#pragma once

#include <sys/stat.h>

#include <utility>

#include "connect/formats/record.hpp"

namespace braid::connect::files {

inline constexpr Option kDirectoryOption{
    "directory", Option::Kind::text, "",
    "A directory below the broker's `extensions.connect.files`. It must exist, except in the default folder."};
Complaint check_directory(const Options& options);

/// An open file or folder.
class File {
 public:
  File(int descriptor, std::string path) : descriptor_(descriptor), path_(std::move(path)) {}
  File(File&& other) noexcept : descriptor_(std::exchange(other.descriptor_, -1)), path_(std::move(other.path_)) {}
  File& operator=(File&& other) noexcept;
  ~File();

  explicit operator bool() const { return descriptor_ >= 0; }
  int descriptor() const { return descriptor_; }
  const std::string& path() const { return path_; }
  struct stat facts() const;
  std::uint64_t size() const { return static_cast<std::uint64_t>(facts().st_size); }
  /// Less at its end.
  std::string read_at(std::uint64_t position, std::size_t length) const;
  void write_at(std::uint64_t position, std::string_view bytes) const;
  void truncate(std::uint64_t size) const;
  void sync() const;
  /// With what `errno` says.
  [[noreturn]] void fail(std::string_view name = {}) const;

  // Of a folder. What is not there, and is not to be made, is false.
  File folder(std::string_view path, bool makes = false) const;
  /// `flags` are those of open(2). It has to be a plain file.
  File file(const std::string& name, int flags) const;
  std::vector<std::string> names() const;
  /// Of a link itself. All zero if it is not there.
  struct stat facts_of(const std::string& name) const;
  void remove(const std::string& name) const;

 private:
  int descriptor_;
  std::string path_;
};

/// That of the option `directory`. It is made only below the default root: elsewhere its volume may be missing.
File open_directory(const Task& task);
/// For Driver::check_node.
void require_directory(const Options& options);
/// Whether the root is the default one, in this node's data directory.
bool has_default_root();

const Driver& file_driver();
const Driver& sqlite_driver();
const Driver& sftp_driver();
const Driver& tail_driver();

}  // namespace braid::connect::files
