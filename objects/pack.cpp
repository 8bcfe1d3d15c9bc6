// Braid, Apache-2.0.
#include "objects/pack.hpp"

#include "objects/envelope.hpp"

namespace braid::objects {

namespace {
constexpr std::string_view kTableMagic = "BraidPk1";
}

void PackWriter::add(Extent extent, ObjectWriter section) {
  for (Bytes& part : section.finish(extent)) object_.parts.push_back(std::move(part));
  extent.bytes = section.bytes() + extent.index_bytes;
  extent.pack.reset();
  bytes_ += extent.bytes;
  object_.extents.push_back(std::move(extent));
}

PackWriter::Object PackWriter::finish(const Folder& folder, Timestamp now, std::uint32_t chance) {
  for (Extent& extent : object_.extents) extent.chance = chance;
  if (object_.extents.size() == 1 && object_.extents.front().folder == folder) return std::move(object_);
  ByteWriter out = begin_envelope(kTableMagic);
  out.u32(chance);
  for (const Extent& extent : object_.extents) out.sized(key_of(extent)), out.varint(extent.bytes);
  object_.parts.push_back(close_envelope(out));
  const PackName name{folder, now, static_cast<std::uint32_t>(object_.parts.back().size()), chance};
  std::uint64_t position = 0;
  for (Extent& extent : object_.extents) {
    extent.pack = {name, position, bytes_ + name.table_bytes};
    position += extent.bytes;
  }
  return std::move(object_);
}

std::optional<std::vector<Extent>> read_pack_table(const Bytes& table, const PackName& name, const std::string& store,
                                                   std::uint64_t object_bytes) {
  ByteReader in = open_envelope(table, kTableMagic);
  if (in.u32() != name.chance) return std::nullopt;
  std::vector<Extent> sections;
  std::uint64_t position = 0;
  while (in.remaining() > 0) {
    const auto section = parse_object_key(in.take_sized());
    const std::uint64_t bytes = in.varint();
    if (!section || bytes < section->index_bytes || bytes > object_bytes - position) return std::nullopt;
    sections.push_back({*section, store, bytes, PlaceInPack{name, position, object_bytes}});
    position += bytes;
  }
  if (in.failed() || sections.empty() || object_bytes - position != table.size()) return std::nullopt;
  return sections;
}

}  // namespace braid::objects
