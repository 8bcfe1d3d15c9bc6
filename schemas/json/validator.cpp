// Braid, Apache-2.0.
//
// JSON Schema 2020-12, "Core" sections 10 and 11, "Validation" section 6. `format` is a remark, as it says.
#include "schemas/json/validator.hpp"

#include <re2/re2.h>

#include <algorithm>
#include <cfloat>
#include <cmath>

#include "schemas/json/documents.hpp"

namespace braid::schemas::json {
namespace {

long double wide_number(const Json& value) {
  return value.get<double>() ? *value.get<double>() : static_cast<long double>(*value.get<std::int64_t>());
}

/// 0.07 is seven times 0.01, though not in binary.
bool is_multiple(const Json& value, const Json& of) {
  if (value.get<std::int64_t>() && of.get<std::int64_t>())
    return *value.get<std::int64_t>() % *of.get<std::int64_t>() == 0;
  const double times = static_cast<double>(wide_number(value)) / static_cast<double>(wide_number(of));
  return std::abs(times - std::round(times)) <= 2 * DBL_EPSILON * std::abs(times);
}

void write_canonical(const Json& value, std::string& to, Work& work) {
  work.spend(3);
  const auto write_text = [&](const std::string& text) {
    work.spend(text.size() / 16);
    to.append(std::to_string(text.size())).append("'").append(text);
  };
  if (const auto* text = value.get<std::string>()) {
    write_text(*text);
  } else if (const auto* items = value.get<Json::Array>()) {
    to += '[';
    for (const Json& item : *items) write_canonical(item, to, work);
  } else if (const auto* members = value.get<Json::Object>()) {
    std::map<std::string_view, const Json::Member*> in_order;
    work.spend(3 * members->size());
    for (const Json::Member& member : *members) in_order[member.first] = &member;
    to += '{';
    for (const auto& [name, member] : in_order) write_text(member->first), write_canonical(member->second, to, work);
  } else {
    const bool is_whole = type_of(value) == kInteger && std::abs(wide_number(value)) < 0x1p63L;
    to += is_whole ? std::to_string(static_cast<std::int64_t>(wide_number(value))) : to_json(value);
  }
  to += ';';
}

std::string types_in_words(Types types) {
  std::string names;
  for (const auto& [name, its] : kTypeNames)
    if ((types & its) == its) {
      names.append(names.empty() ? "" : " or ").append(name);
      types &= static_cast<Types>(~its);
    }
  return names;
}

class Validation {
 public:
  explicit Validation(Work& work) : work_(work) {}

  /// Which items or members of a value some rule has been applied to; null when nobody asks.
  using Seen = std::vector<bool>;

  /// Throws Mismatch rather than say no, unless it only tries.
  bool holds(const Rule& rule, const Json& value, const Step* at, Seen* seen = nullptr) {
    work_.spend(1);
    Work::check_depth(++depth_);
    if (rule.dynamic_anchors) scopes_.push_back(rule.dynamic_anchors);
    const Rule* rest = value.get<Json::Array>()    ? rule.unevaluated_items
                       : value.get<Json::Object>() ? rule.unevaluated_properties
                                                   : nullptr;
    Seen own = rest ? nothing_seen(value) : Seen();
    Seen* noted = rest ? &own : seen;
    const bool is_valid = holds_of_value(rule, value, at) && holds_of_array(rule, value, at, noted) &&
                          holds_of_object(rule, value, at, noted) && holds_together(rule, value, at, noted) &&
                          (!rest || holds_of_rest(*rest, value, at, own));
    if (rest && seen) seen->assign(seen->size(), true);
    if (rule.dynamic_anchors) scopes_.pop_back();
    --depth_;
    return is_valid;
  }

 private:
  template <class Words>
  bool fail(const Step* at, const Words& words) const {
    if (tries_ == 0) mismatch(at, words());
    return false;
  }
  bool fail_with(const Step* at, const char* words) const {
    return fail(at, [words] { return words; });
  }

