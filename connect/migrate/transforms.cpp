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

/// A transform may mention the previous expression several times, so a long chain grows exponentially.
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
  void put(const std::string& name, const std::string& value) { record.value = with(name, value, record.value); }

  /// Replaces the values of fields. All of them are read from the record as it was, which keeps the expression short.
  void replace(const std::vector<std::pair<std::string, std::string>>& fields) {
    for (const auto& [name, value] : fields) put(name, value);
  }

  static std::string with(const std::string& name, const std::string& value, const std::string& map) {
    return "mput(" + quoted_text(name) + ", " + value + ", " + map + ')';
  }
};

std::string when(const std::string& condition, const std::string& then, const std::string& otherwise) {
  return then == otherwise ? then : "CASE WHEN " + condition + " THEN " + then + " ELSE " + otherwise + " END";
}

/// Kafka Connect's transforms leave a null as it is.
std::string unless_null(const std::string& value, const std::string& changed) {
  return when("is_null_var(" + value + ')', "null", changed);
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
  step.record.topic =
      "regex_replace(" + step.record.topic + ", " + whole_match(step.required(regex)) + ", " + quoted_text(ours) + ')';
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
  if (step.side == Side::sink) insert("partition.field", "partition");
  if (step.side == Side::sink) insert("offset.field", "offset");
  insert("timestamp.field", "as_timestamp(timestamp)");
  if (step.draft.has(step.option("static.field"))) insert("static.field", quoted_text(step.required("static.value")));
}

void replace_field(Step& step) {
  const auto list = [&step](std::string_view name, std::string_view former) {
    return parts_of(step.draft.take_any({step.option(name), step.option(former)}).value_or(""));
  };
  const std::vector<std::string> included = list("include", "whitelist"), excluded = list("exclude", "blacklist");
  const auto has = [&](const std::string& name) {
    return std::ranges::count(excluded, name) == 0 && (included.empty() || std::ranges::count(included, name) != 0);
  };
  std::string value = included.empty() ? step.record.value : "map_new()";
  const auto remove = [&value](const std::string& name) {
    value = "map_remove(" + quoted_text(name) + ", " + value + ')';
  };
  for (const std::string& name : included)
    if (has(name) && value.size() < kMaxExpressionBytes) value = Step::with(name, step.field(name), value);
  for (const std::string& name : excluded) remove(name);
  std::vector<std::pair<std::string, std::string>> renamed;
  for (const std::string& rename : parts_of(step.take("renames").value_or(""))) {
    const std::vector<std::string> names = parts_of(rename, ':');
    if (names.size() != 2) return step.draft.refuse(step.option("renames"), "expected a list of OLD:NEW");
    if (!has(names[0]) || renamed.size() > 100) continue;
    remove(names[0]);
    renamed.emplace_back(names[1], step.field(names[0]));
  }
  step.record.value = std::move(value);
  step.replace(renamed);
}

void mask_field(Step& step) {
  const std::optional<std::string> replacement = step.take("replacement");
  std::vector<std::pair<std::string, std::string>> masked;
  for (const std::string& name : parts_of(step.required("fields"))) {
    const std::string value = step.field(name);
    const std::string number = replacement ? "json_decode(" + quoted_text(*replacement) + ')' : "0";
    const std::string other =
        when("is_bool(" + value + ')', "false",
             when("is_array(" + value + ')', "[]", when("is_map(" + value + ')', "map_new()", "null")));
    masked.emplace_back(name, when("is_str(" + value + ')', quoted_text(replacement.value_or("")),
                                   when("is_num(" + value + ')', number, other)));
    if (masked.size() > 100) break;
  }
  step.replace(masked);
}

void cast(Step& step) {
  std::vector<std::pair<std::string, std::string>> changed;
  for (const std::string& each : parts_of(step.required("spec"))) {
    const std::vector<std::string> parts = parts_of(each, ':');
    const std::string type = parts.size() == 2 ? parts[1] : "";
    const std::string function = type.starts_with("int")     ? "int"
                                 : type.starts_with("float") ? "float"
                                 : type == "string"          ? "str"
                                 : type == "boolean"         ? "bool"
                                                             : "";
    if (function.empty() || changed.size() > 100)
      return step.draft.refuse(step.option("spec"), "expected a list of FIELD:TYPE");
    const std::string value = step.field(parts[0]);
    std::string converted = function;
    converted.append("(").append(value).append(")");
    changed.emplace_back(parts[0], unless_null(value, converted));
  }
  step.replace(changed);
}

void timestamp_converter(Step& step) {
  const std::string name = step.required("field"), value = step.field(name);
  const std::string target = step.draft.choose(step.option("target.type"), {"timestamp", "unix", "string"});
  step.draft.choose(step.option("unix.precision"), {"milliseconds"});
  const std::optional<std::string> java = step.take("format");
  const std::optional<std::string> format = date_format_of(java.value_or(""));
  if (!format || (!java && target == "string"))
    return step.draft.refuse(step.option("format"), "expected a format of yyyy, MM, dd, HH, mm, ss, SSS and Z");
  const std::string parsed = "date_to_unix_ts('millisecond', " + quoted_text(*format) + ", " + value + ')';
  const std::string time = java ? when("is_str(" + value + ')', parsed, value) : value;
  step.put(name, unless_null(value, target == "timestamp" ? "as_timestamp(" + time + ')'
                                    : target == "unix"    ? '(' + time + " + 0)"
                                                          : "format_date('millisecond', 'Z', " + quoted_text(*format) +
                                                             ", " + time + ')'));
}

void extract_field(Step& step) {
  step.record.value = step.field(step.required("field"));
}

void hoist_field(Step& step) {
  const std::string& value = step.record.value;
  step.record.value = Step::with(step.required("field"), value, "map_new()");
}

void flatten(Step& step) {
  step.record.value =
      "map_flatten(" + step.record.value + ", " + quoted_text(step.take("delimiter").value_or(".")) + ')';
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
                        {"tombstone", "drop", "rewrite", "rewrite-with-tombstone"});
  const bool drops_tombstones = draft.flag(tombstones, true);
  const std::string mode = draft.choose(deletions, {"drop", "none", "rewrite"});
  if (mode == "rewrite") return drops_tombstones ? "rewrite" : "rewrite-with-tombstone";
  return mode == "drop" && drops_tombstones ? "drop" : "tombstone";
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
  const std::string event = step.record.value, mode = deletion_mode(step);
  const std::string is_deletion = event + ".op = 'd'";
  if (mode == "drop" || mode == "rewrite") step.record.conditions.emplace_back("payload IS NOT NULL");
  step.record.conditions.push_back("NOT (" + event + ".op = 't')");
  if (mode.starts_with("rewrite")) {
    step.record.value = when(is_deletion, event + ".before", event + ".after");
    step.put("__deleted", when(is_deletion, "'true'", "'false'"));
  } else {
    // The tombstone that follows a deletion stands for it.
    step.record.conditions.push_back("NOT (" + is_deletion + ')');
    step.record.value = event + ".after";
    if (step.side == Side::source && mode == "tombstone") step.draft.settings["tombstones"] = "true";
  }
  // A sink can also get records that were flattened at their source.
  add_event_fields(step, event);
  if (step.side == Side::sink) step.record.value = when("is_map(" + event + ".source)", step.record.value, event);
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
      : type == "RecordIsTombstone" ? "payload IS NULL"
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
