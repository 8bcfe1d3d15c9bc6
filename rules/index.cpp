// Braid, Apache-2.0.
#include "rules/index.hpp"

#include <algorithm>
#include <bit>
#include <map>
#include <unordered_map>

#include "rules/functions/function.hpp"
#include "rules/interpreter.hpp"

namespace braid::rules {

namespace {

using Found = Index::Found;

Value as_number(Value value) {
  return value.is(Kind::text) ? number_in(value.text()) : value;
}

/// The same for all that `=` takes for equal, such as 1, 1.0 and '1'.
std::size_t equality_key(Value value) {
  if (const Value number = as_number(value); number.is_number())
    return std::bit_cast<std::uint64_t>(number.real() + 0.0);
  return std::hash<std::string_view>()(value.is(Kind::boolean) ? (value.is_true() ? "true" : "false") : value.text());
}

/// Gives terms that are written alike one number, whatever their statements and aliases are.
class SubjectNumbers {
 public:
  /// Of what may yield something else the next time.
  static constexpr std::uint32_t none = 0;

  std::uint32_t number_of(const Program& program, Ref ref) {
    const Term& term = program.terms[ref];
    if (term.op == Op::column) return number_of(program, program.operands_of(term)[0]);
    // Aliases name a term many times.
    if (const auto known = by_term_.find(&term); known != by_term_.end()) return known->second;
    bool rolls_dice = term.function && term.function->rolls_dice;
    std::string words = own_words(term);
    for (const Ref each : program.operands_of(term)) {
      const std::uint32_t operand = number_of(program, each);
      rolls_dice |= operand == none;
      words.insert(0, std::to_string(operand) + ",");
    }
    return by_term_[&term] =
               rolls_dice
                   ? none
                   : by_words_.try_emplace(words, static_cast<std::uint32_t>(by_words_.size() + 1)).first->second;
  }

 private:
  static std::string own_words(const Term& term) {
    std::string words;
    for (const std::int64_t each :
         {static_cast<std::int64_t>(term.op), std::int64_t{term.number}, static_cast<std::int64_t>(term.value.kind()),
          term.value.integer(), std::bit_cast<std::int64_t>(term.value.real()), std::int64_t{term.value.is_true()}})
      words += " " + std::to_string(each);
    return words.append(" ")
        .append(term.value.digits())
        .append(term.function ? term.function->name : term.value.text());
  }

  std::unordered_map<const Term*, std::uint32_t> by_term_;
  std::unordered_map<std::string, std::uint32_t> by_words_;
};

/// What has to be so for a WHERE to be true.
struct Need {
  enum class Is : std::uint8_t { one_of, at_least, at_most };
  Is is;
  Ref subject;
  std::uint32_t subject_number;
  std::vector<Value> constants = {};
};

/// Knows the needs of all statements, and picks one for each.
class NeedChooser {
 public:
  void add(const Program& program, std::optional<Ref> condition) {
    needs_.emplace_back();
    if (condition) gather(program, *condition);
    for (const Need& each : needs_.back()) ++askers_[each.subject_number], ++crowds_[key_of(each)];
  }

  /// Of `kind = 'pump' AND id = 7` the part that fewer statements have; a bound counts as two more. Never one whose
  /// subject no other has: that would save nothing, and might cost what the parts before it spare.
  const Need* best_of(std::size_t statement) const {
    const auto crowd = [this](const Need& it) { return crowds_.at(key_of(it)) + (it.is == Need::Is::one_of ? 0 : 2); };
    const Need* best = nullptr;
    for (const Need& each : needs_[statement])
      if (askers_.at(each.subject_number) > 1 && (!best || crowd(each) < crowd(*best))) best = &each;
    return best;
  }

 private:
  void gather(const Program& program, Ref condition) {
    if (const Term& term = program.terms[condition]; term.op == Op::all)
      for (const Ref each : program.operands_of(term)) gather(program, each);
    else if (auto need = term.op == Op::any ? need_of_any(program, term) : need_of_comparison(program, term))
      needs_.back().push_back(std::move(*need));
  }

