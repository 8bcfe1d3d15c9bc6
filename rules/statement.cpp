// Braid, Apache-2.0.
#include "rules/statement.hpp"

#include <algorithm>

#include "rules/interpreter.hpp"
#include "rules/json_text.hpp"
#include "rules/operations.hpp"
#include "rules/parser.hpp"

namespace braid::rules {

namespace {

constexpr std::size_t kMostColumns = 256, kMostOrigins = 64, kMostLevels = 128, kMostRefusals = 100;

struct NamedEvent {
  std::string_view older, newer, event;
};
constexpr NamedEvent kEvents[] = {
    {"client_connected", "client/connected", "client.connected"},
    {"client_disconnected", "client/disconnected", "client.disconnected"},
    {"session_subscribed", "session/subscribed", "session.subscribed"},
    {"session_unsubscribed", "session/unsubscribed", "session.unsubscribed"},
};

Origin origin_of(std::string_view said, Place place) {
  const auto take = [&](std::string_view prefix) {
    return said.starts_with(prefix) && (said.remove_prefix(prefix.size()), true);
  };
  if (take("$events/")) {
    std::string known;
    for (const NamedEvent& each : kEvents) {
      if (said == each.older || said == each.newer) return {Origin::Kind::event, std::string(each.event), place};
      known.append(known.empty() ? "" : ", ").append(each.older);
    }
    throw Problem{"there is no such event; there are " + known, place};
  }
  const Origin::Kind kind = take("$topic/")   ? Origin::Kind::topic
                            : take("$queue/") ? Origin::Kind::queue
                                              : Origin::Kind::filter;
  if (said.empty()) throw Problem{"expected a name", place};
  if (kind != Origin::Kind::filter) return {kind, std::string(said), place};
  if (said.starts_with("$share/") || said.starts_with("$bridges/"))
    throw Problem{"expected the topic that these messages are published to", place};
  if (static_cast<std::size_t>(std::count(said.begin(), said.end(), '/')) >= kMostLevels)
    throw Problem{"it has too many levels", place};
  for (std::size_t at = 0; (at = said.find_first_of("+#", at)) != std::string_view::npos; ++at)
    if ((at > 0 && said[at - 1] != '/') || (at + 1 < said.size() && (said[at] == '#' || said[at + 1] != '/')))
      throw Problem{"'+' must be a whole level of a filter, and '#' the whole last level", place};
  return {kind, std::string(said), place};
}

/// Refuses a field that none of the origins has, because a rule that asks for it would never be met.
void check_fields(const Program& program, std::span<const Origin> origins) {
  constexpr Field kOfAll[] = {Field::event,    Field::timestamp, Field::node,     Field::topic,    Field::clientid,
                              Field::username, Field::peerhost,  Field::protocol, Field::peername, Field::connected_at};
  const auto has_field = [&](const Origin& origin, Field field) {
    const bool is_of_events = field >= Field::sockname && field <= Field::expiry_interval;
    if (origin.kind != Origin::Kind::event) return !is_of_events;
    if (field == Field::qos) return origin.name == "session.subscribed";
    if (field == Field::reason) return origin.name == "client.disconnected";
    return is_of_events || std::ranges::count(kOfAll, field) != 0;
  };
  for (const Term& term : program.terms) {
    const auto field = static_cast<Field>(term.number);
    if ((term.op != Op::field && term.op != Op::document) ||
        std::ranges::any_of(origins, [&](const Origin& it) { return has_field(it, field); }))
      continue;
    throw Problem{field == Field::qos      ? "only messages and $events/session_subscribed have this field"
                  : field == Field::reason ? "only $events/client_disconnected has this field"
                  : has_field({Origin::Kind::filter, {}, {}}, field) ? "only messages have this field, events do not"
                                                                     : "only events have this field, messages do not",
                  term.place};
  }
}

}  // namespace

struct Statement::Compiled {
  void parse();
  void parse_columns(Parser& parser);
  void parse_foreach(Parser& parser);
  std::vector<Value> path_of(Ref ref);

