// Braid, Apache-2.0.
//
// A loop that has stood still finds in its sockets what was sent meanwhile, and may read that before any timer tells it
// how late it is. So whoever must not answer late says beforehand until when it may.
#pragma once

#include <cstdint>
#include <functional>

#include "runtime/stream.hpp"

namespace braid {

/// The networks of a NodeRuntime are such.
class HoldingNetwork : public Network {
 public:
  /// From that time of the loop's clock on no stream's handler gets bytes. They are held back, in their order, until a
  /// time is named that has not come yet. Writing and accepting go on.
  virtual void read_until(std::int64_t ms) = 0;

  // For streams whose bytes come by another way than its sockets.

  virtual bool holds_back() const = 0;
  /// While it does: `work` is posted when it does no more.
  virtual void when_read_on(std::function<void()> work) = 0;
};

}  // namespace braid
