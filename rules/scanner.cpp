// Braid, Apache-2.0.
#include "rules/scanner.hpp"

#include <algorithm>

#include "rules/operations.hpp"

namespace braid::rules {

namespace {

bool is_of_word(char c) {
  return (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || c == '_' || c == '$' || (c & 0x80) != 0;
}

}  // namespace

Scanner::Scanner(std::string_view source, std::size_t from, bool has_comments)
    : source_(source), at_(static_cast<std::uint32_t>(from)), has_comments_(has_comments) {
  skip(0);
}

void Scanner::skip(std::size_t count) {
  std::size_t at = taken_to_ = at_ + static_cast<std::uint32_t>(count);
  for (;; at = source_.find('\n', at)) {
    at = std::min(source_.find_first_not_of(" \t\r\n\f", at), source_.size());
    if (!has_comments_ || !source_.substr(at).starts_with("--")) break;
  }
  at_ = static_cast<std::uint32_t>(at);
}

bool Scanner::take(std::string_view sign) {
  return rest().starts_with(sign) && (skip(sign.size()), true);
}

void Scanner::expect(std::string_view sign) {
  if (!take(sign)) fail_expecting("'" + std::string(sign) + "'");
}

std::string_view Scanner::word() const {
  const std::string_view text = rest();
  return {text.begin(), std::find_if_not(text.begin(), text.end(), is_of_word)};
}

bool Scanner::is_at_word(std::string_view upper) const {
  const std::string_view said = rest().substr(0, upper.size() + 1);
  if (said.size() < upper.size() || (said.size() > upper.size() && is_of_word(said.back()))) return false;
  return std::equal(upper.begin(), upper.end(), said.begin(), [](char a, char b) { return b == a || b == (a | 0x20); });
}

bool Scanner::take_word(std::string_view upper) {
  return is_at_word(upper) && (skip(upper.size()), true);
}

void Scanner::expect_word(std::string_view upper) {
  if (!take_word(upper)) fail_expecting(upper);
}

std::string Scanner::take_quoted(char closing) {
  const std::string_view from = rest();
  std::string text;
  for (std::size_t at = 1; at < from.size(); text += from[at++])
    if (from[at] == closing && (++at == from.size() || from[at] != closing)) return skip(at), text;
  throw Problem{"expected a closing quote for this one", {at_, 1}};
}

void Scanner::fail_expecting(std::string_view what) const {
  const std::string expected = "expected " + std::string(what);
  if (rest().empty()) throw Problem{expected + " at the end", {taken_to_, 0}};
  std::size_t size = 0;
  do size = behind_character(rest(), size);
  while (size < std::min<std::size_t>(word().size(), 40));
  throw Problem{expected + ", not '" + std::string(rest().substr(0, size)) + "'",
                {at_, static_cast<std::uint32_t>(size)}};
}

}  // namespace braid::rules
