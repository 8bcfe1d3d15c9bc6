// Braid, Apache-2.0.
#include "rules/json_text.hpp"

#include <nettle/base64.h>

#include <algorithm>
#include <charconv>
#include <cmath>

#include "model/decimal.hpp"
#include "model/utf8.hpp"
#include "model/utf8_character.hpp"
#include "rules/operations.hpp"

namespace braid::rules {

namespace {

constexpr std::string_view kEscaped = "\"\\\b\f\n\r\t/", kEscapes = "\"\\bfnrt/";
constexpr char32_t kReplacement = 0xfffd;

/// Whether a value has the plain form of that type. Marks can come from a record header, which anybody can write.
bool has_form_of(LogicalType type, Value value) {
  if (type == LogicalType::missing) return value.is(Kind::null);
  if (type == LogicalType::bytes || type == LogicalType::not_finite) return value.is(Kind::text);
  if (type == LogicalType::decimal) return value.is_number();
  return value.is(type >= LogicalType::timestamp_message ? Kind::map : Kind::integer);
}

void expect_unique_names(std::span<const Member> members) {
  std::vector<std::string_view> names;
  names.reserve(members.size());
  for (const Member& each : members) names.push_back(each.name);
  std::sort(names.begin(), names.end());
  if (const auto twice = std::adjacent_find(names.begin(), names.end()); twice != names.end())
    fail("the name '" + std::string(twice->substr(0, 100)) + "' appears twice");
}

/// Each function yields a missing value for what is no JSON. What is JSON and cannot be read fails, or a publisher
/// could hide a message from rules, and from nobody else.
class JsonReader {
 public:
  enum class Mode : std::uint8_t { lenient, strict };

  JsonReader(std::string_view text, Evaluation& evaluation, std::string_view type_marks, Mode mode)
      : begin_(text.data()),
        at_(begin_),
        end_(at_ + text.size()),
        evaluation_(evaluation),
        marks_(type_marks),
        is_strict_(mode == Mode::strict) {}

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
    if (depth > (is_strict_ ? 2 : 1) * max_value_depth) fail("the JSON is nested too deeply");
    const LogicalType type = marks_.type_at(static_cast<std::size_t>(at_ - begin_));
    const Value read = plain_value(depth);
    return type != LogicalType::none && has_form_of(type, read) ? read.with_type(type) : read;
  }

  Value plain_value(int depth) {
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
    for (bool is_first = true; !take(closing); is_first = false) {
      if (!is_first && !take(',')) return {};
      Value name;
      if (closing == '}' && (skip_space(), (name = text()).is_missing() || !take(':'))) return {};
      const Value inner = value(depth + 1);
      if (inner.is_missing()) return {};
      if (closing == '}' && inner.logical_type() == LogicalType::missing) continue;
      if (open_.size() * 2 * sizeof(Member) > evaluation_.room()) evaluation_.fail_over_budget("memory");
      open_.push_back({name.text(), inner});
    }
    const std::span<const Member> found = std::span(open_).subspan(first);
    if (is_strict_ && closing == '}' && found.size() > 1) expect_unique_names(found);
    const Value made = closing == '}' ? new_map_of(found, evaluation_) : values_of(found, evaluation_);
    open_.resize(first);
    return made;
  }

  Value text() {
    if (at_ == end_ || *at_ != '"') return {};
    const char* const begin = ++at_;
    skip_unescaped();
    if (at_ != end_ && *at_ == '"') return Value::of_text({begin, at_++});
    TextBuilder built(evaluation_);
    for (built.add({begin, at_}); at_ != end_ && *at_ != '"';) {
      const char* const run = at_;
      skip_unescaped();
      if (built.add({run, at_}); at_ != end_ && *at_ == '\\' && !escape(built)) return {};
    }
    return at_ == end_ ? Value() : (++at_, built.value());
  }
  void skip_unescaped() {
    for (; at_ != end_ && *at_ != '"' && *at_ != '\\'; ++at_)
      if (is_strict_ && static_cast<unsigned char>(*at_) < 0x20)
        fail("a string has a control character that is not escaped");
  }

