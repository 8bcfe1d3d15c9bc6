// Braid, Apache-2.0.
#include "schemas/payload.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "model/utf8.hpp"
#include "schemas/avro/avro.hpp"
#include "schemas/json/validator.hpp"
#include "schemas/protobuf/protobuf.hpp"
#include "security/crypto.hpp"

namespace braid::schemas {

std::size_t Step::depth_below(const Step* above) {
  if (above && above->depth == kMaxPayloadDepth) mismatch(nullptr, "it is nested too deeply");
  return above ? above->depth + 1 : 1;
}

void mismatch(const Step* at, const std::string& what) {
  constexpr std::size_t kShownOfName = 40, kShownOfPath = 80;
  std::string path;
  for (; at && path.size() < kShownOfPath; at = at->up)
    path.insert(0, '/' + (at->index ? std::to_string(*at->index) : std::string(at->name.substr(0, kShownOfName))));
  throw Mismatch{path.empty() ? what : (at ? "at ..." : "at ") + path + ": " + what};
}

std::shared_ptr<const PayloadReader> compile_reader(Language language, std::string_view text,
                                                    std::span<const Import> imports, Work& work) {
  constexpr std::size_t kBytesOfByte = 30;
  std::size_t bytes = 100 + text.size();
  for (const Import& import : imports) bytes += 100 + import.text.size();
  work.spend(bytes);
  std::shared_ptr<PayloadReader> reader = language == Language::avro   ? avro::compile(text, imports, work)
                                          : language == Language::json ? json::compile(text, imports, work)
                                                                       : protobuf::compile(text, imports, work);
  reader->memory_bytes += kBytesOfByte * bytes;
  return reader;
}

std::string_view Input::take(std::uint64_t count, const Step* at) {
  if (count > rest_.size()) mismatch(at, "the payload ends too early");
  const std::string_view taken = rest_.substr(0, count);
  rest_.remove_prefix(count);
  return taken;
}

std::uint64_t Input::varint(const Step* at) {
  std::uint64_t number = 0;
  for (unsigned shift = 0; shift < 64; shift += 7) {
    const auto byte = static_cast<std::uint8_t>(take(1, at).front());
    if (shift == 63 && byte > 1) break;
    number |= std::uint64_t{byte & 0x7fu} << shift;
    if (byte < 0x80) return number;
  }
  mismatch(at, "a number has more than 64 bits");
}

std::uint64_t Input::little_endian(std::size_t count, const Step* at) {
  const std::string_view bytes = take(count, at);
  std::uint64_t number = 0;
  while (count-- > 0) number = number << 8 | static_cast<std::uint8_t>(bytes[count]);
  return number;
}

Json parse_payload_json(std::string_view bytes, Work& work) {
  work.spend(10 + bytes.size() / 2);
  auto json = parse_json(bytes, kMaxPayloadDepth);
  if (!json)
    mismatch(nullptr, "it is not JSON: " + json.error().substr(0, json.error().find("; last read")).substr(0, 200));
  return std::move(*json);
}

Json real_json(double number) {
  if (std::isfinite(number)) return Json::Value(number);
  Json word(std::isnan(number) ? "NaN" : number > 0 ? "Infinity" : "-Infinity");
  word.set_logical_type(LogicalType::not_finite);
  return word;
}

Json real_json(float number) {
  char digits[32];
  double wide = number;
  std::from_chars(digits, std::to_chars(digits, std::end(digits), number).ptr, wide);
  return real_json(wide);
}

void read_text(std::string_view bytes, const Step* at, Json* into, Work& work) {
  work.spend(bytes.size() / 32);
  if (!is_utf8(bytes)) mismatch(at, "a string is not UTF-8");
  if (into) work.spend(bytes.size() / 8), *into = bytes;
}

void read_bytes(std::string_view bytes, Json* into, Work& work) {
  if (!into) return;
  work.spend(bytes.size() / 4);
  *into = security::to_base64(bytes);
  into->set_logical_type(LogicalType::bytes);
}

Json without_repeated_names(Json::Object members) {
  std::map<std::string_view, std::size_t> last;
  for (std::size_t i = 0; i < members.size(); ++i) last[members[i].first] = i;
  if (last.size() == members.size()) return members;
  Json::Object kept;
  for (const auto& [name, i] : last) kept.emplace_back(name, std::move(members[i].second));
  return kept;
}

}  // namespace braid::schemas
