// Braid, Apache-2.0.
//
// What objects are called. A cluster writes into a folder of its own, named by chance, so that no two ever meet:
//
//   FOLDER/TOPIC/PARTITION-FIRST-END-NEWEST-UPLOADED-INDEX-CHANCE   a range of a partition (log_object.hpp)
//   FOLDER/packs/UPLOADED-TABLE-CHANCE                              such ranges of many partitions (pack.hpp)
//   FOLDER/ahead/EPOCH-NUMBER                                       the newest batches of many (ahead_object.hpp)
//   FOLDER/catalog/EPOCH-NUMBER                                     topics, and offsets of groups (description.hpp)
//
// The first says all that a manifest does, and the second has a table of such names: the store is enough to make one.
#pragma once

#include <optional>
#include <string>

#include "model/ids.hpp"

namespace braid::objects {

using Folder = TopicId;

struct ObjectName {
  Folder folder;
  TopicId topic;
  PartitionIndex partition;
  Offset first, end;  ///< it has all batches that the log had between them
  Timestamp max_timestamp, uploaded;
  std::uint32_t index_bytes = 0, chance = 0;

  bool operator==(const ObjectName&) const = default;
};
std::string key_of(const ObjectName& name);
std::optional<ObjectName> parse_object_key(std::string_view key);

struct PackName {
  Folder folder;
  Timestamp uploaded;
  std::uint32_t table_bytes = 0, chance = 0;
};
std::string key_of(const PackName& name);
std::optional<PackName> parse_pack_key(std::string_view key);

/// What a leader writes one after the other. A deposed one's sort before its successor's.
struct SerialName {
  enum class Kind : std::uint8_t { ahead, catalog };
  Folder folder;
  Kind kind;
  LeaderEpoch epoch;
  std::int64_t number = 0;

  auto operator<=>(const SerialName&) const = default;
};
std::string key_of(const SerialName& name);
std::string folder_of(const Folder& folder, SerialName::Kind kind);
std::optional<SerialName> parse_serial_key(std::string_view key);

std::string hex_of(std::string_view bytes);
std::string hex_of(const TopicId& id);

}  // namespace braid::objects
