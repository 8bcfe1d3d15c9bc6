// Braid, Apache-2.0.
//
// A decimal number of any length, for comparing and converting numbers without rounding them. It has no arithmetic.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace braid {

/// Whether the text is a number by the grammar of RFC 8259.
bool is_json_number(std::string_view text);

class Decimal {
 public:
  /// Accepts a sign, digits with an optional point, and an exponent of up to 15 digits.
  static std::optional<Decimal> parse(std::string_view text);
  /// Reads a big-endian integer in two's complement, divided by 10^scale. The time is quadratic in the length.
  static Decimal from_unscaled(std::string_view bytes, std::int64_t scale);

  /// The number of digits before and after the point, without leading and trailing zeros.
  std::int64_t whole_digits() const;
  std::int64_t fraction_digits() const { return exponent_ < 0 ? -exponent_ : 0; }

  /// Multiplies by 10^places.
  Decimal shifted(std::int64_t places) const;
  /// Rounds to this many fraction digits. A half goes away from zero.
  Decimal rounded(std::int64_t places) const;

  /// Nothing if it has a fraction, or is out of range.
  std::optional<std::int64_t> to_integer() const;
  /// The nearest double, which may be infinite or zero.
  double to_double() const;
  /// Whether the nearest double or float gives the same digits back, when it is printed with as many.
  bool fits_double() const;
  bool fits_float() const;
  /// Without an exponent, and with at least `scale` fraction digits. The caller must limit the number of digits.
  std::string text(std::int64_t scale = 0) const;
  /// The inverse of `from_unscaled`. The number must have at most `scale` fraction digits.
  std::string to_unscaled(std::int64_t scale) const;

  friend bool operator==(const Decimal&, const Decimal&) = default;
  friend std::strong_ordering operator<=>(const Decimal& left, const Decimal& right);

 private:
  void normalize();
  bool is_printed_from(double nearest) const;

  bool is_negative_ = false;
  std::string digits_;         ///< No leading or trailing zeros, so it is empty for zero.
  std::int64_t exponent_ = 0;  ///< The number is digits_ * 10^exponent_.
};

}  // namespace braid
