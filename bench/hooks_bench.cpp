// Braid, Apache-2.0.
//
// What a hook costs a message beyond its own work, with the real clock that watches it: as a session of MQTT or AMQP
// calls it, and as a record of a fetched or produced batch, which has to be walked for it, and the latter checked
// first.
#include <benchmark/benchmark.h>

#include "actors/kafka/hooked_records.hpp"

namespace braid::bench {
namespace {

struct Nobody final : ext::BuiltInClient {
  virtual ~Nobody() = default;
  std::string_view protocol() const override { return "mqtt"; }
  std::string_view id() const override { return {}; }
  std::string_view user() const override { return {}; }
  std::string_view tenant() const override { return {}; }
  std::string_view address() const override { return {}; }
  std::vector<std::string> roles() const override { return {}; }
  std::uint16_t port() const override { return 0; }
};

/// As much of a loop as a gate needs whose hooks answer at once.
struct Turns final : Loop {
  Turns() : Loop(nullptr) { turn_began_us = 1; }
  ~Turns() override { turn_began_us = 0; }
  void take_next() {
    ++turn_began_us;
    for (const auto& work : std::exchange(posted, {})) work();
  }
  void post(std::function<void()> work) override { posted.push_back(std::move(work)); }
  std::int64_t now_us() const override { return 0; }
  Timestamp wall_clock() const override { return Timestamp(0); }
  void cancel(TimerId) override {}

  LoopIndex index() const override { std::abort(); }
  std::uint64_t random() override { std::abort(); }
  TimerId after(std::int64_t, std::function<void()>) override { std::abort(); }
  Disk& disk() override { std::abort(); }
  Network& network() override { std::abort(); }
  bool is_current() const override { std::abort(); }
  void offload(std::function<void()>, std::function<void()>) override { std::abort(); }
  void at_turn_end(std::function<void()>) override { std::abort(); }
  void exec_later(caf::resumable*) override { std::abort(); }

  std::vector<std::function<void()>> posted;
};

struct Hooked {
  explicit Hooked(Gate::Way way) : gate(std::make_shared<Gate>(services, way, [](const Gate::Work& work) { work(); })) {
    const auto look = [](ext::Message& message) {
      return message.value().empty() ? ext::Verdict::drop : ext::Verdict::pass;
    };
    const auto code = std::make_shared<ExtensionCode>();
    code->goes_on_when_slow = true;  // the machine may be busy
    extension.install(code);
    Hooks::of(services).add_before_store(extension, look);
    Hooks::of(services).add_before_delivery(extension, look);
  }

  Turns loop;
  Settings settings;
  MemoryBudget budget{1u << 30};
  LoopServices services{loop, 1, settings, budget};
  Extension extension;
  const std::shared_ptr<Gate> gate;
  Nobody client;
  const std::string payload = std::string(100, 'v');
};

void hook_message(benchmark::State& state, Gate::Way way) {
  Hooked it(way);
  for (auto _ : state) {
    HookedMessage message(it.client,
                          {HookedMessage::Named::by_mqtt, "a/b", "a/b", it.payload, {HookedHeaders::Form::mqtt, {}}});
    if (it.gate->ask(message) == Fate::open) it.loop.take_next();
  }
}
BENCHMARK_CAPTURE(hook_message, before_store, Gate::Way::in);
BENCHMARK_CAPTURE(hook_message, before_delivery, Gate::Way::out);

constexpr int kRecords = 100;

Bytes batch_of(std::string_view payload) {
  BatchBuilder builder;
  for (int i = 0; i < kRecords; ++i) builder.add(Timestamp(i), "key", payload);
  return builder.finish();
}

template <class Steps>
void take_all(Steps& steps, Turns& loop) {
  for (bool more = true; more;) {
    const NextStep next = steps.step();
    if (next.waits_at) loop.take_next();
    more = next.more;
  }
}

void hook_fetched_record(benchmark::State& state) {
  Hooked it(Gate::Way::out);
  const Bytes bytes = batch_of(it.payload);
  while (state.KeepRunningBatch(kRecords)) {
    std::vector<Bytes> batches{bytes};
    HookedRead read(it.loop, *it.gate, it.client, {"topic", 1 << 20, Offset(0), true}, batches);
    take_all(read, it.loop);
    benchmark::DoNotOptimize(batches);
  }
}
BENCHMARK(hook_fetched_record);

void hook_produced_record(benchmark::State& state) {
  Hooked it(Gate::Way::in);
  const Bytes bytes = batch_of(it.payload);
  const auto topic = std::make_shared<Topic>();
  while (state.KeepRunningBatch(kRecords)) {
    const auto gate = std::make_shared<Gate>(it.services, Gate::Way::in, [](const Gate::Work& work) { work(); });
    kafka::HookedProduce produce({it.services, gate, std::make_shared<Nobody>(), {}}, topic, "topic", 0, bytes, true);
    take_all(produce, it.loop);
    if (produce.refusal().error != kafka::ErrorCode::none) return state.SkipWithError("the batch is refused");
  }
}
BENCHMARK(hook_produced_record);

}  // namespace
}  // namespace braid::bench
