// Braid, Apache-2.0.
#include "actors/admin/call/hooked.hpp"

#include "actors/door/caller_view.hpp"

namespace braid {
namespace {

Gate& gate_of(AdminCall& call, Gate::Way way) {
  return *(call.gate ? call.gate : call.gate = make_gate(call, call.services, way));
}

void fail_as_shut(AdminCall& call) {
  call.fail(503, "withheld", "an extension that must check each message is stopped", "see 'braid extension list'");
}

void run_steps(AdminCall& call, const std::shared_ptr<std::function<NextStep()>>& step) {
  const auto go_on = [&call, step] { run_steps(call, step); };
  for (std::size_t i = 0; i < AdminAgent::kPerStep; ++i) {
    NextStep next = (*step)();
    if (!next.more) return;
    if (next.waits_at) return next.waits_at->when_free(go_on);
    if (next.elsewhere) return call.elsewhere(std::move(next.elsewhere), go_on);
  }
  call.later(go_on);
}

/// As if it had been published so.
void write_anew(MessageRun& run, Timestamp time, amqp::MessageRecord stored, const HookedMessage& judged) {
  Bytes properties, body;
  revise(stored, judged, properties, body);
  BatchBuilder batch;
  amqp::MessageRecordEncoder().add(batch, time,
                                   {.exchange = stored.exchange,
                                    .routing_key = stored.routing_key,
                                    .properties = stored.properties,
                                    .body = {&stored.body, 1},
                                    .dead_lettered = stored.dead_lettered});
  run.records = batch.finish().slice(kBatchHeaderBytes);
  run.batch_offset = run.first;
  run.batch_timestamp = time;
  run.amendment = {};
}

}  // namespace

void judge_publish(AdminCall& call, const HookedMessage::Parts& parts, AdminResponse dropped,
                   std::function<void(const HookedMessage&)> passed) {
  const CallerView client(call.caller);
  HookedMessage message(client, parts);
  if (!call.services.store_hooks) return passed(message);
  gate_of(call, Gate::Way::in).pass(message, [&call, dropped, passed](const HookedMessage& judged) {
    if (judged.fate() == Fate::refused) return call.fail(422, "refused", std::string(judged.reason()));
    call.held = call.gate->take_holds();
    judged.fate() == Fate::passed ? passed(judged) : after_holds(call, [&call, dropped] { call.answer(dropped); });
  });
}

void after_holds(AdminCall& call, AdminAgent::Then then) {
  if (!call.held) return then();
  std::exchange(call.held, nullptr)->then([&call, then](const ext::Status& status) {
    status ? then() : call.fail(503, "not_stored", status.text, "the message may have been stored anyway; try again");
  });
}

void judge_deliveries(AdminCall& call, std::size_t count, std::function<HookedMessage::Parts(std::size_t)> parts,
                      std::function<void(std::size_t, const HookedMessage&)> take, AdminAgent::Then then) {
  if (!call.services.delivery_hooks) return then();
  const auto step = [=, &call, at = std::size_t{0}]() mutable -> NextStep {
    if (at == count) return then(), NextStep{.more = false};
    const CallerView client(call.caller);
    HookedMessage message(client, parts(at));
    const Fate fate = gate_of(call, Gate::Way::out).ask(message);
    if (fate == Fate::open) return {.waits_at = call.gate.get()};
    fate == Fate::kept ? fail_as_shut(call) : take(at++, message);
    return {.more = fate != Fate::kept};
  };
  run_steps(call, std::make_shared<std::function<NextStep()>>(step));
}

void judge_runs(AdminCall& call, std::string queue, std::shared_ptr<std::vector<MessageRun>> runs,
                AdminAgent::Then then) {
  struct Shown {
    std::string queue;
    RecordView record = {};
    amqp::MessageRecordReader reader = {};
    amqp::MessageRecord stored = {};
  };
  const auto it = std::make_shared<Shown>(Shown{std::move(queue)});
  const auto parts = [it, runs](std::size_t i) {
    RunWalker((*runs)[i]).next(it->record);
    it->reader.read(it->record, (*runs)[i].amendment, it->stored);
    return hooked_amqp(it->stored, it->queue, it->record.timestamp, true);
  };
  const auto take = [it, runs](std::size_t i, const HookedMessage& judged) {
    if (judged.fate() != Fate::passed)
      (*runs)[i].records = {};
    else if (judged.is_changed())
      write_anew((*runs)[i], it->record.timestamp, it->stored, judged);
  };
  judge_deliveries(call, runs->size(), parts, take, std::move(then));
}

void judge_batches(AdminCall& call, HookedRead::Terms terms, std::shared_ptr<std::vector<Bytes>> batches,
                   AdminAgent::Then then) {
  if (!call.services.delivery_hooks) return then();
  const auto client = std::make_shared<CallerView>(call.caller);
  const auto read =
      std::make_shared<HookedRead>(call.loop(), gate_of(call, Gate::Way::out), *client, std::move(terms), *batches);
  run_steps(call, std::make_shared<std::function<NextStep()>>([&call, client, batches, read, then] {
              NextStep next = read->step();
              if (!next.more) read->is_shut() ? fail_as_shut(call) : then();
              return next;
            }));
}

}  // namespace braid
