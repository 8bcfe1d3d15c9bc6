// Braid, Apache-2.0.
//
// How a type says which of its parts travel in a call. fields.hpp has the macros that fill these in.
#pragma once

#include <cstddef>
#include <optional>
#include <type_traits>

#include "model/errors.hpp"

namespace braid::calls {

/// Specialize it with a tuple of pointers to the members that travel.
template <class Struct>
inline constexpr std::nullptr_t field_list = nullptr;
/// Specialize it with the last value of an enum that begins at 0. Other enums take any number.
template <class Enum>
inline constexpr std::optional<Enum> last_value = std::nullopt;
template <>
inline constexpr std::optional<Errc> last_value<Errc> = Errc::over_quota;

template <class T>
concept HasFields = !std::is_null_pointer_v<decltype(field_list<T>)>;

/// Specialize it for a type that travels as another one: with that `Form`, and the functions `pack` and `unpack`.
template <class T>
struct WireForm;

template <class T>
concept HasWireForm = requires {
  typename WireForm<T>::Form;
};

/// The name of a struct and the list of its fields, as the source spells them.
struct FieldTexts {
  const char* name = nullptr;
  const char* fields = nullptr;
};
template <class Struct>
inline constexpr FieldTexts field_texts{};

}  // namespace braid::calls
