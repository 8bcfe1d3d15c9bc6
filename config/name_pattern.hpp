// Braid, Apache-2.0.
//
// A regular expression that a client or a setting gives for names, in the syntax of RE2 as Kafka has it: matching takes
// a time that grows with the name and not faster, whatever the expression is. Any thread may match.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "model/result.hpp"

namespace re2 {
class RE2;
}

namespace braid {

class NamePattern {
 public:
  static constexpr std::size_t kMostTextBytes = 4096;
  /// What one may take.
  static constexpr std::size_t kMemoryBytes = 256u << 10;

  /// What stands in parentheses.
  enum class Groups : bool { ignored, kept };

  /// Or what is wrong with it.
  static Result<NamePattern, std::string> compile(std::string_view text, Groups groups = Groups::ignored);

  /// The whole name.
  bool matches(std::string_view name) const;
  /// The same, and the parts of the name that its groups stand for.
  bool matches(std::string_view name, std::vector<std::string_view>& parts) const;
  std::size_t groups() const;
  const std::string& text() const;
  bool operator==(const NamePattern& other) const { return text() == other.text(); }

 private:
  std::shared_ptr<const re2::RE2> compiled_;
};

}  // namespace braid
