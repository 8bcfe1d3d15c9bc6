// Braid, Apache-2.0.
//
// What the broker notes on a retained message that a link has brought. It is stored in the header `header::link_mark`,
// which no client can write or read.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "model/batch_walker.hpp"

namespace braid {

struct LinkMark {
  std::uint64_t source = 0;   ///< The link or the site that it came by.
  std::uint64_t version = 0;  ///< It identifies the message on all its hops.
  std::uint64_t offer = 0;    ///< It identifies the message and its target at the last sender.
  std::uint8_t qos = 0;
  /// For a deletion: it applies only to the message with this source and offer.
  bool is_withdrawal = false;
  std::vector<std::uint64_t> via = {};  ///< The clusters that the message has come from.

  std::string encode() const;
  static std::optional<LinkMark> decode(std::string_view encoded);
  /// Returns the encoded mark, or an empty text.
  static std::string_view find_in(HeaderReader headers);
};

}  // namespace braid
