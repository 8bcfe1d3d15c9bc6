// Braid, Apache-2.0.
//
// A rule as its file has it (docs/rules.md): a statement, what is done with each of its rows, and tests.
#pragma once

#include "config/yaml.hpp"
#include "rules/statement.hpp"

namespace braid::connect::ruling {

struct Action {
  enum class Kind : std::uint8_t { publish, append, connector, set_headers, drop };
  Kind kind;
  /// Of the first three. The target is an MQTT name, a topic, or a connector.
  std::optional<rules::Pattern> target = {}, key = {}, payload = {};
  bool retain = false;
  bool passes_key = false;  ///< It has no `key` of its own.
  /// Without a pattern the header is removed.
  std::vector<std::pair<std::string, std::optional<rules::Pattern>>> headers = {};
};

struct RuleTest {
  int line;
  Json message;  ///< as rules::WrittenMessage takes it
  /// What is expected; one of them at least.
  std::optional<YamlNode> rows = {}, actions = {};
  bool fails = false;
};

struct Rule {
  rules::Statement statement;
  std::string name = {}, about = {}, tenant = {};
  std::string text = {};             ///< its part of the file
  std::optional<bool> enabled = {};  ///< what the file says
  bool refuses_on_failure = false;
  std::vector<Action> actions = {};
  std::vector<RuleTest> tests = {};

  /// The topic that an action appends to, if that is the same for all messages; else empty.
  std::string fixed_topic(const Action& action) const;
};

struct FileMistake {
  int line, column;
  std::string text;
  std::string excerpt;  ///< the line, and marks below the place
};

/// Rules stand between lines of "---".
Result<std::vector<Rule>, FileMistake> read_rules(std::string_view file);

}  // namespace braid::connect::ruling