  bool escape(TextBuilder& to) {
    if (char32_t code = 0; take_code_unit(code)) {
      const char* const behind = at_;
      if (char32_t low = 0; code >> 10 == 0x36 && take_code_unit(low) && low >> 10 == 0x37)
        return to.add_character(0x10000 + ((code & 0x3ff) << 10 | (low & 0x3ff))), true;
      at_ = behind;
      if (is_strict_ && code >> 11 == 0x1b) fail("a string has half of a surrogate pair");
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
    if (std::int64_t integer = 0; is_json_number({begin, at_})) {
      const auto whole = std::from_chars(begin, at_, integer);
      return whole.ptr == at_ && whole.ec == std::errc() ? Value::of_integer(integer)
                                                         : evaluation_.written_number({begin, at_});
    }
    if (is_strict_) return {};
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

  const char* const begin_;
  const char* at_;
  const char* const end_;
  Evaluation& evaluation_;
  TypeMarkReader marks_;
  const bool is_strict_;
  std::vector<Member> open_;  ///< of all lists and maps that have not ended yet
};

/// Reads a document strictly, outside of any message, and returns what `use` makes of it.
template <class Use>
Result<Json, std::string> with_document(std::string_view text, std::string_view type_marks, Use use) try {
  struct NoMessage final : Message {};
  static const NoMessage none{};
  text = without_json_padding(text);
  if (!is_utf8(text)) return Unexpected{std::string("it is not JSON: it is not UTF-8")};
  Evaluation evaluation(none, {UINT64_MAX / 2, std::size_t{1} << 30});
  const Value document = JsonReader(text, evaluation, type_marks, JsonReader::Mode::strict).document();
  if (document.is_missing()) return Unexpected{std::string("it is not JSON")};
  return use(document, evaluation);
} catch (const Problem& problem) {
  return Unexpected{"it is not JSON: " + problem.text};
}

Json plain_tree(Value value, Evaluation& evaluation, int depth);

}  // namespace

Value read_json(std::string_view text, Evaluation& evaluation, std::string_view type_marks) {
  text = without_json_padding(text);
  if (text.empty() || std::string_view("{[\"tfn-0123456789 \n\r\t").find(text.front()) == std::string_view::npos)
    return {};
  evaluation.spend(3 * text.size());
  return JsonReader(text, evaluation, type_marks, JsonReader::Mode::lenient).document();
}

Result<Json, std::string> parse_document(std::string_view text, std::string_view type_marks) {
  return with_document(text, type_marks, [](Value it, Evaluation& evaluation) { return to_tree(it, evaluation); });
}

std::string check_document(std::string_view text) {
  const auto checked = with_document(text, {}, [](Value, Evaluation&) { return Json(); });
  return checked ? std::string() : checked.error();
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

Value TextBuilder::marked(Value value) {
  if (!is_utf8(value.text())) {
    const std::string_view bytes = value.text();
    const std::span<char> encoded = evaluation_.new_text(BASE64_ENCODE_RAW_LENGTH(bytes.size()));
    base64_encode_raw(encoded.data(), bytes.size(), reinterpret_cast<const std::uint8_t*>(bytes.data()));
    value = Value::of_text({encoded.data(), encoded.size()}).with_type(LogicalType::bytes);
  }
  const LogicalType type = value.is_missing() ? LogicalType::missing : value.logical_type();
  if (type != LogicalType::none) evaluation_.spend(100);
  add_type_mark(*type_marks_, text_.size(), type);
  if (type_marks_->size() > evaluation_.room()) evaluation_.fail_over_budget("memory");
  return value;
}

TextBuilder& TextBuilder::add_plain(Value value) {
  if (!value.is(Kind::text)) return add_json(value);
  if (type_marks_ && is_field(Field::payload, value, evaluation_))
    add_type_marks(*type_marks_, text_.size(), evaluation_.message().payload_types());
  return add(value.text());
}

TextBuilder& TextBuilder::add_json(Value value, int depth) {
  check_depth(depth);
  if (type_marks_) value = marked(value);
  evaluation_.spend(value.is(Kind::real) ? 120 : 20);
  char digits[32];
  switch (value.kind()) {
    case Kind::boolean:
      return add(value.is_true() ? "true" : "false");
    case Kind::integer:
      return add({digits, std::to_chars(digits, std::end(digits), value.integer()).ptr});
    case Kind::real: {
      if (!value.digits().empty()) return add(value.digits());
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
  Json tree = plain_tree(value, evaluation, depth);
  tree.set_logical_type(value.is_missing() ? LogicalType::missing : value.logical_type());
  return tree;
}

namespace {

Json plain_tree(Value value, Evaluation& evaluation, int depth) {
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
      return value.digits().empty() ? Json::Value(value.real()) : Json::Value(Json::Number{own(value.digits())});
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

}  // namespace
}  // namespace braid::rules
