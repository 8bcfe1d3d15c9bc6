// Braid, Apache-2.0.
#include "rules/json_text.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "model/utf8_character.hpp"
#include "rules/operations.hpp"

namespace braid::rules {

namespace {

constexpr std::string_view kEscaped = "\"\\\b\f\n\r\t/", kEscapes = "\"\\bfnrt/";
constexpr char32_t kReplacement = 0xfffd;

/// Each function yields a missing value for what is no JSON. What is JSON and cannot be read fails, or a publisher
/// could hide a message from rules, and from nobody else.
class JsonReader {
 public:
  JsonReader(std::string_view text, Evaluation& evaluation)
      : at_(text.data()), end_(at_ + text.size()), evaluation_(evaluation) {}

  Value document() {
    const Value whole = value(0);
    skip_space();
    return at_ == end_ ? whole : Value();
  }

 private:
  Value value(int depth) {
    evaluation_.spend(40);
    skip_space();
    if (at_ == end_) return {};
    if (depth > max_value_depth) fail("the JSON is nested too deeply");
    switch (*at_) {
      case '{':
        return container('}', depth);
      case '[':
        return container(']', depth);
      case '"':
        return text();
      case 't':
        return word("true", Value::of_boolean(true));
      case 'f':
        return word("false", Value::of_boolean(false));
      case 'n':
        return word("null", Value::null());
      default:
        return number();
    }
  }

  Value container(char closing, int depth) {
    ++at_;
    open_.reserve(16);
    const std::size_t first = open_.size();
    for (bool more = !take(closing); more; more = !take(closing)) {
      if (open_.size() > first && !take(',')) return {};
      Value name;
      if (closing == '}' && (skip_space(), (name = text()).is_missing() || !take(':'))) return {};
      const Value inner = value(depth + 1);
      if (inner.is_missing()) return {};
      if (open_.size() * 2 * sizeof(Member) > evaluation_.room()) evaluation_.fail_over_budget("memory");
      open_.push_back({name.text(), inner});
    }
    const std::span<const Member> found = std::span(open_).subspan(first);
    const Value made = closing == '}' ? new_map_of(found, evaluation_) : values_of(found, evaluation_);
    open_.resize(first);
    return made;
  }

  Value text() {
    if (at_ == end_ || *at_ != '"') return {};
    const char* const begin = ++at_;
    while (at_ != end_ && *at_ != '"' && *at_ != '\\') ++at_;
    if (at_ != end_ && *at_ == '"') return Value::of_text({begin, at_++});
    TextBuilder built(evaluation_);
    for (built.add({begin, at_}); at_ != end_ && *at_ != '"';) {
      const char* const run = at_;
      while (at_ != end_ && *at_ != '"' && *at_ != '\\') ++at_;
      if (built.add({run, at_}); at_ != end_ && *at_ == '\\' && !escape(built)) return {};
    }
    return at_ == end_ ? Value() : (++at_, built.value());
  }
  bool escape(TextBuilder& to) {
    if (char32_t code = 0; take_code_unit(code)) {
      const char* const behind = at_;
      if (char32_t low = 0; code >> 10 == 0x36 && take_code_unit(low) && low >> 10 == 0x37)
        return to.add_character(0x10000 + ((code & 0x3ff) << 10 | (low & 0x3ff))), true;
      at_ = behind;
      return to.add_character(code >> 11 == 0x1b ? kReplacement : code), true;
    }
    const std::size_t which = end_ - at_ < 2 ? std::string_view::npos : kEscapes.find(at_[1]);
    if (which == std::string_view::npos) return false;
    at_ += 2;
    return to.add(kEscaped[which]), true;
  }
  bool take_code_unit(char32_t& code) {
    std::uint16_t unit = 0;
    if (end_ - at_ < 6 || at_[0] != '\\' || at_[1] != 'u' || std::from_chars(at_ + 2, at_ + 6, unit, 16).ptr != at_ + 6)
      return false;
    at_ += 6;
    code = unit;
    return true;
  }

  Value number() {
    const char* const begin = at_;
    while (at_ != end_ &&
           ((*at_ >= '0' && *at_ <= '9') || *at_ == '.' || *at_ == '-' || *at_ == '+' || (*at_ | 0x20) == 'e'))
      ++at_;
    const Value read = number_in({begin, at_});
    if (double real = 0; read.is_missing() && at_ != begin && at_[-1] != '.')
      if (std::from_chars(begin, at_, real).ptr == at_)
        fail("a number in the JSON is too large, too small or too long");
    return read;
  }
  Value word(std::string_view wanted, Value meaning) {
    if (!std::string_view(at_, end_).starts_with(wanted)) return {};
    at_ += wanted.size();
    return meaning;
  }
  void skip_space() {
    while (at_ != end_ && (*at_ == ' ' || *at_ == '\n' || *at_ == '\r' || *at_ == '\t')) ++at_;
  }
  bool take(char sign) {
    skip_space();
    return at_ != end_ && *at_ == sign && (++at_, true);
  }

