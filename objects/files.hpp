// Braid, Apache-2.0.
//
// Whole files, blocking: for the store that is a directory, for the cache, and for who names a file when it is whole.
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
/// For the file of one try until it is whole: a late step of another, which was given up, cannot reach it. Throws
/// when the system has no random numbers.
std::string new_hidden_name();

}  // namespace braid::objects
