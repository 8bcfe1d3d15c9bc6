// Braid, Apache-2.0.
//
// Walks over the entries of one file at recovery: reads it in large pieces, tells where a valid entry begins, and finds
// the next one behind bytes that are none. A region that cannot be read is taken for zeros and remembered.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "persistence/disk.hpp"
#include "persistence/journal/format.hpp"

namespace braid::journal {

/// What recovery cannot read is damage, and may be given up for good; so an error has to come so often to count.
/// A real disk takes five seconds for the first try.
inline constexpr int kRecoveryTries = 10;
template <class Operation>
auto patiently(const Operation& operation) {
  auto result = operation();
  for (int tries = 1; tries < kRecoveryTries && !result && result.error().code == IoErrc::failed; ++tries)
    result = operation();
  return result;
}
inline IoResult<Bytes> read_patiently(File& file, std::uint64_t position, std::size_t length) {
  return patiently([&] { return file.read_now(position, length); });
}

/// Nothing if it cannot be read, or is none.
std::optional<FileHeader> read_file_header(File&);

class FileScan {
 public:
  FileScan(File& file, std::uint32_t id, std::uint32_t size);

  std::uint32_t size() const { return size_; }

  struct Entry {
    EntryHeader header;
    bool body_intact = false;
    Bytes body;
  };
  /// The entry at this place, if its header is valid and it ends at or before `limit`.
  std::optional<Entry> entry_at(std::uint32_t position, std::uint32_t limit);
  /// Place of the first valid header at or behind `position`.
  std::optional<std::uint32_t> next_entry(std::uint32_t position, std::uint32_t limit);
  /// Highest `synced` of the valid entries in this range.
  std::uint32_t highest_synced(std::uint32_t position, std::uint32_t limit);
  /// An entry was written here, all of it, and one bit is wrong. No crash does that: it leaves sectors out, or on a
  /// cheap disk garbles them.
  bool has_flipped_bit(std::uint32_t position, std::uint32_t limit);

  bool has_unreadable(std::uint32_t begin, std::uint32_t end) const;
  /// More has failed than bad sectors explain, and nothing is known of what lies there.
  bool has_disk_failed() const { return has_disk_failed_; }
  bool met_later_version() const { return met_later_version_; }
  std::uint64_t bytes_read() const { return bytes_read_; }

 private:
  /// `length` bytes at this place, fewer at the end of the file.
  std::span<const std::uint8_t> view(std::uint32_t position, std::uint32_t length);
  Bytes read_tolerantly(std::uint32_t position, std::uint32_t length);

  File& file_;
  std::uint32_t seed_;
  std::uint32_t size_;
  Bytes window_;
  std::uint32_t window_position_ = 0;
  std::vector<std::pair<std::uint32_t, std::uint32_t>> unreadable_;
  bool has_disk_failed_ = false;
  bool met_later_version_ = false;
  std::uint64_t bytes_read_ = 0;
};

}  // namespace braid::journal
