// Braid, Apache-2.0.
//
// The notes that members send each other. The first byte gives the kind. Whatever is accepted reads the same when it is
// written again, and a piece of interest leaves a table that can be searched.
#include <cstdlib>

#include "actors/log/interest/table.hpp"
#include "actors/member/notes.hpp"

using namespace braid;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const auto note = member::decode_note({data[0], false, Bytes::copy(std::span(data + 1, size - 1))});
  if (!note) return 0;
  const cluster::MemberNote written = member::encode_note(*note);
  const auto again = member::decode_note(written);
  if (!again || member::encode_note(*again).fields != written.fields) std::abort();
  if (const auto* piece = std::get_if<interest::Piece>(&*note)) {
    interest::Table table(1, {}, 8);
    if (!table.apply(NodeId{1}, *piece)) return 0;
    const auto snapshot = table.publish();
    for (const interest::Owner owner : snapshot->find("a/b/c").owners)
      if (snapshot->destination_of(owner).node != NodeId{1}) std::abort();
  }
  return 0;
}
