// Braid, Apache-2.0.
#include "codecs/rocketmq/message.hpp"

#include <arpa/inet.h>
#include <zlib.h>

#include "model/compression.hpp"
#include "model/utf8.hpp"

namespace braid::rocketmq {
namespace {

constexpr std::uint32_t kMagic = 0xDAA320A7, kMagicOfLongTopic = 0xDAA320AB;
constexpr std::int32_t kBornAtIpv6 = 1 << 4, kStoredAtIpv6 = 1 << 5;
constexpr std::size_t kIpv4Bytes = 4, kIpv6Bytes = 16;

void write_host(ByteWriter& out, const Host& host) {
  out.raw(host.ip);
  out.i32(host.port);
}

Host read_host(ByteReader& in, bool is_ipv6) {
  return {std::string(in.take_view(is_ipv6 ? kIpv6Bytes : kIpv4Bytes)), static_cast<std::uint16_t>(in.i32())};
}

}  // namespace

bool PropertyReader::next(std::string_view& name, std::string_view& value) {
  while (!rest_.empty()) {
    const std::string_view both = rest_.substr(0, rest_.find('\2'));
    rest_.remove_prefix(std::min(both.size() + 1, rest_.size()));
    const std::size_t middle = both.find('\1');
    if (middle == 0 || middle == std::string_view::npos || middle + 1 == both.size()) continue;
    name = both.substr(0, middle);
    value = both.substr(middle + 1);
    return true;
  }
  return false;
}

std::string_view find_property(std::string_view encoded, std::string_view name) {
  PropertyReader reader(encoded);
  for (std::string_view key, value; reader.next(key, value);)
    if (key == name) return value;
  return {};
}

void append_property(std::string& encoded, std::string_view name, std::string_view value) {
  const auto is_writable = [](std::string_view text) {
    return !text.empty() && text.find('\1') == std::string_view::npos && text.find('\2') == std::string_view::npos &&
           is_utf8(text);
  };
  if (encoded.size() + name.size() + value.size() + 2 > kMaxPropertyBytes || !is_writable(name) || !is_writable(value))
    return;
  encoded.append(name).append(1, '\1').append(value).append(1, '\2');
}

Host Host::of(const std::string& ip, std::uint16_t port) {
  constexpr std::string_view kMapped("\0\0\0\0\0\0\0\0\0\0\xff\xff", 12);
  std::string bytes(kIpv6Bytes, '\0');
  if (inet_pton(AF_INET6, ip.c_str(), bytes.data()) == 1)
    return {bytes.starts_with(kMapped) ? bytes.substr(kMapped.size()) : bytes, port};
  bytes.assign(kIpv4Bytes, '\0');
  inet_pton(AF_INET, ip.c_str(), bytes.data());
  return {bytes, port};
}

std::optional<std::vector<Message>> decode_batch(const Bytes& body, const Message& common) {
  constexpr std::size_t kSizeMagicAndChecksum = 12;
  std::vector<Message> messages;
  ByteReader in(body);
  while (in.remaining() != 0 && messages.size() < kMaxBatchMessages) {
    Message& message = messages.emplace_back(common);
    in.skip(kSizeMagicAndChecksum);
    message.flag = in.i32();
    message.body = in.take(in.u32());
    message.properties = in.take_view(in.u16());
  }
  return in.failed() || in.remaining() != 0 || messages.empty() ? std::nullopt : std::optional(std::move(messages));
}

Result<Bytes, std::string> inflate_body(const Bytes& body, std::int64_t system_flags, std::size_t max_bytes) {
  enum Codec : std::uint8_t { unnamed, lz4, zstd, zlib };
  const std::int64_t codec = system_flags >> 8 & 7;
  if (codec > zlib) return Unexpected{std::string("the body has an unknown compression")};
  auto plain = codec == lz4 || codec == zstd
                   ? decompress(codec == lz4 ? Compression::lz4 : Compression::zstd, body, max_bytes)
                   : decompress_zlib(body.view(), max_bytes);
  if (plain) return std::move(*plain);
  return Unexpected{std::string(plain.error() == CompressionError::too_large
                                    ? "the inflated body is larger than the topic's max.message.bytes"
                                    : "the body cannot be inflated")};
}

std::string message_id(const Host& store_host, std::int64_t physical) {
  std::string id;
  id.reserve(2 * (store_host.ip.size() + 12));
  const auto append = [&id](std::uint64_t number, int bytes) {
    for (int shift = 8 * bytes - 4; shift >= 0; shift -= 4) id += "0123456789ABCDEF"[number >> shift & 15];
  };
  for (const char each : store_host.ip) append(static_cast<std::uint8_t>(each), 1);
  append(store_host.port, 4);
  append(static_cast<std::uint64_t>(physical), 8);
  return id;
}

void encode_stored(ByteWriter& out, const Message& message, std::string_view body, const Placement& placement) {
  const std::size_t begin = out.size();
  const bool has_long_topic = placement.topic.size() > INT8_MAX;
  out.u32(0);
  out.u32(has_long_topic ? kMagicOfLongTopic : kMagic);
  out.u32(static_cast<std::uint32_t>(crc32_z(0, reinterpret_cast<const Bytef*>(body.data()), body.size())) & INT32_MAX);
  out.i32(placement.queue);
  out.i32(message.flag);
  out.i64(placement.queue_offset);
  out.i64(placement.physical);
  out.i32((message.born_host.ip.size() == kIpv6Bytes ? kBornAtIpv6 : 0) |
          (placement.store_host->ip.size() == kIpv6Bytes ? kStoredAtIpv6 : 0));
  out.i64(message.born_ms);
  write_host(out, message.born_host);
  out.i64(placement.store_ms);
  write_host(out, *placement.store_host);
  out.i32(message.reconsume_times);
  out.i64(0);
  out.u32(static_cast<std::uint32_t>(body.size()));
  out.raw(body);
  if (has_long_topic) out.u8(static_cast<std::uint8_t>(placement.topic.size() >> 8));
  out.u8(static_cast<std::uint8_t>(placement.topic.size()));
  out.raw(placement.topic);
  out.u16(static_cast<std::uint16_t>(message.properties.size()));
  out.raw(message.properties);
  out.patch(begin, static_cast<std::uint32_t>(out.size() - begin));
}

Message decode_stored(const Bytes& stored) {
  ByteReader in(stored);
  Message message;
  in.skip(4);
  const bool has_long_topic = in.u32() == kMagicOfLongTopic;
  in.skip(8);
  message.flag = in.i32();
  in.skip(16);
  const std::int32_t system_flags = in.i32();
  message.born_ms = in.i64();
  message.born_host = read_host(in, (system_flags & kBornAtIpv6) != 0);
  in.skip(8);
  read_host(in, (system_flags & kStoredAtIpv6) != 0);
  message.reconsume_times = in.i32();
  in.skip(8);
  message.body = in.take(in.u32());
  in.skip(has_long_topic ? in.u16() : in.u8());
  message.properties = in.take_view(in.u16());
  return message;
}

}  // namespace braid::rocketmq
