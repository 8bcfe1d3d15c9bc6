// Braid, Apache-2.0.
#include "objects/names.hpp"

#include <algorithm>
#include <charconv>

namespace braid::objects {
namespace {

std::string padded(std::int64_t number, std::size_t digits) {
  const std::string text = std::to_string(number);
  return std::string(digits - std::min(digits, text.size()), '0') + text;
}

// These two take what they can, and the separator behind it: a key is one only if it is written the same again.
TopicId take_id(std::string_view& key) {
  TopicId id;
  for (std::size_t i = 0; i < id.bytes.size() && 2 * i + 2 <= key.size(); ++i)
    std::from_chars(&key[2 * i], &key[2 * i] + 2, id.bytes[i], 16);
  key.remove_prefix(std::min(key.size(), 2 * id.bytes.size() + 1));
  return id;
}
template <class Number>
Number take_number(std::string_view& key) {
  Number number = 0;
  const char* end = std::from_chars(key.data(), key.data() + key.size(), number).ptr;
  key.remove_prefix(std::min(key.size(), static_cast<std::size_t>(end - key.data()) + 1));
  return number;
}

}  // namespace

std::string hex_of(std::string_view bytes) {
  std::string text;
  for (const char byte : bytes) text += {"0123456789abcdef"[byte >> 4 & 15], "0123456789abcdef"[byte & 15]};
  return text;
}
std::string hex_of(const TopicId& id) {
  return hex_of(std::string_view(reinterpret_cast<const char*>(id.bytes.data()), id.bytes.size()));
}

std::string key_of(const ObjectName& name) {
  std::string key = hex_of(name.folder) + "/" + hex_of(name.topic) + "/" + std::to_string(name.partition.value) + "-" +
                    padded(name.first.value, 19);
  for (const std::int64_t number : {name.end.value, name.max_timestamp.value, name.uploaded.value,
                                    std::int64_t{name.index_bytes}, std::int64_t{name.chance}})
    key += "-" + std::to_string(number);
  return key;
}

std::optional<ObjectName> parse_object_key(std::string_view key) {
  std::string_view rest = key;
  const ObjectName name{take_id(rest),
                        take_id(rest),
                        PartitionIndex(take_number<std::int32_t>(rest)),
                        Offset(take_number<std::int64_t>(rest)),
                        Offset(take_number<std::int64_t>(rest)),
                        Timestamp(take_number<std::int64_t>(rest)),
                        Timestamp(take_number<std::int64_t>(rest)),
                        take_number<std::uint32_t>(rest),
                        take_number<std::uint32_t>(rest)};
  const bool is_possible =
      name.partition.value >= 0 && name.first.value >= 0 && name.first < name.end && name.index_bytes > 0;
  return is_possible && key_of(name) == key ? std::optional(name) : std::nullopt;
}

std::string key_of(const PackName& name) {
  return hex_of(name.folder) + "/packs/" + std::to_string(name.uploaded.value) + "-" +
         std::to_string(name.table_bytes) + "-" + std::to_string(name.chance);
}

std::optional<PackName> parse_pack_key(std::string_view key) {
  std::string_view rest = key;
  PackName name{take_id(rest), {}};
  rest.remove_prefix(rest.find('/') + 1);
  name.uploaded = Timestamp(take_number<std::int64_t>(rest));
  name.table_bytes = take_number<std::uint32_t>(rest);
  name.chance = take_number<std::uint32_t>(rest);
  return name.table_bytes > 0 && key_of(name) == key ? std::optional(name) : std::nullopt;
}

std::string folder_of(const Folder& folder, SerialName::Kind kind) {
  return hex_of(folder) + (kind == SerialName::Kind::ahead ? "/ahead/" : "/catalog/");
}

std::string key_of(const SerialName& name) {
  return folder_of(name.folder, name.kind) + padded(name.epoch.value, 10) + "-" + padded(name.number, 12);
}

std::optional<SerialName> parse_serial_key(std::string_view key) {
  std::string_view rest = key;
  SerialName name{take_id(rest), rest.starts_with("ahead") ? SerialName::Kind::ahead : SerialName::Kind::catalog, {}};
  rest.remove_prefix(rest.find('/') + 1);
  name.epoch = LeaderEpoch(take_number<std::int32_t>(rest));
  name.number = take_number<std::int64_t>(rest);
  return key_of(name) == key ? std::optional(name) : std::nullopt;
}

}  // namespace braid::objects
