// Braid, Apache-2.0.
//
// Whether the reader accepts every document that the writer accepts. That cannot be decided in general; this goes
// keyword by keyword, and what it cannot show counts as a break. Like Confluent's it lets a default stand in for a
// required property, and takes the branches of a `oneOf` for being apart.
#include <re2/re2.h>

#include <algorithm>
#include <cmath>

#include "schemas/comparison.hpp"
#include "schemas/json/json_schema.hpp"

namespace braid::schemas::json {
namespace {

using Is = Node::Is;
const Node kAnything;
const Keywords kNoKeywords;

const Node& or_anything(const Node* node) {
  return node ? *node : kAnything;
}
bool is_anything(const Node& node) {
  return node.is == Is::plain && node.types == kAnyType && !node.keywords;
}
bool is_nothing(const Node& node) {
  return node.is == Is::plain && node.types == 0;
}
bool is_choice(const Node& node) {
  return node.is == Is::any_of || node.is == Is::one_of;
}

/// At most these, by a look at the first levels.
Types types_of(const Node& node, int levels = 4) {
  if (node.is == Is::all_of && levels > 0) return types_of(*node.parts.front(), levels - 1);
  return node.types;
}

std::string names_of(Types types) {
  std::string names;
  for (const auto& [name, some] : kTypeNames)
    if ((types & some) != 0) {
      names.append(names.empty() ? "" : ", ").append(name);
      types = static_cast<Types>(types & ~some);
    }
  return names;
}

std::string shown(double number) {
  return to_json(std::abs(number) < 1e15 && number == std::floor(number) ? Json(static_cast<std::int64_t>(number))
                                                                         : Json(Json::Value(number)));
}

class Inclusion : public Comparison {
 public:
  using Comparison::Comparison;

  void check(const Node& writer, const Node& reader) {
    if (is_nothing(writer) || is_anything(reader)) return work_.spend(1);
    compare_once(&writer, &reader, [&] {
      if (reader.is == Is::all_of)
        for (const Node* part : reader.parts) check(writer, *part);
      else if (is_choice(writer))
        check_each_branch(writer, reader);
      else if (writer.is == Is::all_of)
        check_some_part(writer, reader);
      else if (is_choice(reader))
        check_some_branch(writer, reader);
      else if (reader.is == Is::negation)
        check_negation(writer, *reader.parts.front());
      else
        check_plain(writer.is == Is::plain ? writer : kAnything, reader);
    });
  }

 private:
  bool fits(const Node& writer, const Node& reader) {
    return passes([&] { check(writer, reader); });
  }

  void check_each_branch(const Node& writer, const Node& reader) {
    if (writer.is == Is::any_of && reader.is == Is::one_of && may_overlap(writer) && may_overlap(reader))
      report("COMBINED_TYPE_CHANGED", "the writer allows what several branches accept, the reader does not");
    for (const Node* branch : writer.parts) check(*branch, reader);
  }

  bool may_overlap(const Node& choice) {
    work_.spend(choice.parts.size());
    Types seen = 0;
    for (const Node* branch : choice.parts) {
      if ((seen & types_of(*branch)) != 0) return true;
      seen |= types_of(*branch);
    }
    return false;
  }

  void check_some_part(const Node& writer, const Node& reader) {
    if (writer.parts.size() > 1) {
      for (const Node* part : writer.parts)
        if (fits(*part, reader)) return;
      if (is_choice(reader))
        for (const Node* branch : reader.parts)
          if (fits(writer, *branch)) return;
      if (is_trying()) return report({}, {});
    }
    // What is said is said of the part that is most like the reader.
    const auto like =
        std::find_if(writer.parts.begin(), writer.parts.end(), [&](const Node* part) { return part->is == reader.is; });
    check(like == writer.parts.end() ? *writer.parts.front() : **like, reader);
  }

  void check_some_branch(const Node& writer, const Node& reader) {
    const Node* meant = nullptr;
    for (const Node* branch : reader.parts) {
      if (fits(writer, *branch)) return;
      if (!meant && (types_of(*branch) & writer.types) != 0) meant = branch;
    }
    report("SUM_TYPE_NARROWED", "no alternative of the reader accepts all of the writer's " + names_of(writer.types));
    if (meant) check(writer, *meant);
  }

