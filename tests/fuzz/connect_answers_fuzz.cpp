// Braid, Apache-2.0.
//
// What the targets of HTTP connectors answer, and payloads on their way into requests and columns.
#include <cstdlib>

#include "connect/formats/parquet.hpp"
#include "connect/http/answers.hpp"
#include "connect/http/templates.hpp"
#include "rules/json_text.hpp"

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
  const auto json = rules::parse_document(text);
  if (!json && json.error().ends_with("nested too deeply")) return;
  require(json && json->text("a") == '<' + *item.value + '>' && json->text("c") == payload &&
          text.find('\n') == text.npos);
  const auto* row = json->find("b")->get<Json::Object>();
  if (!row) return;
  formats::InferredColumns inferred;
  inferred.add(*row);
  formats::ParquetRows writer{formats::RowConverter(inferred.columns())};
  writer.add(*row);
  require(writer.finish(Compression::snappy).view().ends_with("PAR1"));
} catch (const Refused&) {
}

/// Numbers, times and type marks are read from any text, and what is written reads back the same.
void try_scalars(std::string_view text) try {
  if (const auto number = Decimal::parse(text);
      number && std::max(number->whole_digits(), number->fraction_digits()) < 200) {
    require(Decimal::parse(number->text()) == number);
    require(Decimal::from_unscaled(number->to_unscaled(200), 200) == number);
    number->rounded(2).fits_double();
  }
  const std::size_t line = std::min(text.find('\n'), text.size());
  if (const auto typed = rules::parse_document(text.substr(line), text.substr(0, line))) {
    values::with_times_as_text(*typed);
    if (const auto* row = typed->get<Json::Object>()) formats::InferredColumns().add(*row);
  }
  if (const auto time = values::parse_date_time(text))
    require(values::parse_date_time(time->text('T', 9))->seconds == time->seconds);
} catch (const Refused&) {
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  for (const char* dialect : {"elasticsearch", "bigquery", "doris"}) try_answer(dialect, 200, input);
  for (const char* dialect : {"splunk", "clickhouse", "pubsub"}) try_answer(dialect, 400, input);
  try_scalars(input);
  if (size < 4096) try_payload(input);
  return 0;
}
