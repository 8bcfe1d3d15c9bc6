// Braid, Apache-2.0.
//
// Lua's patterns (section 6.4.1 of its manual). Lua's own matcher cannot be interrupted, and some patterns take it
// exponential time. This one reports its steps, so that the sandbox can end it.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <stdexcept>
#include <string_view>
#include <vector>

namespace braid::lua {

struct PatternError : std::runtime_error {
  using std::runtime_error::runtime_error;
};

class Pattern {
 public:
  struct Capture {
    std::size_t begin = 0, end = 0;
    bool is_position = false;
  };
  /// It gets the steps since its last call, and may throw.
  using Charge = std::function<void(std::int64_t steps)>;

  /// The caller has removed a leading '^' that is an anchor. It throws a PatternError if the pattern is malformed.
  Pattern(std::string_view source, Charge charge);

  /// Returns the end of the match that begins exactly at `begin`.
  std::optional<std::size_t> match_at(std::string_view text, std::size_t begin);
  /// Those of the last match.
  std::span<const Capture> captures() const { return captures_; }
  /// Reports the steps that are left over.
  void settle();

 private:
  using CharacterSet = std::bitset<256>;
  enum class Kind : std::uint8_t {
    one,
    optional,
    longest,
    longest_but_one,  ///< It is '+', which needs at least one character.
    shortest,
    open,
    close,
    same_as_capture,
    balanced,
    frontier,
    end_of_text,
  };
  struct Item {
    Kind kind;
    std::size_t capture = 0;
    CharacterSet set = {};
    char opener = 0, closer = 0;
  };

  void parse_item(std::string_view& source, std::vector<std::size_t>& open_captures);
  bool parse_special_escape(std::string_view& source, const std::vector<std::size_t>& open_captures);
  static CharacterSet parse_set(std::string_view& source);

  void step(std::size_t count = 1);
  bool has(const Item& item, std::size_t at) const;
  std::optional<std::size_t> match_from(std::size_t first_item, std::size_t at, int depth);
  std::optional<std::size_t> match_repeated(std::size_t index, std::size_t at, int depth);
  /// For an item that has only one way to match.
  std::optional<std::size_t> match_plain(const Item& item, std::size_t at);

  const Charge charge_;
  std::vector<Item> items_;
  std::vector<Capture> captures_;
  std::string_view text_;
  std::size_t uncharged_steps_ = 0;
};

}  // namespace braid::lua
