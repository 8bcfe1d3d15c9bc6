// Braid, Apache-2.0.
#include "codecs/proxy/header.hpp"

#include <arpa/inet.h>

#include <charconv>

#include "model/byte_io.hpp"

namespace braid::proxy {
namespace {

constexpr std::string_view kTextSignature = "PROXY ", kBinarySignature{"\r\n\r\n\0\r\nQUIT\n", 12};
constexpr std::size_t kLongestLine = 107, kBinaryPrefixBytes = 16;
const Header kMalformed{Header::Status::malformed};

std::string address_text(int family, const std::uint8_t* bytes) {
  constexpr std::uint8_t mapped[12] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
  if (family == AF_INET6 && std::equal(std::begin(mapped), std::end(mapped), bytes))
    return address_text(AF_INET, bytes + sizeof mapped);
  char text[INET6_ADDRSTRLEN] = "";
  ::inet_ntop(family, bytes, text, sizeof text);
  return text;
}

std::string_view take_word(std::string_view& line) {
  const std::string_view word = line.substr(0, line.find(' '));
  line.remove_prefix(std::min(line.size(), word.size() + 1));
  return word;
}

std::optional<Endpoint> read_endpoint(int family, std::string_view ip, std::string_view port) {
  std::uint8_t bytes[16];
  std::uint16_t number = 0;
  const auto [end, error] = std::from_chars(port.begin(), port.end(), number);
  if (error != std::errc{} || end != port.end() || ip.find('\0') != std::string_view::npos ||
      ::inet_pton(family, std::string(ip).c_str(), bytes) != 1)
    return std::nullopt;
  return Endpoint{address_text(family, bytes), number};
}

Header read_text(std::string_view received) {
  const std::size_t end = received.substr(0, kLongestLine).find("\r\n");
  if (end == std::string_view::npos) return received.size() < kLongestLine ? Header{} : kMalformed;
  std::string_view line = received.substr(kTextSignature.size(), end - kTextSignature.size());
  const std::string_view protocol = take_word(line);
  if (protocol == "UNKNOWN") return {Header::Status::whole, end + 2};
  if (protocol != "TCP4" && protocol != "TCP6") return kMalformed;
  const int family = protocol == "TCP4" ? AF_INET : AF_INET6;
  const std::string_view from = take_word(line), to = take_word(line), from_port = take_word(line);
  const auto source = read_endpoint(family, from, from_port), destination = read_endpoint(family, to, line);
  return source && destination ? Header{Header::Status::whole, end + 2, source, destination} : kMalformed;
}

Header read_binary(std::string_view received) {
  constexpr std::uint8_t local = 0x20, proxied = 0x21, tcp4 = 0x11, tcp6 = 0x21;
  if (received.size() < kBinaryPrefixBytes) return {};
  const auto* const at = reinterpret_cast<const std::uint8_t*>(received.data());
  const std::uint8_t command = at[12], transport = at[13];
  const std::size_t bytes = kBinaryPrefixBytes + load_big<std::uint16_t>(at + 14);
  if ((command != local && command != proxied) || bytes > kMostHeaderBytes) return kMalformed;
  if (received.size() < bytes) return {};
  if (command == local) return {Header::Status::whole, bytes};
  if (transport >> 4 > 3 || (transport & 15) > 2) return kMalformed;
  if (transport != tcp4 && transport != tcp6) return {Header::Status::whole, bytes};

  const int family = transport == tcp4 ? AF_INET : AF_INET6;
  const std::size_t width = transport == tcp4 ? 4 : 16;
  if (bytes < kBinaryPrefixBytes + 2 * width + 4) return kMalformed;
  const std::uint8_t *addresses = at + kBinaryPrefixBytes, *ports = addresses + 2 * width;
  return {Header::Status::whole, bytes, Endpoint{address_text(family, addresses), load_big<std::uint16_t>(ports)},
          Endpoint{address_text(family, addresses + width), load_big<std::uint16_t>(ports + 2)}};
}

}  // namespace

Header read_header(std::string_view received) {
  if (received.starts_with(kTextSignature)) return read_text(received);
  if (received.starts_with(kBinarySignature)) return read_binary(received);
  return kTextSignature.starts_with(received) || kBinarySignature.starts_with(received) ? Header{} : kMalformed;
}

}  // namespace braid::proxy
