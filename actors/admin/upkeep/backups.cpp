// Braid, Apache-2.0.
#include "actors/admin/upkeep/backups.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <fmt/core.h>
#include <sys/stat.h>
#include <unistd.h>

#include <condition_variable>
#include <cstring>
#include <utility>

#include "actors/admin/upkeep/write_pause.hpp"
#include "runtime/loop.hpp"
#include "security/crypto.hpp"

namespace braid {
namespace {

constexpr int kReadings = 100;

/// No loop turns while it lives, if it says so.
class PausedLoops {
 public:
  explicit PausedLoops(const std::vector<Loop*>& loops) {
    for (Loop* loop : loops)
      loop->post([state = state_] {
        std::unique_lock lock(state->mutex);
        ++state->resting;
        state->changed.notify_all();
        state->changed.wait(lock, [&] { return state->is_over; });
      });
    // One that has stopped never comes, and the others are not to wait long for one that is busy.
    std::unique_lock lock(state_->mutex);
    is_whole_ =
        state_->changed.wait_for(lock, std::chrono::milliseconds(250), [&] { return state_->resting == loops.size(); });
  }
  ~PausedLoops() {
    const std::lock_guard lock(state_->mutex);
    state_->is_over = true;
    state_->changed.notify_all();
  }
  explicit operator bool() const { return is_whole_; }

 private:
  struct State {
    std::mutex mutex;
    std::condition_variable changed;
    std::size_t resting = 0;
    bool is_over = false;
  };
  const std::shared_ptr<State> state_ = std::make_shared<State>();
  bool is_whole_ = false;
};

/// Its calls throw this.
struct Unreadable {
  std::string path;
  int error = errno;

