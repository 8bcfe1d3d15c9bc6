// Braid, Apache-2.0.
#pragma once

#include <string>
#include <string_view>

#include "connect/runtime/answers.hpp"

namespace braid::connect {

/// Which rules or connectors a request may replace: all, or with `?new=true` only the one that `except` names.
class Replacing {
 public:
  Replacing() = default;
  explicit Replacing(const ext::Request& request) {
    for (const auto& [name, value] : request.query) {
      if (name == "new") is_limited_ = value != "false";
      if (name == "except") exception_ = value;
    }
  }

  bool allows(std::string_view name) const { return !is_limited_ || name == exception_; }

 private:
  bool is_limited_ = false;
  std::string exception_;
};

}  // namespace braid::connect
