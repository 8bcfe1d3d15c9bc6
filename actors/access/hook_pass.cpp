// Braid, Apache-2.0.
#include "actors/access/hook_pass.hpp"

#include <cassert>

namespace braid {

std::shared_ptr<HookPass> HookPass::begin(PinnedBase& actor, const Caller& caller, Terms terms, const Bytes& plain,
                                          Done done) {
  auto pass = std::make_shared<HookPass>(actor, caller, std::move(terms), plain, std::move(done));
  actor.loop().post(actor.guard(pass->continuation()));
  return pass;
}

HookPass::HookPass(PinnedBase& actor, const Caller& caller, Terms terms, const Bytes& plain, Done done)
    : actor_(actor),
      client_(caller),
      terms_(std::move(terms)),
      gate_(make_gate(actor, caller.loop_services(), terms_.way)),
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
    if (!is_asking_ && !terms_.grant.allows(batch_.record())) {
      batch_.take_out();
      ++result_.denied;
      result_.reason = "the ACLs do not allow writing a record with this key";
      continue;
    }
    HookedMessage message(client_, [this] {
      HookedMessage::Parts parts = batch_.parts(terms_.topic);
      parts.feedback = terms_.feedback;
      return parts;
    });
    const Fate fate = ask_gate(message);
    is_asking_ = fate == Fate::open;
    if (is_asking_) return gate_->when_free(continuation());
    take_fate(fate == Fate::passed && message.is_routed() ? route(message) : fate, message);
  }
  actor_.loop().post(actor_.guard(continuation()));
}

Fate HookPass::ask_gate(HookedMessage& message) {
  if (!terms_.asks_hooks) return Fate::passed;
  if (batch_.record().header_count <= HookedBatch::kMostHeaders) return gate_->ask(message);
  return terms_.way == Gate::Way::out ? Fate::dropped
                                      : gate_->refuse(message, "the record has more headers than hooks look at");
}

Fate HookPass::route(HookedMessage& message) {
  assert(terms_.find_target && "only a message on its way in can be routed");
  const TopicRef target = terms_.find_target(message.topic(), batch_.record());
  if (!target) return gate_->refuse(message, "a hook has routed the message to a topic that does not accept it");
  auto& [topic, records] = routed_[target->name];
  topic = target;
  records.add(batch_.timestamp(), batch_.record().key, batch_.value_of(message), message.kafka_headers());
  return Fate::passed;
}

void HookPass::take_fate(Fate fate, const HookedMessage& message) {
  if (fate == Fate::passed && !message.is_routed()) return batch_.keep(message);
  batch_.take_out();
  result_.must_retry = fate == Fate::kept;
  result_.refused += fate == Fate::refused;
  result_.dead_letters += message.is_dead_letter();
  if (fate == Fate::refused || message.is_dead_letter()) result_.reason = message.reason();
}

void HookPass::finish() {
  result_.records = batch_.finish();
  for (auto& [name, part] : routed_) result_.routed.push_back({part.first, part.second.finish()});
  if (result_.must_retry) result_.reason = "a hook cannot check a record now";
  const std::shared_ptr<HeldAnswer> held = gate_->take_holds();
  if (!held) return done_(std::move(result_));
  held->then([weak = weak_from_this()](const ext::Status& status) {
    const auto self = weak.lock();
    if (!self) return;
    self->result_.must_retry |= !status;
    if (!status) self->result_.reason = status.text;
    self->done_(std::move(self->result_));
  });
}

}  // namespace braid