  std::string describe() const { return path + " cannot be read: " + std::strerror(error); }
};

std::vector<std::string> names_in_directory(const std::string& path) {
  DIR* const directory = ::opendir(path.c_str());
  if (!directory) throw Unreadable{path};
  std::vector<std::string> names;
  while (const ::dirent* entry = ::readdir(directory))
    if (entry->d_name[0] != '.') names.emplace_back(entry->d_name);
  ::closedir(directory);
  return names;
}

/// Null when it has gone.
std::shared_ptr<const int> open_to_read(const std::string& path) {
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0 && errno != ENOENT) throw Unreadable{path};
  if (descriptor < 0) return nullptr;
  return {new int(descriptor), [](const int* open) {
            ::close(*open);
            delete open;
          }};
}

/// Less at the end of the file.
std::string read_at(int descriptor, std::uint64_t position, std::uint64_t bytes, const std::string& path) {
  std::string content(bytes, '\0');
  std::size_t have = 0;
  for (ssize_t got = 1; got > 0 && have < bytes; have += static_cast<std::size_t>(got))
    if ((got = ::pread(descriptor, content.data() + have, bytes - have, static_cast<::off_t>(position + have))) < 0)
      throw Unreadable{path};
  content.resize(have);
  return content;
}

/// To close any descriptor of a file takes all POSIX locks of the process from it, and so SQLite's: these stay open for
/// as long as their files have a name.
std::shared_ptr<const int> open_for_good(const std::string& path, struct ::stat& status) {
  static std::mutex mutex;
  static std::map<std::pair<::dev_t, ::ino_t>, std::shared_ptr<const int>> open;
  const std::lock_guard lock(mutex);
  std::erase_if(open, [&](const auto& each) { return ::fstat(*each.second, &status) != 0 || status.st_nlink == 0; });
  if (::stat(path.c_str(), &status) != 0) return nullptr;
  if (const auto known = open.find({status.st_dev, status.st_ino}); known != open.end()) return known->second;
  const auto descriptor = open_to_read(path);
  if (descriptor && ::fstat(*descriptor, &status) == 0)
    open.emplace(std::pair{status.st_dev, status.st_ino}, descriptor);
  return descriptor;
}

HeldFileMap read_catalog_files(const std::string& directory) {
  HeldFileMap files;
  for (const char* name : {"catalog.db", "catalog.db-wal", "catalog.log", "catalog.votes", "accepted-damage"}) {
    struct ::stat status {};
    if (const auto descriptor = open_for_good(directory + "/" + name, status)) {
      std::string content = read_at(*descriptor, 0, static_cast<std::uint64_t>(status.st_size), name);
      files[name] = {content.size(), 0, nullptr, std::move(content)};
    }
  }
  return files;
}

/// Those of `known` are not opened again. Left out are a checkpoint that is being written, and `synced`, which
/// changes in place and only tells of a file's lost end.
HeldFileMap open_journal_files(const std::string& directory, const HeldFileMap& known) {
  HeldFileMap files;
  for (const std::string& number : names_in_directory(directory + "/journal"))
    for (const std::string& file : names_in_directory(directory + "/journal/" + number)) {
      const std::string name = "journal/" + number + "/" + file;
      if (file == "synced" || file.ends_with(".tmp")) continue;
      const auto descriptor = known.contains(name) ? known.at(name).descriptor : open_to_read(directory + "/" + name);
      if (struct ::stat status{}; descriptor && ::fstat(*descriptor, &status) == 0 && status.st_nlink != 0)
        files[name] = {static_cast<std::uint64_t>(status.st_size),
                       status.st_mtim.tv_sec * 1'000'000'000 + status.st_mtim.tv_nsec,
                       descriptor,
                       {}};
    }
  return files;
}

/// Then they were all like that at one moment between the two readings. But for the votes: they change each second
/// while messages are written, and a restore drops them.
bool are_the_same(const HeldFileMap& first, const HeldFileMap& second) {
  return std::equal(first.begin(), first.end(), second.begin(), second.end(), [](const auto& a, const auto& b) {
    return a.first == b.first &&
           (a.first == "catalog.votes" || (a.second.bytes == b.second.bytes && a.second.content == b.second.content));
  });
}

/// Empty when something has changed meanwhile. A catalog that is changed all the time is read in the pause.
HeldFileMap try_to_hold(const std::string& directory, const std::vector<Loop*>& loops, bool reads_catalog_in_pause) {
  HeldFileMap catalog = read_catalog_files(directory);
  const HeldFileMap opened = open_journal_files(directory, {});
  HeldFileMap journals = opened;
  bool is_steady = false;
  if (const PausedLoops paused(loops); paused) {
    // Writes that were under way go on for a moment.
    for (int i = 0; i < kReadings && !is_steady; ++i) {
      HeldFileMap newer = open_journal_files(directory, journals);
      HeldFileMap newer_catalog = reads_catalog_in_pause ? read_catalog_files(directory) : HeldFileMap();
      is_steady =
          i > 0 && are_the_same(journals, newer) && (!reads_catalog_in_pause || are_the_same(catalog, newer_catalog));
      journals = std::move(newer);
      if (reads_catalog_in_pause) catalog = std::move(newer_catalog);
    }
  }
  if (!is_steady || (!reads_catalog_in_pause && !are_the_same(catalog, read_catalog_files(directory)))) return {};
  journals.merge(catalog);
  return journals;
}

/// Repeats `read` until it returns the same twice. `read` gets its last result.
std::optional<HeldFileMap> read_until_steady(const std::function<HeldFileMap(const HeldFileMap&)>& read) {
  HeldFileMap files = read({});
  for (int i = 0; i < kReadings; ++i) {
    HeldFileMap newer = read(files);
    if (are_the_same(files, newer)) return newer;
    files = std::move(newer);
  }
  return std::nullopt;
}

}  // namespace

Result<std::string, std::string> HeldFiles::read_block(const File& file, std::uint64_t index,
                                                       const std::string& unless) try {
  const std::uint64_t position = index * kBlockBytes, bytes = std::min(kBlockBytes, file.bytes - position);
  std::string block =
      file.descriptor ? read_at(*file.descriptor, position, bytes, {}) : file.content.substr(position, bytes);
  if (block.size() != bytes) return Unexpected{"the file has become shorter"};
  if (!unless.empty() && block_hash(block) == unless) block.clear();
  return block;
} catch (const Unreadable& failed) {
  return Unexpected{std::strerror(failed.error)};
}

