// Braid, Apache-2.0.
//
// Makes the rules of a schema. The keywords of all drafts count in each, since they do not clash.
#include <re2/re2.h>

#include <algorithm>

#include "schemas/json/documents.hpp"
#include "schemas/json/validator.hpp"
#include "schemas/row_type.hpp"

namespace braid::schemas::json {
namespace {

constexpr std::size_t kMostBytesOfPatterns = 32 << 20;

/// How the names of Unicode's classes begin in ECMA 262, and to RE2.
constexpr std::pair<std::string_view, std::string_view> kUnicodeClasses[] = {{"{Letter}", "{L}"},
                                                                             {"{Uppercase_Letter}", "{Lu}"},
                                                                             {"{Lowercase_Letter}", "{Ll}"},
                                                                             {"{Mark}", "{M}"},
                                                                             {"{Number}", "{N}"},
                                                                             {"{Decimal_Number}", "{Nd}"},
                                                                             {"{Punctuation}", "{P}"},
                                                                             {"{Symbol}", "{S}"},
                                                                             {"{Separator}", "{Z}"},
                                                                             {"{Script=", "{"},
                                                                             {"{sc=", "{"}};

/// Also: \u00e4 is \x{00e4}.
std::string in_re2_spelling(std::string_view pattern) {
  std::string spelled;
  for (std::size_t i = 0; i < pattern.size(); ++i) {
    spelled += pattern[i];
    if (pattern[i] != '\\' || ++i == pattern.size()) continue;
    spelled += pattern[i] == 'u' ? 'x' : pattern[i];
    if (pattern[i] == 'p' || pattern[i] == 'P') {
      for (const auto& [theirs, ours] : kUnicodeClasses)
        if (pattern.substr(i + 1).starts_with(theirs)) spelled += ours, i += theirs.size();
    } else if (pattern[i] == 'u' && i + 4 < pattern.size() && pattern[i + 1] != '{') {
      spelled.append("{").append(pattern.substr(i + 1, 4)).append("}");
      i += 4;
    }
  }
  return spelled;
}

constexpr std::pair<std::string_view, const Rule * Rule::*> kSingleRules[] = {
    {"not", &Rule::negation},
    {"if", &Rule::condition},
    {"then", &Rule::then},
    {"else", &Rule::otherwise},
    {"contains", &Rule::contains},
    {"additionalProperties", &Rule::other_properties},
    {"propertyNames", &Rule::property_names},
    {"unevaluatedItems", &Rule::unevaluated_items},
    {"unevaluatedProperties", &Rule::unevaluated_properties}};
constexpr std::pair<std::string_view, Rules Rule::*> kListsOfRules[] = {
    {"allOf", &Rule::all_of}, {"anyOf", &Rule::any_of}, {"oneOf", &Rule::one_of}, {"prefixItems", &Rule::first_items}};

class JsonReader final : public PayloadReader {
 public:
  JsonReader(std::string_view text, std::span<const Import> imports, Work& work)
      : work_(&work), documents_(text, imports, work), root_(rule_of(documents_.own())) {
    // One after the other, since references may lead on and on.
    for (; !unread_.empty(); unread_.pop_front()) read_rule(*unread_.front(), rules_.at(unread_.front()));
    memory_bytes += rules_.size() * sizeof(Rule) + pattern_bytes_;
    work_ = nullptr;
  }

  Language language() const override { return Language::json; }
  std::string record_name(const Payload&) const override { return documents_.own().text("title"); }
  void read(const Payload& payload, Json* into, Work& work) const override {
    Json document = parse_payload_json(payload.bytes, work);
    validate(*root_, document, work);
    if (into) *into = std::move(document);
  }

 private:
  Json compute_row_type(const Payload&) const override { return row_type_of_json_schema(documents_.own()); }

  /// It is read later.
  const Rule* rule_of(const Json& value) {
    const auto [at, is_new] = rules_.try_emplace(&value);
    if (is_new) unread_.push_back(&value);
    work_->spend(is_new ? 200 : 5);  // they take more room than time
    return &at->second;
  }

  void read_rule(const Json& value, Rule& rule) {
    if (const bool* all = value.get<bool>()) return void(rule.types = *all ? kAnyType : 0);
    if (!value.get<Json::Object>()) invalid(std::string(value.type_name()) + " is not a schema");
    const Documents::Resource& home = documents_.home_of(value);
    if (!home.dynamic_anchors.empty()) {
      const auto [at, is_new] = anchors_.try_emplace(&home);
      rule.dynamic_anchors = &at->second;
      if (is_new)
        for (const auto& [name, anchor] : home.dynamic_anchors) at->second[name] = rule_of(*anchor);
    }
    const bool only_refers = home.refs_stand_alone && value.find("$ref");
    for (const auto& [keyword, member] : *value.get<Json::Object>()) {
      work_->spend(10);
      if (only_refers && keyword != "$ref") continue;
      read_of_rules(keyword, member, value, rule);
      read_of_values(keyword, member, value, rule);
      read_of_arrays(keyword, member, value, rule);
      read_of_objects(keyword, member, rule);
    }
  }

  void read_of_rules(const std::string& keyword, const Json& member, const Json& value, Rule& rule) {
    for (const auto& [name, field] : kSingleRules)
      if (keyword == name) rule.*field = rule_of(member);
    for (const auto& [name, field] : kListsOfRules)
      if (keyword == name)
        for (const Json& item : as<Json::Array>(keyword, member)) (rule.*field).push_back(rule_of(item));
    if (keyword != "$ref" && keyword != "$dynamicRef" && keyword != "$recursiveRef") return;
    const std::string& reference = as<std::string>(keyword, member);
    const Json& target = documents_.resolve(reference, value, *work_);
    const std::string_view name = std::string_view(reference).substr(reference.find('#') + 1);
    if (keyword == "$ref" || !is_dynamic_anchor(target, std::string(name)))
      return rule.all_of.push_back(rule_of(target));
    rule.dynamic_name = name;
    rule.dynamic_default = rule_of(target);
  }

