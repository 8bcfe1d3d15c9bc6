// Braid, Apache-2.0.
#include "connect/rules/rule.hpp"

#include <algorithm>
#include <set>

#include "config/suggest.hpp"
#include "config/yaml_boolean.hpp"
#include "connect/driver/inbox.hpp"
#include "model/decimal.hpp"
#include "model/names.hpp"
#include "model/tenant.hpp"
#include "rules/fields.hpp"
#include "rules/operations.hpp"

namespace braid::connect::ruling {
namespace {

constexpr std::size_t kMostRuleBytes = 64 << 10, kMostActions = 32, kMostHeaders = 64;
using Is = YamlNode::Kind;
using Words = std::vector<std::string_view>;

const YamlNode* member_named(const YamlNode& map, std::string_view key) {
  for (std::size_t i = 0; i < map.keys.size(); ++i)
    if (map.keys[i].text == key) return &map.values[i];
  return nullptr;
}

/// What reads as a number, true or false is one.
Json json_of(const YamlNode& node) {
  Json::Array items;
  Json::Object members;
  for (const YamlNode& each : node.items) items.push_back(json_of(each));
  for (std::size_t i = 0; i < node.keys.size(); ++i) members.emplace_back(node.keys[i].text, json_of(node.values[i]));
  if (node.kind != Is::scalar)
    return node.kind == Is::sequence ? Json(items) : node.kind == Is::mapping ? Json(members) : Json();
  const auto read = parse_json(node.text, 0);
  if (is_json_number(node.text) && !(read && read->get<std::int64_t>())) return Json::Value(Json::Number{node.text});
  return read && !read->get<std::string>() ? *read : Json(node.text);
}

bool is_fixed(const rules::Pattern& pattern) {
  return pattern.literals().size() == 1;
}

/// Reads one rule. A FileMistake is thrown.
class RuleReader {
 public:
  RuleReader(std::string_view text, int lines_before) : text_(text), lines_before_(lines_before) {}

  std::optional<Rule> read() {
    if (text_.size() > kMostRuleBytes) fail(0, 0, "a rule must be at most 64 KiB");
    const auto root = parse_yaml(text_);
    if (!root) fail(offset_of(root.error().line, root.error().column), 0, root.error().text);
    if (root->kind == Is::null) return std::nullopt;
    check_keys(*root, {"name", "about", "tenant", "enabled", "on_failure", "sql", "actions", "tests"});
    const YamlNode &name = needed(*root, "name"), &sql = needed(*root, "sql");
    auto statement = rules::Statement::compile(scalar(sql));
    if (!statement) fail_within(sql, statement.error());
    Rule rule{.statement = std::move(*statement), .name = scalar(name), .text = std::string(text_)};
    if (!is_connector_name(rule.name) || rule.name.starts_with('.'))
      fail(name, "a name must be 1 to 64 letters, digits, '-', '_' and '.'");
    if (const YamlNode* it = member_named(*root, "about")) rule.about = scalar(*it);
    if (const YamlNode* it = member_named(*root, "tenant"); it && !is_valid_tenant(rule.tenant = scalar(*it)))
      fail(*it, "a tenant must be 1 to 64 letters, digits and '-'");
    if (const YamlNode* it = member_named(*root, "enabled")) rule.enabled = flag(*it);
    names_ = rule.statement.names();
    for (const YamlNode& each : list(*root, "actions")) {
      if (rule.actions.size() == kMostActions) fail(each, "a rule may have at most 32 actions");
      const bool changes = rule.actions.emplace_back(action(each)).kind >= Action::Kind::set_headers;
      for (const rules::Origin& origin : rule.statement.origins())
        if (changes && origin.kind == rules::Origin::Kind::event) fail(each, "an event cannot be changed or dropped");
    }
    const YamlNode* const on_failure = member_named(*root, "on_failure");
    rule.refuses_on_failure = on_failure ? is_second(*on_failure, "pass", "refuse")
                                         : std::ranges::count(rule.actions, Action::Kind::drop, &Action::kind) > 0;
    for (const YamlNode& each : list(*root, "tests")) rule.tests.push_back(test(each));
    return rule;
  }

  [[noreturn]] void fail(std::size_t offset, std::size_t length, std::string text) const {
    const rules::Place place{static_cast<std::uint32_t>(offset), static_cast<std::uint32_t>(length)};
    const rules::Position at = rules::position_of(place, text_);
    throw FileMistake{lines_before_ + static_cast<int>(at.line), static_cast<int>(at.column), std::move(text),
                      rules::point_at(place, text_)};
  }

