// Braid, Apache-2.0.
//
// Words, signs and quoted texts, taken from the front of a source as the parser asks for them. A mistake is thrown as
// a Problem.
#pragma once

#include <string>

#include "rules/problem.hpp"

namespace braid::rules {

class Scanner {
 public:
  /// `has_comments`: from "--" to the end of the line.
  Scanner(std::string_view source, std::size_t from, bool has_comments);

  /// Never begins with a space.
  std::string_view rest() const { return source_.substr(at_); }
  std::uint32_t at() const { return at_; }
  /// From there to the end of what was taken last.
  Place since(std::uint32_t begin) const { return {begin, taken_to_ > begin ? taken_to_ - begin : 0}; }
  std::string_view text_at(Place place) const { return source_.substr(place.offset, place.length); }

  void skip(std::size_t count);
  bool take(std::string_view sign);
  void expect(std::string_view sign);

  /// Letters, digits, '_', '$', and all that is not ASCII.
  std::string_view word() const;
  /// In any case.
  bool is_at_word(std::string_view upper) const;
  bool take_word(std::string_view upper);
  void expect_word(std::string_view upper);
  /// From behind the first character up to `closing`, which stands for itself when it is doubled.
  std::string take_quoted(char closing);

  [[noreturn]] void fail_expecting(std::string_view what) const;

 private:
  std::string_view source_;
  std::uint32_t at_, taken_to_ = 0;
  bool has_comments_;
};

}  // namespace braid::rules
