// Braid, Apache-2.0.
//
// Reads files for a restore or a recovery. It opens them only for reading.
#pragma once

#include "persistence/offline/read_only_disk.hpp"

namespace braid::cli {

/// The file must have all of that range.
IoResult<Bytes> read_range(const std::string& path, std::uint64_t position, std::size_t length);
/// Returns the files of a data directory's journals, by their paths within that directory.
offline::SourceFiles find_journal_files(const std::string& data_directory);

}  // namespace braid::cli
