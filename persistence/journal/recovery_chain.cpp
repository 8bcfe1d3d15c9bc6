// Braid, Apache-2.0.
#include "persistence/journal/recovery_chain.hpp"

#include <algorithm>

#include "persistence/journal/recovery_texts.hpp"

namespace braid::journal {
namespace {

/// A file that was created ahead of its use, or of whose first write nothing is left that could be read.
bool is_blank(ChainFile& file) {
  return !file.header && !file.trailer && !file.scan->next_entry(kFileHeaderBytes, file.size) &&
         !file.scan->has_unreadable(0, file.size);
}

std::optional<FooterTrailer> find_trailer(const ChainFile& file) {
  if (file.size < kFileHeaderBytes + kTrailerBytes) return std::nullopt;
  const std::uint32_t position = file.size - kTrailerBytes;
  const auto bytes = read_patiently(*file.handle, position, kTrailerBytes);
  if (!bytes) return std::nullopt;
  const auto trailer = decode_trailer(bytes->span());
  if (!trailer || trailer->id != file.id ||
      std::uint64_t{trailer->directory_position} + trailer->directory_length != position)
    return std::nullopt;
  return trailer;
}

}  // namespace

std::optional<std::string> check_file_headers(Disk& disk, const JournalOptions& options,
                                              const std::set<std::uint32_t>& ids) {
  for (const std::uint32_t id : ids) {
    const std::string path = options.directory + "/" + file_name(id);
    const auto file = disk.open(path, Disk::Open::existing);
    const auto header = file ? read_file_header(**file) : std::nullopt;
    if (!header) continue;
    if (header->version > kFormatVersion) return later_version_text(path);
    if (header->owner.node != 0 && header->owner != options.owner)
      return path + " was written by another " +
             (header->owner.cluster == options.owner.cluster ? "node than the files beside it"
                                                             : "broker than the catalog") +
             ": restore the whole data directory, catalog.db included";
  }
  return std::nullopt;
}

Result<Chain, std::string> build_chain(Disk& disk, const std::string& directory, const std::vector<std::uint32_t>& ids,
                                       const ExpectedFiles& expected) {
  Chain chain;
  std::vector<ChainFile> candidates;
  for (const std::uint32_t id : ids) {
    const std::string path = directory + "/" + file_name(id);
    auto handle = disk.open(path, Disk::Open::existing);
    if (!handle) return Unexpected{to_text(handle.error())};
    auto size = (*handle)->size_now();
    if (!size) return Unexpected{to_text(size.error())};
    if (*size > UINT32_MAX - kAlignment) return Unexpected{path + " is larger than any journal file"};
    ChainFile file;
    file.id = id;
    file.handle = std::move(*handle);
    file.size = static_cast<std::uint32_t>(*size);
    if (auto changed = file.handle->changed_now()) file.changed = *changed;
    file.scan = std::make_unique<FileScan>(*file.handle, id, file.size);
    file.header = read_file_header(*file.handle);
    if (file.header && file.header->id != id) file.header.reset();
    file.trailer = find_trailer(file);
    candidates.push_back(std::move(file));
  }
  while (!candidates.empty() && is_blank(candidates.back())) {
    chain.unused.push_back(candidates.back().id);
    candidates.pop_back();
  }
  while (!candidates.empty()) {
    ChainFile file = std::move(candidates.back());
    candidates.pop_back();
    if (file.header) {
      const auto previous = static_cast<std::uint32_t>(file.header->previous);
      while (!candidates.empty() && candidates.back().id > previous) {
        chain.unused.push_back(candidates.back().id);
        candidates.pop_back();
      }
      if (!candidates.empty() && candidates.back().id == previous) {
        candidates.back().end = file.header->previous_end;
        candidates.back().known_synced = file.header->previous_synced;
      } else if (previous >= expected.first && previous != 0 && !expected.ends.contains(previous)) {
        chain.damages.push_back(file_name(previous) + " is missing, though " + file_name(file.id) + " follows it");
      } else if (previous != 0 && previous < expected.first) {
        chain.reclaimed = previous;
      }
    }
    chain.files.push_back(std::move(file));
  }
  std::reverse(chain.files.begin(), chain.files.end());
  for (const auto& [id, end] : expected.ends) {
    const auto file = std::ranges::lower_bound(chain.files, id, {}, &ChainFile::id);
    if (file != chain.files.end() && file->id == id)
      file->known_synced = std::max(file->known_synced, end);
    else
      chain.damages.push_back(file_name(id) + " is missing, though a checkpoint names it");
  }
  return chain;
}

}  // namespace braid::journal