 private:
  Action action(const YamlNode& node) {
    if (node.text == "drop") return {Action::Kind::drop};
    if (node.keys.size() != 1) fail(node, "expected 'drop', or one of 'publish:', 'connector:' and 'set_headers:'");
    check_keys(node, {"publish", "connector", "set_headers"});
    const std::string& verb = node.keys.front().text;
    const YamlNode& how = node.values.front();
    if (verb == "set_headers") return {.kind = Action::Kind::set_headers, .headers = headers(how, true)};
    Action made = verb == "publish" ? publishing(how) : handing_over(how);
    const auto pattern_or = [&](std::string_view key, std::string_view usual) {
      const YamlNode* given = member_named(how, key);
      return given ? pattern(*given) : *rules::Pattern::compile(usual);
    };
    made.payload = pattern_or("payload", "${.}");
    if (made.kind != Action::Kind::publish) made.key = pattern_or("key", "${key}");
    made.passes_key = made.key && !member_named(how, "key");
    if (const YamlNode* it = member_named(how, "headers")) made.headers = headers(*it, false);
    if (const YamlNode* it = member_named(how, "retain")) made.retain = flag(*it);
    return made;
  }

  Action publishing(const YamlNode& how) {
    const YamlNode *const name = member_named(how, "name"), *const topic = member_named(how, "topic");
    if (!name == !topic) fail(how, "expected either 'name' (an MQTT topic) or 'topic' (a Braid topic)");
    check_keys(how, name ? Words{"name", "payload", "headers", "retain"} : Words{"topic", "key", "payload", "headers"});
    const rules::Pattern target = pattern(name ? *name : *topic);
    for (const std::string& each : target.literals()) {
      if (name && (name->text.empty() || each.find_first_of("+#") != std::string::npos))
        fail(*name, "an MQTT topic must not be empty or contain '+' or '#'");
      if (topic && !is_valid_topic_name(is_fixed(target) ? each : "x" + each))
        fail(*topic,
             "a Braid topic may contain only letters, digits, '.', '_' and '-'; put an MQTT topic under 'name'");
    }
    return {name ? Action::Kind::publish : Action::Kind::append, target};
  }

  Action handing_over(const YamlNode& how) {
    if (how.kind != Is::scalar) check_keys(how, {"name", "key", "payload", "headers"});
    const YamlNode& name = how.kind == Is::scalar ? how : needed(how, "name");
    if (!is_connector_name(scalar(name))) fail(name, "expected the name of a connector");
    return {Action::Kind::connector, pattern(name)};
  }

  decltype(Action::headers) headers(const YamlNode& node, bool may_remove) {
    if (node.kind != Is::mapping || node.keys.size() > kMostHeaders)
      fail(node, "expected up to 64 names, each with its value");
    decltype(Action::headers) made;
    for (std::size_t i = 0; i < node.keys.size(); ++i)
      made.emplace_back(scalar(node.keys[i]), may_remove && node.values[i].kind == Is::null
                                                  ? std::nullopt
                                                  : std::optional(pattern(node.values[i])));
    return made;
  }

  RuleTest test(const YamlNode& node) {
    check_keys(node, {"message", "rows", "actions", "fails"});
    const YamlNode& message = needed(node, "message");
    Words fields;
    for (const rules::NamedField& each : rules::named_fields())
      if (static_cast<std::size_t>(each.number) < rules::field_count) fields.push_back(each.name);
    check_keys(message, fields);
    RuleTest made{lines_before_ + node.line, written_message(message)};
    if (const YamlNode* it = member_named(node, "rows")) list(node, "rows"), made.rows = *it;
    if (const YamlNode* it = member_named(node, "actions")) list(node, "actions"), made.actions = *it;
    if (const YamlNode* it = member_named(node, "fails")) made.fails = flag(*it);
    if (!made.rows && !made.actions && !made.fails) fail(node, "expected 'rows', 'actions' or 'fails: true'");
    return made;
  }

  /// What is a text in a real message is one here, whatever it reads as.
  static Json written_message(const YamlNode& message) {
    const Words numbers{"qos", "retain", "timestamp", "node", "partition", "offset"};
    Json::Object fields;
    for (std::size_t i = 0; i < message.keys.size(); ++i) {
      const std::string& name = message.keys[i].text;
      const YamlNode& value = message.values[i];
      Json::Object texts;
      for (std::size_t k = 0; k < value.keys.size(); ++k) texts.emplace_back(value.keys[k].text, value.values[k].text);
      const bool is_text = value.kind == Is::scalar && std::find(numbers.begin(), numbers.end(), name) == numbers.end();
      fields.emplace_back(name, name == "headers" ? Json(texts) : is_text ? Json(value.text) : json_of(value));
    }
    return fields;
  }