  std::optional<Need> need_of_comparison(const Program& program, const Term& term) {
    const bool is_bound = term.op == Op::less || term.op == Op::less_or_equal;
    if (!is_bound && term.op != Op::equal && term.op != Op::one_of) return std::nullopt;
    std::vector<Ref> operands(program.operands_of(term).begin(), program.operands_of(term).end());
    const bool is_turned = term.op != Op::one_of && program.terms[operands[0]].op == Op::literal;
    if (is_turned) std::swap(operands[0], operands[1]);
    const Need::Is bound = is_turned ? Need::Is::at_least : Need::Is::at_most;
    Need need{is_bound ? bound : Need::Is::one_of, operands[0], subjects_.number_of(program, operands[0])};
    for (const Ref each : std::span(operands).subspan(1)) {
      const Term& constant = program.terms[each];
      if (constant.op != Op::literal || (is_bound && !constant.value.is_number())) return std::nullopt;
      need.constants.push_back(constant.value);
    }
    return need.subject_number == SubjectNumbers::none ? std::nullopt : std::optional(std::move(need));
  }

  /// `a = 1 OR a = 2` is `a IN (1, 2)`.
  std::optional<Need> need_of_any(const Program& program, const Term& term) {
    std::optional<Need> all;
    for (const Ref each : program.operands_of(term)) {
      const auto one = need_of_comparison(program, program.terms[each]);
      if (!one || one->is != Need::Is::one_of || (all && all->subject_number != one->subject_number))
        return std::nullopt;
      if (all) all->constants.insert(all->constants.end(), one->constants.begin(), one->constants.end());
      if (!all) all = one;
    }
    return all;
  }

  using Key = std::pair<std::uint32_t, std::size_t>;
  static Key key_of(const Need& it) { return {it.subject_number, equality_key(it.constants.front())}; }

  SubjectNumbers subjects_;
  std::vector<std::vector<Need>> needs_;  ///< by statement
  std::unordered_map<std::uint32_t, std::size_t> askers_;
  std::map<Key, std::size_t> crowds_;
};

/// The statements that ask about one subject.
struct Question {
  const Program* program = nullptr;
  Ref subject = 0;
  Found all = {};
  std::unordered_map<std::size_t, Found> by_key;
  /// Those that need at least so much; and, negated, at most so much.
  std::multimap<double, std::uint32_t> bounds[2];

  void answer(Evaluation& evaluation, Found& found) const {
    Interpreter interpreter(*program, evaluation);
    const auto computed = interpreter.attempt([&] { return interpreter.evaluate(subject); });
    if (!computed && computed.error().is_over_budget) throw computed.error();
    if (!computed) return void(found.insert(found.end(), all.begin(), all.end()));  // each has to meet that itself
    const Value value = *computed;
    evaluation.spend(50 + value.text().size());
    if (const auto equal = by_key.find(equality_key(value)); equal != by_key.end())
      found.insert(found.end(), equal->second.begin(), equal->second.end());
    const Value number = bounds[0].empty() && bounds[1].empty() ? Value() : as_number(value);
    for (int side = 0; side < 2 && number.is_number(); ++side)
      for (const auto& [bound, statement] : bounds[side]) {
        if (bound > (side == 0 ? number.real() : -number.real())) break;
        found.push_back(statement);
      }
  }
};

/// The statements that have one origin.
class Bucket {
 public:
  bool empty() const { return all_.empty(); }

  void add(std::uint32_t statement, const Program& program, const Need* best) {
    all_.push_back(statement);
    if (!best) return always_.push_back(statement);
    const Need& need = *best;
    Question& question = questions_[need.subject_number];
    question.all.push_back(statement);
    if (!question.program) question.program = &program, question.subject = need.subject;
    for (const Value each : need.constants) {
      if (need.is == Need::Is::one_of)
        question.by_key[equality_key(each)].push_back(statement);
      else
        question.bounds[need.is == Need::Is::at_most].emplace(need.is == Need::Is::at_most ? -each.real() : each.real(),
                                                              statement);
    }
  }

