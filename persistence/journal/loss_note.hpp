// Braid, Apache-2.0.
//
// Whatever a journal writes behind a loss of entries may hide it from the next start: a checkpoint, a footer, the mere
// header of a file. Its replicas would then go on as those that have acknowledged what is lost. So before all that an
// empty file says by its name from which journal file on marks count again.
#pragma once

#include <algorithm>

#include "persistence/disk.hpp"
#include "persistence/journal/format.hpp"

namespace braid::journal {

class LossNote {
 public:
  /// 0: there is none.
  std::uint32_t first_good_file() const { return file_; }

  /// Each name in the directory.
  void look_at(std::string_view name) {
    if (!name.ends_with(kSuffix)) return;
    const auto id = parse_file_name(name.substr(0, name.size() - kSuffix.size()));
    if (id && *id < UINT32_MAX - 1) file_ = std::max(file_, static_cast<std::uint32_t>(*id));
  }

  /// Durably.
  Outcome<IoError> move_to(std::uint32_t file, Disk& disk, const std::string& directory) {
    const auto path = [&](std::uint32_t id) { return directory + "/" + file_name(id) + std::string(kSuffix); };
    if (file_ == 0) {
      if (const auto made = disk.open(path(file), Disk::Open::create_new); !made) return Unexpected{made.error()};
    } else if (file != file_) {
      if (auto moved = disk.rename(path(file_), path(file)); !moved) return moved;
    }
    file_ = file;
    return disk.sync_directory(directory);
  }

 private:
  static constexpr std::string_view kSuffix = ".behind-loss";
  std::uint32_t file_ = 0;
};

}  // namespace braid::journal
