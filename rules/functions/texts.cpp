// Braid, Apache-2.0.
//
// Texts. Lengths and places count characters.
#include <algorithm>
#include <bitset>
#include <charconv>
#include <cstring>

#include "model/utf8_character.hpp"
#include "rules/functions/function.hpp"

namespace braid::rules {

namespace {

constexpr std::size_t kNowhere = std::string_view::npos;
constexpr std::string_view kSpace = " \t\r\n\f\v";

std::size_t length_of(std::string_view text) {
  std::size_t count = 0;
  for (std::size_t at = 0; at < text.size(); at = behind_character(text, at)) ++count;
  return count;
}

std::size_t behind_characters(std::string_view text, std::size_t count) {
  std::size_t at = 0;
  for (; count > 0 && at < text.size(); --count) at = behind_character(text, at);
  return at;
}

/// By memmem, which unlike `find` takes linear time whatever it is given. An empty text is nowhere.
std::size_t search(std::string_view text, std::string_view wanted, std::size_t from, const Call& call) {
  call.evaluation.spend(100 + 4 * wanted.size());
  if (wanted.empty() || from >= text.size()) return kNowhere;
  const void* const found = ::memmem(text.data() + from, text.size() - from, wanted.data(), wanted.size());
  return found ? static_cast<std::size_t>(static_cast<const char*>(found) - text.data()) : kNowhere;
}

std::size_t search_last(std::string_view text, std::string_view wanted, const Call& call) {
  std::size_t last = kNowhere;
  for (std::size_t at = 0; (at = search(text, wanted, at, call)) != kNowhere;) last = at++;
  return last;
}

enum Occurrence { every, first_only, last_only };

/// Calls `each` with what stands between the occurrences of the second argument in the first.
template <class Each>
void cut(const Call& call, std::size_t which, Each each) {
  const std::string_view text = call.text(0), separator = call.text(1);
  std::size_t from = 0, at = which == last_only ? search_last(text, separator, call) : search(text, separator, 0, call);
  for (; at != kNowhere; at = which == every ? search(text, separator, from, call) : kNowhere) {
    each(text.substr(from, at - from), false);
    from = at + separator.size();
  }
  each(text.substr(from), true);
}

void add_part(std::vector<Value>& parts, std::string_view part, const Call& call) {
  call.evaluation.spend(20);
  if (parts.size() * 2 * sizeof(Value) > call.evaluation.room()) call.evaluation.fail_over_budget("memory");
  parts.push_back(Value::of_text(part));
}

Value split(const Call& call) {
  const std::size_t option = call.choice(2, "all leading trailing notrim leading_notrim trailing_notrim");
  std::vector<Value> parts;
  cut(call, option % 3, [&](std::string_view part, bool) {
    if (!part.empty() || option >= 3) add_part(parts, part, call);
  });
  return new_list_of(parts, call.evaluation);
}

Value replace(const Call& call) {
  TextBuilder to = call.builder();
  const std::string_view with = call.text(2);
  cut(call, call.choice(3, "all leading trailing"),
      [&](std::string_view part, bool is_last) { to.add(part).add(is_last ? "" : with); });
  return to.value();
}

Value find_in_text(const Call& call) {
  const std::string_view text = call.text(0), wanted = call.text(1);
  const std::size_t at =
      call.choice(2, "leading trailing") == 0 ? search(text, wanted, 0, call) : search_last(text, wanted, call);
  return Value::of_text(at == kNowhere ? "" : text.substr(at));
}

/// Tells whether a character is among those of a text.
class CharacterSet {
 public:
  CharacterSet(std::string_view characters, const Call& call) : characters_(characters), call_(call) {
    for (const char each : characters) bytes_.set(static_cast<unsigned char>(each));
  }
  bool has(std::string_view character) const {
    if (!bytes_[static_cast<unsigned char>(character.front())]) return false;
    if (character.size() > 1) call_.evaluation.spend(4 * characters_.size());
    return character.size() == 1 || characters_.find(character) != kNowhere;
  }

