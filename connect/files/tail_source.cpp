// Braid, Apache-2.0.
//
// The lines of files that grow. A file is known by its inode and a checksum of its beginning, not by its name: so one
// that is rotated is read to its end, and one that is truncated, or whose inode is used again, from its beginning.
//
// The position is "files", and "inode:offset:checksum" for each.
#include <fcntl.h>
#include <fnmatch.h>

#include <algorithm>

#include "config/units.hpp"
#include "connect/files/folder.hpp"
#include "connect/http/client.hpp"
#include "model/crc32c.hpp"
#include "model/utf8.hpp"

namespace braid::connect::files {
namespace {

constexpr std::size_t kMostFiles = 500, kCheckedBytes = 1024, kLongestLine = 512 << 10;
constexpr std::int64_t kLookEveryMs = 200;
/// For so long a program may go on writing to a file that was renamed.
constexpr std::int64_t kLingerMs = 5000;

struct Mark {
  std::int64_t inode, offset, checksum;
};

struct Tail {
  File file;
  std::string name;  ///< below the directory
  Mark mark;
  dev_t device;
  std::int64_t changed_ns;      ///< when it was found
  bool matches = true;          ///< at the last look
  std::int64_t used_at_ms = 0;  ///< when it was first missed, or last had a line
};

std::int64_t checksum_of(const File& file, std::int64_t offset) {
  return crc32c(file.read_at(0, std::min(static_cast<std::size_t>(offset), kCheckedBytes)));
}

bool is_as_marked(const File& file, const Mark& mark) {
  return file.facts().st_size >= mark.offset && checksum_of(file, mark.offset) == mark.checksum;
}

class TailSource final : public Source {
 public:
  TailSource(const Task& task, std::string_view position)
      : task_(task), levels_(formats::parts_of(task.options.text("files"), "/")), told_(position) {
    for (const std::string_view word : formats::parts_of(position, " "))
      if (const auto numbers = formats::parts_of(word, ":"); numbers.size() == 3)
        marks_.push_back({parse_integer(numbers[0]).value_or(0), parse_integer(numbers[1]).value_or(0),
                          parse_integer(numbers[2]).value_or(0)});
    look();
    for (const Mark& mark : marks_)
      if (std::ranges::none_of(
              tails_, [&](const Tail& it) { return it.mark.inode == mark.inode && it.mark.offset == mark.offset; }))
        task.report_gap(
            "a file was deleted, moved away or truncated while the source was not running, so its last lines may be "
            "missing");
    marks_.clear();
    if (!position.empty() || task.options.text("start") != "end") return;
    for (Tail& tail : tails_) move_to(tail, tail.file.facts().st_size);
  }

  Fetched fetch(std::size_t most_items, std::size_t most_bytes) override {
    if (is_idle_) http::rest(task_, kLookEveryMs);
    if (is_idle_ || http::steady_ms() - looked_at_ms_ >= kLookEveryMs) look();
    Fetched fetched;
    // Those that were rotated come before their successors; the others take turns.
    std::vector<Tail*> order;
    for (const bool matches : {false, true})
      for (std::size_t i = 0; i < tails_.size(); ++i)
        if (Tail& tail = tails_[(i + (matches ? turn_ : 0)) % tails_.size()]; tail.matches == matches)
          order.push_back(&tail);
    ++turn_;
    for (Tail* tail : order) {
      most_bytes -= std::min(most_bytes, read_lines(*tail, most_items, most_bytes, fetched.items));
      if (fetched.items.size() >= most_items || most_bytes == 0 || (!tail->matches && !fetched.items.empty())) break;
    }
    std::erase_if(tails_,
                  [](const Tail& tail) { return is_given_up(tail) && tail.file.facts().st_size <= tail.mark.offset; });
    is_idle_ = fetched.items.empty();
    std::string position = "files";
    for (const Tail& tail : tails_)
      position += ' ' + std::to_string(tail.mark.inode) + ':' + std::to_string(tail.mark.offset) + ':' +
                  std::to_string(tail.mark.checksum);
    if (position != told_) fetched.position = told_ = position;
    return fetched;
  }

 private:
  static bool is_given_up(const Tail& tail) { return !tail.matches && http::steady_ms() - tail.used_at_ms > kLingerMs; }
  static void move_to(Tail& tail, std::int64_t offset) {
    tail.mark.offset = offset;
    tail.mark.checksum = checksum_of(tail.file, offset);
  }

  void look() {
    looked_at_ms_ = http::steady_ms();
    for (Tail& tail : tails_)
      if (std::exchange(tail.matches, false)) tail.used_at_ms = looked_at_ms_;
    look_into(open_directory(task_), "", 0);
  }

  void look_into(const File& folder, const std::string& path, std::size_t level) {
    const bool is_last = level + 1 == levels_.size();
    for (const std::string& name : folder.names()) {
      const bool matches = ::fnmatch(std::string(levels_[level]).c_str(), name.c_str(), FNM_PERIOD) == 0;
      if (!matches && (!is_last || marks_.empty())) continue;
      const struct stat facts = folder.facts_of(name);
      if (is_last && S_ISREG(facts.st_mode)) meet_file(folder, path, name, facts, matches);
      if (is_last || !S_ISDIR(facts.st_mode)) continue;
      if (const File below = folder.folder(name)) look_into(below, path + name + '/', level + 1);
    }
  }

