// Braid, Apache-2.0.
#include "config/name_pattern.hpp"

#include <re2/re2.h>

namespace braid {

Result<NamePattern, std::string> NamePattern::compile(std::string_view text, Groups groups) {
  if (text.size() > kMostTextBytes)
    return Unexpected{"a regular expression has " + std::to_string(kMostTextBytes) + " bytes at most"};
  re2::RE2::Options options;
  options.set_log_errors(false);
  options.set_never_capture(groups == Groups::ignored);
  options.set_max_mem(kMemoryBytes);
  NamePattern pattern;
  pattern.compiled_ = std::make_shared<const re2::RE2>(re2::StringPiece(text.data(), text.size()), options);
  if (!pattern.compiled_->ok()) return Unexpected{"not a regular expression: " + pattern.compiled_->error()};
  return pattern;
}

bool NamePattern::matches(std::string_view name) const {
  return re2::RE2::FullMatch(re2::StringPiece(name.data(), name.size()), *compiled_);
}

bool NamePattern::matches(std::string_view name, std::vector<std::string_view>& parts) const {
  std::vector<re2::StringPiece> found(1 + groups());
  if (!compiled_->Match(re2::StringPiece(name.data(), name.size()), 0, name.size(), re2::RE2::ANCHOR_BOTH, found.data(),
                        static_cast<int>(found.size())))
    return false;
  parts.clear();
  for (std::size_t i = 1; i < found.size(); ++i) parts.emplace_back(found[i].data(), found[i].size());
  return true;
}

std::size_t NamePattern::groups() const {
  return static_cast<std::size_t>(compiled_->NumberOfCapturingGroups());
}

const std::string& NamePattern::text() const {
  return compiled_->pattern();
}

}  // namespace braid
