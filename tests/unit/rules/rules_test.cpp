// Braid, Apache-2.0.
#include <catch2/catch.hpp>
#include <ctime>
#include <fstream>

#include "rules/fields.hpp"
#include "rules/functions/function.hpp"
#include "rules/index.hpp"
#include "support/source_tree.hpp"

namespace braid::rules {
namespace {

#ifndef BRAID_RELEASE
constexpr double kMostMs = 200;
#else
constexpr double kMostMs = 10;  // they take up to 2
#endif
constexpr const char* kUsualPayload = R"({"t": 35, "tags": ["a", "b"]})";

struct Fixed final : Surroundings {
  std::optional<std::int64_t> time_ms() const override { return 1'708'933'353'472; }
  std::optional<std::uint64_t> roll_dice() const override { return dice += 0x9e3779b97f4a7c15; }
  Result<Json, std::string> decode(std::string_view, std::string_view bytes, std::string_view,
                                   Evaluation&) const override {
    return parse_json(bytes);
  }
  mutable std::uint64_t dice = 0;
};

struct Reading final : Message {
  explicit Reading(std::string its_payload) : payload(std::move(its_payload)) {}
  Value field(Field field, Evaluation& evaluation) const override {
    static const WrittenMessage rest(
        *parse_json(R"({"topic": "sensors/7", "clientid": "pump-7", "username": "ada", "id": "0A1B",
      "peerhost": "10.0.0.7", "qos": 1, "retain": false, "headers": {"unit": "C"}, "timestamp": 1700000000000})"));
    payloads_asked += field == Field::payload ? 1 : 0;
    return field == Field::payload ? Value::of_text(payload) : rest.field(field, evaluation);
  }
  std::string payload;
  mutable int payloads_asked = 0;
};

/// As cases.txt writes it.
std::string outcome_of(std::string source, const Reading& message) {
  const Fixed surroundings;
  Evaluation evaluation(message, source.starts_with("jq(") ? budget_off_loop : Budget{}, &surroundings);
  const auto failed = [&](const Problem& problem) { return "! " + describe(problem, source); };
  const auto shown = [&](Value value) {
    Evaluation roomy(message, budget_off_loop);
    return TextBuilder(roomy).add_json(value).take();
  };
  if (source.starts_with("pattern ")) {
    const auto pattern = Pattern::compile(source.erase(0, 8));
    if (!pattern) return failed(pattern.error());
    const auto text = pattern->text(evaluation);
    return text ? shown(Value::of_text(*text)) : failed(text.error());
  }
  if (source.starts_with("SELECT") || source.starts_with("select") || source.starts_with("FOREACH")) {
    const auto statement = Statement::compile(source);
    if (!statement) return failed(statement.error());
    const auto rows = statement->rows(evaluation);
    return rows ? shown(Value::of_list(*rows)) : failed(rows.error());
  }
  const auto expression = Expression::compile(source);
  if (!expression) return failed(expression.error());
  const auto value = expression->value(evaluation);
  Evaluation roomy(message, budget_off_loop);
  return value ? shown(roomy.from_json(*value)) : failed(value.error());
}

std::string repeated(std::string_view part, std::size_t times) {
  std::string text;
  while (times-- > 0) text += part;
  return text;
}

}  // namespace

TEST_CASE("expressions, patterns and statements yield what the table of cases says") {
  std::ifstream file(source_tree() / "tests/unit/rules/cases.txt");
  std::string payload;
  int count = 0;
  for (std::string line; std::getline(file, line);) {
    const std::size_t arrow = line.find(" => ");
    if (arrow == std::string::npos && line.starts_with("payload ")) payload = line.substr(8);
    if (arrow == std::string::npos || line.starts_with('#')) continue;
    INFO(line.substr(0, arrow));
    CHECK(outcome_of(line.substr(0, arrow), Reading(payload)) == line.substr(arrow + 4));
    ++count;
  }
  CHECK(count > 70);
}

TEST_CASE("each function has an example in the documentation, which yields what is said there") {
  std::ifstream file(source_tree() / "docs/reference/rules.md");
  std::string examples, line;
  while (std::getline(file, line) && line != "## Functions") continue;
  while (std::getline(file, line)) {
    const std::size_t between = line.find("` | `");
    if (!line.starts_with("| `")) continue;
    const std::string example = line.substr(3, between - 3);
    INFO(example);
    CHECK(outcome_of(example, Reading(kUsualPayload)) ==
          line.substr(between + 5, line.find('`', between + 5) - between - 5));
    examples += " " + example;
  }
  for (char& each : examples) each = each == '[' || each == '(' ? ' ' : each;
  for (const std::string_view name : function_names()) {
    INFO(name);
    CHECK(examples.find(" " + std::string(name) + " ") != std::string::npos);
  }
}

TEST_CASE("the payload is asked for when it is needed, and read once") {
  const Reading message(R"({"t": 35, "rest": ")" + repeated("x", 10'000) + "\"}");
  Evaluation evaluation(message);
  CHECK_FALSE(*Expression::compile("qos = 0 AND payload.t > 1")->is_true(evaluation));
  CHECK(message.payloads_asked == 0);
  const Expression hot = *Expression::compile("payload.t > 30 AND json_decode(payload).t = map_get('t', payload)");
  for (int i = 0; i < 10; ++i) CHECK(*hot.is_true(evaluation));
  CHECK(message.payloads_asked == 1);
  CHECK(evaluation.steps() < 2 * 3 * message.payload.size());
}

