// Braid, Apache-2.0.
#include "connect/values/scalars.hpp"

#include <openssl/evp.h>

#include <algorithm>
#include <charconv>
#include <limits>

#include "connect/driver/driver.hpp"

namespace braid::connect::values {
namespace {

constexpr std::size_t kMostDecimalBytes = 1024;
constexpr std::int64_t kLargestScale = 10'000;

std::string decoded_base64(std::string_view text) {
  std::string bytes(text.size() / 4 * 3, '\0');
  if (text.size() % 4 != 0 || EVP_DecodeBlock(reinterpret_cast<unsigned char*>(bytes.data()),
                                              reinterpret_cast<const unsigned char*>(text.data()),
                                              static_cast<int>(text.size())) != std::ssize(bytes))
    throw Refused("a binary value is not base64");
  bytes.resize(bytes.size() - (text.ends_with("==") ? 2 : text.ends_with('=') ? 1 : 0));
  return bytes;
}

/// Confluent's message has unscaled bytes and a scale, and Google's has a string.
std::string decimal_text_of(const Json& message) {
  std::string value = message.text("value");
  if (const Json* scale = message.find("scale")) {
    const std::string bytes = decoded_base64(value);
    const auto* places = scale->get<std::int64_t>();
    if (!places || *places < -kLargestScale || *places > kLargestScale || bytes.size() > kMostDecimalBytes)
      throw Refused("a decimal is too long");
    return Decimal::from_unscaled(bytes, *places).text(*places);
  }
  if (is_json_number(value)) return value;
  const auto number = Decimal::parse(value.empty() ? "0" : value);
  if (!number || std::max(number->whole_digits(), number->fraction_digits()) > kLargestScale)
    throw Refused("a decimal is malformed");
  return number->text();
}

}  // namespace

Json unwrapped(const Json& value) {
  if (value.logical_type() == LogicalType::wrapper_message) return value.find("value") ? *value.find("value") : Json();
  Json number(Json::Value(Json::Number{decimal_text_of(value)}));
  number.set_logical_type(LogicalType::decimal);
  return number;
}

std::optional<Decimal> number_of(const Json& value) {
  if (const auto* written = value.get<Json::Number>()) {
    auto number = Decimal::parse(written->text);
    if (!number) throw Refused("the exponent of a number is too long");
    return number;
  }
  char digits[32];
  if (const auto* whole = value.get<std::int64_t>())
    return Decimal::parse({digits, std::to_chars(digits, std::end(digits), *whole).ptr});
  if (const auto* real = value.get<double>())
    return Decimal::parse({digits, std::to_chars(digits, std::end(digits), *real).ptr});
  return std::nullopt;
}

std::optional<Decimal> number_or_numeral_of(const Json& value) {
  const auto* text = value.get<std::string>();
  return !text ? number_of(value) : is_json_number(*text) ? Decimal::parse(*text) : std::nullopt;
}

std::optional<double> not_finite_of(const Json& value) {
  const auto* word = value.get<std::string>();
  if (!word || value.logical_type() != LogicalType::not_finite) return std::nullopt;
  using Limits = std::numeric_limits<double>;
  return *word == "Infinity" ? Limits::infinity() : *word == "-Infinity" ? -Limits::infinity() : Limits::quiet_NaN();
}

std::optional<std::string> bytes_of(const Json& value) {
  if (value.logical_type() != LogicalType::bytes || !value.get<std::string>()) return std::nullopt;
  return decoded_base64(*value.get<std::string>());
}

Json from_bytes(std::string_view bytes) {
  std::string text((bytes.size() + 2) / 3 * 4 + 1, '\0');
  EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()), reinterpret_cast<const unsigned char*>(bytes.data()),
                  static_cast<int>(bytes.size()));
  text.pop_back();
  Json value(std::move(text));
  value.set_logical_type(LogicalType::bytes);
  return value;
}

}  // namespace braid::connect::values
