// Braid, Apache-2.0.
//
// Regular expressions, by RE2: a search takes time in proportion to the text and the compiled expression, and is
// charged that before it begins.
#include <re2/re2.h>

#include "rules/functions/function.hpp"
#include "rules/program.hpp"

namespace braid::rules {

namespace {

constexpr std::uint64_t kMostStepsOfCompiling = 3'000'000, kStepsOfInstruction = 150;

/// Of reading it, which RE2's limit on memory does not bound: a Unicode class has hundreds of ranges, and a count is
/// written out.
std::uint64_t steps_of_reading(std::string_view pattern) {
  std::uint64_t steps = 100'000 + 1500 * pattern.size();
  for (std::size_t i = 0; i < pattern.size() && steps <= kMostStepsOfCompiling; ++i)
    steps += pattern[i] == '{' ? 50'000 : i > 0 && pattern[i - 1] == '\\' && (pattern[i] | 0x20) == 'p' ? 250'000 : 0;
  return steps;
}

class RegexSearch {
 public:
  explicit RegexSearch(const Call& call) : call_(call), text_(call.text(0)), regex_(call.regex) {
    if (regex_) return;
    // It is no literal, and so is compiled at each call.
    std::uint64_t steps = 0;
    call.evaluation.spend(1'000'000 + steps_of_reading(call.text(1)));
    regex_ = (own_ = compile_regex(call.text(1), steps)).get();
  }

  /// With `keeps_groups`, `group` says what it has found.
  bool find(std::size_t from, bool keeps_groups) {
    groups_.resize(keeps_groups ? static_cast<std::size_t>(regex_->NumberOfCapturingGroups()) + 1 : 0);
    const auto size = static_cast<std::uint64_t>(regex_->ProgramSize());
    call_.evaluation.spend(500 + (text_.size() - from + 8) * size * (8 + groups_.size() / 2));
    return regex_->Match({text_.data(), text_.size()}, from, text_.size(), RE2::UNANCHORED, groups_.data(),
                         static_cast<int>(groups_.size()));
  }
  std::size_t groups() const { return groups_.size(); }
  std::string_view group(std::size_t number) const {
    return number < groups() ? std::string_view(groups_[number].data(), groups_[number].size()) : "";
  }

 private:
  const Call& call_;
  const std::string_view text_;
  const RE2* regex_;
  std::shared_ptr<const RE2> own_;
  std::vector<re2::StringPiece> groups_;
};

/// "&" stands for all that was found, "\1" for a group, and behind a backslash anything else for itself.
void add_replacement(TextBuilder& to, std::string_view with, const RegexSearch& found) {
  for (std::size_t at = 0; at < with.size(); ++at) {
    const bool is_escaped = with[at] == '\\' && at + 1 < with.size() && ++at > 0;
    if (is_escaped && with[at] >= '0' && with[at] <= '9')
      to.add(found.group(static_cast<std::size_t>(with[at] - '0')));
    else
      !is_escaped&& with[at] == '&' ? to.add(found.group(0)) : to.add(with[at]);
  }
}

Value replaced_by_regex(const Call& call) {
  const std::string_view text = call.text(0), with = call.text(2);
  if (text.empty()) return call[0];
  RegexSearch found(call);
  TextBuilder to = call.builder();
  std::size_t copied = 0;
  for (std::size_t from = 0; from <= text.size() && found.find(from, true);) {
    const auto at = static_cast<std::size_t>(found.group(0).data() - text.data());
    add_replacement(to.add(text.substr(copied, at - copied)), with, found);
    copied = at + found.group(0).size();
    from = copied > at ? copied : behind_character(text, at);
  }
  return to.add(text.substr(copied)).value();
}

Value extracted(const Call& call) {
  RegexSearch found(call);
  const std::span<Value> items = call.evaluation.new_list(found.find(0, true) ? found.groups() - 1 : 0);
  for (std::size_t i = 0; i < items.size(); ++i) items[i] = Value::of_text(found.group(i + 1));
  return Value::of_list(items);
}

constexpr Function kRegexFunctions[] = {
    {"regex_match", 2, 2, 0, [](const Call& c) { return Value::of_boolean(RegexSearch(c).find(0, false)); }},
    {"regex_replace", 3, 3, 0, replaced_by_regex},
    {"regex_extract", 2, 2, 0, extracted},
};

}  // namespace

std::span<const Function> regex_functions() {
  return kRegexFunctions;
}

std::shared_ptr<const RE2> compile_regex(std::string_view pattern, std::uint64_t& steps, Place place) {
  if ((steps += steps_of_reading(pattern)) > kMostStepsOfCompiling)
    throw Problem{"the regular expressions are too many, or too large", place};
  RE2::Options options(RE2::Quiet);
  options.set_max_mem(regex_memory_bytes);
  auto regex = std::make_shared<const RE2>(re2::StringPiece(pattern.data(), pattern.size()), options);
  if (!regex->ok()) throw Problem{"invalid RE2 regular expression: " + regex->error(), place};
  steps += kStepsOfInstruction * static_cast<std::uint64_t>(regex->ProgramSize());
  return regex;
}

}  // namespace braid::rules
