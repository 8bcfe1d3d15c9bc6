// Braid, Apache-2.0.
#include "apps/braid/table.hpp"

namespace braid::cli {

Option::Option(std::string_view shown_as, std::string_view about, bool needed)
    : form(shown_as), text(about), is_needed(needed) {
  if (!form.starts_with("--")) letter = form[1];
  const auto words = split(form.substr(form.find("--") + 2), ' ');
  name = words.front();
  if (words.size() > 1) value = words.back();
  repeats = value.ends_with("...");
  if (repeats) value.remove_suffix(3);
}

Option Option::formerly(std::string_view released_name) const {
  Option renamed = *this;
  renamed.older_name = released_name;
  return renamed;
}

const Option* Command::option(std::string_view option_name) const {
  for (const Option& each : options)
    if (each.name == option_name || (!option_name.empty() && each.older_name == option_name)) return &each;
  return nullptr;
}

std::string_view older_name_of(const Command& command) {
  return command.name == "connect dead-letters" ? "connect letters" : "";
}

const Command* find_command(std::string_view name) {
  for (const Command& command : commands())
    if (command.name == name || (!name.empty() && older_name_of(command) == name)) return &command;
  return nullptr;
}

std::vector<const Command*> commands_of(std::string_view noun) {
  std::vector<const Command*> found;
  for (const Command& command : commands())
    if (command.noun() == noun) found.push_back(&command);
  return found;
}

std::vector<std::string_view> split(std::string_view text, char between) {
  std::vector<std::string_view> parts;
  while (!text.empty()) {
    const std::string_view part = text.substr(0, text.find(between));
    if (!part.empty()) parts.push_back(part);
    text.remove_prefix(std::min(text.size(), part.size() + 1));
  }
  return parts;
}

}  // namespace braid::cli
