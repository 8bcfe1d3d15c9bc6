// Braid, Apache-2.0.
#include "actors/core/name_pattern.hpp"

#include <re2/re2.h>

namespace braid {

Result<NamePattern, std::string> NamePattern::compile(std::string_view text) {
  if (text.size() > kMostTextBytes)
    return Unexpected{"a regular expression has " + std::to_string(kMostTextBytes) + " bytes at most"};
  re2::RE2::Options options;
  options.set_log_errors(false);
  options.set_never_capture(true);
  options.set_max_mem(kMemoryBytes);
  NamePattern pattern;
  pattern.compiled_ = std::make_shared<const re2::RE2>(re2::StringPiece(text.data(), text.size()), options);
  if (!pattern.compiled_->ok()) return Unexpected{"not a regular expression: " + pattern.compiled_->error()};
  return pattern;
}

bool NamePattern::matches(std::string_view name) const {
  return re2::RE2::FullMatch(re2::StringPiece(name.data(), name.size()), *compiled_);
}

const std::string& NamePattern::text() const {
  return compiled_->pattern();
}

}  // namespace braid
