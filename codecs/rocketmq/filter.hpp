// Braid, Apache-2.0.
//
// What a consumer or a search wants of a queue: some tags, an SQL92 condition on the properties, or a key.
#pragma once

#include <set>
#include <string>

#include "model/result.hpp"
#include "rules/selector.hpp"

namespace braid::rocketmq {

inline constexpr std::string_view kSqlFilter = "SQL92";

/// A default one lets everything through. Any thread may use it.
class Filter {
 public:
  /// An empty type means tags. The error is a sentence.
  static Result<Filter, std::string> parse(std::string_view type, std::string_view expression);
  /// It matches one of a message's keys, or its unique key.
  static Filter of_key(std::string key);

  bool matches(std::string_view properties) const;
  bool is_cheap() const { return selector_.empty(); }
  std::size_t memory_bytes() const;

 private:
  std::set<std::string, std::less<>> tags_;
  std::string key_;
  rules::Selector selector_;
};

}  // namespace braid::rocketmq