  /// What a rule has looked at counts only if it holds.
  bool tried(const Rule& rule, const Json& value, const Step* at, Seen* seen = nullptr) {
    Seen its = seen ? nothing_seen(value) : Seen();
    ++tries_;
    const bool is_valid = holds(rule, value, at, seen ? &its : nullptr);
    --tries_;
    for (std::size_t i = 0; is_valid && i < its.size(); ++i)
      if (its[i]) (*seen)[i] = true;
    return is_valid;
  }

  static std::size_t count_of(const Json& value) {
    return value.get<Json::Array>() ? value.get<Json::Array>()->size() : value.get<Json::Object>()->size();
  }
  Seen nothing_seen(const Json& value) {
    work_.spend(1 + count_of(value) / 16);
    return Seen(count_of(value));
  }

  bool matches(const RE2& pattern, const std::string& text) {
    work_.spend(3 + text.size() * static_cast<std::size_t>(pattern.ProgramSize()) / 8);
    return RE2::PartialMatch(text, pattern);
  }

  bool has(const Json& object, std::string_view name) {
    work_.spend(1 + count_of(object) * (1 + name.size() / 64) / 16);
    return object.find(name) != nullptr;
  }

  long double measure(const Json& value) {
    const auto* text = value.get<std::string>();
    if (!text) return (type_of(value) & kNumber) != 0 ? wide_number(value) : static_cast<long double>(count_of(value));
    work_.spend(text->size() / 64);
    return static_cast<long double>(
        std::count_if(text->begin(), text->end(), [](char c) { return (c & 0xc0) != 0x80; }));
  }

  bool holds_of_value(const Rule& rule, const Json& value, const Step* at) {
    const Types type = type_of(value);
    if (rule.types == 0) return fail_with(at, "it is not allowed");
    if ((rule.types & type) == 0)
      return fail(at,
                  [&] { return "expected " + types_in_words(rule.types) + ", not " + std::string(value.type_name()); });
    for (const Names& values : rule.values)
      if (!values.contains(canonical(value, work_))) return fail_with(at, "it is none of the values that are allowed");
    for (const Rule::Bound& bound : rule.bounds) {
      if ((bound.limit->of & type) == 0) continue;
      const long double it = measure(value), edge = wide_number(*bound.number);
      if (it == edge ? bound.limit->keyword.starts_with("exclusive") : bound.limit->is_upper == (it > edge))
        return fail(at,
                    [&] { return "it breaks " + std::string(bound.limit->keyword) + ' ' + to_json(*bound.number); });
    }
    if (rule.multiple_of && (type & kNumber) != 0 && !is_multiple(value, *rule.multiple_of))
      return fail(at, [&] { return "it is not a multiple of " + to_json(*rule.multiple_of); });
    if (rule.pattern && type == kString && !matches(*rule.pattern, *value.get<std::string>()))
      return fail(at, [&] { return "it does not match " + in_quotes(rule.pattern->pattern()); });
    return true;
  }

  bool holds_of_array(const Rule& rule, const Json& value, const Step* at, Seen* seen) {
    const auto* items = value.get<Json::Array>();
    if (!items) return true;
    Names met;
    double contained = 0;
    work_.spend(items->size() / 16);
    for (std::size_t i = 0; i < items->size(); ++i) {
      const Json& item = (*items)[i];
      const Step step(at, i);
      const Rule* its = i < rule.first_items.size() ? rule.first_items[i] : rule.other_items;
      if (its && !holds(*its, item, &step)) return false;
      if (rule.unique_items && (work_.spend(5), !met.insert(canonical(item, work_)).second))
        return fail_with(&step, "it is a duplicate");
      const bool is_contained = rule.contains && tried(*rule.contains, item, &step);
      contained += is_contained ? 1 : 0;
      if (seen && (its || is_contained)) (*seen)[i] = true;
    }
    if (!rule.contains || (contained >= rule.least_contained && contained <= rule.most_contained)) return true;
    return fail_with(
        at, contained < rule.least_contained ? "too few items match `contains`" : "too many items match `contains`");
  }

