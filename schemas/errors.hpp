// Braid, Apache-2.0.
//
// Why the registry refuses, in Confluent's numbers, and how much work it does for one request before it does.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace braid::schemas {

/// The first three digits are the status of HTTP.
enum class Code : std::int32_t {
  bad_request = 400,
  incompatible = 409,
  denied = 40301,
  no_subject = 40401,
  no_version = 40402,
  no_schema = 40403,
  subject_soft_deleted = 40404,
  subject_not_soft_deleted = 40405,
  version_soft_deleted = 40406,
  version_not_soft_deleted = 40407,
  no_subject_config = 40408,
  no_subject_mode = 40409,
  invalid_schema = 42201,
  invalid_version = 42202,
  invalid_level = 42203,
  invalid_mode = 42204,
  not_permitted = 42205,
  referenced = 42206,
  invalid_subject = 42208,
  too_large = 42209,
  store_failed = 50001,
};

/// Thrown from however deep in a schema, and caught where the room is entered (registry/call.hpp).
struct Refusal {
  Code code;
  std::string message;
};

[[noreturn]] inline void invalid(const std::string& why) {
  throw Refusal{Code::invalid_schema, "Invalid schema: " + why};
}

/// Small schemas can take for ever to compare, and a subject may have any number of them. So all that is done for a
/// request is counted, in steps of about 100 ns.
class Work {
 public:
  static constexpr std::size_t kStepsOfRequest = 20'000'000;
  /// Of calls within each other, which references allow to be more than a text's own nesting.
  static constexpr std::size_t kMaxDepth = 500;

  explicit Work(std::size_t steps = kStepsOfRequest) : left_(steps) {}

  void spend(std::size_t steps) {
    if (steps > left_) throw Refusal{Code::too_large, "The schemas take too much work to read and compare"};
    left_ -= steps;
  }
  std::size_t left() const { return left_; }
  static void check_depth(std::size_t depth) {
    if (depth > kMaxDepth) throw Refusal{Code::too_large, "The schemas lead too deep to be compared"};
  }

 private:
  std::size_t left_;
};

}  // namespace braid::schemas
