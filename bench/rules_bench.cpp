// Braid, Apache-2.0.
//
// What rules cost a message: all that the extension does in its hook before it acts. The hook itself is in
// hooks_bench.cpp.
#include <benchmark/benchmark.h>

#include "connect/rules/plan.hpp"

namespace braid::bench {
namespace {

using namespace connect::ruling;

struct SensorReading final : Subject {
  using Subject::Subject;
  rules::Value field(rules::Field field, rules::Evaluation&) const override {
    return rules::Value::of_text(field == rules::Field::event   ? kPublishEvent
                                 : field == rules::Field::topic ? "sensors/hall/7"
                                 : field == rules::Field::payload
                                     ? R"({"id": "pump-x", "kind": "pump", "t": 21.5, "rpm": 1450, "ok": true})"
                                     : "pump-x");
  }
  std::string stored_in() const override { return "sensors"; }
  std::vector<std::string> queues() const override { return {}; }
  std::string_view tenant() const override { return {}; }
};

/// `sql` has each rule's number in the place of its '@'.
void rules_of(benchmark::State& state, int count, std::string sql, std::size_t passing) {
  Entries entries;
  for (int i = 0; i < count; ++i) {
    const std::string name = "r" + std::to_string(i),
                      own = std::string(sql).replace(sql.find('@'), 1, std::to_string(i + 100));
    entries[name].stored = std::make_shared<const std::string>(
        kEnabled +
        ("name: " + name + "\nsql: |\n  SELECT payload.t AS t, clientid " + own + "\nactions: [publish: {name: out}]"));
  }
  const auto book = Shelf().compile(1, std::move(entries));
  const Circumstances circumstances;
  const SensorReading message(circumstances);
  for (auto _ : state)
    if (try_plan(*book->chapter_of(""), message).outcomes.size() != passing)
      state.SkipWithError("other rules have passed");
}
BENCHMARK_CAPTURE(rules_of, 1000_other_topics, 1000, "FROM 'sensors/+/@' WHERE payload.t > 1", 0);
BENCHMARK_CAPTURE(rules_of, 1000_other_clients, 1000, "FROM 'sensors/#' WHERE clientid = 'pump-@'", 0);
BENCHMARK_CAPTURE(rules_of, 1000_other_values, 1000,
                  "FROM 'sensors/#' WHERE payload.kind = 'pump' AND payload.id = 'pump-@'", 0);
BENCHMARK_CAPTURE(rules_of, 1000_other_bounds, 1000, "FROM 'sensors/#' WHERE payload.t > @", 0);
BENCHMARK_CAPTURE(rules_of, 1000_computed_bounds, 1000, "FROM 'sensors/#' WHERE payload.t * 2 > @", 0);
BENCHMARK_CAPTURE(rules_of, 1000_computed_values, 1000, "FROM 'sensors/#' WHERE lower(clientid) = 'pump-@'", 0);
BENCHMARK_CAPTURE(rules_of, 1000_without_index, 1000, "FROM 'sensors/#' WHERE payload.t - @ > 0", 0);
BENCHMARK_CAPTURE(rules_of, 1_that_passes, 1, "FROM 'sensors/#' WHERE payload.t < @", 1);

}  // namespace
}  // namespace braid::bench
