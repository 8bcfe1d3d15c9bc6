// Braid, Apache-2.0.
#include "model/decimal.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>

namespace braid {
namespace {

std::string_view take_digits(std::string_view& text) {
  std::size_t count = 0;
  while (count < text.size() && text[count] >= '0' && text[count] <= '9') ++count;
  const std::string_view digits = text.substr(0, count);
  text.remove_prefix(count);
  return digits;
}

bool take_sign(std::string_view& text, char sign) {
  if (!text.starts_with(sign)) return false;
  text.remove_prefix(1);
  return true;
}

void negate_twos_complement(std::string& bytes) {
  unsigned carry = 1;
  for (auto byte = bytes.rbegin(); byte != bytes.rend(); ++byte) {
    carry += static_cast<std::uint8_t>(~*byte);
    *byte = static_cast<char>(carry);
    carry >>= 8;
  }
}

}  // namespace

bool is_json_number(std::string_view text) {
  take_sign(text, '-');
  const std::string_view whole = take_digits(text);
  if (whole.empty() || (whole.size() > 1 && whole.front() == '0')) return false;
  if (take_sign(text, '.') && take_digits(text).empty()) return false;
  if (!take_sign(text, 'e') && !take_sign(text, 'E')) return text.empty();
  if (!take_sign(text, '-')) take_sign(text, '+');
  return !take_digits(text).empty() && text.empty();
}

std::optional<Decimal> Decimal::parse(std::string_view text) {
  Decimal number;
  number.is_negative_ = take_sign(text, '-');
  if (!number.is_negative_) take_sign(text, '+');
  const std::string_view whole = take_digits(text), fraction = take_sign(text, '.') ? take_digits(text) : "";
  if (whole.empty() && fraction.empty()) return std::nullopt;
  if (take_sign(text, 'e') || take_sign(text, 'E')) {
    const bool is_small = take_sign(text, '-');
    if (!is_small) take_sign(text, '+');
    const std::string_view exponent = take_digits(text);
    if (exponent.empty() || exponent.size() > 15) return std::nullopt;
    std::from_chars(exponent.data(), exponent.data() + exponent.size(), number.exponent_);
    if (is_small) number.exponent_ = -number.exponent_;
  }
  if (!text.empty()) return std::nullopt;
  number.digits_.append(whole).append(fraction);
  number.exponent_ -= std::ssize(fraction);
  number.normalize();
  return number;
}

Decimal Decimal::from_unscaled(std::string_view bytes, std::int64_t scale) {
  Decimal number;
  std::string magnitude(bytes);
  number.is_negative_ = !bytes.empty() && (bytes.front() & 0x80) != 0;
  if (number.is_negative_) negate_twos_complement(magnitude);
  for (std::size_t first = 0; (first = magnitude.find_first_not_of('\0', first)) != std::string::npos;) {
    unsigned remainder = 0;
    for (std::size_t i = first; i < magnitude.size(); ++i) {
      remainder = remainder << 8 | static_cast<std::uint8_t>(magnitude[i]);
      magnitude[i] = static_cast<char>(remainder / 10);
      remainder %= 10;
    }
    number.digits_ += static_cast<char>('0' + remainder);
  }
  std::reverse(number.digits_.begin(), number.digits_.end());
  number.exponent_ = -scale;
  number.normalize();
  return number;
}

void Decimal::normalize() {
  const std::size_t end = digits_.find_last_not_of('0') + 1;
  exponent_ += static_cast<std::int64_t>(digits_.size() - end);
  digits_.erase(end).erase(0, digits_.find_first_not_of('0'));
  if (digits_.empty()) *this = {};
}

std::int64_t Decimal::whole_digits() const {
  return std::max<std::int64_t>(std::ssize(digits_) + exponent_, 0);
}

Decimal Decimal::shifted(std::int64_t places) const {
  Decimal result = *this;
  if (!digits_.empty()) result.exponent_ += places;
  return result;
}

Decimal Decimal::rounded(std::int64_t places) const {
  const std::int64_t dropped = fraction_digits() - places;
  if (dropped <= 0) return *this;
  if (dropped > std::ssize(digits_)) return {};
  const std::size_t kept = digits_.size() - static_cast<std::size_t>(dropped);
  Decimal result = *this;
  result.digits_ = '0' + digits_.substr(0, kept);
  result.exponent_ = -places;
  if (digits_[kept] >= '5') {
    auto digit = result.digits_.rbegin();
    for (; *digit == '9'; ++digit) *digit = '0';
    ++*digit;
  }
  result.normalize();
  return result;
}

std::optional<std::int64_t> Decimal::to_integer() const {
  if (exponent_ < 0 || whole_digits() > 19) return std::nullopt;
  const std::string digits = text();
  std::int64_t integer = 0;
  if (std::from_chars(digits.data(), digits.data() + digits.size(), integer).ec != std::errc()) return std::nullopt;
  return integer;
}

double Decimal::to_double() const {
  const std::string written = '0' + digits_ + 'e' + std::to_string(exponent_);
  double magnitude = 0;
  if (std::from_chars(written.data(), written.data() + written.size(), magnitude).ec != std::errc())
    magnitude = whole_digits() > 0 ? std::numeric_limits<double>::infinity() : 0;
  return is_negative_ ? -magnitude : magnitude;
}

bool Decimal::is_printed_from(double nearest) const {
  constexpr std::size_t kLongestExpansion = 767;  // No double has more significant digits.
  if (digits_.empty()) return true;
  if (!std::isfinite(nearest) || digits_.size() > kLongestExpansion) return false;
  char printed[kLongestExpansion + 16];
  const char* end = std::to_chars(printed, std::end(printed), nearest, std::chars_format::scientific,
                                  static_cast<int>(digits_.size()) - 1)
                        .ptr;
  if (parse({printed, end}) == *this) return true;
  // Next to a power of two, the shortest form that reads back can differ from the correctly rounded one.
  return parse({printed, std::to_chars(printed, std::end(printed), nearest).ptr}) == *this;
}

bool Decimal::fits_double() const {
  const bool is_short = digits_.size() <= std::numeric_limits<double>::digits10 && std::abs(exponent_) < 280;
  return is_short || is_printed_from(to_double());
}

bool Decimal::fits_float() const {
  const double wide = to_double();
  return std::abs(wide) <= double{std::numeric_limits<float>::max()} &&
         is_printed_from(double{static_cast<float>(wide)});
}

std::string Decimal::text(std::int64_t scale) const {
  const auto places = static_cast<std::size_t>(std::max(scale, fraction_digits()));
  std::string result = digits_;
  result.append(static_cast<std::size_t>(exponent_ + static_cast<std::int64_t>(places)), '0');
  if (result.size() <= places) result.insert(0, places + 1 - result.size(), '0');
  if (places > 0) result.insert(result.size() - places, 1, '.');
  return is_negative_ ? '-' + result : result;
}

std::string Decimal::to_unscaled(std::int64_t scale) const {
  const std::string digits = digits_ + std::string(static_cast<std::size_t>(exponent_ + scale), '0');
  std::string bytes(digits.size() / 2 + 1, '\0');
  for (const char digit : digits) {
    auto carry = static_cast<unsigned>(digit - '0');
    for (auto byte = bytes.rbegin(); byte != bytes.rend(); ++byte) {
      carry += static_cast<std::uint8_t>(*byte) * 10U;
      *byte = static_cast<char>(carry);
      carry >>= 8;
    }
  }
  if (is_negative_) negate_twos_complement(bytes);
  std::size_t redundant = 0;
  while (redundant + 1 < bytes.size() && bytes[redundant] == ((bytes[redundant + 1] & 0x80) != 0 ? '\xff' : '\0'))
    ++redundant;
  return bytes.substr(redundant);
}

std::strong_ordering operator<=>(const Decimal& left, const Decimal& right) {
  const auto sign = [](const Decimal& it) { return it.digits_.empty() ? 0 : it.is_negative_ ? -1 : 1; };
  if (sign(left) != sign(right)) return sign(left) <=> sign(right);
  const auto magnitude = [](const Decimal& it) {
    return std::pair(std::ssize(it.digits_) + it.exponent_, std::string_view(it.digits_));
  };
  return left.is_negative_ ? magnitude(right) <=> magnitude(left) : magnitude(left) <=> magnitude(right);
}

}  // namespace braid
