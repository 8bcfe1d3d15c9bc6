// Braid, Apache-2.0.
//
// The file that `braid connect apply` takes. Each mistake is shown where it stands.
#include <algorithm>
#include <set>

#include "config/yaml.hpp"
#include "connect/runtime/plan.hpp"

namespace braid::connect {
namespace {

constexpr std::size_t kMostOfFile = 200;

class PlanFile {
 public:
  /// Returns nothing if it has complained.
  const Settings* read_options(const YamlNode& connector) {
    settings_.clear();
    places_.clear();
    const std::size_t before = mistakes.size();
    connector.kind == YamlNode::Kind::mapping
        ? flatten(connector, "")
        : complain(connector, "", "expected a connector: its name, its type, and its options");
    return mistakes.size() == before ? &settings_ : nullptr;
  }

  void read(const YamlNode& connector) {
    if (!read_options(connector)) return;
    const auto plan = make_plan(settings_);
    for (const Mistake& each : plan ? std::vector<Mistake>() : plan.error())
      complain(places_.contains(each.option) ? *places_[each.option] : connector, each.option, each.text);
    if (!plan) return;
    if (!names_.insert((*plan)->name).second) complain(*places_["name"], "name", "the file has two of this name");
    plans.push_back(*plan);
  }

  void complain(const YamlNode& at, std::string option, std::string text) {
    mistakes.push_back({std::move(option), std::move(text), at.line, at.column});
  }

  std::vector<PlanRef> plans;
  std::vector<Mistake> mistakes;

 private:
  void flatten(const YamlNode& mapping, const std::string& prefix) {
    for (std::size_t i = 0; i < mapping.keys.size(); ++i) {
      const std::string name = prefix + mapping.keys[i].text;
      const YamlNode& value = mapping.values[i];
      if (value.kind == YamlNode::Kind::mapping)
        flatten(value, name + '.');
      else if (places_.emplace(name, &mapping.keys[i]).second)
        settings_[name] = value.kind == YamlNode::Kind::sequence ? joined(name, value) : value.text;
      else
        complain(mapping.keys[i], name, "it is given twice");
    }
  }

  std::string joined(const std::string& name, const YamlNode& list) {
    std::string text;
    for (const YamlNode& each : list.items) {
      if (each.kind != YamlNode::Kind::scalar || each.text.find(',') != std::string::npos)
        complain(each, name, "expected a text without a comma");
      text += (text.empty() ? "" : ",") + each.text;
    }
    return text;
  }

  Settings settings_;
  std::map<std::string, const YamlNode*> places_;
  std::set<std::string> names_;
};

}  // namespace

Result<std::vector<PlanRef>, std::vector<Mistake>> read_plans(std::string_view yaml) {
  const auto root = parse_yaml(yaml);
  if (!root) return Unexpected{std::vector{Mistake{"", root.error().text, root.error().line, root.error().column}}};
  PlanFile file;
  if (root->keys.size() != 1 || root->keys.front().text != "connectors")
    file.read(*root);
  else if (const YamlNode& list = root->values.front(); list.items.empty() || list.items.size() > kMostOfFile)
    file.complain(list, "connectors", "expected a list of 1 to 200 connectors");
  else
    for (const YamlNode& each : list.items) file.read(each);
  std::ranges::stable_sort(file.mistakes, {}, &Mistake::line);
  if (!file.mistakes.empty()) return Unexpected{file.mistakes};
  return file.plans;
}

Result<Settings, std::vector<Mistake>> read_settings(std::string_view yaml) {
  const auto root = parse_yaml(yaml);
  if (!root) return Unexpected{std::vector{Mistake{"", root.error().text, root.error().line, root.error().column}}};
  PlanFile file;
  const Settings* const settings = file.read_options(*root);
  if (!settings) return Unexpected{file.mistakes};
  return *settings;
}

std::string describe_mistakes(std::span<const Mistake> mistakes) {
  std::string text;
  for (const Mistake& each : mistakes) {
    if (!text.empty()) text += '\n';
    if (each.line != 0) text += "line " + std::to_string(each.line) + ", column " + std::to_string(each.column) + ": ";
    text += (each.option.empty() ? "" : each.option + ": ") + each.text;
  }
  return text;
}

}  // namespace braid::connect