  void find(Evaluation* evaluation, Found& found) const {
    const Found& sure = evaluation ? always_ : all_;
    found.insert(found.end(), sure.begin(), sure.end());
    if (evaluation)
      for (const auto& [number, question] : questions_) question.answer(*evaluation, found);
  }

 private:
  Found all_, always_;
  std::map<std::uint32_t, Question> questions_;
};

/// Its keys show the origins of the statements.
struct Level {
  std::unordered_map<std::string_view, std::unique_ptr<Level>> named;
  std::unique_ptr<Level> any;  ///< '+'
  Bucket here, below;          ///< filters that end with this level, and with a '#' behind it

  Level& child(std::string_view name, bool has_wildcards) {
    std::unique_ptr<Level>& slot = has_wildcards && name == "+" ? any : named[name];
    if (!slot) slot = std::make_unique<Level>();
    return *slot;
  }
  const Level* find_child(std::string_view name) const {
    const auto found = named.find(name);
    return found == named.end() ? nullptr : found->second.get();
  }

  Bucket& bucket_of(std::string_view filter) {
    if (filter == "#") return below;
    const std::size_t slash = filter.find('/');
    Level& next = child(filter.substr(0, slash), true);
    return slash == std::string_view::npos ? next.here : next.bucket_of(filter.substr(slash + 1));
  }

  void find(std::string_view name, bool takes_wildcards, Evaluation* evaluation, Found& found) const {
    if (takes_wildcards && !below.empty()) below.find(evaluation, found);
    const std::size_t slash = name.find('/');
    for (const Level* next :
         {find_child(name.substr(0, slash)), takes_wildcards ? static_cast<const Level*>(any.get()) : nullptr}) {
      if (!next) continue;
      if (evaluation) evaluation->spend(50 + name.size());
      if (slash != std::string_view::npos) {
        next->find(name.substr(slash + 1), true, evaluation, found);
      } else {
        next->here.find(evaluation, found);
        next->below.find(evaluation, found);
      }
    }
  }
};

}  // namespace

struct Index::Inside {
  std::vector<Statement> statements;
  Level roots[4];  ///< by Origin::Kind; but for filters a name is one level
  const Level& root(Origin::Kind kind) const { return roots[static_cast<int>(kind)]; }
};

Index::Index(std::vector<Statement> statements) : inside_(std::make_unique<Inside>()) {
  inside_->statements = std::move(statements);
  NeedChooser chooser;
  for (const Statement& statement : inside_->statements) chooser.add(statement.program(), statement.condition());
  for (std::uint32_t number = 0; number < inside_->statements.size(); ++number) {
    const Statement& statement = inside_->statements[number];
    for (const Origin& origin : statement.origins()) {
      Level& root = inside_->roots[static_cast<int>(origin.kind)];
      Bucket& bucket =
          origin.kind == Origin::Kind::filter ? root.bucket_of(origin.name) : root.child(origin.name, false).here;
      bucket.add(number, statement.program(), chooser.best_of(number));
    }
  }
}

Index::Index(Index&&) noexcept = default;
Index::~Index() = default;

bool Index::has(Origin::Kind kind) const {
  const Level& root = inside_->root(kind);
  return !root.named.empty() || root.any || !root.below.empty();
}

bool Index::has_event(std::string_view event) const {
  return inside_->root(Origin::Kind::event).find_child(event) != nullptr;
}

bool Index::find(Origin::Kind kind, std::string_view name, Evaluation* evaluation, Found& found) const {
  try {
    if (kind == Origin::Kind::filter)
      inside_->root(kind).find(name, !name.starts_with('$'), evaluation, found);
    else if (const Level* level = inside_->root(kind).find_child(name))
      level->here.find(evaluation, found);
    return true;
  } catch (const Problem&) {
    return false;
  }
}

void Index::put_in_order(Found& found) {
  std::sort(found.begin(), found.end());
  found.erase(std::unique(found.begin(), found.end()), found.end());
}

}  // namespace braid::rules
