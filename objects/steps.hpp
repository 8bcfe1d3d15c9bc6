// Braid, Apache-2.0.
//
// Megabytes are received, checked, read and written in steps, between which a thread may let others have its core.
#pragma once

#include <cstddef>

namespace braid::objects {

/// Takes 0.1 ms where it goes into memory that was never touched.
constexpr std::size_t kStepBytes = 64 << 10;

/// What this thread does after each step, while it holds no lock. Null: nothing.
inline thread_local void (*between_steps)() = nullptr;

inline void end_step() {
  if (between_steps) between_steps();
}

}  // namespace braid::objects
