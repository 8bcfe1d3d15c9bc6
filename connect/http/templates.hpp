// Braid, Apache-2.0.
//
// Patterns whose values are escaped for where they stand, so that no message changes the shape of its request.
#pragma once

#include "connect/driver/pattern.hpp"

namespace braid::connect::http {

/// JSON with placeholders. Between quotes one becomes a part of that text, elsewhere a value of its own type; there
/// `${payload}` is the JSON that it has, or a text if it has none.
class JsonTemplate {
 public:
  explicit JsonTemplate(std::string_view text);
  /// Throws Refused.
  std::string json_of(const ItemView& item, std::string* type_marks = nullptr) const;

 private:
  std::vector<Pattern> around_payloads_;
};

/// The body of a form, or of an XML or HTML document. A template that is only one placeholder is the whole body, and is
/// not escaped. Neither is one of any other content type.
class TextTemplate {
 public:
  TextTemplate(std::string_view text, std::string_view content_type);
  /// Throws Refused.
  std::string text_of(const ItemView& item) const;

 private:
  enum class Escaping : std::uint8_t { none, form, multipart, xml };

  Pattern pattern_;
  Escaping escaping_ = Escaping::none;
  std::string delimiter_;  ///< Between the parts of a multipart body.
};

/// Values are in percent form. Throws Refused.
std::string path_of(const Pattern& pattern, const ItemView& item);
/// `text` with `value` for each `mark`.
std::string with_marks_replaced(std::string text, std::string_view mark, std::string_view value);

}  // namespace braid::connect::http
