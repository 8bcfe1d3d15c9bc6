// Braid, Apache-2.0.
//
// Files that commands write: private to their owner, and on the disk when that is said. An error is a Failure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace braid::cli {

/// Made, or emptied.
class NewFile {
 public:
  explicit NewFile(std::string path, unsigned mode = 0600);
  NewFile(const NewFile&) = delete;
  ~NewFile();

  void append(std::string_view bytes);
  void sync();
  void set_changed(std::int64_t ns_since_1970);

 private:
  std::string path_;
  int file_;
};

/// All or nothing, whenever the process ends. The new name lasts when the directory is synced.
void replace_file(const std::string& path, std::string_view content);
void sync_directory(const std::string& path);
void make_directories(const std::string& path, unsigned mode = 0700);
/// Sorted; none if there is no such directory.
std::vector<std::string> list_directory(const std::string& path);
bool exists(const std::string& path);
/// With all that is in it.
void remove_path(const std::string& path);
std::string absolute_path(const std::string& path);

}  // namespace braid::cli
