// Braid, Apache-2.0.
#include "actors/log/calls/wire_forms.hpp"

#include <fmt/format.h>

#include <utility>

#include "actors/log/calls/form_describer.hpp"
#include "actors/log/calls/messages.hpp"

namespace braid::calls {
namespace {

constinit const FormRegistration* latest_registration = nullptr;

}  // namespace

FormRegistration::FormRegistration(Describe describe) noexcept
    : describe_(describe), earlier_(std::exchange(latest_registration, this)) {}

FormLines describe_wire_forms() {
  FormLines lines;
  FormDescriber(lines).describe<Kind>("the kind of a call");
  for (const FormRegistration* each = latest_registration; each != nullptr; each = each->earlier_)
    each->describe_(lines);
  return lines;
}

/// The signature ends with "= braid::Errc::none]", or with "= (braid::Errc)99]" if the value has no name.
std::string_view enumerator_in(std::string_view signature) {
  const std::string_view value = signature.substr(0, signature.rfind(']')).substr(signature.rfind("= ") + 2);
  const std::size_t last = value.rfind("::");
  if (last == std::string_view::npos || value.find(')', last) != std::string_view::npos) return {};
  const std::size_t before = value.rfind("::", last - 1);
  return before == std::string_view::npos ? value : value.substr(before + 2);
}

std::string FormDescriber::add_enum(std::span<const char* const> signatures) {
  std::string_view type = "int";
  for (std::size_t number = 0; number < signatures.size(); ++number) {
    const std::string_view name = enumerator_in(signatures[number]);
    if (name.empty()) continue;
    type = name.substr(0, name.find(':'));
    lines_.insert("enum " + std::string(name) + " = " + std::to_string(number));
  }
  return std::string(type);
}

std::string FormDescriber::add_variant(const std::string& place, std::span<const Describe> alternatives) {
  for (std::size_t number = 0; number < alternatives.size(); ++number) {
    const std::string own_place = place + "." + std::to_string(number);
    lines_.insert("variant " + own_place + ": " + (this->*alternatives[number])(own_place));
  }
  return "variant";
}

std::string FormDescriber::add_struct(FieldTexts texts, std::span<const Describe> fields) {
  std::string name = texts.name;
  if (!begun_.insert(name).second) return name;
  lines_.insert("struct " + name);
  std::string_view rest = texts.fields;
  for (std::size_t number = 0; number < fields.size(); ++number) {
    const std::string_view pointer = rest.substr(0, rest.find(','));
    rest.remove_prefix(std::min(pointer.size() + 1, rest.size()));
    const std::string field(pointer.substr(pointer.rfind(':') + 1));
    const std::string place = std::string(name).append(".").append(field);
    lines_.insert(fmt::format("struct {} {}: {}={}", name, number, field, (this->*fields[number])(place)));
  }
  return name;
}

std::string FormDescriber::name_container(const char* container, const std::string& place,
                                          std::span<const Describe> parts) {
  std::string name = container;
  for (std::size_t number = 0; number < parts.size(); ++number)
    name += (number == 0 ? "<" : ",") + (this->*parts[number])(number == 0 ? place : place + ".second");
  return name + ">";
}

}  // namespace braid::calls
