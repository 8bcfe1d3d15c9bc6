// Braid, Apache-2.0.
//
// Transfers in both directions as the gates (actors/hooks/gate.hpp) are shown them, with the headers that AMQP 0-9-1
// would have, and their fates.
#include "actors/access/hooked_forms.hpp"
#include "actors/amqp10/connection.hpp"
#include "actors/door/caller_view.hpp"
#include "actors/hooks/gate.hpp"
#include "codecs/amqp10/revision.hpp"

namespace braid::amqp10 {
namespace {

Revision revision_of(const HookedMessage& message) {
  return {message.has_other_value() ? std::optional(message.value()) : std::nullopt,
          message.has_other_headers() ? &message.header_changes() : nullptr};
}

}  // namespace

std::shared_ptr<Gate> Connection::open_gate(bool is_inbound) {
  return std::make_shared<Gate>(services_, is_inbound ? Gate::Way::in : Gate::Way::out,
                                guard([this](const Gate::Work& work) { go_on(work); }));
}

// -- in ---------------------------------------------------------------------------------------------------------------

/// A delivery has one outcome, so none of its messages is stored before all are judged.
struct Connection::Judging {
  Arrival arrival;
  Node node;
  Bytes encoded;
  bool is_batch;
  std::uint64_t mark;  ///< its own, at the gate: a verdict that it has not fetched is no other's
  std::string_view left = encoded.view();
  std::vector<std::pair<std::optional<std::string>, Bytes>> passed = {};  ///< with another key, perhaps
  std::optional<Error> error = {};

  void note(const HookedMessage& hooked, const Message& message, std::string_view as_it_came) {
    if (hooked.fate() == Fate::dropped) return;
    if (hooked.fate() != Fate::passed || hooked.topic().size() > amqp::max_short_string_bytes)
      return void(error = Error{condition::not_allowed, std::string(hooked.reason())});
    // Its annotation would take it to the other keys all the same.
    if (hooked.parts().has_more_keys && hooked.has_other_headers() && hooked.header_changes().contains("CC"))
      return void(error = Error{condition::not_allowed, "a hook routes a message with x-cc elsewhere"});
    passed.emplace_back(
        hooked.is_routed() ? std::optional<std::string>(hooked.topic()) : std::nullopt,
        hooked.is_changed() ? revise_message(message, revision_of(hooked)) : Bytes::literal(as_it_came));
  }
};

void Connection::publish_hooked(Link& link, const Arrival& arrival, const Node& node, std::string_view encoded,
                                bool is_batch) {
  if (!in_gate_) in_gate_ = open_gate(true);
  judge_on(link, std::make_shared<Judging>(Judging{arrival, node, Bytes::copy(encoded), is_batch, next_number_++}));
}

void Connection::judge_on(Link& link, const std::shared_ptr<Judging>& judging) {
  const Node& node = judging->node;
  while (!judging->left.empty() && !judging->error) {
    std::string_view behind = judging->left;
    const std::string_view current =
        judging->is_batch ? Value::take(behind).described().bytes() : std::exchange(behind, {});
    Message decoded;
    if ((judging->error = decode_message(current, decoded))) break;
    converter_.convert(decoded);
    if (!access_.allow_exchange(node.exchange, node.key, converter_.properties())) {
      judging->error = error_of(access_.refusal());
      break;
    }
    const CallerView client(access_);
    HookedMessage message(client, hooked_amqp(vhost_->name(), node.exchange, node.key, converter_.properties(),
                                              converter_.encoded(), decoded.payload, !judging->arrival.settled));
    if (in_gate_->ask(message, {judging->mark, 0}) == Fate::open) {
      ++waits_;
      return in_gate_->when_free([this, number = link.number, judging] {
        --waits_;
        Link* still = find(number);
        still ? judge_on(*still, judging) : void(in_gate_->take_holds());
      });
    }
    judging->note(message, decoded, current);
    judging->left = behind;
  }
  store_judged(link, *judging);
}

void Connection::store_judged(Link& link, const Judging& judging) {
  const auto held = in_gate_->take_holds();
  if (judging.error) return reject(link, judging.arrival, *judging.error);
  if (judging.passed.empty() && !held) return answer(link, judging.arrival, {Descriptor::accepted});
  std::size_t parts = 0;
  std::optional<Error> error;
  bool is_routed = false;
  for (const auto& [key, encoded] : judging.passed) {
    is_routed |= key.has_value();
    Message message;
    if ((error = decode_message(encoded.view(), message))) break;
    if ((error = store(link, judging.arrival, key ? Node{judging.node.exchange, *key} : judging.node, message, parts)))
      break;
  }
  const auto released = held && !error ? expect_part(link, judging.arrival) : nullptr;
  if (released) ++parts;
  // That nothing is there says nothing of the link's own queue.
  if (is_routed && parts == 0 && !error) return answer(link, judging.arrival, {Descriptor::released});
  conclude(link, judging.arrival, judging.node, parts, std::move(error));
  if (released) held->then([released](const ext::Status& status) { released(static_cast<bool>(status)); });
}

// -- out --------------------------------------------------------------------------------------------------------------

Fate Connection::hook_delivery(Link& link, const MessageRun& run, const RecordView& record,
                               amqp::MessageRecord& stored) {
  Outbound& outbound = link.out;
  if (!outbound.gate) outbound.gate = open_gate(false);
  const CallerView client(access_);
  HookedMessage message(client, hooked_amqp(stored, outbound.queue_name, record.timestamp, !outbound.sends_settled));
  const Fate fate = outbound.gate->ask(message, {run.priority, record.offset.value});
  if ((outbound.waits_at_gate = fate == Fate::open))
    outbound.gate->when_free([this, number = link.number] {
      if (Link* still = find(number)) still->out.waits_at_gate = false;
      touch(number);
    });
  if (fate != Fate::passed || !message.is_changed()) return fate;
  revised_envelope_ = revise_envelope(stored.envelope, stored.body.size(), revision_of(message));
  stored.envelope = revised_envelope_.view();
  revise(stored, message, revised_properties_, revised_body_);
  return fate;
}

}  // namespace braid::amqp10
