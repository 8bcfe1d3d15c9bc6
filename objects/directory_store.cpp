// Braid, Apache-2.0.
//
// A directory that all nodes have, such as one of NFS. It is never made here: where it is missing its volume is, and
// objects would go to the node's own disk.
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

#include "objects/files.hpp"

namespace braid::objects {
namespace {

class DirectoryStore final : public Store {
 public:
  explicit DirectoryStore(const StoreSetting& setting) : root_(setting.url), below_(root_ + "/" + setting.prefix) {}

  Outcome<StoreError> put(const std::string& key, std::span<const Bytes> parts) override {
    const std::string path = below_ + key, unfinished = path + std::string(kUnfinished);
    std::vector<std::string> folders{root_};
    for (std::size_t at = root_.size(); (at = path.find('/', at + 1)) != path.npos;) {
      folders.push_back(path.substr(0, at));
      if (::mkdir(folders.back().c_str(), 0700) != 0 && errno != EEXIST) return Unexpected{file_error(folders.back())};
    }
    if (const auto written = write_file(unfinished, parts, true); !written) return written;
    if (::rename(unfinished.c_str(), path.c_str()) != 0) return Unexpected{file_error(path)};
    for (const std::string& folder : folders)
      if (const auto synced = sync_folder(folder); !synced) return synced;
    return ok;
  }

  StoreResult<Bytes> get(const std::string& key, std::uint64_t position, std::size_t length) override {
    if (::access(root_.c_str(), X_OK) != 0) return Unexpected{StoreError{file_error(root_).text}};
    return read_file(below_ + key, position, length);
  }

  Outcome<StoreError> remove(const std::string& key) override {
    if (::access(root_.c_str(), X_OK) != 0) return Unexpected{file_error(root_)};
    const std::string path = below_ + key;
    for (const std::string& file : {path + std::string(kUnfinished), path})
      if (::unlink(file.c_str()) != 0 && errno != ENOENT) return Unexpected{file_error(file)};
    ::rmdir(path.substr(0, path.rfind('/')).c_str());  // refused while it has anything
    return ok;
  }

  StoreResult<std::vector<ListedObject>> list(const std::string& folder) override {
    if (::access(root_.c_str(), X_OK) != 0) return Unexpected{file_error(root_)};
    std::vector<ListedObject> found;
    if (const auto listed = list_into(found, folder); !listed) return Unexpected{listed.error()};
    return found;
  }

 private:
  /// What goes meanwhile is no error.
  Outcome<StoreError> list_into(std::vector<ListedObject>& found, const std::string& folder) const {
    std::error_code error;
    for (std::filesystem::directory_iterator at(below_ + folder, error), end; !error && at != end;
         at.increment(error)) {
      const std::string key = folder + at->path().filename().string();
      struct stat facts {};
      if (::lstat(at->path().c_str(), &facts) != 0 && errno != ENOENT) return Unexpected{file_error(below_ + key)};
      if (S_ISREG(facts.st_mode)) found.push_back({key, static_cast<std::uint64_t>(facts.st_size)});
      if (!S_ISDIR(facts.st_mode) || key == "lost+found") continue;
      if (const auto listed = list_into(found, key + "/"); !listed) return listed;
    }
    if (!error || error == std::errc::no_such_file_or_directory) return ok;
    return Unexpected{StoreError{below_ + folder + ": " + error.message()}};
  }

  const std::string root_, below_;
};

}  // namespace

std::unique_ptr<Store> open_directory(const StoreSetting& setting) {
  return std::make_unique<DirectoryStore>(setting);
}

}  // namespace braid::objects
