// Braid, Apache-2.0.
#include "apps/braid/contexts.hpp"

#include <unistd.h>

#include "apps/braid/call.hpp"
#include "apps/braid/files.hpp"

namespace braid::cli {
namespace {

std::string contexts_directory() {
  const std::string chosen = from_environment("XDG_CONFIG_HOME");
  return (chosen.empty() ? from_environment("HOME") + "/.config" : chosen) + "/braid";
}

}  // namespace

Contexts Contexts::load() {
  Contexts contexts;
  const std::string path = contexts_directory() + "/contexts.json";
  if (::access(path.c_str(), F_OK) != 0) return contexts;
  const auto stored = parse_json(read_text(path));
  if (!stored) fail(path + ": " + stored.error());
  for (const Json& each : stored->items("contexts")) {
    contexts.places[each.text("name")] = {each.text("broker"), each.text("ca"), each.text("certificate"),
                                          each.text("key"), each.text("user")};
    if (member_of(each, "in_use") == Json(true)) contexts.in_use = each.text("name");
  }
  return contexts;
}

void Contexts::save() const {
  make_directories(contexts_directory());
  replace_file(contexts_directory() + "/contexts.json", to_json(Json::Object{{"contexts", describe()}}, true) + '\n');
}

Place Contexts::place_of(const std::string& name) const {
  if (name.empty() && in_use.empty()) return {};
  const auto found = places.find(name.empty() ? in_use : name);
  if (found == places.end()) fail("there is no context '" + name + "'", exit_code::not_found);
  return found->second;
}

Json::Array Contexts::describe() const {
  Json::Array all;
  for (const auto& [name, place] : places)
    all.push_back(Json::Object{{"name", name},
                               {"in_use", name == in_use},
                               {"broker", place.broker},
                               {"user", place.user},
                               {"ca", place.ca},
                               {"certificate", place.certificate},
                               {"key", place.key}});
  return all;
}

}  // namespace braid::cli
