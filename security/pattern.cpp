// Braid, Apache-2.0.
#include "security/pattern.hpp"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include <cctype>

#include "codecs/mqtt/topic.hpp"
#include "model/utf8.hpp"
#include "security/effort.hpp"

namespace braid::security {

namespace {

constexpr std::size_t kMaxPatternBytes = 4096;
/// Of one search, in PCRE's steps: some tenths of a millisecond.
constexpr std::uint32_t kMatchLimit = 10'000;
/// A regular expression with variables is compiled for each search.
constexpr std::uint64_t kTriesOfCompiling = 30;

std::string escaped(std::string_view plain) {
  std::string text;
  for (const char c : plain) {
    if (c != '_' && std::ispunct(static_cast<unsigned char>(c))) text += '\\';
    text += c;
  }
  return text;
}

std::string regex_with(std::string_view regex, const PatternValues& values) {
  std::string text;
  const auto put = [&](std::string_view variable, std::string_view value) {
    if (!regex.starts_with(variable)) return false;
    text += value.empty() ? "(?!)" : "(?:" + escaped(value) + ")";
    regex.remove_prefix(variable.size());
    return true;
  };
  while (!regex.empty()) {
    if (put("{username}", values.user) || put("{vhost}", values.vhost)) continue;
    text += regex.front();
    regex.remove_prefix(1);
  }
  return text;
}

/// Nothing when a value is missing or is no plain level.
std::optional<std::string> level_with(std::string_view level, const PatternValues& values) {
  std::string text;
  for (std::size_t i = 0; i < level.size(); ++i) {
    const char variable = level[i] == '%' && i + 1 < level.size() ? level[i + 1] : '\0';
    if (variable != 'u' && variable != 'c' && variable != '%') {
      text += level[i];
      continue;
    }
    const std::string_view value = variable == 'u' ? values.user : variable == 'c' ? values.client : "%";
    if (value.empty() || value.starts_with('$') || value.find_first_of("+#/") != std::string_view::npos)
      return std::nullopt;
    text += value;
    ++i;
  }
  return text;
}

bool begins_with_wildcard(std::string_view filter) {
  return filter.starts_with('+') || filter.starts_with('#');
}

}  // namespace

struct Pattern::Regex {
  explicit Regex(const std::string& text) {
    PCRE2_SIZE at = 0;
    code.reset(pcre2_compile(reinterpret_cast<PCRE2_SPTR>(text.data()), text.size(),
                             PCRE2_DOLLAR_ENDONLY | PCRE2_DOTALL, &error, &at, nullptr));
  }

  Overlap search(std::string_view name) const {
    thread_local const std::unique_ptr<pcre2_match_data, decltype(&pcre2_match_data_free)> data(
        pcre2_match_data_create(1, nullptr), pcre2_match_data_free);
    thread_local const std::unique_ptr<pcre2_match_context, decltype(&pcre2_match_context_free)> limits(
        pcre2_match_context_create(nullptr), pcre2_match_context_free);
    if (!code || !data || !limits) return Overlap::some;
    pcre2_set_match_limit(limits.get(), kMatchLimit);
    const int found = pcre2_match(code.get(), reinterpret_cast<PCRE2_SPTR>(name.empty() ? "" : name.data()),
                                  name.size(), 0, 0, data.get(), limits.get());
    return found >= 0 ? Overlap::all : found == PCRE2_ERROR_NOMATCH ? Overlap::none : Overlap::some;
  }

  std::unique_ptr<pcre2_code, decltype(&pcre2_code_free)> code{nullptr, pcre2_code_free};
  int error = 0;
};

Pattern Pattern::literal(std::string name) {
  Pattern pattern;
  pattern.form_ = Form::literal;
  pattern.text_ = std::move(name);
  return pattern;
}

Result<Pattern, std::string> Pattern::make(Form form, std::string text) {
  if (text.size() > kMaxPatternBytes || !is_mqtt_utf8(text))
    return Unexpected{"a pattern must be at most 4096 bytes of UTF-8"};
  if (form == Form::filter && (!mqtt::valid_topic_filter(text) || mqtt::is_shared(text)))
    return Unexpected{"'" + text + "' is not a valid MQTT topic filter, or is a shared one"};
  Pattern pattern = literal(std::move(text));
  pattern.form_ = form;
  if (form != Form::regex) return pattern;
  const std::string example = regex_with(pattern.text_, {"user", {}, "vhost"});
  auto regex = std::make_shared<const Regex>(example);
  if (!regex->code) {
    PCRE2_UCHAR why[128];
    pcre2_get_error_message(regex->error, why, sizeof why);
    return Unexpected{"'" + pattern.text_ +
                      "' is not a valid regular expression: " + reinterpret_cast<const char*>(why)};
  }
  if (example == pattern.text_) pattern.regex_ = std::move(regex);
  return pattern;
}

Overlap Pattern::overlap(std::string_view name, const PatternValues& values) const {
  switch (form_) {
    case Form::prefix:
      return name.starts_with(text_) ? Overlap::all : Overlap::none;
    case Form::literal:
      return name == text_ ? Overlap::all : Overlap::none;
    case Form::filter:
      return filter_overlap(text_, name, &values);
    case Form::regex:
      break;
  }
  if (text_.empty()) return Overlap::none;
  if (regex_) return regex_->search(name);
  rules_tried += kTriesOfCompiling;
  return Regex(regex_with(text_, values)).search(name);
}

std::string Pattern::as_regex() const {
  if (form_ == Form::regex) return text_;
  return has_all() ? ".*" : '^' + escaped(text_) + (form_ == Form::literal ? "$" : "");
}

Overlap filter_overlap(std::string_view filter, std::string_view asked, const PatternValues* values) {
  if ((begins_with_wildcard(filter) && asked.starts_with('$')) ||
      (begins_with_wildcard(asked) && filter.starts_with('$')))
    return Overlap::none;  // [MQTT-4.7.2-1]
  Overlap so_far = Overlap::all;
  for (mqtt::TopicLevels ours(filter), theirs(asked);; ours.next(), theirs.next()) {
    if (!ours.done() && ours.level() == "#") return so_far;
    if (!theirs.done() && theirs.level() == "#") return Overlap::some;
    if (ours.done() || theirs.done()) return ours.done() && theirs.done() ? so_far : Overlap::none;
    if (ours.level() == "+") continue;
    if (theirs.level() == "+") {
      so_far = Overlap::some;
    } else if (values && ours.level().find('%') != std::string_view::npos) {
      const auto level = level_with(ours.level(), *values);
      if (!level) return Overlap::some;
      if (*level != theirs.level()) return Overlap::none;
    } else if (ours.level() != theirs.level()) {
      return Overlap::none;
    }
  }
}

}  // namespace braid::security
