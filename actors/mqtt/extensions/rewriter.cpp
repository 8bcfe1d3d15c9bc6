// Braid, Apache-2.0.
#include "actors/mqtt/extensions/rewriter.hpp"

#include "codecs/mqtt/topic.hpp"

namespace braid::mqtt {

void Rewriter::follow(const std::vector<RewriteSetting>& rewrites) {
  rules_.clear();
  for (const RewriteSetting& rule : rewrites)
    if (const auto pattern = NamePattern::compile(rule.pattern, NamePattern::Groups::kept))
      rules_.emplace_back(rule, *pattern);
}

std::optional<std::string> Rewriter::rewrite(std::string_view name, Rewritten use, TemplateValues client) {
  constexpr std::size_t most_name_bytes = 1024;  // to find groups in the longest takes 11 ms
  for (const auto& [rule, pattern] : rules_) {
    if ((rule.on != use && rule.on != Rewritten::both) || !matches(rule.filter, name)) continue;
    if (name.size() > most_name_bytes) return "";
    if (!pattern.matches(name, groups_)) continue;
    client.groups = groups_;
    return fill_template(rule.to, client).value_or("");
  }
  return std::nullopt;
}

}  // namespace braid::mqtt
