// Braid, Apache-2.0.
#include "actors/access/hook_pass.hpp"

namespace braid {

std::shared_ptr<HookPass> HookPass::begin(PinnedBase& actor, const Caller& caller, Gate::Way way, std::string topic,
                                          const Bytes& plain, Done done) {
  auto pass = std::make_shared<HookPass>(actor, caller, way, std::move(topic), plain, std::move(done));
  actor.loop().post(actor.guard(pass->continuation()));
  return pass;
}

HookPass::HookPass(PinnedBase& actor, const Caller& caller, Gate::Way way, std::string topic, const Bytes& plain,
                   Done done)
    : actor_(actor),
      client_(caller),
      topic_(std::move(topic)),
      gate_(make_gate(actor, caller.loop_services(), way)),
      batch_(plain, *read_batch_header(plain), plain.slice(kBatchHeaderBytes)),
      done_(std::move(done)) {}

std::function<void()> HookPass::continuation() {
  return [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->judge_some();
  };
}

void HookPass::judge_some() {
  constexpr int kRecordsOfStep = 256;
  for (int left = kRecordsOfStep; left > 0; --left) {
    if (result_.must_retry || (!is_asking_ && !batch_.next())) return finish();
    HookedMessage message = batch_.show(client_, topic_);
    const Fate fate = batch_.record().header_count > HookedBatch::kMostHeaders ? Fate::refused : gate_->ask(message);
    is_asking_ = fate == Fate::open;
    if (is_asking_) return gate_->when_free(continuation());
    take_fate(fate, message);
  }
  actor_.loop().post(actor_.guard(continuation()));
}

void HookPass::take_fate(Fate fate, const HookedMessage& message) {
  if (fate == Fate::passed && !message.is_routed()) return batch_.keep(message);
  batch_.take_out();
  result_.must_retry = fate == Fate::kept;
  if (fate == Fate::refused) {
    ++result_.refused;
    result_.reason = message.reason();
  }
  if (fate == Fate::passed)
    routed_[std::string(message.topic())].add(batch_.timestamp(), batch_.record().key, batch_.value_of(message),
                                              message.kafka_headers());
}

void HookPass::finish() {
  result_.records = batch_.finish();
  for (auto& [topic, builder] : routed_) result_.routed[topic] = builder.finish();
  const std::shared_ptr<HeldAnswer> held = gate_->take_holds();
  if (!held) return done_(std::move(result_));
  held->then([weak = weak_from_this()](const ext::Status& status) {
    const auto self = weak.lock();
    if (!self) return;
    self->result_.must_retry |= !status;
    self->done_(std::move(self->result_));
  });
}

}  // namespace braid
