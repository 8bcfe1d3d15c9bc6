// Braid, Apache-2.0.
//
// Which files count, and how far. Each file's header names the one before it and where that ends; going back from the
// last file along these links leaves out what a failure made the journal give up.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "persistence/disk.hpp"
#include "persistence/journal/format.hpp"
#include "persistence/journal/scan.hpp"

namespace braid::journal {

struct ChainFile {
  std::uint32_t id = 0;
  std::shared_ptr<File> handle;
  std::uint32_t size = 0;
  Timestamp changed{-1};             ///< as it was found, before recovery writes to it
  std::optional<FileHeader> header;  ///< nothing: damaged, or torn
  std::optional<FooterTrailer> trailer;
  std::unique_ptr<FileScan> scan;
  /// As the next file has it; nothing when there is none or its header is damaged.
  std::optional<std::uint32_t> end;
  std::uint32_t known_synced = 0;  ///< by what lies outside of the file
};

struct Chain {
  std::vector<ChainFile> files;       ///< ascending
  std::vector<std::uint32_t> unused;  ///< given up, or never begun
  std::vector<std::string> damages;
  std::uint32_t reclaimed = 0;  ///< one that the next names, and that is neither there nor expected; or 0
};

/// Before anything is changed: what is not ours to read is not ours to cut or remove either.
std::optional<std::string> check_file_headers(Disk&, const JournalOptions&, const std::set<std::uint32_t>& ids);

/// The files that cannot have been reclaimed.
struct ExpectedFiles {
  std::uint32_t first = 0;                        ///< and all behind it
  std::map<std::uint32_t, std::uint32_t> ends{};  ///< of others, by id: so much of each was on the disk
};

/// `ids` ascending: the files to be replayed.
Result<Chain, std::string> build_chain(Disk&, const std::string& directory, const std::vector<std::uint32_t>& ids,
                                       const ExpectedFiles&);

}  // namespace braid::journal
