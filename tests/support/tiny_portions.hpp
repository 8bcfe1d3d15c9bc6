// Braid, Apache-2.0.
//
// While it lives, a few of anything are more than is done at once. For tests in virtual time.
#pragma once

#include <utility>

#include "model/portion.hpp"

namespace braid::test {

class TinyPortions {
 public:
  explicit TinyPortions(std::uint64_t things = 2) : usual_(std::exchange(largest_portion, things)) {}
  ~TinyPortions() { largest_portion = usual_; }
  TinyPortions(const TinyPortions&) = delete;
  TinyPortions& operator=(const TinyPortions&) = delete;

 private:
  std::uint64_t usual_;
};

}  // namespace braid::test
