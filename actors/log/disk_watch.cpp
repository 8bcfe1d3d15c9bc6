// Braid, Apache-2.0.
#include "actors/log/disk_watch.hpp"

#include <algorithm>

#include "actors/log/health/node_health.hpp"
#include "actors/log/services.hpp"
#include "cluster/shards/lane.hpp"
#include "persistence/disk.hpp"
#include "persistence/journal/format.hpp"
#include "runtime/log.hpp"
#include "runtime/pinned.hpp"
#include "runtime/rounds.hpp"

namespace braid {

namespace {

constexpr std::int64_t kSeldomMs = 1000, kOftenMs = 10;
/// No disk takes more, so it lasts at least so long until there is too little left.
constexpr std::uint64_t kFastestBytesPerMs = 2u << 20;
/// While the disk is low, all loops look so often for what they can remove.
constexpr std::int64_t kMakeRoomMs = 2000;
/// The reserve is in so many parts: who fills the disk again finds the next one still there.
constexpr std::uint64_t kReserveParts = 4;
/// Whoever filled the disk has stopped when there was as little for so long; else he would get the reserve too.
constexpr std::int64_t kQuietMs = 1000;
constexpr std::int64_t kWeighUpkeepMs = 5000;

std::uint64_t bytes_of_file(Disk& disk, const std::string& path) {
  const auto file = disk.open(path, Disk::Open::existing);
  return file ? (*file)->size_now().value_or(0) : 0;
}

/// A node of a cluster rewrites its catalog's log at each start, and from the catalog when the log has grown.
std::uint64_t catalog_upkeep_bytes(Disk& disk, const std::string& directory) {
  const std::uint64_t log = bytes_of_file(disk, directory + "/catalog.log");
  return log == 0 ? 0 : std::max(log, bytes_of_file(disk, directory + "/catalog.db"));
}

/// What is written beside its former self. No file of a journal goes without a new checkpoint. Blocks.
std::uint64_t upkeep_bytes(Disk& disk, const std::string& directory) {
  std::uint64_t bytes = catalog_upkeep_bytes(disk, directory);
  for (std::size_t number = 0;; ++number) {
    const std::string folder = directory + "/journal/" + std::to_string(number);
    const auto names = disk.list(folder);
    if (!names) return bytes;
    const auto newest = std::find_if(names->rbegin(), names->rend(), journal::parse_checkpoint_name);
    if (newest != names->rend()) bytes += bytes_of_file(disk, folder + "/" + *newest);
  }
}

/// Beyond the limit. Like disks with the same messages differ by less: by files that one has removed sooner.
std::uint64_t least_ample_bytes(const VolumeSize& volume) {
  return std::min<std::uint64_t>(volume.total_bytes / 8, 4ull << 30);
}

DiskRoom room_on(const VolumeSize& volume, std::uint64_t limit) {
  if (volume.usable_bytes < limit) return volume.usable_bytes < limit / 2 ? DiskRoom::exhausted : DiskRoom::low;
  return volume.usable_bytes - limit < least_ample_bytes(volume) ? DiskRoom::scarce : DiskRoom::ample;
}

/// Half of what a journal or a lane takes before it refuses; the rest is for what the broker passes on by itself.
std::uint64_t widest_window(const LimitSettings& limits) {
  return std::max(JournalOptions{}.max_pending_bytes / 2, limits.max_inflight_bytes);
}

std::string part_name(std::uint64_t part) {
  return "reserve-" + std::to_string(part);
}
std::string part_path(const std::string& directory, std::uint64_t part) {
  return directory + "/" + part_name(part);
}

}  // namespace

class DiskWatch : public Pinned<DiskWatchActor::base> {
 public:
  DiskWatch(caf::actor_config& config, Loop& loop, std::vector<LogServices*> all)
      : Pinned(config, loop),
        all_(std::move(all)),
        directory_(all_.front()->settings.storage.path),
        least_limit_(all_.front()->settings.limits.disk_free_bytes),
        part_bytes_(least_limit_ / 2 / kReserveParts) {
    // Of an earlier start; the last parts were given up first.
    const auto names = loop.disk().list(directory_);
    while (names && std::binary_search(names->begin(), names->end(), part_name(parts_))) ++parts_;
  }
  const char* name() const override { return "disk-watch"; }

 protected:
  behavior_type make_behavior() override {
    measure();
    return {[this](const MeasureDisk&) { measure(); }};
  }

 private:
  /// At the journals' folder, and so it is seen when that is removed: writes to files that are open go on succeeding.
  void measure() {
    const auto answered = [this](IoResult<VolumeSize> volume) {
      const bool is_gone = !volume && volume.error().code == IoErrc::not_found;
      all_.front()->health->journals_are_gone(is_gone);
      if (is_gone && all_.front()->lane) all_.front()->lane->distrust_disk("the journal directory is missing");
      std::int64_t wait_ms = kSeldomMs;
      if (volume)
        wait_ms = measured(*volume);
      else
        BRAID_LOG_LIMITED(warning, "disk", {}, "cannot determine the free disk space: {}", volume.error().what);
      next_ = after(until_next_round(loop(), wait_ms), [this] { measure(); });
    };
    loop().disk().measure_volume(directory_ + "/journal", guard(answered));
  }