 private:
  std::string_view characters_;
  const Call& call_;
  std::bitset<256> bytes_;
};

Value tokens(const Call& call) {
  const std::string_view text = call.text(0);
  const std::string separators =
      std::string(call.text(1)) + (call.has(2) && call.choice(2, "nocrlf") == 0 ? "\r\n" : "");
  const CharacterSet set(separators, call);
  std::vector<Value> parts;
  for (std::size_t from = 0, at = 0, next = 0; at <= text.size(); at = next) {
    next = behind_character(text, at);
    if (at < text.size() && !set.has(text.substr(at, next - at))) continue;
    if (at > from) add_part(parts, text.substr(from, at - from), call);
    from = next;
  }
  return new_list_of(parts, call.evaluation);
}

template <bool at_left, bool at_right>
Value trimmed(const Call& call) {
  const std::string_view text = call.text(0);
  const CharacterSet set(call.has(1) ? call.text(1) : kSpace, call);
  std::size_t begin = text.size(), end = 0;
  for (std::size_t at = 0, next = 0; at < text.size(); at = next) {
    next = behind_character(text, at);
    if (set.has(text.substr(at, next - at))) continue;
    begin = std::min(begin, at);
    end = next;
  }
  if (end == 0) return Value::of_text("");
  return Value::of_text(text.substr(0, at_right ? end : kNowhere).substr(at_left ? begin : 0));
}

/// ASCII, Latin-1, Greek and Cyrillic: runs of capitals, and how far behind them the small letters stand.
struct Alphabet {
  char32_t first, last, distance;
};
constexpr Alphabet kAlphabets[] = {{'A', 'Z', 32},     {0xc0, 0xd6, 32},   {0xd8, 0xde, 32},  {0x391, 0x3a1, 32},
                                   {0x3a3, 0x3ab, 32}, {0x400, 0x40f, 80}, {0x410, 0x42f, 32}};

template <bool to_upper>
Value recased(const Call& call) {
  TextBuilder to = call.builder();
  for (std::string_view rest = call.text(0); !rest.empty();) {
    auto [code, bytes] = first_character(rest);
    for (const Alphabet& each : kAlphabets)
      if (const char32_t capital = to_upper ? code - each.distance : code;
          capital >= each.first && capital <= each.last) {
        code = to_upper ? capital : capital + each.distance;
        break;
      }
    bytes == 0 ? to.add(rest.front()) : to.add_character(code);
    rest.remove_prefix(std::max<std::size_t>(bytes, 1));
  }
  return to.value();
}

Value reversed(const Call& call) {
  const std::string_view text = call.text(0);
  const std::span<char> to = call.evaluation.new_text(text.size());
  for (std::size_t at = 0, next = 0; at < text.size(); at = next) {
    next = behind_character(text, at);
    text.copy(to.data() + text.size() - next, next - at, at);
  }
  return Value::of_text({to.data(), to.size()});
}

Value substring(const Call& call) {
  const std::string_view rest = call.text(0).substr(behind_characters(call.text(0), call.size(1)));
  return Value::of_text(call.has(2) ? rest.substr(0, behind_characters(rest, call.size(2))) : rest);
}

void add_padded(TextBuilder& to, std::string_view text, std::size_t length, std::size_t side, std::string_view with) {
  const std::size_t missing = length - std::min(length, length_of(text));
  const std::size_t before = side == 0 ? 0 : side == 1 ? missing : missing / 2;
  for (std::size_t i = 0; i < before; ++i) to.add(with);
  to.add(text);
  for (std::size_t i = before; i < missing; ++i) to.add(with);
}

Value padded(const Call& call) {
  TextBuilder to = call.builder();
  add_padded(to, call.text(0), call.size(1), call.choice(2, "trailing leading both"), call.has(3) ? call.text(3) : " ");
  return to.value();
}

Value concatenated(const Call& call) {
  TextBuilder to = call.builder();
  for (const Value each : !call.has(1) && call[0].is(Kind::list) ? call[0].items() : call.arguments)
    to.add(as_text(each, call.evaluation).text());
  return to.value();
}

Value joined(const Call& call) {
  const std::string_view separator = call.has(1) ? call.text(0) : ", ";
  const std::span<const Value> items = call.list(call.arguments.size() - 1);
  TextBuilder to = call.builder();
  for (const Value& each : items)
    to.add(&each == items.data() ? "" : separator).add(as_text(each, call.evaluation).text());
  return to.value();
}

Value unescaped(const Call& call) {
  constexpr std::string_view said = "ntrbfva'\"?\\", meant = "\n\t\r\b\f\v\a'\"?\\";
  TextBuilder to = call.builder();
  for (std::string_view rest = call.text(0);;) {
    const std::size_t at = rest.find('\\');
    to.add(rest.substr(0, at));
    if (at == kNowhere) return to.value();
    rest.remove_prefix(at + 1);
    std::uint32_t code = 0;
    if (rest.starts_with('x')) {
      const auto read = std::from_chars(rest.data() + 1, rest.data() + rest.size(), code, 16);
      if (read.ec != std::errc() || code > 0x10ffff || code >> 11 == 0x1b) fail("expected a character code after \\x");
      rest = {read.ptr, rest.data() + rest.size()};
    } else {
      const std::size_t which = rest.empty() ? kNowhere : said.find(rest.front());
      if (which == kNowhere) fail("there is no such escape");
      code = static_cast<std::uint32_t>(meant[which]);
      rest.remove_prefix(1);
    }
    to.add_character(code);
  }
}

/// One of Erlang's control sequences, behind its '~': width.precision.padding, and a letter.
struct Control {
  explicit Control(std::string_view& rest) {
    const auto take = [&](char sign) { return rest.starts_with(sign) && (rest.remove_prefix(1), true); };
    const auto read = [&](std::int16_t& number) {
      rest = {std::from_chars(rest.data(), rest.data() + rest.size(), number).ptr, rest.data() + rest.size()};
    };
    read(width);
    if (take('.')) read(precision);
    if (take('.') && !rest.empty()) take(padding = rest.front());
    take('t');
    if (!rest.empty()) take(letter = rest.front());
  }
  std::int16_t width = 0, precision = -1;
  char padding = ' ', letter = 0;
};

std::string formatted(const Control& control, Value value, Evaluation& evaluation) {
  if (control.letter == 's') return std::string(as_text(value, evaluation).text());
  if (control.letter == 'p' || control.letter == 'w') return TextBuilder(evaluation).add_json(value).take();
  if (control.letter == 'f' && value.is_number() && control.precision <= 253)
    return with_decimals(value.real(), control.precision < 0 ? 6 : control.precision, false, evaluation);
  const int base = control.precision < 0 ? 10 : control.precision;
  if ((control.letter | 0x20) != 'b' || !value.is(Kind::integer) || base < 2 || base > 36)
    fail("expected ~s, ~p, ~w, ~f with a number, ~b or ~B with an integer, ~n or ~~");
  char digits[66];
  std::string text(digits, std::to_chars(digits, std::end(digits), value.integer(), base).ptr);
  for (char& each : text) each = control.letter == 'B' && each >= 'a' ? static_cast<char>(each - 32) : each;
  return text;
}

Value printed(const Call& call, std::span<const Value> values) {
  TextBuilder to = call.builder();
  for (std::string_view rest = call.text(0);;) {
    const std::size_t at = rest.find('~');
    to.add(rest.substr(0, at));
    if (at == kNowhere) break;
    rest.remove_prefix(at + 1);
    if (const Control control(rest); control.letter == 'n' || control.letter == '~') {
      to.add(control.letter == 'n' ? '\n' : '~');
    } else {
      if (values.empty()) fail("the format needs more values");
      call.evaluation.spend(300 + 4 * values.front().text().size());
      add_padded(to, formatted(control, values.front(), call.evaluation),
                 static_cast<std::size_t>(std::abs(control.width)), control.width < 0 ? 0 : 1, {&control.padding, 1});
      values = values.subspan(1);
    }
  }
  if (!values.empty()) fail("the format needs fewer values");
  return to.value();
}

Value as_utf16(const Call& call) {
  TextBuilder to = call.builder();
  const auto add_unit = [&](char32_t unit) { to.add(static_cast<char>(unit)).add(static_cast<char>(unit >> 8)); };
  for (std::string_view rest = as_text(call[0], call.evaluation).text(); !rest.empty();) {
    const auto [code, bytes] = first_character(rest);
    if (bytes == 0) call.fail_expecting(0, "UTF-8");
    if (code > 0xffff) add_unit(0xd800 | (code - 0x10000) >> 10);
    add_unit(code > 0xffff ? 0xdc00 | (code & 0x3ff) : code);
    rest.remove_prefix(bytes);
  }
  return to.value();
}

constexpr Function kTextFunctions[] = {
    {"ascii", 1, 1, 0,
     [](const Call& c) {
       if (c.text(0).empty()) c.fail_expecting(0, "a character");
       return Value::of_integer(static_cast<unsigned char>(c.text(0).front()));
     }},
    {"concat", 1, Function::any_number, 0, concatenated},
    {"find", 2, 3, 6, find_in_text},
    {"join_to_string", 1, 2, 0, joined},
    {"lower", 1, 1, 10, recased<false>},
    {"upper", 1, 1, 10, recased<true>},
    {"trim", 1, 2, 8, trimmed<true, true>},
    {"ltrim", 1, 2, 8, trimmed<true, false>},
    {"rtrim", 1, 2, 8, trimmed<false, true>},
    {"pad", 2, 4, 4, padded},
    {"replace", 3, 4, 6, replace},
    {"reverse", 1, 1, 10, reversed},
    {"rm_prefix", 2, 2, 1,
     [](const Call& c) {
       return Value::of_text(c.text(0).substr(c.text(0).starts_with(c.text(1)) ? c.text(1).size() : 0));
     }},
    {"starts_with", 2, 2, 1, [](const Call& c) { return Value::of_boolean(c.text(0).starts_with(c.text(1))); }},
    {"ends_with", 2, 2, 1, [](const Call& c) { return Value::of_boolean(c.text(0).ends_with(c.text(1))); }},
    {"split", 2, 3, 6, split},
    {"sprintf", 1, Function::any_number, 1, [](const Call& c) { return printed(c, c.arguments.subspan(1)); }},
    {"sprintf_s", 2, 2, 1, [](const Call& c) { return printed(c, c.list(1)); }},
    {"strlen", 1, 1, 4,
     [](const Call& c) { return Value::of_integer(static_cast<std::int64_t>(length_of(c.text(0)))); }},
    {"str_utf16_le", 1, 1, 4, as_utf16},
    {"substr", 2, 3, 4, substring},
    {"tokens", 2, 3, 8, tokens},
    {"unescape", 1, 1, 4, unescaped},
};

}  // namespace

std::span<const Function> text_functions() {
  return kTextFunctions;
}

}  // namespace braid::rules