Result<std::shared_ptr<const HeldFiles>, std::string> Backups::hold() try {
  constexpr int kTriesBesideLoops = 3, kTries = 8;
  const std::unique_lock alone(holding_, std::try_to_lock);
  if (!alone) return Unexpected{"another backup is starting"};
  const auto made = std::make_shared<HeldFiles>();
  made->id = security::random_word();
  for (int i = 0; i < kTries && made->files.empty(); ++i)
    made->files = try_to_hold(directory_, loops_, i >= kTriesBesideLoops);
  if (made->files.empty()) return Unexpected{"the node was too busy to take a consistent snapshot; try again"};
  replace(made);
  return std::shared_ptr<const HeldFiles>(made);
} catch (const Unreadable& failed) {
  return Unexpected{failed.describe()};
}

Result<std::shared_ptr<const HeldFiles>, std::string> Backups::hold_paused_journals(WritePause& pause, NodeId own) try {
  // A footer, a checkpoint, a removal or a write that was under way may still change the files.
  auto files = read_until_steady([this](const HeldFileMap& known) { return open_journal_files(directory_, known); });
  const bool was_in_time = !pause.is_over();
  pause.end();
  if (!files || !was_in_time) return Unexpected{"it was too busy to open its files during the pause"};
  const auto made = std::make_shared<HeldFiles>();
  made->id = pause.backup();
  for (auto& [name, file] : *files) made->files[backup_folder_of(own) + name] = std::move(file);
  replace(made);
  return std::shared_ptr<const HeldFiles>(made);
} catch (const Unreadable& failed) {
  pause.end();
  return Unexpected{failed.describe()};
}

Result<HeldFileMap, std::string> Backups::read_steady_catalog() const try {
  auto files = read_until_steady([this](const HeldFileMap&) { return read_catalog_files(directory_); });
  if (!files) return Unexpected{"the catalog changes too often to be copied"};
  return std::move(*files);
} catch (const Unreadable& failed) {
  return Unexpected{failed.describe()};
}

std::shared_ptr<const HeldFiles> Backups::replace(std::shared_ptr<const HeldFiles> files) {
  const std::lock_guard lock(mutex_);
  return std::exchange(held_, std::move(files));
}

std::shared_ptr<WritePause> Backups::begin_pause(const std::string& id) {
  const std::lock_guard lock(mutex_);
  if (pause_) pause_->end();
  pause_ = std::make_shared<WritePause>(id);
  return pause_;
}

std::shared_ptr<WritePause> Backups::find_pause(const std::string& id) const {
  const std::lock_guard lock(mutex_);
  return pause_ && pause_->backup() == id ? pause_ : nullptr;
}

std::optional<std::set<NodeId>> Backups::find_other_holders(const std::string& id) const {
  const std::lock_guard lock(mutex_);
  if (!held_ || held_->id != id) return std::nullopt;
  std::set<NodeId> holders;
  for (const auto& [name, file] : held_->files)
    if (file.holder) holders.insert(*file.holder);
  return holders;
}

std::shared_ptr<const HeldFiles> Backups::find(const std::string& id) {
  const std::lock_guard lock(mutex_);
  if (!held_ || held_->id != id) return nullptr;
  ++uses_;
  return held_;
}

std::shared_ptr<const HeldFiles> Backups::release(const std::string& id) {
  const std::lock_guard lock(mutex_);
  return held_ && held_->id == id ? std::move(held_) : nullptr;
}

std::uint64_t Backups::uses() const {
  const std::lock_guard lock(mutex_);
  return uses_;
}

std::string block_hash(std::string_view bytes) {
  std::string text;
  for (const char byte : security::digest(security::Hash::sha256, bytes))
    text += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  return text;
}

}  // namespace braid
