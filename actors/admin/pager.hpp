// Braid, Apache-2.0.
//
// One page of a list that nobody keeps in order. Whoever has the things offers all of them, in any order and over many
// turns; the pager keeps the first few behind a cursor, and counts the rest. So a page costs a look at every name and
// no memory to speak of, and figures are fetched for what is shown only.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "model/text_search.hpp"

namespace braid {

struct PageWish {
  std::string after = {};  ///< the key that the page before has ended with
  std::size_t limit = 100;
  std::string search = {}, prefix = {};
  bool has_internal = true;  ///< A list of topics includes those that the broker has created for itself.

  bool matches(std::string_view name) const { return name.starts_with(prefix) && contains_ignoring_case(name, search); }
};

template <class Thing>
class Pager {
 public:
  explicit Pager(PageWish page) : wish(std::move(page)) {}

  /// `key` is not empty, and no other thing has it. `make()` is called if the thing may be on the page.
  template <class Make>
  void offer(std::string_view key, Make make) {
    ++total;
    if (key <= wish.after) return;
    if (things.size() == wish.limit) {
      has_more_ = true;
      if (key >= things.rbegin()->first) return;
      things.erase(std::prev(things.end()));
    }
    things.emplace(key, make());
  }
  /// Nothing on the last page.
  std::optional<std::string> next() const { return has_more_ ? std::optional(things.rbegin()->first) : std::nullopt; }

  const PageWish wish;
  std::map<std::string, Thing> things;
  std::uint64_t total = 0;

 private:
  bool has_more_ = false;
};

/// A key under which numbers are in their order.
inline std::string rising_key(std::uint64_t number) {
  std::string key(sizeof number, 0);
  for (std::size_t i = key.size(); i-- > 0; number >>= 8) key[i] = static_cast<char>(number);
  return key;
}
inline std::string falling_key(std::uint64_t number) {
  return rising_key(~number);
}

}  // namespace braid
