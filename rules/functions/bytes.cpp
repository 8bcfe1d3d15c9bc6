// Braid, Apache-2.0.
//
// Hashes and base64 by Nettle, compression by zlib; and numbers out of bits.
#include <nettle/base64.h>
#include <nettle/hmac.h>
#include <nettle/nettle-meta.h>
#define ZLIB_CONST
#include <zlib.h>

#include <bit>
#include <charconv>
#include <cmath>

#include "rules/functions/function.hpp"

namespace braid::rules {

namespace {

const std::uint8_t* bytes_of(std::string_view text) {
  return reinterpret_cast<const std::uint8_t*>(text.empty() ? "" : text.data());
}

/// Room for the state of any of them.
using HashState = sha512_ctx;

const nettle_hash& hash_named(const Call& call) {
  const nettle_hash* const hashes[] = {&nettle_md5,    &nettle_sha1,   &nettle_sha1,  &nettle_sha224,
                                       &nettle_sha256, &nettle_sha384, &nettle_sha512};
  return *hashes[call.choice(0, "md5 sha sha1 sha224 sha256 sha384 sha512")];
}

Value digest_of(const nettle_hash& hash, std::string_view data, const Call& call) {
  call.evaluation.spend(1000);
  HashState state;
  std::uint8_t digest[SHA512_DIGEST_SIZE];
  hash.init(&state);
  hash.update(&state, data.size(), bytes_of(data));
  hash.digest(&state, hash.digest_size, digest);
  return as_hexadecimal({reinterpret_cast<const char*>(digest), hash.digest_size}, false, call.evaluation);
}

Value keyed_digest(const Call& call) {
  call.evaluation.spend(3000);
  const nettle_hash& hash = hash_named(call);
  HashState outer, inner, state;
  std::uint8_t digest[SHA512_DIGEST_SIZE];
  hmac_set_key(&outer, &inner, &state, &hash, call.text(1).size(), bytes_of(call.text(1)));
  hmac_update(&state, &hash, call.text(2).size(), bytes_of(call.text(2)));
  hmac_digest(&outer, &inner, &state, &hash, hash.digest_size, digest);
  return as_hexadecimal({reinterpret_cast<const char*>(digest), hash.digest_size}, false, call.evaluation);
}

struct Base64Options {
  explicit Base64Options(const Call& call) {
    for (std::size_t i = 1; call.has(i); ++i)
      (call.choice(i, "urlsafe no_padding") == 0 ? is_for_urls : is_bare) = true;
  }
  bool is_for_urls = false, is_bare = false;
};

Value to_base64_text(const Call& call) {
  const Base64Options options(call);
  const std::string_view data = call.text(0);
  const std::span<char> to = call.evaluation.new_text(BASE64_ENCODE_LENGTH(data.size()) + BASE64_ENCODE_FINAL_LENGTH);
  base64_encode_ctx state;
  options.is_for_urls ? base64url_encode_init(&state) : base64_encode_init(&state);
  std::size_t size = base64_encode_update(&state, to.data(), data.size(), bytes_of(data));
  size += base64_encode_final(&state, to.data() + size);
  while (options.is_bare && size > 0 && to[size - 1] == '=') --size;
  return Value::of_text({to.data(), size});
}

Value from_base64_text(const Call& call) {
  const Base64Options options(call);
  const std::string_view text = call.text(0);
  const std::span<char> to = call.evaluation.new_text(BASE64_DECODE_LENGTH(text.size()));
  base64_decode_ctx state;
  options.is_for_urls ? base64url_decode_init(&state) : base64_decode_init(&state);
  std::size_t size = 0;
  if (!base64_decode_update(&state, &size, reinterpret_cast<std::uint8_t*>(to.data()), text.size(), text.data()) ||
      (!options.is_bare && !base64_decode_final(&state)))
    call.fail_expecting(0, "base64");
  return Value::of_text({to.data(), size});
}

Value from_hexadecimal(const Call& call) {
  std::string_view digits = call.text(0);
  if (call.has(1) && !digits.starts_with(call.text(1))) call.fail_expecting(0, "that prefix");
  if (call.has(1)) digits.remove_prefix(call.text(1).size());
  const std::span<char> to = call.evaluation.new_text((digits.size() + 1) / 2);
  for (char& each : to) {
    const char* const end = digits.data() + 2 - digits.size() % 2;
    std::uint8_t byte = 0;
    if (std::from_chars(digits.data(), end, byte, 16).ptr != end) call.fail_expecting(0, "hexadecimal digits");
    each = static_cast<char>(byte);
    digits.remove_prefix(2 - digits.size() % 2);
  }
  return Value::of_text({to.data(), to.size()});
}

Value to_hexadecimal(const Call& call, std::string_view prefix) {
  return call.builder().add(prefix).add(as_hexadecimal(call.text(0), true, call.evaluation).text()).value();
}

/// zlib's `windowBits` say which framing it is.
constexpr int kGzip = 31, kZlib = 15, kRaw = -15;

template <int framing, bool is_packing>
Value through_zlib(const Call& call) {
  call.evaluation.spend(is_packing ? 100'000 : 10'000);
  z_stream stream{};
  stream.next_in = bytes_of(call.text(0));
  stream.avail_in = static_cast<uInt>(call.text(0).size());
  if ((is_packing ? deflateInit2(&stream, Z_DEFAULT_COMPRESSION, Z_DEFLATED, framing, 8, Z_DEFAULT_STRATEGY)
                  : inflateInit2(&stream, framing)) != Z_OK)
    call.evaluation.fail_over_budget("memory");
  const std::unique_ptr<z_stream, int (*)(z_stream*)> ender(&stream, is_packing ? deflateEnd : inflateEnd);
  TextBuilder to = call.builder();
  for (int status = Z_OK; status != Z_STREAM_END;) {
    char part[4096];
    stream.next_out = reinterpret_cast<Bytef*>(part);
    stream.avail_out = sizeof part;
    status = is_packing ? deflate(&stream, Z_FINISH) : inflate(&stream, Z_NO_FLUSH);
    if (status != Z_OK && status != Z_STREAM_END) fail("the data is not compressed in that way");
    call.evaluation.spend(3 * sizeof part);
    to.add({part, sizeof part - stream.avail_out});
  }
  return to.value();
}

double real_of_bits(std::uint64_t bits, std::size_t count) {
  if (count == 64) return std::bit_cast<double>(bits);
  if (count == 32) return std::bit_cast<float>(static_cast<std::uint32_t>(bits));
  if (count != 16) fail("a float has 16, 32 or 64 bits");
  const int exponent = bits >> 10 & 0x1f;
  const double size = exponent == 0x1f ? INFINITY
                                       : std::ldexp(static_cast<double>((bits & 0x3ff) | (exponent > 0 ? 0x400 : 0)),
                                                    std::max(exponent, 1) - 25);
  return bits >> 15 == 0 ? size : -size;
}

Value some_bits(const Call& call) {
  const std::string_view data = call.text(0);
  const std::size_t first = call.has(2) ? call.size(1, 1) - 1 : 0;
  if (first >= 8 * data.size()) return {};
  const std::size_t count = std::min(call.size(call.has(2) ? 2 : 1, 1), 8 * data.size() - first);
  const auto read = [&](std::size_t from, std::size_t many) {
    std::uint64_t bits = 0;
    for (std::size_t at = first + from; at < first + from + many; ++at)
      bits = bits << 1 | (data[at / 8] >> (7 - at % 8) & 1);
    return bits;
  };
  const std::size_t type = call.choice(3, "integer float bits");
  const bool is_signed = call.choice(4, "unsigned signed") == 1, is_little = call.choice(5, "big little") == 1;
  if (type == 2) {
    if (count % 8 != 0) fail("'bits' are whole bytes here");
    TextBuilder to = call.builder();
    for (std::size_t at = 0; at < count; at += 8) call.evaluation.spend(16), to.add(static_cast<char>(read(at, 8)));
    return to.value();
  }
  if (count > 64) fail("a number must be at most 64 bits");
  std::uint64_t bits = is_little ? 0 : read(0, count);
  for (std::size_t at = 0; is_little && at < count; at += 8)
    bits |= read(at, std::min<std::size_t>(8, count - at)) << at;
  if (type == 1) return finite(real_of_bits(bits, count));
  if (is_signed) return Value::of_integer(static_cast<std::int64_t>(bits << (64 - count)) >> (64 - count));
  return bits > INT64_MAX ? Value::of_real(static_cast<double>(bits))
                          : Value::of_integer(static_cast<std::int64_t>(bits));
}

Value from_json_text(const Call& call) {
  call.text(0);
  const Value value = opened(call[0], call.evaluation);
  if (value.is_missing()) call.fail_expecting(0, "JSON");
  return value;
}

constexpr Function kByteFunctions[] = {
    {"md5", 1, 1, 4, [](const Call& c) { return digest_of(nettle_md5, c.text(0), c); }},
    {"sha", 1, 1, 4, [](const Call& c) { return digest_of(nettle_sha1, c.text(0), c); }},
    {"sha256", 1, 1, 8, [](const Call& c) { return digest_of(nettle_sha256, c.text(0), c); }},
    {"sha512", 1, 1, 8, [](const Call& c) { return digest_of(nettle_sha512, c.text(0), c); }},
    {"hash", 2, 2, 8, [](const Call& c) { return digest_of(hash_named(c), c.text(1), c); }},
    {"hmac", 3, 3, 8, keyed_digest},
    {"crc32", 1, 1, 2,
     [](const Call& c) {
       return Value::of_integer(static_cast<std::int64_t>(crc32_z(0, bytes_of(c.text(0)), c.text(0).size())));
     }},
    {"gzip", 1, 1, 200, through_zlib<kGzip, true>},
    {"zip", 1, 1, 200, through_zlib<kRaw, true>},
    {"zip_compress", 1, 1, 200, through_zlib<kZlib, true>},
    {"gunzip", 1, 1, 150, through_zlib<kGzip, false>},  // blocks that yield nothing have tables to be built
    {"unzip", 1, 1, 150, through_zlib<kRaw, false>},
    {"zip_uncompress", 1, 1, 150, through_zlib<kZlib, false>},
    {"base64_encode", 1, 3, 3, to_base64_text},
    {"base64_decode", 1, 3, 8, from_base64_text},
    {"bin2hexstr", 1, 2, 2, [](const Call& c) { return to_hexadecimal(c, c.has(1) ? c.text(1) : ""); }},
    {"sqlserver_bin2hexstr", 1, 1, 2, [](const Call& c) { return to_hexadecimal(c, "0x"); }},
    {"hexstr2bin", 1, 2, 6, from_hexadecimal},
    {"json_decode", 1, 1, 0, from_json_text},
    {"json_encode", 1, 1, 0, [](const Call& c) { return c.builder().add_json(c[0]).value(); }},
    {"bitsize", 1, 1, 0, [](const Call& c) { return Value::of_integer(8 * std::ssize(c.text(0))); }},
    {"bytesize", 1, 1, 0, [](const Call& c) { return Value::of_integer(std::ssize(c.text(0))); }},
    {"subbits", 2, 6, 0, some_bits},
};

}  // namespace

std::span<const Function> byte_functions() {
  return kByteFunctions;
}

Value as_hexadecimal(std::string_view bytes, bool is_upper, Evaluation& evaluation) {
  const char* const digits = is_upper ? "0123456789ABCDEF" : "0123456789abcdef";
  const std::span<char> to = evaluation.new_text(2 * bytes.size());
  for (std::size_t i = 0; i < to.size(); ++i) to[i] = digits[bytes[i / 2] >> (i % 2 == 0 ? 4 : 0) & 0xf];
  return Value::of_text({to.data(), to.size()});
}

}  // namespace braid::rules