  const char* at_;
  const char* const end_;
  Evaluation& evaluation_;
  std::vector<Member> open_;  ///< of all lists and maps that have not ended yet
};

}  // namespace

Value read_json(std::string_view text, Evaluation& evaluation) {
  if (text.empty() || std::string_view("{[\"tfn-0123456789 \n\r\t").find(text.front()) == std::string_view::npos)
    return {};
  evaluation.spend(3 * text.size());
  return JsonReader(text, evaluation).document();
}

TextBuilder& TextBuilder::add(std::string_view text) {
  evaluation_.spend(10 + text.size());
  if (text_.size() + text.size() > evaluation_.room()) evaluation_.fail_over_budget("memory");
  text_ += text;
  return *this;
}

TextBuilder& TextBuilder::add_character(char32_t code) {
  if (code < 0x80) return add(static_cast<char>(code));
  const int more = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  add(static_cast<char>(0xff80U >> more | code >> 6 * more));
  for (int i = more - 1; i >= 0; --i) add(static_cast<char>(0x80 | (code >> 6 * i & 0x3f)));
  return *this;
}

void TextBuilder::add_quoted(std::string_view text) {
  evaluation_.spend(2 * text.size());
  const auto is_special = [](char c) { return static_cast<signed char>(c) < 0x20 || c == '"' || c == '\\'; };
  for (add('"'); !text.empty();) {
    std::size_t size = static_cast<std::size_t>(std::find_if(text.begin(), text.end(), is_special) - text.begin());
    if (const char first = text.front(); size > 0) {
      add(text.substr(0, size));
    } else if (size = 1; (first & 0x80) != 0) {
      const Utf8Character character = first_character(text);
      character.bytes == 0 ? add_character(kReplacement) : add(text.substr(0, size = character.bytes));
    } else if (const std::size_t which = kEscaped.find(first); which != std::string_view::npos) {
      add('\\').add(kEscapes[which]);
    } else {
      add(first < 0x10 ? "\\u000" : "\\u001").add("0123456789abcdef"[first & 0xf]);
    }
    text.remove_prefix(size);
  }
  add('"');
}

TextBuilder& TextBuilder::add_json(Value value, int depth) {
  check_depth(depth);
  evaluation_.spend(value.is(Kind::real) ? 120 : 20);
  char digits[32];
  switch (value.kind()) {
    case Kind::boolean:
      return add(value.is_true() ? "true" : "false");
    case Kind::integer:
      return add({digits, std::to_chars(digits, std::end(digits), value.integer()).ptr});
    case Kind::real: {
      if (!std::isfinite(value.real())) break;
      const double size = std::abs(value.real());
      const auto format =
          size == 0 || (size >= 1e-5 && size < 1e16) ? std::chars_format::fixed : std::chars_format::scientific;
      const std::string_view text(digits, std::to_chars(digits, std::end(digits), value.real(), format).ptr);
      return add(text).add(text.find_first_of(".e") == std::string_view::npos ? ".0" : "");
    }
    case Kind::text:
    case Kind::bytes:
      return add_quoted(value.text()), *this;
    case Kind::list:
      add('[');
      for (const Value& each : value.items()) add(&each == value.items().data() ? "" : ",").add_json(each, depth + 1);
      return add(']');
    case Kind::map:
      add('{');
      for (const Member& each : value.members()) {
        add(&each == value.members().data() ? "" : ",").add_quoted(each.name);
        add(':').add_json(each.value, depth + 1);
      }
      return add('}');
    default:
      break;
  }
  return add("null");
}

Json to_tree(Value value, Evaluation& evaluation, int depth) {
  check_depth(depth);
  // Eight steps a byte, so that also a budget for other threads bounds what a value that repeats itself unfolds to.
  const auto own = [&](std::string_view text) { return evaluation.spend(300 + 8 * text.size()), std::string(text); };
  std::string text = own(value.text());
  switch (value.kind()) {
    case Kind::boolean:
      return value.is_true();
    case Kind::integer:
      return value.integer();
    case Kind::real:
      return Json::Value(value.real());
    case Kind::text:
    case Kind::bytes:
      return text;
    case Kind::list: {
      Json::Array items;
      for (const Value& each : value.items()) items.push_back(to_tree(each, evaluation, depth + 1));
      return items;
    }
    case Kind::map: {
      Json::Object members;
      for (const Member& each : value.members())
        members.emplace_back(own(each.name), to_tree(each.value, evaluation, depth + 1));
      return members;
    }
    default:
      return {};
  }
}

}  // namespace braid::rules
