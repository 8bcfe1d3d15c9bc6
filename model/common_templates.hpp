// Braid, Apache-2.0.
//
// The templates of the standard library that nearly every source uses with the same arguments.
//
// Without these declarations, each unoptimized object file has its own copy of their members. With them, there is one
// optimized copy (common_templates.cpp), and optimized sources can still inline it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// NOLINTBEGIN(bugprone-macro-parentheses): the argument is keywords.
#define BRAID_COMMON_TEMPLATES(instantiate)                           \
  instantiate class std::basic_string<char>;                          \
  instantiate class std::basic_string_view<char>;                     \
  instantiate class std::function<void()>;                            \
  instantiate class std::map<std::string, std::string>;               \
  instantiate class std::map<std::string, std::string, std::less<>>;  \
  instantiate class std::optional<std::int64_t>;                      \
  instantiate class std::optional<std::string>;                       \
  instantiate class std::optional<std::string_view>;                  \
  instantiate class std::optional<std::uint64_t>;                     \
  instantiate class std::set<std::string>;                            \
  instantiate class std::set<std::string, std::less<>>;               \
  instantiate class std::vector<std::function<void()>>;               \
  instantiate class std::vector<std::int32_t>;                        \
  instantiate class std::vector<std::int64_t>;                        \
  instantiate class std::vector<std::pair<std::string, std::string>>; \
  instantiate class std::vector<std::string>;                         \
  instantiate class std::vector<std::string_view>;                    \
  instantiate class std::vector<std::uint32_t>;                       \
  instantiate class std::vector<std::uint64_t>
// NOLINTEND(bugprone-macro-parentheses)

BRAID_COMMON_TEMPLATES(extern template);
