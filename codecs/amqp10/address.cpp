// Braid, Apache-2.0.
#include "codecs/amqp10/address.hpp"

#include <charconv>

namespace braid::amqp10 {

namespace {

constexpr std::size_t kMostNameBytes = 255;

bool take_prefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

std::optional<std::string> name_in(std::string_view part) {
  auto name = part.find('/') == std::string_view::npos ? percent_decoded(part) : std::nullopt;
  return name && name->size() <= kMostNameBytes ? name : std::nullopt;
}

}  // namespace

std::optional<Node> parse_address(std::string_view address, bool is_topic) {
  if (address.empty() || address.size() > 8 * kMostNameBytes) return {};
  if (address.front() != '/') {
    if (address.size() > kMostNameBytes) return {};
    return Node{is_topic ? "amq.topic" : "", std::string(address), true};
  }
  if (take_prefix(address, "/queues/")) {
    auto queue = name_in(address);
    return queue && !queue->empty() ? std::optional(Node{{}, *std::move(queue)}) : std::nullopt;
  }
  if (!take_prefix(address, "/exchanges/")) return {};
  const std::size_t slash = address.find('/');
  auto exchange = name_in(address.substr(0, slash));
  auto key = name_in(slash == std::string_view::npos ? "" : address.substr(slash + 1));
  if (!exchange || !key || exchange->empty()) return {};
  return Node{*std::move(exchange), *std::move(key)};
}

std::string address_of(const Node& node) {
  if (node.is_queue()) return "/queues/" + percent_encoded(node.key);
  return "/exchanges/" + percent_encoded(node.exchange) + (node.key.empty() ? "" : "/" + percent_encoded(node.key));
}

std::optional<std::string> percent_decoded(std::string_view text) {
  std::string plain;
  for (std::size_t at = 0; at < text.size(); ++at) {
    auto byte = static_cast<std::uint8_t>(text[at]);
    if (byte == '%') {
      if (text.size() - at < 3) return {};
      const char* const digits = text.data() + at + 1;
      if (std::from_chars(digits, digits + 2, byte, 16).ptr != digits + 2) return {};
      at += 2;
    }
    plain += static_cast<char>(byte);
  }
  return plain;
}

std::string percent_encoded(std::string_view text) {
  constexpr std::string_view digits = "0123456789ABCDEF", plain_signs = "-._~";
  std::string encoded;
  for (const char c : text) {
    const auto byte = static_cast<std::uint8_t>(c);
    const bool is_letter = (byte | 0x20) >= 'a' && (byte | 0x20) <= 'z';
    if (is_letter || (c >= '0' && c <= '9') || plain_signs.find(c) != std::string_view::npos)
      encoded += c;
    else
      encoded += {'%', digits[byte >> 4], digits[byte & 15]};
  }
  return encoded;
}

std::vector<std::string_view> split(std::string_view text, char at) {
  std::vector<std::string_view> parts;
  for (std::size_t end; (end = text.find(at)) != std::string_view::npos; text.remove_prefix(end + 1))
    parts.push_back(text.substr(0, end));
  parts.push_back(text);
  return parts;
}

}  // namespace braid::amqp10
