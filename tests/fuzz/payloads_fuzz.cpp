// Braid, Apache-2.0.
//
// Any bytes as a schema, of the language that the first byte names, a line of "--", and a payload, with an id in front
// or without: what passes its check is decoded to JSON, and what does not has a reason that any protocol can carry.
#include <algorithm>
#include <cstdint>
#include <cstdlib>

#include "schemas/reading.hpp"

using namespace braid::schemas;

namespace {

void require(bool condition) {
  if (!condition) std::abort();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::string_view all(reinterpret_cast<const char*>(data) + 1, size - 1);
  const auto border = all.find("\n--\n");
  if (border == std::string_view::npos) return 0;
  Found found{{{1, false}}, 1};
  try {
    Work work(1'000'000);
    found.reader = compile_reader(static_cast<Language>(data[0] % 3), all.substr(0, border), {}, work);
  } catch (const Refusal&) {
    return 0;
  }
  const auto shared = std::make_shared<Found>(std::move(found));
  const Known known{{{"t-value"}, shared}, {{.id = 1}, shared}};
  const braid::SchemaChecks checks{.of_values = true, .format = braid::SchemaChecks::Format::any};
  for (const std::string& front : {std::string(), std::string("\0\0\0\0\1", 5)}) {
    const std::string payload = front + std::string(all.substr(border + 4));
    Work to_check(100'000), to_decode(100'000);
    const Reading checked = read_payload({Question::Is::check, "t", checks, {}, payload}, known, to_check);
    const Reading decoded = read_payload({Question::Is::by_subject, "t-value", {}, {}, payload}, known, to_decode);
    require(checked.is == decoded.is || decoded.is == Reading::Is::too_much);
    require((checked.is == Reading::Is::fits) == checked.reason.empty());
    require(std::all_of(checked.reason.begin(), checked.reason.end(), [](char c) { return c >= ' ' && c <= '~'; }));
    require(decoded.is != Reading::Is::fits || braid::parse_json(decoded.json, kMaxPayloadDepth + 1).has_value());
  }
  return 0;
}