  bool holds_of_object(const Rule& rule, const Json& value, const Step* at, Seen* seen) {
    const auto* members = value.get<Json::Object>();
    if (!members) return true;
    for (const std::string_view name : rule.required)
      if (!has(value, name)) return fail(at, [&] { return in_quotes(name) + " is missing"; });
    for (const auto& names : rule.dependent_names)
      if (has(value, names.first) && !has(value, names.second))
        return fail(at, [&] { return in_quotes(names.second) + " is missing beside " + in_quotes(names.first); });
    for (const auto& [name, its] : rule.dependent_rules)
      if (has(value, name) && !holds(*its, value, at, seen)) return false;
    for (std::size_t i = 0; i < members->size(); ++i) {
      bool is_seen = false;
      if (!holds_of_member(rule, (*members)[i], at, is_seen)) return false;
      if (seen && is_seen) (*seen)[i] = true;
    }
    return true;
  }

  bool holds_of_member(const Rule& rule, const Json::Member& member, const Step* at, bool& is_seen) {
    const Step step(at, member.first);
    const auto apply = [&](const Rule& its) { return is_seen = true, holds(its, member.second, &step); };
    work_.spend(1 + member.first.size() / 32);
    if (rule.property_names && !tried(*rule.property_names, member.first, &step))
      return fail_with(&step, "the name does not match `propertyNames`");
    if (const auto named = rule.properties.find(member.first); named != rule.properties.end() && !apply(*named->second))
      return false;
    for (const auto& [pattern, its] : rule.pattern_properties)
      if (matches(*pattern, member.first) && !apply(*its)) return false;
    return is_seen || !rule.other_properties || apply(*rule.other_properties);
  }

  const Rule& dynamic_target(const Rule& rule) {
    work_.spend(scopes_.size() * (1 + rule.dynamic_name->size() / 32));
    for (const NamedRules* anchors : scopes_)
      if (const auto found = anchors->find(*rule.dynamic_name); found != anchors->end()) return *found->second;
    return *rule.dynamic_default;
  }

  bool holds_together(const Rule& rule, const Json& value, const Step* at, Seen* seen) {
    for (const Rule* part : rule.all_of)
      if (!holds(*part, value, at, seen)) return false;
    if (rule.dynamic_name && !holds(dynamic_target(rule), value, at, seen)) return false;
    const auto count = [&](const Rules& parts, int enough) {
      int holding = 0;
      for (auto part = parts.begin(); part != parts.end() && (holding < enough || seen); ++part)
        if (tried(**part, value, at, seen)) ++holding;
      return holding;
    };
    if (!rule.any_of.empty() && count(rule.any_of, 1) == 0) return fail_with(at, "it fits none of `anyOf`");
    if (const int holding = rule.one_of.empty() ? 1 : count(rule.one_of, 2); holding != 1)
      return fail_with(at, holding == 0 ? "it fits none of `oneOf`" : "it fits several of `oneOf`");
    if (rule.negation && tried(*rule.negation, value, at)) return fail_with(at, "it is what `not` forbids");
    if (!rule.condition) return true;
    const Rule* branch = tried(*rule.condition, value, at, seen) ? rule.then : rule.otherwise;
    return !branch || holds(*branch, value, at, seen);
  }

  bool holds_of_rest(const Rule& rule, const Json& value, const Step* at, const Seen& seen) {
    const auto* members = value.get<Json::Object>();
    for (std::size_t i = 0; i < seen.size(); ++i) {
      if (seen[i]) continue;
      const Step step = members ? Step(at, (*members)[i].first) : Step(at, i);
      if (!holds(rule, members ? (*members)[i].second : (*value.get<Json::Array>())[i], &step)) return false;
    }
    return true;
  }

  Work& work_;
  std::size_t depth_ = 0, tries_ = 0;
  std::vector<const NamedRules*> scopes_;  ///< the outermost first
};

}  // namespace

std::string canonical(const Json& value, Work& work) {
  std::string text;
  write_canonical(value, text, work);
  return text;
}

void validate(const Rule& rule, const Json& document, Work& work) {
  Validation(work).holds(rule, document, nullptr);
}

}  // namespace braid::schemas::json
