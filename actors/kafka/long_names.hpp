// Braid, Apache-2.0.
//
// A request says a name once, and then the partitions or settings that it goes for. Keys, records and questions to
// other actors have it once for each of them, and it may have 32 KiB: four bytes more of a request would be worth as
// much. So a request is refused as soon as it is decoded when its long names, written out like that, are too much.
#pragma once

#include <cstdint>
#include <string_view>
#include <type_traits>

#include "codecs/kafka/schema.hpp"
#include "codecs/kafka/traits.hpp"

namespace braid::kafka {

class LongNames {
 public:
  template <class Request>
  static bool are_too_much(const Request& request) {
    LongNames names;
    names.elements_in(request);
    return names.bytes_ > kMostBytes;
  }

 private:
  /// So much of a name does not count: the portions in which handlers work are small enough for it.
  static constexpr std::uint64_t kFreeBytes = 1024;
  static constexpr std::uint64_t kMostBytes = 1u << 20;

  /// The strings of a struct go for all elements of the arrays in it.
  template <class T>
  struct Fields {
    LongNames& names;
    const T& self;
    std::uint64_t bytes = 0, elements = 0;

    template <class M>
    void operator()(M T::*member, std::string_view name, const Field&) {
      elements += names.elements_in(self.*member);
      // A member's pattern is no name of the partitions that it has.
      if (const std::uint64_t size = size_of_text(self.*member); size > kFreeBytes && !name.ends_with("regex"))
        bytes += size - kFreeBytes;
    }
  };

  template <class T>
  static std::uint64_t size_of_text([[maybe_unused]] const T& value) {
    if constexpr (is_optional<T>)
      return value ? size_of_text(*value) : 0;
    else if constexpr (std::is_same_v<T, Text>)
      return value.size();
    else
      return 0;
  }

  template <class T>
  std::uint64_t elements_in([[maybe_unused]] const T& value) {
    if constexpr (is_optional<T>) {
      return value ? elements_in(*value) : 0;
    } else if constexpr (is_array<T>) {
      std::uint64_t elements = value.size();
      for (const auto& element : value) elements += elements_in(element);
      return elements;
    } else if constexpr (Described<T>) {
      Fields<T> fields{*this, value};
      T::describe(fields);
      bytes_ += fields.bytes * fields.elements;
      return fields.elements;
    } else {
      return 0;
    }
  }

  std::uint64_t bytes_ = 0;
};

}  // namespace braid::kafka