  rules::Pattern pattern(const YamlNode& node) const {
    auto compiled = rules::Pattern::compile(scalar(node), names_);
    if (!compiled) fail_within(node, compiled.error());
    return *compiled;
  }
  const std::string& scalar(const YamlNode& node) const {
    if (node.kind != Is::scalar) fail(node, "expected a string; quote it if it contains '{', ':' or '#'");
    return node.text;
  }
  bool flag(const YamlNode& node) const {
    const auto value = parse_yaml_boolean(node.text);
    if (!value) fail(node, "expected false or true");
    return *value;
  }
  bool is_second(const YamlNode& node, const std::string& first, const std::string& second) const {
    if (node.text != first && node.text != second) fail(node, "expected " + first + " or " + second);
    return node.text == second;
  }
  std::span<const YamlNode> list(const YamlNode& map, std::string_view key) const {
    const YamlNode* node = member_named(map, key);
    if (node && node->kind != Is::sequence) fail(*node, "expected a list");
    return node ? std::span(node->items) : std::span<const YamlNode>();
  }
  const YamlNode& needed(const YamlNode& map, const std::string& key) const {
    const YamlNode* node = member_named(map, key);
    if (!node) fail(map, "'" + key + "' is missing");
    return *node;
  }
  void check_keys(const YamlNode& map, const Words& known) const {
    std::string all;
    for (const std::string_view each : known) all.append(all.empty() ? "" : ", ").append(each);
    if (map.kind != Is::mapping) fail(map, "expected a mapping with " + all);
    for (std::size_t i = 0; i < map.keys.size(); ++i) {
      const YamlNode& key = map.keys[i];
      if (member_named(map, key.text) != &map.values[i]) fail(key, "it appears twice");
      if (std::find(known.begin(), known.end(), key.text) != known.end()) continue;
      const std::string near(nearest_name(key.text.substr(0, 64), known));
      fail(key, near.empty() ? "expected one of " + all : "there is no such key; did you mean '" + near + "'?");
    }
  }

  std::size_t offset_of(int line, int column) const {
    std::size_t at = 0;
    for (; line > 1 && at < text_.size(); --line) at = std::min(text_.find('\n', at), text_.size() - 1) + 1;
    for (; column > 1 && at < text_.size(); --column) at = rules::behind_character(text_, at);
    return at;
  }
  [[noreturn]] void fail(const YamlNode& node, std::string text) const {
    fail(offset_of(node.line, node.column), node.text.size(), std::move(text));
  }
  /// The lines of a scalar are found in the file one after the other. Where YAML has changed them, it is pointed at as
  /// a whole.
  [[noreturn]] void fail_within(const YamlNode& node, const rules::Problem& problem) const {
    const std::string_view source = node.text;
    std::size_t in_file = offset_of(node.line, 1);
    for (std::size_t begin = 0, end = 0; in_file != std::string_view::npos; begin = end + 1) {
      end = std::min(source.find('\n', begin), source.size());
      in_file = text_.find(source.substr(begin, end - begin), in_file);
      if (in_file == std::string_view::npos) break;
      if (problem.place.offset <= end) fail(in_file + problem.place.offset - begin, problem.place.length, problem.text);
      in_file += end - begin;
    }
    fail(node, "in its " + rules::describe(problem, source));
  }

  const std::string_view text_;
  const int lines_before_;
  std::span<const std::string> names_;
};

}  // namespace

std::string Rule::fixed_topic(const Action& action) const {
  if (action.kind == Action::Kind::connector) return inbox_of(action.target->literals().front());
  return action.kind == Action::Kind::append && is_fixed(*action.target)
             ? whole_name(tenant, action.target->literals().front())
             : "";
}

Result<std::vector<Rule>, FileMistake> read_rules(std::string_view file) {
  std::vector<Rule> found;
  std::set<std::string> names;
  try {
    int lines_before = 0;
    for (std::size_t begin = 0, at = 0; begin < file.size();) {
      const std::size_t end = std::min(file.find('\n', at), file.size());
      const std::string_view line = file.substr(at, end - at);
      const bool is_border = line == "---" || line == "---\r";
      if (is_border || end == file.size()) {
        const std::string_view part = file.substr(begin, (is_border ? at : end) - begin);
        RuleReader reader(part, lines_before);
        if (auto rule = reader.read(); rule && !names.insert(found.emplace_back(std::move(*rule)).name).second)
          reader.fail(0, 0, "an earlier rule has the same name");
        lines_before += static_cast<int>(std::count(part.begin(), part.end(), '\n')) + 1;
        begin = end + 1;
      }
      at = end + 1;
    }
    if (found.empty()) RuleReader(file, 0).fail(0, 0, "expected a rule, with 'name' and 'sql'");
  } catch (FileMistake& mistake) {
    return Unexpected{std::move(mistake)};
  }
  return found;
}

}  // namespace braid::connect::ruling
