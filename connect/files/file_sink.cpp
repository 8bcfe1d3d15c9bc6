// Braid, Apache-2.0.
//
// Files that grow, one series of them for each partition and folder. Before a batch is appended, a note says how long
// its files are and will be. A batch that comes again finds its own note, and cuts them back: so it is there once.
// Parquet cannot grow, and is named as objects are.
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cstdio>

#include "config/units.hpp"
#include "connect/driver/refusal_run.hpp"
#include "connect/files/folder.hpp"
#include "connect/formats/layout.hpp"
#include "objects/files.hpp"
#include "objects/http.hpp"

namespace braid::connect::files {
namespace {

using formats::Layout;
constexpr std::size_t kMostKnownSeries = 10'000, kNumberDigits = 8;

struct Append {
  std::string folder, name;
  std::uint64_t at;
  Bytes content;
};

class FileSink final : public Sink {
 public:
  explicit FileSink(const Task& task) : task_(task), layout_(task) { open_directory(task); }

  std::vector<Rejection> write(std::span<const Item> items) override {
    std::vector<Rejection> rejected;
    const File directory = open_directory(task_);
    if (layout_.can_append())
      append_parts(directory, layout_.parts_of(items, rejected), items, rejected);
    else
      for (const Layout::Whole& whole : layout_.files_of(items, rejected)) add_file(directory, whole);
    return rejected;
  }

 private:
  static std::string place_of(const Item& item) {
    return std::to_string(item.offset) + ' ' + std::to_string(item.time_ms);
  }

  /// Two connectors may share a folder.
  std::string own(const std::string& name) const {
    return objects::percent_encoded(task_.options.text("name")) + '+' + name;
  }

  void add_file(const File& directory, const Layout::Whole& whole) const {
    const File folder = directory.folder(whole.folder, true);
    const std::string unfinished = objects::new_hidden_name();
    std::string name = own(whole.name);
    if (S_ISREG(folder.facts_of(name).st_mode)) {
      const File there = folder.file(name, O_RDONLY);
      if (there && there.read_at(0, whole.content.size() + 1) == whole.content.view()) return folder.sync();
      name = own(whole.second_name());
    }
    try {
      const File file = folder.file(unfinished, O_WRONLY | O_CREAT | O_EXCL);
      file.write_at(0, whole.content.view());
      file.sync();
      if (::renameat(folder.descriptor(), unfinished.c_str(), folder.descriptor(), name.c_str()) != 0)
        folder.fail(name);
    } catch (const Unavailable&) {
      ::unlinkat(folder.descriptor(), unfinished.c_str(), 0);
      throw;
    }
    folder.sync();
  }

  void append_parts(const File& directory, std::span<const Layout::Part> parts, std::span<const Item> items,
                    std::vector<Rejection>& rejected) {
    // With the time, since a topic that is made anew has the same offsets.
    const std::string stem = own(formats::stem_of(items[0])),
                      batch = place_of(items.front()) + " to " + place_of(items.back());
    const File note = directory.file('.' + stem + "note", O_RDWR | O_CREAT);
    if (::flock(note.descriptor(), LOCK_EX | LOCK_NB) != 0)
      throw Unavailable(note.path() + ": another task is still writing");
    if (note.size() == 0) directory.sync();
    undo(directory, note, batch);
    std::vector<Append> appends;
    for (const Layout::Part& part : parts) {
      Append next = end_of_series(directory, part.folder, stem);
      next.content = layout_.content_of(part, items, next.at == 0, rejected);
      if (!next.content.empty()) appends.push_back(std::move(next));
    }
    stop_at_long_run(task_, items, rejected, Tombstones::skipped);
    write_note(note, batch, appends);
    for (const Append& each : appends) {
      const File folder = directory.folder(each.folder, true), file = folder.file(each.name, O_WRONLY | O_CREAT);
      file.write_at(each.at, each.content.view());
      file.sync();
      if (each.at == 0) folder.sync();
    }
  }

  /// One that is torn is no JSON, and nothing was appended behind it.
  void write_note(const File& note, const std::string& batch, std::span<const Append> appends) const {
    std::string files;
    for (const Append& each : appends)
      files.append(!files.empty(), ',') += R"({"folder":)" + to_json(each.folder) + R"(,"name":)" + to_json(each.name) +
                                           R"(,"from":)" + std::to_string(each.at) + R"(,"to":)" +
                                           std::to_string(each.at + each.content.size()) + '}';
    note.truncate(0);
    note.write_at(0, R"({"batch":")" + batch + R"(","place":)" + to_json(place()) + R"(,"files":[)" + files + "]}\n");
    note.sync();
  }

  std::string place() const { return task_.options.text("path") + layout_.extension(); }

  /// Of another batch only what was left in half. One that goes elsewhere now is read again on purpose.
  void undo(const File& directory, const File& note, const std::string& batch) const {
    const Json said = parse_json(note.read_at(0, note.size())).value_or({});
    // A note of version 0.1.0 has only the first message.
    const bool is_same = said.text("batch") == batch || batch.starts_with(said.text("batch") + " to ");
    const bool comes_again = is_same && (!said.find("place") || said.text("place") == place());
    for (const Json& each : said.items("files")) {
      const std::string name = each.text("name");
      const File folder = directory.folder(each.text("folder"));
      if (!folder || name.find('/') != name.npos) continue;
      const std::int64_t size = folder.facts_of(name).st_size, from = formats::number_in(each, "from");
      if (from < 0 || size < from || (!comes_again && size >= formats::number_in(each, "to"))) continue;
      if (from == 0) {
        folder.remove(name);
        folder.sync();
      } else {
        const File file = folder.file(name, O_WRONLY);
        file.truncate(static_cast<std::uint64_t>(from));
        file.sync();
      }
    }
  }

  Append end_of_series(const File& directory, const std::string& path, const std::string& stem) {
    const File folder = directory.folder(path);
    if (numbers_.size() > kMostKnownSeries) numbers_.clear();
    std::int64_t& number = numbers_[path + stem];
    if (number == 0 && folder)
      for (const std::string& name : folder.names())
        if (name.starts_with(stem))
          number = std::max(number, parse_integer(name.substr(stem.size(), kNumberDigits)).value_or(0));
    for (number = std::max<std::int64_t>(number, 1);; ++number) {
      const std::string name = stem + formats::padded(number, kNumberDigits) + layout_.extension();
      const std::int64_t size = folder ? folder.facts_of(name).st_size : 0;
      if (size < task_.options.number("rotate")) return {path, name, static_cast<std::uint64_t>(size), {}};
    }
  }

  const Task& task_;
  const Layout layout_;
  std::map<std::string, std::int64_t> numbers_;  ///< of the last file of each series
};

Complaint check_files(const Options& options) {
  if (const Complaint complaint = check_directory(options)) return complaint;
  return Layout::check(options);
}

}  // namespace

const Driver& file_driver() {
  static const std::vector<Option> options =
      Layout::options_with({kDirectoryOption,
                            {"rotate",
                             Option::Kind::size,
                             "128MiB",
                             "A file is rotated when it reaches this size. A Parquet file holds one batch.",
                             {},
                             1}});
  static const Driver driver{
      .family = "Files",
      .about = "Text, JSON lines, CSV or Parquet in a directory",
      .options = options,
      .open_sink = [](const Task& task) -> std::unique_ptr<Sink> { return std::make_unique<FileSink>(task); },
      .check = check_files,
      .repeats_exactly = true,
      .skips_tombstones = true,
      .check_node = require_directory};
  return driver;
}

}  // namespace braid::connect::files
