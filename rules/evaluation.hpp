// Braid, Apache-2.0.
//
// All the work on one message: any number of expressions, patterns and rules share its fields, its payload, which is
// read once, and one budget. Making one allocates nothing. It is for one thread; what is compiled is for any number.
#pragma once

#include <algorithm>
#include <array>
#include <memory>
#include <vector>

#include "rules/message.hpp"
#include "rules/problem.hpp"

namespace braid::rules {

/// A step is about a nanosecond. What is usual suits an event loop, and reads about 200 kB of JSON.
struct Budget {
  std::uint64_t steps = 2'000'000;
  std::size_t bytes = 4 << 20;
};
inline constexpr Budget budget_off_loop{1'000'000'000, 128 << 20};

class Evaluation {
 public:
  /// Both outlive it.
  explicit Evaluation(const Message& message, Budget budget = {}, const Surroundings* surroundings = nullptr);
  Evaluation(const Evaluation&) = delete;
  ~Evaluation();

  std::uint64_t steps() const { return steps_; }

  // The rest is for a Message, and for the engine. It throws a Problem, which what is being evaluated returns.

  void spend(std::uint64_t steps) {
    if ((steps_ += steps) > budget_.steps) fail_over_budget("work");
  }
  /// These live as long as the Evaluation.
  Value copy(std::string_view text);
  Value from_json(const Json& json);
  /// `digits` is a JSON number, and is not copied.
  Value written_number(std::string_view digits);
  std::span<char> new_text(std::size_t size) { return {static_cast<char*>(allocate(size, 1)), size}; }
  std::span<Value> new_list(std::size_t size);
  std::span<Member> new_map(std::size_t size);
  /// Of pairs of texts, or of anything else with two such members. They are not copied.
  template <class Pairs>
  Value map_of(const Pairs& pairs) {
    const std::span<Member> members = new_map(std::size(pairs));
    Member* next = members.data();
    for (const auto& [name, text] : pairs) *next++ = {name, Value::of_text(text)};
    return Value::of_map(members);
  }

  const Message& message() const { return message_; }
  const Surroundings& surroundings() const;
  Value field(Field field);
  /// Decoded, or read as JSON; missing when it is neither.
  Value document();
  /// Whether `document` was called and found neither a schema nor JSON.
  bool lacks_document() const { return document_ && document_->is_missing(); }
  /// Returns the steps of the whole budget that have not been spent.
  std::uint64_t steps_left() const { return budget_.steps - std::min(steps_, budget_.steps); }
  /// What may still be allocated.
  std::size_t room() const { return budget_.bytes - bytes_; }
  [[noreturn]] void fail_over_budget(std::string_view of);

 private:
  Value from_plain_json(const Json& json);
  void* allocate(std::size_t count, std::size_t each);

  const Message& message_;
  const Budget budget_;
  const Surroundings* const surroundings_;
  std::uint64_t steps_ = 0;
  std::size_t bytes_ = 0;

  std::uint32_t known_ = 0;  ///< a bit for each of `fields_`
  std::array<Value, field_count> fields_;
  std::optional<Value> document_;

  alignas(Value) char first_block_[1024];
  std::span<char> free_ = first_block_;
  std::vector<std::unique_ptr<char[]>> blocks_;
};

}  // namespace braid::rules
