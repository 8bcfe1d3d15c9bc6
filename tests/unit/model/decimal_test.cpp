// Braid, Apache-2.0.
//
// Decimal numbers of any length, and the marks that carry logical types beside a JSON text.
#include "model/decimal.hpp"

#include <catch2/catch.hpp>

#include "model/logical_type.hpp"

using namespace braid;

namespace {

Decimal decimal_of(std::string_view text) {
  const auto number = Decimal::parse(text);
  REQUIRE(number);
  return number.value_or(Decimal());
}

}  // namespace

TEST_CASE("decimals compare by value, whatever their length and spelling") {
  CHECK(decimal_of("1.10") == decimal_of("11e-1"));
  CHECK(decimal_of("-0.0") == Decimal());
  CHECK(decimal_of("89014103211118510720") < decimal_of("89014103211118510721"));
  CHECK(decimal_of("-2") < decimal_of("-1.99999999999999999999999"));
  CHECK(decimal_of("9e999") < decimal_of("1e1000"));
  for (const char* text : {"", "-", ".", "1e", "1 ", "0x10", "NaN", "1e9999999999999999"})
    CHECK_FALSE(Decimal::parse(text));
}

TEST_CASE("a decimal rounds a half away from zero") {
  CHECK(decimal_of("1.005").rounded(2).text() == "1.01");
  CHECK(decimal_of("-9.995").rounded(2).text(2) == "-10.00");
  CHECK(decimal_of("0.004").rounded(2) == Decimal());
  CHECK(decimal_of("0.5").rounded(0).text() == "1");
}

TEST_CASE("a decimal knows which machine numbers keep it") {
  CHECK(decimal_of("-9223372036854775808").to_integer() == INT64_MIN);
  CHECK(decimal_of("1e3").to_integer() == 1000);
  CHECK_FALSE(decimal_of("9223372036854775808").to_integer());
  CHECK_FALSE(decimal_of("1.5").to_integer());
  CHECK(decimal_of("0.1").fits_double());
  CHECK(decimal_of("9007199254740992").fits_double());
  CHECK_FALSE(decimal_of("9007199254740993").fits_double());
  CHECK_FALSE(decimal_of("1e400").fits_double());
  CHECK_FALSE(decimal_of("16777217").fits_float());
}

TEST_CASE("a decimal converts to and from two's complement") {
  CHECK(Decimal::from_unscaled("\x04\xd2", 2).text() == "12.34");
  CHECK(Decimal::from_unscaled("\xff", 3).text() == "-0.001");
  CHECK(decimal_of("128").to_unscaled(0) == std::string("\0\x80", 2));
  CHECK(decimal_of("-128").to_unscaled(0) == "\x80");
  for (const char* text : {"0", "-1.29", "123456789012345678901234567890.12", "-256"})
    CHECK(Decimal::from_unscaled(decimal_of(text).to_unscaled(2), 2) == decimal_of(text));
}

TEST_CASE("type marks keep their stored form, and move with their text") {
  std::string marks;
  add_type_mark(marks, 6, LogicalType::date);
  add_type_marks(marks, 20, "5=bytes");
  CHECK(marks == "6=date,25=bytes");

  TypeMarkReader reader("1=unheard_of,6=date,25=bytes,junk,40=date");
  CHECK(reader.type_at(1) == LogicalType::none);
  CHECK(reader.type_at(6) == LogicalType::date);
  CHECK(reader.type_at(7) == LogicalType::none);
  CHECK(reader.type_at(25) == LogicalType::bytes);
  CHECK(reader.type_at(40) == LogicalType::none);
}
