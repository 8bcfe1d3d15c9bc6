// Braid, Apache-2.0.
//
// Any bytes as a source of each kind, and behind a line of "==" as a payload. What compiles is evaluated; a problem
// points into the source; what is written as JSON is read again; and the index offers a statement that makes rows.
#include <cstdlib>

#include "rules/index.hpp"
#include "rules/json_text.hpp"
#include "rules/parser.hpp"
#include "rules/selector.hpp"

using namespace braid;
using namespace braid::rules;

namespace {

void require(bool condition) {
  if (!condition) std::abort();
}

struct Fuzzed final : Message, Surroundings {
  Value field(Field field, Evaluation&) const override {
    return field == Field::qos ? Value::of_integer(1) : Value::of_text(field == Field::payload ? payload : "a/b");
  }
  Value property(const Property& property, Evaluation&) const override {
    return property.name.size() % 2 == 0 ? Value::of_text(payload) : Value::of_integer(std::ssize(payload));
  }
  std::optional<std::int64_t> time_ms() const override { return 1'700'000'000'000; }
  std::optional<std::uint64_t> roll_dice() const override { return 4; }
  std::string_view payload;
};

template <class T>
bool has_worked(const Result<T, Problem>& result, std::string_view source) {
  if (!result) require(result.error().place.offset + result.error().place.length <= source.size());
  if (!result) point_at(result.error().place, source);
  return result.has_value();
}

void run_statement(const Statement& statement, const Fuzzed& message) {
  Evaluation evaluation(message, {}, &message), for_index(message);
  std::vector<Refusal> refusals;
  const auto rows = statement.rows(evaluation, &refusals);
  if (!has_worked(rows, statement.source()) || rows->empty()) return;
  const Index index({statement, statement});  // one alone is not looked up
  Index::Found by_from, by_both;
  index.find(Origin::Kind::filter, "a/b", nullptr, by_from);
  require(!index.find(Origin::Kind::filter, "a/b", &for_index, by_both) || by_from.empty() == by_both.empty());
  static const Pattern all = *Pattern::compile("${.}");
  if (const auto text = all.text(evaluation, rows->front())) require(text->starts_with('{') && text->ends_with('}'));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view all(reinterpret_cast<const char*>(data), size);
  const std::size_t border = all.find("\n==\n");
  const std::string_view source = all.substr(0, border);
  Fuzzed message;
  message.payload = border == std::string_view::npos ? all : all.substr(border + 4);

  Evaluation evaluation(message, {}, &message), roomy(message, budget_off_loop);
  if (const Value read = or_problem([&] { return read_json(message.payload, roomy); }).value_or({});
      !read.is_missing()) {
    const std::string text = TextBuilder(roomy).add_json(read).take();
    require(TextBuilder(roomy).add_json(read_json(text, roomy)).take() == text);
  }
  if (const auto it = Expression::compile(source); has_worked(it, source)) has_worked(it->value(evaluation), source);
  if (const auto it = Pattern::compile(source); has_worked(it, source)) has_worked(it->text(evaluation), source);
  if (const auto it = Statement::compile(source); has_worked(it, source)) run_statement(*it, message);
  const Naming any_name = [](Dialect, std::string_view, std::string_view name) -> Result<Property, std::string> {
    return Property{0, std::string(name)};
  };
  std::uint64_t steps = 0;
  for (const Dialect dialect : {Dialect::jms, Dialect::amqp})
    if (Selector selector; !selector.require_sql(source, dialect, any_name)) selector.matches(message, 0, steps);
  return 0;
}