  void check_negation(const Node& writer, const Node& excluded) {
    if (writer.is == Is::negation ? !fits(excluded, *writer.parts.front()) : (writer.types & types_of(excluded)) != 0)
      report("NOT_TYPE_EXTENDED", "the reader's 'not' excludes what the writer allows");
  }

  void check_plain(const Node& writer, const Node& reader) {
    if (const auto more = static_cast<Types>(writer.types & ~reader.types); more != 0)
      return report((writer.types & reader.types) != 0 ? "TYPE_NARROWED" : "TYPE_CHANGED",
                    "the writer allows " + names_of(more) + ", the reader does not");
    if (!reader.keywords) return;
    const Keywords &written = writer.keywords ? *writer.keywords : kNoKeywords, &read = *reader.keywords;
    work_.spend(written.weight + read.weight);
    check_values(written, read);
    for (std::size_t i = 0; i < kLimits.size(); ++i)
      if ((writer.types & kLimits[i].of) != 0 && read.limits[i]) check_limit(written, i, *read.limits[i]);
    if ((writer.types & kNumber) != 0 && read.multiple_of) check_multiple(written, writer.types, *read.multiple_of);
    if ((writer.types & kString) != 0 && read.pattern && read.pattern != written.pattern)
      report(written.pattern ? "PATTERN_CHANGED" : "PATTERN_ADDED",
             "only the reader has the pattern " + in_quotes(*read.pattern));
    if ((writer.types & kArray) != 0) check_items(written, read);
    if ((writer.types & kObject) == 0) return;
    within("properties", [&] { check_properties(written, read); });
    check_other_properties(written, read);
    check_required(written, read);
  }

  void check_values(const Keywords& written, const Keywords& read) {
    if (!read.values) return;
    if (!written.values) return report("ENUM_ARRAY_NARROWED", "only the reader has a list of values");
    for (const std::string& value : *written.values)
      if (!read.values->contains(value))
        report("ENUM_ARRAY_NARROWED", "the reader lacks the value " + in_quotes(value));
  }

  void check_limit(const Keywords& written, std::size_t index, double bound) {
    const Limit& limit = kLimits[index];
    const auto is_within = [&](std::optional<double> own, bool strictly) {
      return own && (*own == bound ? !strictly : (*own < bound) == limit.is_upper);
    };
    if (is_within(written.limits[index], false)) return;
    if (limit.of == kNumber ? is_within(written.limits[index ^ 1], index % 2 == 1) : !limit.is_upper && bound <= 0)
      return;
    const auto& own = written.limits[index];
    report(std::string(limit.kind) + (!own             ? "_ADDED"
                                      : limit.is_upper ? "_DECREASED"
                                                       : "_INCREASED"),
           "the reader's " + in_quotes(limit.keyword) + " is " + shown(bound) + ", the writer" +
               (own ? "'s " + shown(*own) : " has none"));
  }

  void check_multiple(const Keywords& written, Types types, double of) {
    const auto own = written.multiple_of || (types & kFraction) != 0 ? written.multiple_of : 1.0;
    if (own && *own >= of && std::abs(*own / of - std::round(*own / of)) < 1e-9) return;
    report(written.multiple_of ? "MULTIPLE_OF_CHANGED" : "MULTIPLE_OF_ADDED",
           "only the reader demands a multiple of " + shown(of));
  }

  void check_items(const Keywords& written, const Keywords& read) {
    if (read.unique_items && !written.unique_items)
      report("UNIQUE_ITEMS_ADDED", "only the reader demands unique items");
    const auto item = [](const Keywords& of, std::size_t i) {
      return i < of.first_items.size() ? of.first_items[i] : of.other_items;
    };
    within("items", [&] {
      for (std::size_t i = 0; i < std::max(written.first_items.size(), read.first_items.size()); ++i)
        within(std::to_string(i), [&] {
          check_member("ITEM", item(written, i), i < written.first_items.size(), item(read, i),
                       i < read.first_items.size());
        });
      check_others("ADDITIONAL_ITEMS", written.other_items, read.other_items);
    });
  }

