// Braid, Apache-2.0.
//
// What comes from an object store: keys, lists, indexes, blocks, tables, descriptions. The input gets a right checksum,
// since whoever can write to the store can compute one.
#include <cstdlib>

#include "objects/ahead_object.hpp"
#include "objects/description.hpp"
#include "objects/envelope.hpp"
#include "objects/http.hpp"
#include "objects/pack.hpp"

using namespace braid;
using namespace braid::objects;

namespace {

void require(bool condition) {
  if (!condition) std::abort();
}

Bytes sealed(std::string_view magic, const Bytes& content) {
  ByteWriter out = begin_envelope(magic);
  out.raw(content);
  return close_envelope(out);
}

void try_index(const Bytes& input) {
  ByteReader in(input);
  const std::uint64_t block_bytes = in.u32();
  const Bytes index_bytes = sealed("BraidIx1", input.slice(4));
  const ObjectName name{{}, read_id(in), PartitionIndex(in.i32()), Offset(in.i64()), Offset(in.i64()), {}, {}};
  const auto index = read_index(index_bytes, name, block_bytes + index_bytes.size());
  for (const ObjectIndex::Block& block : index ? index->blocks : std::vector<ObjectIndex::Block>())
    require(block.position + block.bytes <= block_bytes && block.end > name.first && block.end <= name.end);
}

void try_block(const Bytes& input) {
  ObjectIndex::Block block{Offset{0}, {}, static_cast<std::uint32_t>(input.size()), crc32c(input.view())};
  for (BatchSequence each(input); each.next();) block.end = each.header().next_offset();
  const auto places = read_block(input, block);
  require(!places || places->back().behind == input.size());
}

void try_pack_table(const Bytes& input) {
  ByteReader in(input);
  const std::uint64_t section_bytes = in.u32();
  const Bytes table = sealed("BraidPk1", input.slice(4));
  const auto sections = read_pack_table(table, {{}, {}, 0, in.u32()}, "", section_bytes + table.size());
  require(!sections || sections->back().position() + sections->back().bytes == section_bytes);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const Bytes input = Bytes::copy(std::span(data, size));
  if (const auto name = parse_object_key(input.view())) require(key_of(*name) == input.view());
  if (const auto name = parse_serial_key(input.view())) require(key_of(*name) == input.view());
  if (const auto name = parse_pack_key(input.view())) require(key_of(*name) == input.view());
  if (const auto place = read_reference(input)) require(place->position < place->object_bytes);
  try_pack_table(input);
  for (std::string_view xml = input.view(); next_element(xml, "Key");) require(xml.size() < size);
  require(HttpAnswer{500, input, {}}.refusal().text.size() < 300);
  try_index(input);
  try_block(input);
  if (const auto pieces = read_ahead_object(sealed("BraidAh1", input)))
    for (const AheadPiece& piece : *pieces) require(piece.batches.size() < size);
  if (const auto description = read_description(sealed("BraidDe1", input))) {
    const Bytes written = write_description(*description);
    require(write_description(*read_description(written)) == written);
  }
  return 0;
}
