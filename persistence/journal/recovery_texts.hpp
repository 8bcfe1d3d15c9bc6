// Braid, Apache-2.0.
//
// What recovery tells an operator.
#pragma once

#include <string>
#include <vector>

#include "persistence/journal/scan.hpp"

namespace braid::journal {

inline std::string to_text(const IoError& error) {
  return error.what + (error.system_error ? ": error " + std::to_string(error.system_error) : std::string());
}
inline std::string later_version_text(const std::string& path) {
  return path + " was written by a later version of this program: start that one, or restore the data directory";
}
inline std::string unreadable_text(const std::string& path) {
  return path +
         " cannot be read, and no data was discarded: restart when the disk is healthy. If the error persists, put " +
         "a copy of what can be read in its place (ddrescue), or start a node of a cluster with an empty directory";
}
inline std::string unnoted_loss_text(const IoError& error) {
  return "a journal has lost entries and cannot record the loss (" + to_text(error) +
         "): restart when the disk accepts a new file";
}
/// No file is reclaimed before there is a checkpoint.
inline std::string no_checkpoint_text(std::uint32_t gone) {
  return file_name(gone) + " is missing, and there is no checkpoint: either that file is lost, or the checkpoints " +
         "are, and records that were deleted may be back";
}
inline std::string range_text(std::uint32_t id, std::uint32_t begin, std::uint32_t end) {
  return file_name(id) + ": bytes " + std::to_string(begin) + " to " + std::to_string(end);
}

/// Whose offsets an entry with a damaged body held, as far as it can be told.
inline std::string damaged_text(const FileScan::Entry& entry, std::vector<DamagedRange>& ranges) {
  const EntryHeader& header = entry.header;
  if (header.kind != EntryKind::record_batch && header.kind != EntryKind::shared_batch)
    return "; no records were there";
  std::vector<SharedTarget> targets{{header.partition, header.base_offset}};
  bool all = true;
  if (header.kind == EntryKind::shared_batch) {
    auto decoded = decode_prefix(header, entry.body.span());
    all = decoded.has_value();
    if (decoded) targets = std::move(decoded->targets);
  }
  std::string text;
  for (const SharedTarget& target : targets) {
    const Offset last(target.base_offset.value + header.last_offset_delta);
    ranges.push_back({target.partition, target.base_offset, last});
    text += "; partition " + std::to_string(target.partition.value) + ", offsets " +
            std::to_string(target.base_offset.value) + " to " + std::to_string(last.value);
  }
  if (!all)
    text += "; and of " + std::to_string(header.sharing.targets - 1) + " partitions whose names are damaged too";
  return text;
}

}  // namespace braid::journal