  /// A property or an item, which each side either names or leaves to its rule for others.
  void check_member(const std::string& what, const Node* written, bool writer_names, const Node* read,
                    bool reader_names) {
    const Node &writer = or_anything(written), &reader = or_anything(read);
    if (writer_names && reader_names) return check(writer, reader);
    if (fits(writer, reader)) return;
    if (reader_names && is_anything(writer))
      report(what + "_ADDED_TO_OPEN_CONTENT_MODEL", "the writer does not name it and allows anything in its place");
    else if (reader_names)
      report(what + "_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
             "the writer does not name it and allows more in its place");
    else if (is_nothing(reader))
      report(what + "_REMOVED_FROM_CLOSED_CONTENT_MODEL", "the reader does not name it and allows no others");
    else
      report(what + "_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
             "the reader does not name it and allows less in its place");
  }

  void check_others(const std::string& what, const Node* written, const Node* read) {
    if (read && is_nothing(*read) && !is_nothing(or_anything(written)))
      return report(what + "_REMOVED", "the writer allows others than it names, the reader does not");
    check(or_anything(written), or_anything(read));
  }

  /// The rule for a property that is not named.
  const Node* rule_for(const std::string& name, const Keywords& of) {
    for (const auto& [pattern, node] : of.pattern_properties)
      if (matches(pattern, name)) return node;
    return of.other_properties;
  }

  /// A pattern that RE2 does not take (one that looks ahead, say) matches nothing.
  bool matches(const std::string& pattern, const std::string& name) {
    auto& compiled = patterns_[&pattern];
    if (!compiled) {
      work_.spend(20'000 + 1000 * pattern.size());
      RE2::Options options(RE2::Quiet);
      options.set_max_mem(256 << 10);
      compiled = std::make_unique<RE2>(pattern, options);
    }
    work_.spend(5 + (compiled->ok() ? name.size() * static_cast<std::size_t>(compiled->ProgramSize()) / 8 : 0));
    return compiled->ok() && RE2::PartialMatch(name, *compiled);
  }

  void check_properties(const Keywords& written, const Keywords& read) {
    for (const auto& property : read.properties) {
      const auto own = written.properties.find(property.first);
      const bool is_named = own != written.properties.end();
      within(property.first, [&] {
        check_member("PROPERTY", is_named ? own->second : rule_for(property.first, written), is_named, property.second,
                     true);
      });
    }
    for (const auto& property : written.properties)
      if (!read.properties.contains(property.first))
        within(property.first,
               [&] { check_member("PROPERTY", property.second, true, rule_for(property.first, read), false); });
  }

  void check_other_properties(const Keywords& written, const Keywords& read) {
    const auto rule = [](const Keywords& of, const std::string& pattern) -> const Node& {
      const auto at = of.pattern_properties.find(pattern);
      return or_anything(at == of.pattern_properties.end() ? of.other_properties : at->second);
    };
    within("patternProperties", [&] {
      for (const auto& own : read.pattern_properties)
        within(own.first, [&] { check(rule(written, own.first), *own.second); });
      for (const auto& own : written.pattern_properties)
        if (!read.pattern_properties.contains(own.first))
          within(own.first, [&] { check(*own.second, or_anything(read.other_properties)); });
    });
    within("additionalProperties",
           [&] { check_others("ADDITIONAL_PROPERTIES", written.other_properties, read.other_properties); });
  }

  void check_required(const Keywords& written, const Keywords& read) {
    for (const std::string& name : read.required) {
      const auto property = read.properties.find(name);
      if (!written.required.contains(name) && (property == read.properties.end() || !property->second->has_default))
        report("REQUIRED_ATTRIBUTE_ADDED",
               "only the reader requires " + in_quotes(name) + ", and has no default for it");
    }
    for (const auto& [name, needed] : read.dependent_names) {
      const auto own = written.dependent_names.find(name);
      for (const std::string& other : needed)
        if (!written.required.contains(other) && (own == written.dependent_names.end() || !own->second.contains(other)))
          report("DEPENDENCY_ARRAY_EXTENDED",
                 "only the reader requires " + in_quotes(other) + " beside " + in_quotes(name));
    }
    within("dependencies", [&] {
      for (const auto& needed : read.dependent_schemas) {
        const auto own = written.dependent_schemas.find(needed.first);
        within(needed.first,
               [&] { check(own == written.dependent_schemas.end() ? kAnything : *own->second, *needed.second); });
      }
    });
  }

  std::map<const std::string*, std::unique_ptr<RE2>> patterns_;
};

}  // namespace

Breaks compare(const Node& writer, const Node& reader, Work& work) {
  Inclusion inclusion(work);
  inclusion.check(writer, reader);
  return inclusion.take_breaks();
}

}  // namespace braid::schemas::json