  /// How long the next look can wait.
  std::int64_t measured(const VolumeSize& volume) {
    const std::uint64_t left = volume.usable_bytes;
    follow_upkeep(volume);
    all_.front()->disk_space->room_.store(room_on(volume, limit_), std::memory_order_relaxed);
    all_.front()->disk_space->free_bytes_.store(left, std::memory_order_relaxed);
    all_.front()->disk_space->total_bytes_.store(volume.total_bytes, std::memory_order_relaxed);
    const std::uint64_t most = most_uncommitted(volume);
    all_.front()->disk_space->most_uncommitted_bytes_.store(static_cast<std::int64_t>(most), std::memory_order_relaxed);
    all_.front()->budget.set_window(std::min(most, widest_window(all_.front()->settings.limits)));
    const bool low = left < limit_;
    if (low != is_low_) tell(low, left);
    if (all_.front()->disk_space->low() && loop().now_ms() >= make_room_ms_) make_room();
    keep_reserve(left);
    // Copies for a replica go on until it is exhausted.
    if (left < (all_.front()->is_replicated() ? limit_ / 2 : limit_)) return kSeldomMs / 4;
    const auto lasts_ms = static_cast<std::int64_t>((left - (low ? limit_ / 2 : limit_)) / kFastestBytesPerMs);
    return std::clamp(lasts_ms, kOftenMs, low ? kSeldomMs / 4 : kSeldomMs);
  }

  /// It has to fit into half of the limit, also when it has grown by half.
  void follow_upkeep(const VolumeSize& volume) {
    const std::uint64_t highest_limit = std::max(least_limit_, volume.total_bytes / 4);
    limit_ = std::clamp(3 * upkeep_bytes_, least_limit_, highest_limit);
    all_.front()->disk_space->limit_bytes_.store(limit_, std::memory_order_relaxed);
    if (volume.usable_bytes / 2 > highest_limit || loop().now_ms() < weigh_upkeep_ms_) return;
    weigh_upkeep_ms_ = INT64_MAX;
    const auto bytes = std::make_shared<std::uint64_t>();
    loop().offload([bytes, &disk = loop().disk(), directory = directory_] { *bytes = upkeep_bytes(disk, directory); },
                   guard([this, bytes] {
                     upkeep_bytes_ = *bytes;
                     weigh_upkeep_ms_ = loop().now_ms() + kWeighUpkeepMs;
                   }));
  }

  /// What a leader has taken its followers have to store, whatever is left by then, and each has several leaders. Their
  /// disks are taken to be like this one, unless they are known to be much fuller.
  std::uint64_t most_uncommitted(const VolumeSize& volume) const {
    constexpr std::uint64_t leaders = 3;
    const std::uint64_t left = std::max(volume.usable_bytes, limit_);
    const cluster::Lane* lane = all_.front()->lane;
    const bool are_fuller = left - limit_ > 2 * least_ample_bytes(volume) && lane && lane->are_most_keepers_short();
    return ((are_fuller ? limit_ : left) - limit_ / 2) / leaders;
  }

  void tell(bool low, std::uint64_t left) {
    is_low_ = low;
    all_.front()->disk_space->count_low(low);
    all_.front()->health->disk_is_low(low);
    if (low)
      log::warning("disk",
                   "{} bytes are left, less than limits.disk_free_bytes ({}{}): publishers are blocked until you free "
                   "disk space",
                   left, limit_, limit_ > least_limit_ ? ", raised for checkpoints and the catalog" : "");
    else
      log::info("disk", "{} bytes are left: publishers are unblocked", left);
  }

  void make_room() {
    make_room_ms_ = loop().now_ms() + kMakeRoomMs;
    for (LogServices* services : all_) services->loop.post([services] { services->when_disk_is_low.tell(); });
  }

  void keep_reserve(std::uint64_t left) {
    if (std::max(left, quiet_left_) - std::min(left, quiet_left_) > part_bytes_ / 16) {
      quiet_left_ = left;
      quiet_since_ms_ = loop().now_ms();
    }
    if (allocating_) return;
    if (parts_ < kReserveParts && left > limit_ + 2 * part_bytes_) {
      allocating_ = true;
      loop().disk().allocate(part_path(directory_, parts_), part_bytes_, guard([this](const Outcome<IoError>& made) {
                               allocating_ = false;
                               if (made) ++parts_;
                             }));
    } else if (parts_ > 0 && left < std::min(limit_, part_bytes_ / 2 + upkeep_bytes_) &&
               loop().now_ms() - quiet_since_ms_ >= kQuietMs) {
      log::warning("disk", "{} bytes are left: releasing {} bytes of the reserve", left, part_bytes_);
      loop().disk().remove_later(part_path(directory_, --parts_), [](const Outcome<IoError>&) {});
    }
  }

  const std::vector<LogServices*> all_;
  const std::string directory_;
  const std::uint64_t least_limit_, part_bytes_;
  std::uint64_t limit_ = least_limit_, upkeep_bytes_ = 0;
  std::int64_t weigh_upkeep_ms_ = 0;
  bool is_low_ = false, allocating_ = false;
  std::uint64_t parts_ = 0;  ///< of the reserve, that are there
  std::uint64_t quiet_left_ = 0;
  std::int64_t quiet_since_ms_ = 0, make_room_ms_ = 0;
  Timer next_;
};

DiskWatchActor spawn_disk_watch(std::vector<LogServices*> all) {
  Loop& loop = all.front()->loop;
  return spawn_on<DiskWatch>(loop, std::move(all));
}

void make_room_to_start(Disk& disk, const std::string& directory, std::uint64_t limit) {
  // Where a part would not help, publishers would get it, one with each start.
  const std::uint64_t part_bytes = limit / 2 / kReserveParts;
  const std::uint64_t needed = std::max(part_bytes, part_bytes / 2 + catalog_upkeep_bytes(disk, directory));
  const auto volume = disk.measure_volume_now(directory);
  std::uint64_t left = volume ? volume->usable_bytes : 0;
  for (std::uint64_t part = kReserveParts; left < needed && part-- > 0;)
    if (disk.remove(part_path(directory, part))) left += part_bytes;
}

}  // namespace braid