  Value row(Interpreter& interpreter, Evaluation& evaluation) const;
  bool holds(std::optional<Ref> condition, std::size_t item, Interpreter&, Evaluation&, std::vector<Refusal>*) const;

  std::string source;
  Program program;
  std::vector<Origin> origins;
  std::vector<std::string> names;
  std::optional<Ref> list, where, incase;
  std::size_t first_of_row = 0;  ///< the columns before it are those of FOREACH
};

/// Where a column without an alias goes: `payload.a` to the same path, all else under its own words.
std::vector<Value> Statement::Compiled::path_of(Ref ref) {
  std::vector<Value> path;
  const Term* term = &program.terms[ref];
  for (; term->op == Op::member; term = &program.terms[program.operands_of(*term)[0]])
    path.insert(path.begin(), term->value);
  const bool is_name =
      term->op == Op::field || term->op == Op::document || term->op == Op::item || term->op == Op::column;
  if (!is_name) path.clear();
  const Place place = is_name ? term->place : program.terms[ref].place;
  path.insert(path.begin(), program.keep(std::string_view(source).substr(place.offset, place.length)));
  return path;
}

void Statement::Compiled::parse_columns(Parser& parser) {
  do {
    if (program.columns.size() == kMostColumns) parser.in.fail_expecting("256 columns at most");
    if (parser.in.take("*")) {
      program.columns.push_back({program.add(Op::all_fields), {}, false});
      continue;
    }
    const Ref term = parser.expression();
    const bool is_alias = parser.in.take_word("AS");
    if (is_alias && parser.in.is_at_word("FROM")) parser.in.fail_expecting("a name");
    program.columns.push_back({term, is_alias ? parser.dotted_name() : path_of(term), is_alias});
  } while (parser.in.take(","));
}

void Statement::Compiled::parse_foreach(Parser& parser) {
  const Scanner at_list = parser.in;
  parse_columns(parser);
  const Column last = std::move(program.columns.back());
  program.columns.pop_back();
  if (last.path.empty() || (last.is_alias && last.path.size() > 1))
    at_list.fail_expecting("a list, and one name for its items");
  list = last.term;
  first_of_row = program.columns.size();
  parser.scope.item = last.is_alias ? last.path.front().text() : "item";
  if (parser.in.take_word("DO")) {
    parse_columns(parser);
  } else {
    program.columns.push_back({program.add(Op::all_fields), {}, false});
    program.columns.push_back({program.add(Op::item), {Value::of_text(parser.scope.item)}, false});
  }
  if (parser.in.take_word("INCASE")) incase = parser.expression();
  parser.scope = {.columns = first_of_row};
}

void Statement::Compiled::parse() {
  Parser parser(source, 0, {}, program);
  Scanner& in = parser.in;
  if (in.take_word("SELECT"))
    parse_columns(parser);
  else if (in.take_word("FOREACH"))
    parse_foreach(parser);
  else
    in.fail_expecting("SELECT or FOREACH");
  in.expect_word("FROM");
  do {
    const std::uint32_t begin = in.at();
    if (origins.size() == kMostOrigins) in.fail_expecting("64 of them at most");
    if (!in.rest().starts_with('"') && !in.rest().starts_with('\'')) in.fail_expecting("a topic in quotes");
    const std::string said = in.take_quoted(in.rest().front());
    origins.push_back(origin_of(said, in.since(begin)));
  } while (in.take(","));
  if (in.take_word("WHERE")) where = parser.expression();
  in.take(";");
  parser.expect_end();
  check_fields(program, origins);
  for (const Column& each : std::span(program.columns).subspan(first_of_row))
    if (!each.path.empty()) names.emplace_back(each.path.front().text());
}

Value Statement::Compiled::row(Interpreter& interpreter, Evaluation& evaluation) const {
  std::vector<Member> members;
  const auto set = [&](std::string_view name, std::span<const Value> below, Value value) {
    evaluation.spend(30 + members.size() * (4 + name.size() / 16));
    auto found = std::find_if(members.begin(), members.end(), [&](const Member& each) { return each.name == name; });
    if (found == members.end()) found = members.insert(found, {name, {}});
    found->value = with_member(found->value, below, value, evaluation);
  };
  for (std::size_t i = first_of_row; i < program.columns.size(); ++i) {
    const std::span<const Value> path = program.columns[i].path;
    const Value value = interpreter.column(i);
    if (!path.empty()) set(path.front().text(), path.subspan(1), value);
    if (path.empty())
      for (const Member& each : value.members()) set(each.name, {}, each.value);
  }
  return new_map_of(members, evaluation);
}

bool Statement::Compiled::holds(std::optional<Ref> condition, std::size_t item, Interpreter& interpreter,
                                Evaluation& evaluation, std::vector<Refusal>* refusals) const {
  if (!condition) return true;
  const Term& term = program.terms[*condition];
  const std::span<const Ref> operands = program.operands_of(term);
  if (refusals && term.op == Op::all)
    return std::all_of(operands.begin(), operands.end(),
                       [&](Ref each) { return holds(each, item, interpreter, evaluation, refusals); });
  if (interpreter.evaluate(*condition).is_true()) return true;
  if (!refusals || refusals->size() == kMostRefusals) return false;
  Refusal& refusal = refusals->emplace_back(Refusal{term.place, {}, item});
  const bool compares = term.op >= Op::equal || term.op == Op::is_null || term.op == Op::call || term.op == Op::one_of;
  for (const Ref each : compares ? operands : std::span(&*condition, 1)) {
    const Term& operand = program.terms[each];
    if (operand.op == Op::literal || operand.op == Op::any || operand.op == Op::negation) continue;
    const Value value = interpreter.evaluate(each);
    const std::string shown = value.is_missing() ? "missing" : TextBuilder(evaluation).add_json(value).take();
    refusal.values += (refusal.values.empty() ? "" : ", ") + source.substr(operand.place.offset, operand.place.length) +
                      " is " + (shown.size() > 80 ? kind_name(value) : shown);
  }
  return false;
}

Result<Statement, Problem> Statement::compile(std::string_view source) {
  return or_problem([&] {
    check_length(source, max_source_bytes);
    const auto compiled = std::make_shared<Compiled>();
    compiled->source = source;
    compiled->parse();
    return Statement(compiled);
  });
}

Result<std::vector<Value>, Problem> Statement::rows(Evaluation& evaluation, std::vector<Refusal>* refusals) const {
  const Compiled& it = *compiled_;
  Interpreter interpreter(it.program, evaluation);
  return interpreter.attempt([&] {
    std::vector<Value> made;
    if (!it.holds(it.where, 0, interpreter, evaluation, refusals)) return made;
    if (!it.list) return made.push_back(it.row(interpreter, evaluation)), made;
    const Value list = opened(interpreter.evaluate(*it.list), evaluation);
    if (!list.is(Kind::list) && refusals)
      refusals->push_back({it.program.terms[*it.list].place, "it is " + kind_name(list) + ", not a list"});
    std::size_t number = 0;
    for (const Value item : list.items()) {
      interpreter.set_item(item, it.first_of_row);
      if (it.holds(it.incase, ++number, interpreter, evaluation, refusals))
        made.push_back(it.row(interpreter, evaluation));
    }
    return made;
  });
}

const std::string& Statement::source() const {
  return compiled_->source;
}
bool Statement::reads_document() const {
  return std::ranges::count(program().terms, Op::document, &Term::op) != 0;
}
std::span<const Origin> Statement::origins() const {
  return compiled_->origins;
}
std::span<const std::string> Statement::names() const {
  return compiled_->names;
}
const Program& Statement::program() const {
  return compiled_->program;
}
std::optional<Ref> Statement::condition() const {
  return compiled_->where;
}

}  // namespace braid::rules
