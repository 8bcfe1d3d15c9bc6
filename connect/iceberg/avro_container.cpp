// Braid, Apache-2.0.
#include "connect/iceberg/avro_container.hpp"

#include <zlib.h>

#include "connect/iceberg/parquet.hpp"
#include "model/compression.hpp"
#include "schemas/payload.hpp"

namespace braid::connect::iceberg {
namespace {

constexpr std::string_view kAvroMagic = "Obj\1";
/// Readers only compare the marker, because they never seek in a manifest.
constexpr std::string_view kSyncMarker = "\x9d\x1b\xe4\x52\x07\xc8\x6f\xa3\x35\xf0\x8e\x41\xd7\x2c\xb9\x66";
constexpr std::size_t kMostBlockBytes = 32 << 20, kRecordsInBlock = 32;

void write_avro_bytes(ByteWriter& out, std::string_view bytes) {
  out.zigzag64(std::ssize(bytes));
  out.raw(bytes);
}

Bytes read_avro_bytes(ByteReader& in) {
  return in.take(static_cast<std::size_t>(in.zigzag64()));
}

void write_block(ByteWriter& out, std::span<const std::string> records) {
  // A gzip member is a deflate stream between a header and a trailer of these sizes.
  constexpr std::size_t kGzipHeader = 10, kGzipTrailer = 8;
  ByteWriter plain, gzip;
  for (const std::string& each : records) plain.raw(each);
  if (!compress(Compression::gzip, plain.view(), gzip, 1)) throw std::bad_alloc();
  out.zigzag64(std::ssize(records));
  write_avro_bytes(out, gzip.view().substr(kGzipHeader, gzip.size() - kGzipHeader - kGzipTrailer));
  out.raw(kSyncMarker);
}

std::optional<std::string> inflated(const Bytes& block) {
  constexpr std::size_t kStep = 64 << 10;
  z_stream stream{};
  if (::inflateInit2(&stream, -MAX_WBITS) != Z_OK) throw std::bad_alloc();
  const std::unique_ptr<z_stream, int (*)(z_stream*)> ending(&stream, ::inflateEnd);
  stream.next_in = const_cast<Bytef*>(block.data());
  stream.avail_in = static_cast<uInt>(block.size());
  std::string plain;
  int status = Z_OK;
  while (status == Z_OK && plain.size() < kMostBlockBytes) {
    plain.resize(stream.total_out + kStep);
    stream.next_out = reinterpret_cast<Bytef*>(&plain[stream.total_out]);
    stream.avail_out = kStep;
    status = ::inflate(&stream, Z_NO_FLUSH);
  }
  if (status != Z_STREAM_END) return std::nullopt;
  plain.resize(stream.total_out);
  return plain;
}

std::optional<std::string> unpacked_block(std::string_view codec, const Bytes& block) {
  if (codec.empty() || codec == "null") return block.str();
  if (codec == "deflate") return inflated(block);
  if (codec != "zstandard" && codec != "snappy") return std::nullopt;
  // A Snappy block ends with a checksum of 4 bytes.
  const auto plain = codec == "snappy"
                         ? decompress(Compression::snappy, block.slice(0, block.size() - 4), kMostBlockBytes)
                         : decompress(Compression::zstd, block, kMostBlockBytes);
  return plain ? std::optional(plain->str()) : std::nullopt;
}

std::map<std::string, std::string> read_file_metadata(ByteReader& in) {
  std::map<std::string, std::string> metadata;
  for (std::int64_t count = 0; (count = in.zigzag64()) != 0;) {
    if (count < 0) in.zigzag64();
    for (; count != 0 && !in.failed(); count += count < 0 ? 1 : -1) {
      const std::string key = read_avro_bytes(in).str();
      metadata[key] = read_avro_bytes(in).str();
    }
  }
  return metadata;
}

}  // namespace

Bytes write_avro_container(std::map<std::string, std::string> metadata, std::span<const std::string> records) {
  metadata["avro.codec"] = "deflate";
  ByteWriter out;
  out.raw(kAvroMagic);
  out.zigzag64(std::ssize(metadata));
  for (const auto& [key, value] : metadata) {
    write_avro_bytes(out, key);
    write_avro_bytes(out, value);
  }
  out.zigzag64(0);
  out.raw(kSyncMarker);
  for (std::size_t at = 0; at < records.size(); at += kRecordsInBlock)
    write_block(out, records.subspan(at, std::min(kRecordsInBlock, records.size() - at)));
  return out.finish();
}

void read_avro_container(const Bytes& file, const std::function<void(const Json&)>& take) try {
  ByteReader in(file);
  if (in.take_view(kAvroMagic.size()) != kAvroMagic) throw Unreadable("it is not an Avro file");
  auto metadata = read_file_metadata(in);
  const std::string_view marker = in.take_view(kSyncMarker.size());
  if (in.failed()) throw Unreadable("its header is damaged");
  // A block of records is encoded like an array, except for the count that ends an array.
  schemas::Work compiling;
  const auto reader = schemas::compile_reader(
      schemas::Language::avro, R"({"type":"array","items":)" + metadata["avro.schema"] + '}', {}, compiling);
  while (in.remaining() > 0) {
    const std::int64_t count = in.zigzag64();
    const auto block = unpacked_block(metadata["avro.codec"], read_avro_bytes(in));
    if (!block || count < 0 || in.take_view(marker.size()) != marker) throw Unreadable("a block is damaged");
    if (count == 0) continue;
    ByteWriter array;
    array.zigzag64(count);
    array.raw(*block);
    array.zigzag64(0);
    Json records;
    schemas::Work decoding;
    reader->read({array.view()}, &records, decoding);
    for (const Json& each : *records.get<Json::Array>()) take(each);
  }
} catch (const schemas::Mismatch& mismatch) {
  throw Unreadable(mismatch.reason);
} catch (const schemas::Refusal&) {
  throw Unreadable("its Avro schema is invalid, or a block is too large");
}

}  // namespace braid::connect::iceberg
