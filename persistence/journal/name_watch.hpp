// Braid, Apache-2.0.
//
// A file that somebody removes, as a job that cleans up old ones does, is read through its handle as ever, and missing
// at the next start. So the names of sealed files are looked up in turn, and the rewriter empties those that have none.
#pragma once

#include <cerrno>

#include "persistence/journal/store.hpp"

namespace braid::journal {

class NameWatch {
 public:
  explicit NameWatch(Store& store) : store_(store) {}

  /// At each Journal::reclaim.
  void look_at_some() {
    if (unanswered_ != 0) return;
    auto& files = store_.files.all();
    auto next = files.lower_bound(next_id_);
    for (std::size_t i = 0; i < kFilesAtOnce && next != files.end(); ++i, ++next)
      if (const FileInfo& file = next->second; file.sealed && file.handle && file.live > 0) look_at(file);
    next_id_ = next == files.end() ? 0 : next->first;
  }

 private:
  static constexpr std::size_t kFilesAtOnce = 8;
  /// Its room comes back only some time after all has moved, and other journals may do the same.
  static constexpr std::uint64_t kRoomFactor = 8;

  void look_at(const FileInfo& file) {
    ++unanswered_;
    store_.disk.measure_volume(file.path, while_alive(store_, [this, id = file.id](const IoResult<VolumeSize>& found) {
                                 --unanswered_;
                                 if (!found && found.error().code == IoErrc::not_found) note_nameless(id);
                               }));
  }
  /// Without their directory there is nowhere to go.
  void note_nameless(std::uint32_t id) {
    const auto note = [this, id](const IoResult<VolumeSize>& directory) {
      FileInfo* const file = store_.files.find(id);
      if (!directory || !file) return;
      file->is_to_be_saved = directory->usable_bytes / kRoomFactor >= file->live_bytes;
      const char* const fate =
          file->is_to_be_saved ? "its live data is being rewritten" : "there is not enough free space to rewrite it";
      if (store_.options.disk_refused)
        store_.options.disk_refused({IoErrc::not_found, ENOENT, file->path + " was removed; " + fate});
    };
    store_.disk.measure_volume(store_.options.directory, while_alive(store_, note));
  }

  Store& store_;
  std::uint32_t next_id_ = 0;
  std::size_t unanswered_ = 0;
};

}  // namespace braid::journal