  /// One that does not match is wanted if it was rotated while nobody was reading.
  void meet_file(const File& folder, const std::string& path, const std::string& name, const struct stat& facts,
                 bool matches) {
    const auto inode = static_cast<std::int64_t>(facts.st_ino);
    for (Tail& tail : tails_) {
      if (tail.mark.inode != inode || tail.device != facts.st_dev) continue;
      if (!matches) return;
      tail.matches = true;
      return;
    }
    if (!matches && std::none_of(marks_.begin(), marks_.end(), [&](const Mark& each) { return each.inode == inode; }))
      return;
    File file = folder.file(name, O_RDONLY);
    if (!file || file.facts().st_ino != facts.st_ino)
      throw Unavailable(path + name + " was renamed while it was opened");
    const auto known = std::find_if(marks_.begin(), marks_.end(),
                                    [&](const Mark& each) { return each.inode == inode && is_as_marked(file, each); });
    if (!matches && known == marks_.end()) return;
    if (tails_.size() == kMostFiles) throw Unavailable("over " + std::to_string(kMostFiles) + " files match");
    const Mark mark = known == marks_.end() ? Mark{inode, 0, checksum_of(file, 0)} : *known;
    const std::int64_t changed_ns = facts.st_mtim.tv_sec % 9'000'000'000 * 1'000'000'000 + facts.st_mtim.tv_nsec;
    const auto place =
        std::find_if(tails_.begin(), tails_.end(), [&](const Tail& each) { return each.changed_ns > changed_ns; });
    tails_.insert(place, {std::move(file), path + name, mark, facts.st_dev, changed_ns, matches, looked_at_ms_});
  }

  /// Returns the bytes that it has passed. A line is whole with its line break, or when its file is given up.
  std::size_t read_lines(Tail& tail, std::size_t most_items, std::size_t most_bytes, std::vector<Item>& items) const {
    if (!is_as_marked(tail.file, tail.mark)) {
      task_.report_gap(tail.name + " was truncated, so its last lines may be missing");
      move_to(tail, 0);
    }
    const auto left = static_cast<std::size_t>(std::max<std::int64_t>(tail.file.facts().st_size - tail.mark.offset, 0));
    const std::string bytes =
        tail.file.read_at(static_cast<std::uint64_t>(tail.mark.offset), std::min(left, kLongestLine + 1));
    const bool has_ended = is_given_up(tail) && left <= kLongestLine;
    std::size_t at = 0;
    while (at < bytes.size() && at < most_bytes && items.size() < most_items) {
      std::string_view line = std::string_view(bytes).substr(at, kLongestLine + 1);
      const std::size_t end = line.find('\n');
      if (end == line.npos && line.size() <= kLongestLine && !has_ended) break;
      line = line.substr(0, std::min(end, kLongestLine));
      const bool is_first = at == 0 && tail.mark.offset == 0;
      at += line.size() + (end != line.npos);
      if (is_first && !is_raw_) line = without_byte_order_mark(line);
      if (!is_raw_ && line.ends_with('\r')) line.remove_suffix(1);
      if (!line.empty()) items.push_back({.topic = tail.name, .key = tail.name, .value = std::string(line)});
    }
    if (at == 0) return 0;
    move_to(tail, tail.mark.offset + static_cast<std::int64_t>(at));
    tail.used_at_ms = http::steady_ms();
    return at;
  }

  const Task& task_;
  const bool is_raw_ = task_.options.flag("raw");
  const std::vector<std::string_view> levels_;
  std::vector<Mark> marks_;  ///< of the position, until the first look has ended
  std::vector<Tail> tails_;  ///< the oldest first
  std::string told_;
  std::int64_t looked_at_ms_ = 0;
  std::size_t turn_ = 0;
  bool is_idle_ = false;
};

Complaint check_tail(const Options& options) {
  if (options.number("tasks") > 1) return {{"tasks", "one task reads all files"}};
  const std::string& files = options.text("files");
  if (files.empty() || files.starts_with('/') || files.find("..") != files.npos || files.find("**") != files.npos)
    return {{"files", "must be relative to `directory`, without '..' or '**'"}};
  return check_directory(options);
}

}  // namespace

const Driver& tail_driver() {
  static constexpr Option kOptions[] = {
      kDirectoryOption,
      {"files", Option::Kind::text, nullptr, "The files in that directory, with wildcards, such as `*/access.log`."},
      {"start", Option::Kind::choice, "beginning", "Where to start in the files that already exist.", "beginning end"},
      {"raw", Option::Kind::flag, "false",
       "Keeps a file's byte order mark, and the carriage return at the end of a line."}};
  static constexpr Driver kDriver{
      .family = "Files",
      .about = "The lines of files that grow",
      .options = kOptions,
      .open_source = [](const Task& task, std::string_view position) -> std::unique_ptr<Source> {
        return std::make_unique<TailSource>(task, position);
      },
      .check = check_tail,
      .check_node = require_directory};
  return kDriver;
}

}  // namespace braid::connect::files
