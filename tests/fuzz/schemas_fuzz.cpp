// Braid, Apache-2.0.
//
// Any bytes as two schemas, of the language that the first byte names, with a line of "--" between them: each is
// refused or has a text that says the same again, and any two can be compared. Then as a record of the topic.
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "schemas/registry/tables.hpp"
#include "security/crypto.hpp"

using namespace braid::schemas;

namespace {

void require(bool condition) {
  if (!condition) std::abort();
}

std::unique_ptr<Schema> read(Language language, std::string_view text, std::span<const Import> imports, Work& work) {
  auto schema = parse_schema(language, text, imports, work);
  try {
    require(parse_schema(language, schema->text(), imports, work)->identity() == schema->identity());
  } catch (const Refusal& refusal) {
    require(refusal.code == Code::too_large);
  }
  parse_schema(language, schema->normalized(work), imports, work);
  parse_schema(language, schema->serialized(), imports, work);
  return schema;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::string_view all(reinterpret_cast<const char*>(data) + 1, size - 1);
  const auto border = all.find("\n--\n");
  std::string first(all.substr(0, border));
  const std::string_view second = border == std::string_view::npos ? all : all.substr(border + 4);
  Tables().apply(first, second);

  // The fourth is a descriptor, as bytes.
  const auto language = static_cast<Language>(std::min(data[0] % 4, 2));
  if (data[0] % 4 == 3) first = braid::security::to_base64(first);
  try {
    Work work(1'000'000);
    const auto one = read(language, first, {}, work);
    const Import imports[] = {{"first", first}};
    const auto other = read(language, second, std::span(imports, data[0] / 4 % 2), work);
    require(one->breaks_reading(*other, work).size() <= kMaxBreaks);
    require(other->breaks_reading(*one, work).size() <= kMaxBreaks);
  } catch (const Refusal&) {
  }
  return 0;
}
