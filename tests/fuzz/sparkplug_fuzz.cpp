// Braid, Apache-2.0.
//
// The first half of the input is a birth, and the second a later message. Whatever they are, they give JSON or nothing.
#include <cstdlib>

#include "codecs/mqtt/sparkplug_payload.hpp"
#include "connect/formats/sparkplug.hpp"
#include "rules/json_text.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace braid;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  mqtt::SparkplugTopic::parse(input);
  mqtt::SparkplugBirths births;
  births.note({"g", "NBIRTH", "n", ""}, input.substr(0, size / 2));
  for (const std::string_view payload : {input, input.substr(size / 2)}) {
    connect::Item item{"spBv1.0", "spBv1.0/g/NDATA/n", std::string(payload)};
    for (const std::string& each : births.note({"g", "NDATA", "n", ""}, payload))
      item.headers.emplace_back(mqtt::kSparkplugHeader, each);
    if (!connect::formats::decode_sparkplug_item(item)) continue;
    const auto document = rules::parse_document(*item.value, item.value_types);
    if (!document || connect::formats::rows_of_sparkplug(*document).empty()) std::abort();
  }
  return 0;
}
