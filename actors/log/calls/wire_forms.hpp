// Braid, Apache-2.0.
//
// Describes the wire forms of all calls as text, so that a test can compare them with the frozen ones
// (cluster/wire/README.md).
#pragma once

#include <set>
#include <string>
#include <string_view>

namespace braid::calls {

/// Each line describes one struct or one of its fields, one alternative of a variant, or one value of an enum.
using FormLines = std::set<std::string>;

/// A static object of this type adds a form to `describe_wire_forms`.
class FormRegistration {
 public:
  using Describe = void (*)(FormLines&);

  explicit FormRegistration(Describe describe) noexcept;

 private:
  friend FormLines describe_wire_forms();

  const Describe describe_;
  const FormRegistration* const earlier_;
};

FormLines describe_wire_forms();

/// Returns a text of the compiler that names the value. `enumerator_in` reads it.
template <auto value>
constexpr const char* signature_of() {
  return __PRETTY_FUNCTION__;
}

/// Returns the name of an enum's value as "Enum::value", or an empty string if the value has none.
std::string_view enumerator_in(std::string_view signature);

}  // namespace braid::calls