TEST_CASE("a statement says which part of its conditions was not true") {
  const std::string source = "FOREACH payload.tags\nINCASE item = 'b'\nFROM 'a'\nWHERE qos = 1 AND\n  payload.t > 30";
  const auto refusal_for = [&](const char* payload) {
    const Reading message(payload);
    Evaluation evaluation(message);
    std::vector<Refusal> refusals;
    REQUIRE(Statement::compile(source)->rows(evaluation, &refusals));
    REQUIRE(refusals.size() == 1);
    return describe({refusals[0].values, refusals[0].place}, source) + " #" + std::to_string(refusals[0].item) + "\n" +
           point_at(refusals[0].place, source);
  };
  CHECK(refusal_for(R"({"t": 21})") == "line 5, column 3: payload.t is 21 #0\n  payload.t > 30\n  ^^^^^^^^^^^^^^");
  CHECK(refusal_for(kUsualPayload) == "line 2, column 8: item is \"a\" #1\nINCASE item = 'b'\n       ^^^^^^^^^^");
}

TEST_CASE("whatever is asked of whatever payload, the budget ends it in a few milliseconds", "[timed]") {
  std::string doubling = "SELECT [1, 1] AS a", wide = "{", random_text;
  for (int i = 0; i < 60; ++i) doubling += ", [a, a] AS a";
  for (int i = 0; i < 8000; ++i) wide += (i == 0 ? "\"" : ",\"") + std::to_string(10'000 + i) + "\":1";
  for (std::uint32_t i = 0, state = 1; i < 1500; ++i) random_text += "ab"[(state = state * 1664525 + 1013904223) >> 31];
  const std::string many = repeated("a", 100'000);
  const std::pair<std::string, std::string> cases[] = {
      {"payload[1]", "[" + repeated("1.5e300,", 70'000) + "1]"},
      {"payload.a", "\"" + repeated("\\u00e9", 100'000) + "\""},
      {"payload LIKE '%" + repeated("a", 1000) + "b'", many},
      {"find(payload, substr(payload, 50000), 'trailing')", many},
      {"split(payload, 'a', 'notrim')", many},
      {"replace(payload, 'a', payload)", many},
      {"pad('a', 9999999999)", ""},
      {"[1..9223372036854775807]", ""},
      {"upper(payload)", repeated("é", 90'000)},
      {"regex_replace(payload, 'a*b|a', '')", many.substr(0, 10'000)},
      {"FOREACH [1..999] DO regex_extract(payload, '(a|b)*a[ab]{20}(c)') FROM 'a'", random_text},
      {"FOREACH [1..999] DO regex_match('a', payload) FROM 'a'", "[\\pL]{3}"},
      {"FOREACH [1..999] DO gzip(payload) FROM 'a'", random_text},
      {"FOREACH [1..999] DO sha512(payload) FROM 'a'", many},
      {"FOREACH [1..99999] DO 1e308 mod 3e-308 FROM 'a'", ""},
      {"FOREACH [1..99999] DO format_date('second', 0, payload, item) FROM 'a'", "%Y%m%d%H%M%S%N%::z"},
      {"FOREACH [1..99999] DO * FROM 'a'", ""},
      {"map(payload) = map(payload)", wide + "}"},
      {doubling + ", json_encode(a) FROM 'a'", ""},
      {doubling + " FROM 'a' WHERE a = a", ""},
  };
  for (const auto& each : cases) {
    INFO(each.first.substr(0, 80));
    const Reading message(each.second);
    double least_ms = 1e9;  // of the processor's time, and of several tries, so that a busy machine does not count
    for (int i = 0; i < 5; ++i) {
      const std::clock_t before = std::clock();
      REQUIRE(outcome_of(each.first, message).find("it takes too much") != std::string::npos);
      least_ms = std::min(least_ms, 1000.0 * static_cast<double>(std::clock() - before) / CLOCKS_PER_SEC);
    }
    CHECK(least_ms < kMostMs);
  }
}

TEST_CASE("the index finds every statement that a message is for, and few others") {
  const std::string filters[] = {"#", "a", "a/#", "a/+", "+/b", "a/b", "+/+/#", "a//b", "$x/#"};
  const std::string names[] = {"a", "b", "a/b", "a/c", "a//b", "a/b/c", "$x/b", "/b"};
  const std::string constants[] = {"1",    "-1",     "1.0", "2.5",  "'1'",  "'1.0'",    "'x'",
                                   "true", "'true'", "0",   "-0.0", "null", "undefined"};
  const std::string values[] = {"1",     "-1",   "1.0",      "2.5",  "\"1\"", "\"+1\"",
                                "\"x\"", "true", "\"true\"", "-0.0", "null",  "[1]"};
  std::vector<Statement> statements;
  for (const std::string& constant : constants)
    for (const std::string& condition :
         {"v = " + constant, constant + " < payload.v", "v <= " + constant, "v != " + constant,
          "qos = 1 AND payload.v IN (7, " + constant + ")", "v BETWEEN " + constant + " AND 2",
          "v = 7 OR v = " + constant, "v = 7 OR qos = " + constant, "v * 2 > " + constant, "v * 2.0 + 1 = " + constant,
          "v * -2 > " + constant, "str(v) = " + constant, "is_str(v) = " + constant})
      for (const std::string& filter : filters)
        statements.push_back(*Statement::compile("SELECT payload.v AS v FROM '" + filter + "' WHERE " + condition));
  const Index index(statements);
  std::size_t met = 0, offered = 0, wanted = 0, missed = 0;
  for (const std::string& name : names)
    for (const std::string& value : values) {
      const Reading message("{\"v\": " + value + "}");
      Evaluation evaluation(message, budget_off_loop);
      Index::Found by_from, by_both, expected;
      REQUIRE((index.find(Origin::Kind::filter, name, nullptr, by_from) &&
               index.find(Origin::Kind::filter, name, &evaluation, by_both)));
      Index::put_in_order(by_from);
      Index::put_in_order(by_both);
      for (std::uint32_t i = 0; i < statements.size(); ++i) {
        if (!filter_matches(statements[i].origins()[0].name, name)) continue;
        expected.push_back(i);
        if (const auto rows = statements[i].rows(evaluation); rows && rows->empty()) continue;
        ++wanted;
        missed += std::binary_search(by_both.begin(), by_both.end(), i) ? 0 : 1;
      }
      REQUIRE((by_from == expected));
      met += by_from.size();
      offered += by_both.size();
    }
  CHECK(missed == 0);
  CHECK(wanted > 1000);
  CHECK(offered < met * 3 / 4);
}

TEST_CASE("of a thousand rules on one topic that differ in a constant, one is offered") {
  for (const char* condition :
       {"payload.t = ", "qos = 1 AND payload.t = ", "payload.t >= 34 + 1 AND payload.t = ", "payload.t * 2 - 35 >= ",
        "strlen(lower(clientid)) + 29 = ", "payload.t = 0 OR payload.t = "}) {
    std::vector<Statement> statements;
    for (int i = 0; i < 1000; ++i)
      statements.push_back(*Statement::compile("SELECT * FROM 'a/+' WHERE " + (condition + std::to_string(i + 35))));
    const Reading message(kUsualPayload);
    Evaluation evaluation(message);
    Index::Found found;
    CHECK(Index(statements).find(Origin::Kind::filter, "a/b", &evaluation, found));
    CHECK((found == Index::Found{0}));
  }
}

TEST_CASE("the index rolls no dice, and does not unfold aliases") {
  std::string doubling = "SELECT qos AS a";
  for (int i = 0; i < 60; ++i) doubling += ", a * a AS a";
  const Statement by_chance = *Statement::compile("SELECT * FROM 'a' WHERE floor(random()) = 7");
  const Statement by_alias = *Statement::compile(doubling + " FROM 'a' WHERE a = 7");
  const Reading message(kUsualPayload);
  const Fixed surroundings;
  Evaluation evaluation(message, {}, &surroundings);
  Index::Found found;
  CHECK(Index({by_chance, by_chance, by_alias, by_alias}).find(Origin::Kind::filter, "a", &evaluation, found));
  CHECK((found == Index::Found{0, 1}));
}

}  // namespace braid::rules
