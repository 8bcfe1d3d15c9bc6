// Braid, Apache-2.0.
//
// A value or an error, for the paths on which failure is ordinary (input from peers, disks). `std::expected` comes
// with C++23; this is the part of it that we use, under the same member names.
#pragma once

#include <concepts>
#include <cstdint>
#include <new>
#include <type_traits>
#include <utility>
#include <variant>

namespace braid {

template <class E>
struct Unexpected {
  E error;
};
template <class E>
Unexpected(E) -> Unexpected<E>;

namespace detail {

enum class ResultState : std::uint8_t { value, error, neither };
struct AsError {};

/// Throws std::bad_variant_access. It is called for the value of a result that has an error, and the other way round.
[[noreturn]] void throw_bad_result_access();

/// The content of a Result. A std::variant would do, but it costs the compiler hundreds of functions for each pair of
/// types. This form is for types that can be copied as bytes, so that a small result is returned in registers.
template <class T, class E, bool is_trivial = (std::is_trivially_copyable_v<T> && std::is_trivially_copyable_v<E>)>
struct ResultStorage {
  explicit ResultStorage(T&& given) : value(static_cast<T&&>(given)), state(ResultState::value) {}
  template <class F>
  ResultStorage(AsError, F&& given) : error(static_cast<F&&>(given)), state(ResultState::error) {}

  union {
    T value;
    E error;
  };
  ResultState state;
};

template <class T, class E>
struct ResultStorage<T, E, false> {
  static constexpr bool kMovesWithoutThrowing =
      std::is_nothrow_move_constructible_v<T> && std::is_nothrow_move_constructible_v<E>;

  explicit ResultStorage(T&& given) : value(static_cast<T&&>(given)), state(ResultState::value) {}
  template <class F>
  ResultStorage(AsError, F&& given) : error(static_cast<F&&>(given)), state(ResultState::error) {}
  ResultStorage(const ResultStorage& other) { construct(other); }
  ResultStorage(ResultStorage&& other) noexcept(kMovesWithoutThrowing) { construct(std::move(other)); }
  ResultStorage& operator=(ResultStorage other) noexcept(kMovesWithoutThrowing) {
    destroy();
    construct(std::move(other));
    return *this;
  }
  ~ResultStorage() { destroy(); }

  /// If this throws, the state stays `neither`.
  template <class Other>
  void construct(Other&& other) {
    if (other.state == ResultState::value) ::new (static_cast<void*>(&value)) T(static_cast<Other&&>(other).value);
    if (other.state == ResultState::error) ::new (static_cast<void*>(&error)) E(static_cast<Other&&>(other).error);
    state = other.state;
  }
  void destroy() {
    if (state == ResultState::value) value.~T();
    if (state == ResultState::error) error.~E();
    state = ResultState::neither;
  }

  union {
    T value;
    E error;
  };
  ResultState state = ResultState::neither;
};

}  // namespace detail

template <class T, class E>
class [[nodiscard]] Result {
 public:
  Result(T value) : content_(static_cast<T&&>(value)) {}
  template <class F>
  requires std::convertible_to<F, E> Result(Unexpected<F> error)
      : content_(detail::AsError{}, static_cast<F&&>(error.error)) {}

  bool has_value() const { return content_.state == detail::ResultState::value; }
  explicit operator bool() const { return has_value(); }
  T& value() & {
    if (!has_value()) detail::throw_bad_result_access();
    return content_.value;
  }
  const T& value() const& { return const_cast<Result*>(this)->value(); }
  T&& value() && { return static_cast<T&&>(value()); }
  T& operator*() & { return value(); }
  const T& operator*() const& { return value(); }
  T&& operator*() && { return std::move(*this).value(); }
  T* operator->() { return &value(); }
  const T* operator->() const { return &value(); }
  const E& error() const {
    if (content_.state != detail::ResultState::error) detail::throw_bad_result_access();
    return content_.error;
  }
  T value_or(T other) const& { return has_value() ? value() : std::move(other); }

 private:
  detail::ResultStorage<T, E> content_;
};

/// Result of something that yields nothing but may fail.
template <class E>
using Outcome = Result<std::monostate, E>;
inline constexpr std::monostate ok{};

}  // namespace braid
