// Braid, Apache-2.0.
//
// Assigns the fields of a message to the columns of a table: by the exact name, or else without regard to ASCII case.
#pragma once

#include <functional>
#include <unordered_map>

#include "config/json.hpp"

namespace braid::connect::values {

class FieldMatcher {
 public:
  static constexpr std::size_t kNone = SIZE_MAX;
  /// It is called with the name of each field that has no column.
  using Report = std::function<void(std::string_view)>;

  FieldMatcher() = default;
  /// Each column has a member `name`.
  template <class Columns>
  explicit FieldMatcher(const Columns& columns) {
    for (const auto& each : columns) add(each.name);
  }

  /// `kNone` if no column has that name, or if several have it in other cases.
  std::size_t find(const std::string& name) const;
  /// The value for each column, or null where the message has none. `report` may be empty.
  std::vector<const Json*> match(const Json::Object& fields, const Report& report) const;

 private:
  void add(const std::string& name);

  std::size_t count_ = 0;
  std::unordered_map<std::string, std::size_t> exact_, folded_;
};

}  // namespace braid::connect::values
