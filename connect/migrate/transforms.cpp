// Braid, Apache-2.0.
//
// Translates Kafka Connect's single message transforms into expressions of the rule language.
#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "connect/database/values.hpp"
#include "connect/migrate/draft.hpp"

namespace braid::connect::migrate {
namespace {

using database::parts_of;

/// A predicate mentions the previous expression twice, so a long chain grows exponentially.
constexpr std::size_t kMaxExpressionBytes = 16 << 10;

/// This is one transform. It changes `record`, which is a copy of the draft's.
struct Step {
  Draft& draft;
  std::string prefix;
  Side side;
  RecordExpressions record;
  bool is_first;  ///< No earlier transform has changed the value.

  std::string option(std::string_view name) const { return prefix + std::string(name); }
  std::optional<std::string> take(std::string_view name) const { return draft.take(option(name)); }
  std::string required(std::string_view name) const {
    const std::optional<std::string> value = take(name);
    if (!value) draft.refuse(option(name), "the transform needs this option");
    return value.value_or("");
  }
  std::string field(const std::string& name) const { return "mget(" + quoted_text(name) + ", " + record.value + ')'; }
  /// Passes the value to one of the functions of rules/functions/kafka_connect.cpp.
  void apply(const char* function, const std::string& arguments) {
    if (record.value.size() <= kMaxExpressionBytes)
      record.value = function + ('(' + record.value + ", " + arguments + ')');
  }
  void put(const std::string& name, const std::string& value) {
    apply("connect_insert", quoted_text(name) + ", " + value);
  }
  /// Without a schema, some transforms add a missing field as null.
  void complete(const std::string& name) {
    if (draft.is_schemaless) put(name, "coalesce(mget(" + quoted_text(name) + ", " + draft.record.value + "), null)");
  }
  void refuse(std::string why) const { draft.refuse(option("type"), std::move(why)); }
  /// A source's decimals are base64 already when its transforms see them.
  void require_known_types() const {
    if (side == Side::source && draft.settings["decimals"] == "precise")
      refuse("in a source it translates only if decimal.handling.mode is string or double");
  }
};

std::string when(const std::string& condition, const std::string& then, const std::string& otherwise) {
  return then == otherwise ? then : "(CASE WHEN " + condition + " THEN " + then + " ELSE " + otherwise + " END)";
}

std::string list_of(const std::vector<std::string>& names) {
  std::string list;
  for (const std::string& each : names) database::add_part(list, ", ", quoted_text(each));
  return '[' + list + ']';
}

std::string whole_match(const std::string& regex) {
  return quoted_text("^(?:" + regex + ")$");
}

void route(Step& step, std::string_view regex, std::string_view replacement) {
  const std::string java = step.required(replacement);
  std::string ours;
  for (std::size_t at = 0; at < java.size(); ++at) {
    const bool is_group = java[at] == '$' && at + 1 < java.size() && java[at + 1] >= '0' && java[at + 1] <= '9';
    if (!is_group && (java[at] == '$' || java[at] == '\\' || java[at] == '&'))
      return step.draft.refuse(step.option(replacement), "only text and numbered groups translate");
    if (is_group && java[++at] == '0')
      ours += '&';
    else
      ours.append(is_group ? "\\" : "").append(1, java[at]);
  }
  // Java requires a whole match, and then replaces the first one, which may be shorter.
  const std::string pattern = step.required(regex), &topic = step.record.topic;
  const bool may_end_early = pattern.find('|') != std::string::npos || pattern.find('?') != std::string::npos;
  const std::string replaced = "regex_replace(" + topic + ", " +
                               (may_end_early ? quoted_text("^(?:" + pattern + ')') : whole_match(pattern)) + ", " +
                               quoted_text(ours) + ')';
  step.record.topic =
      may_end_early ? when("regex_match(" + topic + ", " + whole_match(pattern) + ')', replaced, topic) : replaced;
}

void regex_router(Step& step) {
  route(step, "regex", "replacement");
}

void logical_table_router(Step& step) {
  route(step, "topic.regex", "topic.replacement");
  if (step.draft.flag(step.option("key.enforce.uniqueness"), true))
    step.draft.refuse(step.option("key.enforce.uniqueness"),
                      "Braid cannot add the table to the key; this translates if it is false");
}

void insert_field(Step& step) {
  // A name may end in `!` or `?`, which says whether the field is required in the schema.
  const auto insert = [&step](std::string_view option, const std::string& value) {
    if (const auto name = step.take(option)) step.put(name->substr(0, name->find_last_not_of("!?") + 1), value);
  };
  insert("topic.field", step.record.topic);
  if (step.side != Side::source) insert("partition.field", "partition");
  if (step.side != Side::source) insert("offset.field", "offset");
  insert("timestamp.field", "as_timestamp(timestamp)");
  if (step.draft.has(step.option("static.field"))) insert("static.field", quoted_text(step.required("static.value")));
}

void replace_field(Step& step) {
  const auto list = [&step](std::string_view name, std::string_view former) {
    return parts_of(step.draft.take_any({step.option(name), step.option(former)}).value_or(""));
  };
  std::vector<std::string> renames;
  for (const std::string& rename : parts_of(step.take("renames").value_or(""))) {
    const std::vector<std::string> names = parts_of(rename, ':');
    if (names.size() != 2) return step.draft.refuse(step.option("renames"), "expected a list of OLD:NEW");
    renames.insert(renames.end(), names.begin(), names.end());
  }
  step.apply("connect_fields", list_of(list("include", "whitelist")) + ", " + list_of(list("exclude", "blacklist")) +
                                   ", " + list_of(renames));
}

void mask_field(Step& step) {
  step.require_known_types();
  const std::optional<std::string> replacement = step.take("replacement");
  for (const std::string& name : parts_of(step.required("fields"))) {
    step.complete(name);
    step.apply("connect_mask", quoted_text(name) + (replacement ? ", " + quoted_text(*replacement) : ""));
  }
}

void cast(Step& step) {
  constexpr auto kTypes =
      std::to_array<std::string_view>({"int8", "int16", "int32", "int64", "float32", "float64", "boolean", "string"});
  step.require_known_types();
  for (const std::string& each : parts_of(step.required("spec"))) {
    const std::vector<std::string> parts = parts_of(each, ':');
    if (parts.size() != 2 || std::ranges::count(kTypes, lower_case(parts[1])) == 0)
      return step.draft.refuse(step.option("spec"), "expected a list of FIELD:TYPE");
    step.complete(parts[0]);
    step.apply("connect_cast", quoted_text(parts[0]) + ", " + quoted_text(lower_case(parts[1])));
  }
}

void timestamp_converter(Step& step) {
  const std::string name = step.required("field");
  const std::string target = step.draft.choose(step.option("target.type"), {"timestamp", "unix", "string"});
  step.draft.choose(step.option("unix.precision"), {"milliseconds"});
  const std::optional<std::string> java = step.take("format");
  const std::optional<std::string> format = date_format_of(java.value_or(""));
  // Here, YYYY is the year of the week.
  if (!format || (!java && target == "string") || java.value_or("").find("YYYY") != std::string::npos)
    return step.draft.refuse(step.option("format"), "expected a format of yyyy, MM, dd, HH, mm, ss, SSS and Z");
  step.complete(name);
  step.apply("connect_time",
             quoted_text(name) + ", " + quoted_text(target) + (java ? ", " + quoted_text(*format) : ""));
}

void extract_field(Step& step) {
  if (step.side == Side::source) step.refuse("in a source it would have to make tombstones; see ExtractNewRecordState");
  step.record.value = step.field(step.required("field"));
}

void hoist_field(Step& step) {
  if (step.side == Side::source || step.draft.deletes_rows)
    step.refuse("it would make values of tombstones, which stay so in Braid");
  step.record.value = "mput(" + quoted_text(step.required("field")) + ", " + step.record.value + ", map_new())";
}

void flatten(Step& step) {
  if (!step.draft.is_schemaless)
    step.refuse(
        "with schemas it makes a null of each field of a null struct; it translates only for JSON without them");
  const std::string value = step.record.value;
  step.record.value = when("is_null_var(" + value + ')', "null",
                           "map_flatten(" + value + ", " + quoted_text(step.take("delimiter").value_or(".")) + ')');
}

void filter(Step& step) {
  step.record.conditions.emplace_back("false");
}

/// Returns the value of `delete.tombstone.handling.mode`, or what the two options that it replaces amount to.
std::string deletion_mode(const Step& step) {
  Draft& draft = step.draft;
  const std::string tombstones = step.option("drop.tombstones"), deletions = step.option("delete.handling.mode");
  if (!draft.has(tombstones) && !draft.has(deletions))
    return draft.choose(step.option("delete.tombstone.handling.mode"),
                        {"tombstone", "delete-to-tombstone", "drop", "rewrite", "rewrite-with-tombstone"});
  const bool drops_tombstones = draft.flag(tombstones, true);
  const std::string mode = draft.choose(deletions, {"drop", "none", "rewrite"});
  if (mode == "rewrite") return drops_tombstones ? "rewrite" : "rewrite-with-tombstone";
  if (mode == "drop") return drops_tombstones ? "drop" : "only-tombstones";
  return drops_tombstones ? "tombstone" : "both-as-tombstones";
}

void add_event_fields(Step& step, const std::string& event) {
  const std::string prefix = step.take("add.fields.prefix").value_or("__");
  for (const std::string& each : parts_of(step.take("add.fields").value_or(""))) {
    const std::string path = each.substr(0, each.find(':')), name = simple_name(path);
    const bool is_of_event = path == "op" || path == "ts_ms";
    constexpr auto kOfSource =
        std::to_array<std::string_view>({"db", "schema", "table", "lsn", "txId", "ts_ms", "connector"});
    if (!is_of_event && (std::ranges::count(kOfSource, name) == 0 || (path != name && path != "source." + name)))
      return step.draft.refuse(step.option("add.fields"), "only op, ts_ms, db, schema, table, lsn and txId translate");
    std::string added = path == each ? path : each.substr(path.size() + 1), value = event;
    std::ranges::replace(added, '.', '_');
    step.put(prefix + added, value.append(is_of_event ? "." : ".source.").append(name));
  }
}

void extract_new_record_state(Step& step) {
  if (!step.is_first)
    return step.draft.refuse(step.option("type"), "it translates only before other transforms of the value");
  if (step.side == Side::object_sink && step.draft.is_schemaless)
    return step.refuse("Debezium recognizes its events only by their schemas");
  const std::string event = step.record.value, mode = deletion_mode(step);
  const std::string is_event = step.side == Side::source ? "true" : "is_map(" + event + ".source)";
  const auto has_operation = [&](const char* op) {
    return (step.side == Side::source ? "" : is_event + " AND ") + event + ".op = " + quoted_text(op);
  };
  const bool rewrites = mode.starts_with("rewrite"), drops_deletions = mode == "drop" || mode == "only-tombstones";
  // A source cannot make a tombstone of an event, so the one that follows it stands for it.
  const bool uses_tombstone = step.side == Side::source && !rewrites && !drops_deletions;
  if (uses_tombstone && !step.draft.skips_deletions) step.draft.settings["tombstones"] = "true";
  if (!uses_tombstone && mode != "rewrite-with-tombstone" && !mode.ends_with("tombstones"))
    step.record.conditions.push_back("is_not_null_var(" + event + ')');
  step.record.conditions.push_back("NOT (" + has_operation("t") + ')');
  if (uses_tombstone || drops_deletions) step.record.conditions.push_back("NOT (" + has_operation("d") + ')');
  step.record.value = rewrites ? when(event + ".op = 'd'", event + ".before", event + ".after") : event + ".after";
  add_event_fields(step, event);
  if (rewrites) step.put("__deleted", when(event + ".op = 'd'", "'true'", "'false'"));
  // A sink can also get records that were flattened at their source.
  if (step.side != Side::source) step.record.value = when(is_event, step.record.value, event);
}

struct Transform {
  std::string_view name;
  void (*apply)(Step&);
};
constexpr auto kTransforms = std::to_array<Transform>({{"ByLogicalTableRouter", logical_table_router},
                                                       {"Cast$Value", cast},
                                                       {"ExtractField$Value", extract_field},
                                                       {"ExtractNewRecordState", extract_new_record_state},
                                                       {"Filter", filter},
                                                       {"Flatten$Value", flatten},
                                                       {"HoistField$Value", hoist_field},
                                                       {"InsertField$Value", insert_field},
                                                       {"MaskField$Value", mask_field},
                                                       {"RegexRouter", regex_router},
                                                       {"ReplaceField$Value", replace_field},
                                                       {"TimestampConverter$Value", timestamp_converter}});

/// The definitions of predicates are in `given`, because several transforms may use one.
std::optional<std::string> take_predicate(const Step& step, const Settings& given) {
  const std::optional<std::string> name = step.take("predicate");
  if (!name) return std::nullopt;
  const auto option = [&](const char* suffix) {
    const auto found = given.find("predicates." + *name + suffix);
    return found == given.end() ? std::string() : found->second;
  };
  const std::string type = simple_name(option(".type"));
  const std::string condition =
      type == "TopicNameMatches"    ? "regex_match(" + step.record.topic + ", " + whole_match(option(".pattern")) + ')'
      : type == "HasHeaderKey"      ? "is_not_null(mget(" + quoted_text(option(".name")) + ", headers))"
      : type == "RecordIsTombstone" ? "is_null_var(" + step.record.value + ')'
                                    : "";
  if (condition.empty())
    step.draft.refuse(step.option("predicate"), "only TopicNameMatches, HasHeaderKey and RecordIsTombstone translate");
  return step.draft.flag(step.option("negate"), false) ? "NOT (" + condition + ')' : condition;
}

Settings take_predicates(Draft& draft) {
  Settings given;
  for (const std::string& name : parts_of(draft.take("predicates").value_or("")))
    for (const char* suffix : {".type", ".pattern", ".name"}) {
      const std::string option = "predicates." + name + suffix;
      if (auto value = draft.take(option)) given[option] = std::move(*value);
    }
  return given;
}

void apply(Step& step, const Settings& predicates) {
  const std::string type = step.required("type");
  const bool is_known =
      type.starts_with("org.apache.kafka.connect.transforms.") || type.starts_with("io.debezium.transforms.");
  const auto* const transform = std::ranges::find(kTransforms, simple_name(type), &Transform::name);
  if (!is_known || transform == kTransforms.end()) {
    step.draft.refuse(step.option("type"), "Braid has no counterpart of " + simple_name(type));
    return step.draft.note_given({step.prefix + '*'}, Outcome::refused, "it belongs to that transform");
  }
  const std::optional<std::string> condition = take_predicate(step, predicates);
  transform->apply(step);
  RecordExpressions& record = step.draft.record;
  if (step.record.value.size() + step.record.topic.size() > kMaxExpressionBytes)
    return step.draft.refuse(step.option("type"), "the transforms are too many to translate");
  record.value = condition ? when(*condition, step.record.value, record.value) : step.record.value;
  record.topic = condition ? when(*condition, step.record.topic, record.topic) : step.record.topic;
  for (const std::string& each : step.record.conditions)
    record.conditions.push_back(!condition        ? each
                                : each == "false" ? "NOT (" + *condition + ')'
                                                  : when(*condition, each, "true"));
}

}  // namespace

void translate_transforms(Draft& draft, Side side) {
  const Settings predicates = take_predicates(draft);
  const std::string original = draft.record.value;
  for (const std::string& name : parts_of(draft.take("transforms").value_or(""))) {
    Step step{draft,
              "transforms." + name + '.',
              side,
              {draft.record.value, draft.record.topic},
              draft.record.value == original};
    apply(step, predicates);
  }
  draft.note_given({"transforms.*", "predicates.*"}, Outcome::refused,
                   "it is not an option of a listed transform or predicate that translates");
}

}  // namespace braid::connect::migrate
