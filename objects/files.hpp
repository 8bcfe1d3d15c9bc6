// Braid, Apache-2.0.
//
// Whole files, blocking: for the store that is a directory, and for the cache.
#pragma once

#include "objects/store.hpp"

namespace braid::objects {

/// In place of one that is there; private to its owner.
Outcome<StoreError> write_file(const std::string& path, std::span<const Bytes> parts, bool is_synced);
/// Exactly `length` bytes.
StoreResult<Bytes> read_file(const std::string& path, std::uint64_t position, std::size_t length);
Outcome<StoreError> sync_folder(const std::string& path);
/// What `errno` says of it.
StoreError file_error(const std::string& path);

}  // namespace braid::objects
