// Braid, Apache-2.0.
//
// `mqtt.rewrites`, ready to be asked. It works on names as clients say them, before their rights are looked at.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "config/name_pattern.hpp"
#include "config/name_template.hpp"
#include "config/settings.hpp"

namespace braid::mqtt {

class Rewriter {
 public:
  void follow(const std::vector<RewriteSetting>& rewrites);
  bool empty() const { return rules_.empty(); }

  /// Nothing when no rule is for it. What comes out need not be a valid name; it is empty when the rule cannot be
  /// filled in for this client, or the name is too long for its pattern.
  std::optional<std::string> rewrite(std::string_view name, Rewritten use, TemplateValues client);

 private:
  std::vector<std::pair<RewriteSetting, NamePattern>> rules_;
  std::vector<std::string_view> groups_;
};

}  // namespace braid::mqtt
