// Braid, Apache-2.0.
#include "model/text_file.hpp"

#include <array>
#include <cerrno>
#include <fstream>
#include <system_error>

#include "model/utf8.hpp"

namespace braid {

Result<std::string, std::string> read_bytes(std::istream& in, std::size_t max_bytes) {
  std::string bytes;
  errno = 0;
  for (std::array<char, 4096> part{}; bytes.size() <= max_bytes && in.read(part.data(), part.size()).gcount() > 0;)
    bytes.append(part.data(), static_cast<std::size_t>(in.gcount()));
  if (bytes.size() > max_bytes) {
    const bool is_in_mib = max_bytes % (1 << 20) == 0;
    return Unexpected{"it is larger than " + std::to_string(max_bytes >> (is_in_mib ? 20 : 10)) +
                      (is_in_mib ? "MiB" : "KiB")};
  }
  if (!in.eof()) return Unexpected{errno == 0 ? "it cannot be read" : std::generic_category().message(errno)};
  return bytes;
}

Result<std::string, std::string> read_file_bytes(const std::string& path, std::size_t max_bytes) {
  std::ifstream file(path, std::ios::binary);
  if (!file) return Unexpected{std::generic_category().message(errno)};
  return read_bytes(file, max_bytes);
}

Result<std::string, std::string> decode_text(std::string_view bytes) {
  // UTF-16 without a mark would pass as UTF-8, if zero bytes were allowed.
  if (is_mqtt_utf8(bytes)) return std::string(without_byte_order_mark(bytes));
  std::size_t line = 1;
  for (; is_mqtt_utf8(bytes.substr(0, bytes.find('\n'))); ++line) bytes.remove_prefix(bytes.find('\n') + 1);
  return Unexpected{"line " + std::to_string(line) + " is not valid UTF-8; save the file with that encoding"};
}

Result<std::string, std::string> read_text_file(const std::string& path, std::size_t max_bytes) {
  const auto bytes = read_file_bytes(path, max_bytes);
  return bytes ? decode_text(*bytes) : bytes;
}

std::string without_final_line_breaks(std::string text) {
  return text.erase(text.find_last_not_of("\r\n") + 1);
}

}  // namespace braid
