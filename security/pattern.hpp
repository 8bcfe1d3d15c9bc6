// Braid, Apache-2.0.
//
// The names that a rule is about. What a client chooses, its identifier above all, is put into a pattern as plain
// characters: it never becomes a wildcard, another level, or a part of a regular expression.
#pragma once

#include <compare>
#include <cstdint>
#include <memory>
#include <string>

#include "model/result.hpp"

namespace braid::security {

/// Empty where there is none.
struct PatternValues {
  std::string_view user = {}, client = {}, vhost = {};
};

/// How much of what is asked for a pattern has. It allows only what it has wholly, and denies what it has any of.
enum class Overlap : std::uint8_t {
  none,
  some,  ///< of a filter; of one name when that cannot be found out
  all,
};

class Pattern {
 public:
  enum class Form : std::uint8_t {
    prefix,   ///< names that begin with the text
    filter,   ///< MQTT's, with %u for the user, %c for the client identifier, %% for '%'
    regex,    ///< found anywhere in a name, with {username} and {vhost}, as in RabbitMQ; the empty one finds nothing
    literal,  ///< the last, so that rules of this form stand behind all that have to be tried one by one
  };

  /// All names.
  Pattern() = default;
  static Pattern literal(std::string name);
  /// The error is a sentence.
  static Result<Pattern, std::string> make(Form form, std::string text);

  Form form() const { return form_; }
  const std::string& text() const { return text_; }
  bool has_all() const { return form_ == Form::prefix && text_.empty(); }
  /// To a filter `name` may be a filter too.
  Overlap overlap(std::string_view name, const PatternValues& values) const;
  /// The same names in RabbitMQ's spelling. Not of a filter.
  std::string as_regex() const;

  friend bool operator==(const Pattern& a, const Pattern& b) { return a.form_ == b.form_ && a.text_ == b.text_; }
  friend std::strong_ordering operator<=>(const Pattern& a, const Pattern& b) {
    return a.form_ != b.form_ ? a.form_ <=> b.form_ : a.text_ <=> b.text_;
  }

 private:
  struct Regex;
  Form form_ = Form::prefix;
  std::string text_;
  std::shared_ptr<const Regex> regex_;  ///< null when it has variables
};

/// How much of `asked` the filter has; without `values` a '%' is a character like others.
Overlap filter_overlap(std::string_view filter, std::string_view asked, const PatternValues* values = nullptr);

}  // namespace braid::security
