// Braid, Apache-2.0.
//
// A regular expression that a client gives for names, in the syntax of RE2 as Kafka has it: matching takes a time that
// grows with the name and not faster, whatever the expression is. Any thread may match.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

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

  /// Or what is wrong with it.
  static Result<NamePattern, std::string> compile(std::string_view text);

  /// The whole name.
  bool matches(std::string_view name) const;
  const std::string& text() const;
  bool operator==(const NamePattern& other) const { return text() == other.text(); }

 private:
  std::shared_ptr<const re2::RE2> compiled_;
};

}  // namespace braid
