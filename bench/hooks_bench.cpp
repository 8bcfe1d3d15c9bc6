// Braid, Apache-2.0.
//
// What a hook costs a message beyond its own work, with the real clock that watches it: as a session of MQTT or AMQP
// calls it, and as a record of a Kafka batch, which has to be walked for it.
#include <benchmark/benchmark.h>

#include "actors/hooks/batch.hpp"
#include "actors/hooks/hooks.hpp"
#include "model/batch_builder.hpp"
#include "runtime/node_runtime.hpp"

namespace braid::bench {
namespace {

struct Nobody final : ext::Client {
  virtual ~Nobody() = default;
  std::string_view protocol() const override { return "mqtt"; }
  std::string_view id() const override { return {}; }
  std::string_view user() const override { return {}; }
  std::string_view tenant() const override { return {}; }
  std::string_view address() const override { return {}; }
  std::vector<std::string> roles() const override { return {}; }
};

/// Only the clock of its loop is used, which any thread may ask.
struct Hooked {
  Hooked() {
    runtime.start();
    const auto look = [](ext::Message& message) {
      return message.value().empty() ? ext::Verdict::drop : ext::Verdict::pass;
    };
    hooks.add_before_store({&extension, look});
    hooks.add_before_delivery({&extension, look});
  }

  NodeRuntime runtime{{.loops = 1, .seed = 1}};
  Settings settings;
  MemoryBudget budget{1u << 30};
  LoopServices services{runtime.loop(0), 1, settings, budget};
  Extension extension;
  ExtensionList none;
  Hooks hooks{services, none};
  Nobody client;
  const std::string payload = std::string(100, 'v');
};

void hook_before_store(benchmark::State& state) {
  Hooked it;
  for (auto _ : state) {
    HookedMessage message(it.client, {"a/b", "a/b", it.payload, {HookedHeaders::Form::mqtt, {}}});
    benchmark::DoNotOptimize(it.hooks.before_store(message));
  }
}
BENCHMARK(hook_before_store);

void hook_before_delivery(benchmark::State& state) {
  Hooked it;
  for (auto _ : state) {
    HookedMessage message(it.client, {"a/b", "a/b", it.payload, {HookedHeaders::Form::mqtt, {}}});
    benchmark::DoNotOptimize(it.hooks.before_delivery(message));
  }
}
BENCHMARK(hook_before_delivery);

void hook_record_of_batch(benchmark::State& state) {
  constexpr int kRecords = 100;
  Hooked it;
  BatchBuilder builder;
  for (int i = 0; i < kRecords; ++i) builder.add(Timestamp(i), "key", it.payload);
  const Bytes bytes = builder.finish();
  while (state.KeepRunningBatch(kRecords)) {
    HookedBatch batch(bytes, *read_batch_header(bytes), bytes.slice(kBatchHeaderBytes));
    while (batch.next()) {
      HookedMessage message(it.client, batch.parts("topic"));
      it.hooks.before_delivery(message) ? batch.keep(message) : batch.take_out();
    }
    benchmark::DoNotOptimize(batch.finish());
  }
}
BENCHMARK(hook_record_of_batch);

}  // namespace
}  // namespace braid::bench
