// Braid, Apache-2.0.
#include "actors/tier/records.hpp"

#include "model/byte_io.hpp"

namespace braid::tier {

StateChange object_record(PartitionId partition, const objects::Extent& extent, ObjectState state) {
  ByteWriter key, value(16);
  key.u8(extent.pack ? 'p' : 'o');
  key.u64(partition.value);
  key.sized(extent.store);
  key.sized(key_of(extent));
  value.u8(state == ObjectState::live);
  value.u64(extent.bytes);
  if (extent.pack) {
    key.sized(extent.object_key());
    value.u64(extent.pack->position);
    value.u64(extent.pack->bytes);
  }
  return {key.finish(), state == ObjectState::gone ? std::nullopt : std::optional(value.finish())};
}

std::array<std::string, 2> object_prefixes(PartitionId partition) {
  ByteWriter out(16);
  out.u64(partition.value);
  const std::string number = out.finish().str();
  return {'o' + number, 'p' + number};
}

StateChange start_record(PartitionId partition, std::optional<Offset> start) {
  ByteWriter key(16), value(8);
  key.u8('s');
  key.u64(partition.value);
  if (start) value.i64(start->value);
  return {key.finish(), start ? std::optional(value.finish()) : std::nullopt};
}

StateChange references_record(PartitionId partition, bool has_references) {
  ByteWriter key(16);
  key.u8('r');
  key.u64(partition.value);
  return {key.finish(), has_references ? std::optional(Bytes::literal("1")) : std::nullopt};
}

std::optional<ManifestRecord> read_record(const Bytes& key, const std::optional<Bytes>& value) {
  ByteReader of_key(key), of_value(value.value_or(Bytes()));
  const std::uint8_t kind = of_key.u8();
  ManifestRecord record{PartitionId(of_key.u64())};
  if (kind == 'o' || kind == 'p') {
    std::string store(of_key.take_sized());
    const auto name = objects::parse_object_key(of_key.take_sized());
    if (!name) return std::nullopt;
    if (value) record.state = of_value.u8() != 0 ? ObjectState::live : ObjectState::loose;
    record.extent = {*name, std::move(store), value ? of_value.u64() : 0};
    if (kind == 'p') {
      const auto pack = objects::parse_pack_key(of_key.take_sized());
      if (!pack) return std::nullopt;
      record.extent->pack = {*pack, value ? of_value.u64() : 0, value ? of_value.u64() : 0};
    }
  } else if (kind == 'r') {
    record.has_references = value.has_value();
  } else if (kind != 's') {
    return std::nullopt;
  } else if (value) {
    record.start = Offset(of_value.i64());
  }
  return of_key.failed() || of_value.failed() ? std::nullopt : std::optional(std::move(record));
}

}  // namespace braid::tier
