// Braid, Apache-2.0.
//
// Walks the type of a call's body as FieldWriter walks its value, and describes what would be written.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <span>
#include <tuple>
#include <variant>
#include <vector>

#include "actors/log/calls/field_lists.hpp"
#include "actors/log/calls/wire_forms.hpp"
#include "cluster/wire/call.hpp"

namespace braid::calls {

class FormDescriber {
 public:
  explicit FormDescriber(FormLines& lines) : lines_(lines) {}

  /// Returns the name of the type's form, and adds the lines of its parts. `place` names a variant, which has no name.
  template <class T>
  std::string describe(const std::string& place) {
    using Plain = std::remove_const_t<T>;
    if constexpr (HasWireForm<Plain>)
      return describe<typename WireForm<Plain>::Form>(place);
    else if constexpr (HasFields<Plain>)
      return add_struct(field_texts<Plain>, describers_of(field_list<Plain>));
    else if constexpr (std::is_enum_v<Plain>)
      return add_enum(signatures_of<Plain>(std::make_index_sequence<kCheckedValues<Plain>>()));
    else if constexpr (std::is_integral_v<Plain>)
      return std::is_same_v<Plain, bool> ? "bool" : "int";
    else
      return name(static_cast<const Plain*>(nullptr), place);
  }

 private:
  using Describe = std::string (FormDescriber::*)(const std::string&);
  template <class... Types>
  static constexpr std::array<Describe, sizeof...(Types)> kDescribers{&FormDescriber::describe<Types>...};
  template <class Enum>
  static constexpr std::size_t kCheckedValues = last_value<Enum> ? static_cast<std::size_t>(*last_value<Enum>) + 1 : 64;

  template <class... Types, class... Structs>
  static std::span<const Describe> describers_of(const std::tuple<Types Structs::*...>&) {
    return kDescribers<Types...>;
  }
  template <class Enum, std::size_t... numbers>
  static std::array<const char*, sizeof...(numbers)> signatures_of(std::index_sequence<numbers...>) {
    return {signature_of<static_cast<Enum>(numbers)>()...};
  }

  template <class Tag, class Representation>
  static std::string name(const StrongId<Tag, Representation>*, const std::string&) {
    return "int";
  }
  static std::string name(const TopicId*, const std::string&) { return "uuid"; }
  static std::string name(const std::string*, const std::string&) { return "text"; }
  static std::string name(const Bytes*, const std::string&) { return "payload"; }
  static std::string name(const cluster::CallBody*, const std::string&) { return "body"; }
  template <class T>
  std::string name(const std::optional<T>*, const std::string& place) {
    return name_container("maybe", place, kDescribers<T>);
  }
  template <class T>
  std::string name(const std::shared_ptr<T>*, const std::string& place) {
    return name_container("maybe", place, kDescribers<T>);
  }
  template <class T>
  std::string name(const std::vector<T>*, const std::string& place) {
    return name_container("list", place, kDescribers<T>);
  }
  template <class Key, class T>
  std::string name(const std::map<Key, T>*, const std::string& place) {
    return name_container("map", place, kDescribers<Key, T>);
  }
  template <class First, class Second>
  std::string name(const std::pair<First, Second>*, const std::string& place) {
    return name_container("pair", place, kDescribers<First, Second>);
  }
  template <class... Kinds>
  std::string name(const std::variant<Kinds...>*, const std::string& place) {
    return add_variant(place, kDescribers<Kinds...>);
  }

  std::string add_enum(std::span<const char* const> signatures);
  std::string add_variant(const std::string& place, std::span<const Describe> alternatives);
  std::string add_struct(FieldTexts texts, std::span<const Describe> fields);
  std::string name_container(const char* container, const std::string& place, std::span<const Describe> parts);

  FormLines& lines_;
  std::set<std::string> begun_;  ///< A struct may contain itself.
};

template <class T>
extern const FormRegistration form_registration;

}  // namespace braid::calls

/// Adds a type to `describe_wire_forms`. Use it once, in the namespace `braid::calls` of a source file.
#define BRAID_REGISTER_FORM(Type)                                        \
  template <>                                                            \
  const FormRegistration form_registration<Type> {                       \
    [](FormLines& lines) { FormDescriber(lines).describe<Type>(#Type); } \
  }