  bool is_dynamic_anchor(const Json& target, const std::string& name) const {
    if (!target.get<Json::Object>()) return false;
    const auto& anchors = documents_.home_of(target).dynamic_anchors;
    const auto found = anchors.find(name);
    return found != anchors.end() && found->second == &target;
  }

  void read_of_values(const std::string& keyword, const Json& member, const Json& value, Rule& rule) {
    const auto each = [&](bool is_list) {
      return is_list ? std::span(as<Json::Array>(keyword, member)) : std::span(&member, 1);
    };
    if (keyword == "type") {
      rule.types = 0;
      for (const Json& name : each(member.get<Json::Array>() != nullptr)) rule.types |= type_named(name);
    } else if (keyword == "enum" || keyword == "const") {
      Names& values = rule.values.emplace_back();
      for (const Json& one : each(keyword == "enum")) values.insert(canonical(one, *work_));
    } else if (keyword == "multipleOf") {
      if (number_in(keyword, member) <= 0) wrong(keyword, member);
      rule.multiple_of = &member;
    } else if (keyword == "pattern") {
      rule.pattern = pattern_of(as<std::string>(keyword, member));
    } else if (keyword == "minContains" || keyword == "maxContains") {
      (keyword == "minContains" ? rule.least_contained : rule.most_contained) = number_in(keyword, member);
    } else {
      read_bound(keyword, member, value, rule);
    }
  }

  static double number_in(const std::string& keyword, const Json& member) {
    return member.get<double>() ? *member.get<double>() : static_cast<double>(as<std::int64_t>(keyword, member));
  }

  /// Draft 4 has a flag beside the bound.
  static void read_bound(const std::string& keyword, const Json& member, const Json& value, Rule& rule) {
    auto limit = std::find_if(kLimits.begin(), kLimits.end(), [&](const Limit& it) { return it.keyword == keyword; });
    if (limit == kLimits.end() || (member.get<bool>() && keyword.starts_with("exclusive"))) return;
    number_in(keyword, member);
    if (keyword == "maximum" || keyword == "minimum")
      if (const Json* flag = value.find(limit[1].keyword); flag && *flag == Json(true)) ++limit;
    rule.bounds.push_back({&*limit, &member});
  }

  void read_of_arrays(const std::string& keyword, const Json& member, const Json& value, Rule& rule) {
    if (keyword == "uniqueItems")
      rule.unique_items = as<bool>(keyword, member);
    else if (keyword == "items" && member.get<Json::Array>())
      for (const Json& item : *member.get<Json::Array>()) rule.first_items.push_back(rule_of(item));
    else if (keyword == "items" ||
             (keyword == "additionalItems" && value.find("items") && value.find("items")->get<Json::Array>()))
      rule.other_items = rule_of(member);
  }

  void read_of_objects(const std::string& keyword, const Json& member, Rule& rule) {
    if (keyword == "properties") {
      for (const auto& [name, schema] : as<Json::Object>(keyword, member)) rule.properties[name] = rule_of(schema);
    } else if (keyword == "patternProperties") {
      for (const auto& [pattern, schema] : as<Json::Object>(keyword, member))
        rule.pattern_properties.emplace_back(pattern_of(pattern), rule_of(schema));
    } else if (keyword == "required" && !member.get<bool>()) {
      for (const Json& name : as<Json::Array>(keyword, member)) rule.required.push_back(as<std::string>(keyword, name));
    } else if (keyword == "dependencies" || keyword == "dependentRequired" || keyword == "dependentSchemas") {
      for (const auto& [name, needs] : as<Json::Object>(keyword, member))
        if (const auto* names = needs.get<Json::Array>())
          for (const Json& other : *names) rule.dependent_names.emplace_back(name, as<std::string>(keyword, other));
        else
          rule.dependent_rules[name] = rule_of(needs);
    }
  }

  /// RE2 may fill the memory that it is allowed while it matches, so it gets more only when it cannot begin with less.
  const RE2* pattern_of(const std::string& pattern) {
    std::unique_ptr<RE2>& compiled = patterns_[pattern];
    if (compiled) return compiled.get();
    RE2::Options options(RE2::Quiet);
    for (const std::size_t bytes : {64u << 10, 1u << 20, 8u << 20}) {
      work_->spend(bytes / 64 + 10 * pattern.size());
      if ((pattern_bytes_ += bytes) > kMostBytesOfPatterns) invalid("its patterns take too much memory");
      options.set_max_mem(static_cast<std::int64_t>(bytes));
      compiled = std::make_unique<RE2>(in_re2_spelling(pattern), options);
      if (compiled->error_code() != RE2::ErrorPatternTooLarge) break;
    }
    if (!compiled->ok())
      invalid("RE2 does not accept the pattern " + in_quotes(pattern) + ": " + compiled->error().substr(0, 100));
    return compiled.get();
  }

  Work* work_;  ///< while it is made
  const Documents documents_;
  std::map<const Json*, Rule> rules_;
  std::deque<const Json*> unread_;
  std::map<const Documents::Resource*, NamedRules> anchors_;
  std::map<std::string_view, std::unique_ptr<RE2>> patterns_;
  std::size_t pattern_bytes_ = 0;
  const Rule* const root_;
};

}  // namespace

std::unique_ptr<PayloadReader> compile(std::string_view text, std::span<const Import> imports, Work& work) {
  return std::make_unique<JsonReader>(text, imports, work);
}

}  // namespace braid::schemas::json
