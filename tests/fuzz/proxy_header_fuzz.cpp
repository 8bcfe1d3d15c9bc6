// Braid, Apache-2.0.
//
// The first bytes of a connection as a PROXY header: however they are cut, the answer is the same.
#include <cstdlib>

#include "codecs/proxy/header.hpp"
#include "config/address.hpp"

namespace {

void require(bool holds) {
  if (!holds) std::abort();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using braid::proxy::Header;
  const std::string_view received(reinterpret_cast<const char*>(data), size);
  const Header header = braid::proxy::read_header(received);
  require(header.status != Header::Status::need_more || size < braid::proxy::kMostHeaderBytes);
  if (header.status != Header::Status::whole) return 0;
  require(header.bytes <= size && header.source.has_value() == header.destination.has_value());
  require(!header.source || (braid::is_ip_address(header.source->ip) && braid::is_ip_address(header.destination->ip)));
  for (std::size_t cut = 0; cut < header.bytes; ++cut)
    require(braid::proxy::read_header(received.substr(0, cut)).status == Header::Status::need_more);
  require(braid::proxy::read_header(received.substr(0, header.bytes)).bytes == header.bytes);
  return 0;
}
