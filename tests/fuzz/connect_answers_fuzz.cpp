// Braid, Apache-2.0.
//
// What the targets of HTTP connectors answer, and payloads on their way into requests and columns.
#include <cstdlib>

#include "connect/formats/parquet.hpp"
#include "connect/http/answers.hpp"
#include "connect/http/templates.hpp"

using namespace braid;
using namespace braid::connect;

namespace {

void require(bool condition) {
  if (!condition) std::abort();
}

void try_answer(const char* dialect, long status, std::string_view body) try {
  constexpr std::size_t kCount = 2;
  const auto left = http::read_answer(dialect, {status, Bytes::copy(body), {}}, kCount).value_or(http::Leftover());
  for (const Rejection& each : left.rejected) require(each.index < kCount);
  for (const std::size_t place : left.put_off) require(place < kCount);
} catch (const Refused&) {
} catch (const Unavailable&) {
}

/// Whatever a message has, it stays in its places, and on one line.
void try_payload(std::string_view payload) try {
  static const http::JsonTemplate body(R"({"a":"<${payload}>","b":${payload},"c":${key}})");
  const Item item{"t", std::string(payload), std::string(payload)};
  const std::string text = body.json_of(ItemView(item));
  const auto json = parse_json(text, 200);
  require(json && json->text("a") == '<' + *item.value + '>' && json->text("c") == payload &&
          text.find('\n') == text.npos);
  const auto* row = json->find("b")->get<Json::Object>();
  if (!row) return;
  formats::InferredColumns inferred;
  inferred.add(*row);
  formats::ParquetWriter writer(inferred.columns());
  writer.add(*row);
  require(writer.finish(Compression::snappy).view().ends_with("PAR1"));
} catch (const Refused&) {
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  for (const char* dialect : {"elasticsearch", "bigquery", "doris"}) try_answer(dialect, 200, input);
  for (const char* dialect : {"splunk", "clickhouse", "pubsub"}) try_answer(dialect, 400, input);
  formats::parse_time_ms(input);
  if (size < 4096) try_payload(input);
  return 0;
}
