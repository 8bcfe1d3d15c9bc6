// Braid, Apache-2.0.
#include "actors/lua/pattern.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <utility>

namespace braid::lua {
namespace {

constexpr std::size_t kMostCaptures = 32, kMostPatternBytes = 4096, kStepsOfCharge = 1024;
constexpr int kMostRepetitions = 180;

std::size_t code_of(char character) {
  return static_cast<unsigned char>(character);
}

/// The characters that '%' and this one stand for.
const std::bitset<256>& escaped_set(char letter) {
  static const auto all = [] {
    const std::pair<char, int (*)(int)> classes[] = {{'a', ::isalpha},
                                                     {'c', ::iscntrl},
                                                     {'d', ::isdigit},
                                                     {'g', ::isgraph},
                                                     {'l', ::islower},
                                                     {'p', ::ispunct},
                                                     {'s', ::isspace},
                                                     {'u', ::isupper},
                                                     {'w', ::isalnum},
                                                     {'x', ::isxdigit},
                                                     {'z', [](int code) { return code == 0 ? 1 : 0; }}};
    std::array<std::bitset<256>, 256> sets;
    for (std::size_t code = 0; code < sets.size(); ++code) sets[code].set(code);
    for (const auto& [name, has] : classes) {
      std::bitset<256>& set = sets[code_of(name)].reset();
      for (int code = 0; code < 128; ++code) set[static_cast<std::size_t>(code)] = has(code) != 0;
      sets[code_of(name) - 'a' + 'A'] = ~set;
    }
    return sets;
  }();
  return all[code_of(letter)];
}

char take(std::string_view& source, const char* if_missing) {
  if (source.empty()) throw PatternError(if_missing);
  const char first = source.front();
  source.remove_prefix(1);
  return first;
}

bool skip(std::string_view& source, std::string_view prefix) {
  const bool is_there = source.starts_with(prefix);
  if (is_there) source.remove_prefix(prefix.size());
  return is_there;
}

}  // namespace

// -- parsing ----------------------------------------------------------------------------------------------------------

Pattern::Pattern(std::string_view source, Charge charge) : charge_(std::move(charge)) {
  if (source.size() > kMostPatternBytes) throw PatternError("pattern too long");
  step(4 * source.size());
  items_.reserve(source.size());
  std::vector<std::size_t> open_captures;
  while (!source.empty()) parse_item(source, open_captures);
  if (!open_captures.empty()) throw PatternError("unfinished capture");
}

void Pattern::parse_item(std::string_view& source, std::vector<std::size_t>& open_captures) {
  if (source == "$") {
    source = {};
    return items_.push_back({Kind::end_of_text});
  }
  if (skip(source, "(")) {
    if (captures_.size() == kMostCaptures) throw PatternError("too many captures");
    items_.push_back({Kind::open, captures_.size()});
    const bool is_position = skip(source, ")");
    if (!is_position) open_captures.push_back(captures_.size());
    return captures_.push_back({0, 0, is_position});
  }
  if (skip(source, ")")) {
    if (open_captures.empty()) throw PatternError("invalid pattern capture");
    items_.push_back({Kind::close, open_captures.back()});
    return open_captures.pop_back();
  }
  if (parse_special_escape(source, open_captures)) return;
  Item& item = items_.emplace_back(Item{Kind::one});
  if (skip(source, "["))
    item.set = parse_set(source);
  else if (skip(source, "%"))
    item.set = escaped_set(take(source, "malformed pattern (ends with '%')"));
  else if (skip(source, "."))
    item.set.set();
  else
    item.set.set(code_of(take(source, "")));
  item.kind = skip(source, "?")   ? Kind::optional
              : skip(source, "*") ? Kind::longest
              : skip(source, "+") ? Kind::longest_but_one
              : skip(source, "-") ? Kind::shortest
                                  : Kind::one;
}

bool Pattern::parse_special_escape(std::string_view& source, const std::vector<std::size_t>& open_captures) {
  if (skip(source, "%b")) {
    const char* const missing = "malformed pattern (missing arguments to '%b')";
    items_.push_back({Kind::balanced, 0, {}, take(source, missing), take(source, missing)});
  } else if (skip(source, "%f")) {
    if (!skip(source, "[")) throw PatternError("missing '[' after '%f' in pattern");
    items_.push_back({Kind::frontier, 0, parse_set(source)});
  } else if (source.size() >= 2 && source[0] == '%' && source[1] >= '0' && source[1] <= '9') {
    const std::size_t capture = code_of(source[1]) - '1';
    if (capture >= captures_.size() || std::ranges::count(open_captures, capture) != 0)
      throw PatternError("invalid capture index in pattern");
    items_.push_back({Kind::same_as_capture, capture});
    source.remove_prefix(2);
  } else {
    return false;
  }
  return true;
}

/// The '[' has been taken. A ']' that comes first is a member.
Pattern::CharacterSet Pattern::parse_set(std::string_view& source) {
  const bool is_complement = skip(source, "^");
  std::size_t end = 0;
  do {
    end += end < source.size() && source[end] == '%' ? 2 : 1;
    if (end >= source.size()) throw PatternError("malformed pattern (missing ']')");
  } while (source[end] != ']');
  CharacterSet set;
  for (std::size_t at = 0; at < end;) {
    if (source[at] == '%') {
      set |= escaped_set(source[at + 1]);
      at += 2;
    } else if (at + 2 < end && source[at + 1] == '-') {
      for (std::size_t code = code_of(source[at]); code <= code_of(source[at + 2]); ++code) set.set(code);
      at += 3;
    } else {
      set.set(code_of(source[at++]));
    }
  }
  source.remove_prefix(end + 1);
  return is_complement ? ~set : set;
}

// -- matching ---------------------------------------------------------------------------------------------------------

void Pattern::step(std::size_t count) {
  uncharged_steps_ += count;
  if (uncharged_steps_ >= kStepsOfCharge) settle();
}

void Pattern::settle() {
  charge_(static_cast<std::int64_t>(std::exchange(uncharged_steps_, 0)));
}

bool Pattern::has(const Item& item, std::size_t at) const {
  return at < text_.size() && item.set[code_of(text_[at])];
}

std::optional<std::size_t> Pattern::match_at(std::string_view text, std::size_t begin) {
  text_ = text;
  return match_from(0, begin, 0);
}

std::optional<std::size_t> Pattern::match_from(std::size_t first_item, std::size_t at, int depth) {
  if (depth > kMostRepetitions) throw PatternError("pattern too complex");
  step();
  for (std::size_t index = first_item; index < items_.size(); ++index) {
    const Item& item = items_[index];
    if (item.kind >= Kind::optional && item.kind <= Kind::shortest) return match_repeated(index, at, depth + 1);
    const auto end = match_plain(item, at);
    if (!end) return std::nullopt;
    at = *end;
  }
  return at;
}

std::optional<std::size_t> Pattern::match_repeated(std::size_t index, std::size_t at, int depth) {
  const Item& item = items_[index];
  if (item.kind == Kind::shortest) {
    for (;; ++at)
      if (const auto end = match_from(index + 1, at, depth); end || !has(item, at)) return end;
  }
  std::size_t count = 0;
  for (; has(item, at + count) && (item.kind != Kind::optional || count == 0); ++count) step();
  const std::size_t least = item.kind == Kind::longest_but_one ? 1 : 0;
  for (std::size_t tries = count + 1; tries > least; --tries)
    if (const auto end = match_from(index + 1, at + tries - 1, depth)) return end;
  return std::nullopt;
}

std::optional<std::size_t> Pattern::match_plain(const Item& item, std::size_t at) {
  const auto ends_at = [](bool matches, std::size_t end) { return matches ? std::optional(end) : std::nullopt; };
  step();
  switch (item.kind) {
    case Kind::open:
      return captures_[item.capture].begin = at;
    case Kind::close:
      return captures_[item.capture].end = at;
    case Kind::end_of_text:
      return ends_at(at == text_.size(), at);
    case Kind::same_as_capture: {
      const Capture& capture = captures_[item.capture];
      if (capture.is_position) return std::nullopt;
      const std::string_view wanted = text_.substr(capture.begin, capture.end - capture.begin);
      step(wanted.size() / 16);
      return ends_at(text_.substr(at).starts_with(wanted), at + wanted.size());
    }
    case Kind::frontier:
      return ends_at(
          !item.set[at == 0 ? 0 : code_of(text_[at - 1])] && (at < text_.size() ? has(item, at) : item.set[0]), at);
    case Kind::balanced: {
      if (at == text_.size() || text_[at] != item.opener) return std::nullopt;
      std::size_t open = 1;
      for (++at; at < text_.size() && open > 0; ++at, step()) {
        if (text_[at] == item.closer)
          --open;
        else if (text_[at] == item.opener)
          ++open;
      }
      return ends_at(open == 0, at);
    }
    default:
      return ends_at(has(item, at), at + 1);
  }
}

}  // namespace braid::lua
