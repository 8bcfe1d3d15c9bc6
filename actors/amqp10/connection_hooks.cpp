// Braid, Apache-2.0.
//
// Transfers in both directions on their way through the hooks of extensions (actors/hooks/), which see the headers that
// AMQP 0-9-1 would.
#include "actors/amqp10/connection.hpp"
#include "actors/door/caller_view.hpp"
#include "actors/hooks/hooks.hpp"
#include "codecs/amqp10/revision.hpp"

namespace braid::amqp10 {
namespace {

Revision revision_of(const HookedMessage& message) {
  return {message.has_other_value() ? std::optional(message.value()) : std::nullopt,
          message.has_other_headers() ? &message.header_changes() : nullptr};
}

}  // namespace

/// A delivery has one outcome, so none of its messages is stored before all are judged.
struct Connection::Judging {
  Arrival arrival;
  Node node;
  Bytes encoded;
  bool is_batch;
  std::string_view left = encoded.view(), current = {};
  std::vector<std::pair<std::optional<std::string>, Bytes>> passed = {};  ///< with another key, perhaps
  std::optional<Error> error = {};

  void note(ext::Verdict verdict, const HookedMessage& hooked) {
    if (verdict == ext::Verdict::drop) return;
    if (verdict != ext::Verdict::pass || hooked.topic().size() > amqp::max_short_string_bytes)
      return void(error = Error{condition::not_allowed, "an extension refuses the message"});
    Message message;
    const bool is_revised = hooked.is_changed() && !decode_message(current, message);
    passed.emplace_back(hooked.is_routed() ? std::optional<std::string>(hooked.topic()) : std::nullopt,
                        is_revised ? revise_message(message, revision_of(hooked)) : Bytes::literal(current));
  }
};

void Connection::publish_hooked(Link& link, const Arrival& arrival, const Node& node, std::string_view encoded,
                                bool is_batch) {
  judge_on(link, std::make_shared<Judging>(Judging{arrival, node, Bytes::copy(encoded), is_batch}));
}

void Connection::judge_on(Link& link, const std::shared_ptr<Judging>& judging) {
  const Node& node = judging->node;
  while (!judging->left.empty() && !judging->error) {
    judging->current =
        judging->is_batch ? Value::take(judging->left).described().bytes() : std::exchange(judging->left, {});
    Message decoded;
    if ((judging->error = decode_message(judging->current, decoded))) break;
    converter_.convert(decoded);
    if (!access_.allow_exchange(node.exchange, node.key, converter_.properties()))
      return reject(link, judging->arrival, error_of(access_.refusal()));
    const CallerView client(access_);
    HookedMessage message(
        client,
        {node.key, node.key, decoded.payload, {HookedHeaders::Form::amqp, converter_.encoded()}, node.exchange});
    if (const ext::Verdict verdict = services_.store_hooks->before_store(message); verdict != ext::Verdict::later) {
      judging->note(verdict, message);
      continue;
    }
    ++waits_;
    return message.when_judged(
        guard([this, number = link.number, judging](ext::Verdict verdict, const HookedMessage& judged) {
          go_on([&] {
            --waits_;
            judging->note(verdict, judged);
            if (Link* still = find(number)) judge_on(*still, judging);
          });
        }));
  }
  store_judged(link, *judging);
}

void Connection::store_judged(Link& link, const Judging& judging) {
  if (judging.error) return reject(link, judging.arrival, *judging.error);
  if (judging.passed.empty()) return answer(link, judging.arrival, {Descriptor::accepted});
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
  // That nothing is there says nothing of the link's own queue.
  if (is_routed && parts == 0 && !error) return answer(link, judging.arrival, {Descriptor::released});
  conclude(link, judging.arrival, judging.node, parts, std::move(error));
}

bool Connection::hook_delivery(const Link& link, amqp::MessageRecord& stored) {
  const CallerView client(access_);
  HookedMessage message(client, {stored.routing_key,
                                 stored.routing_key,
                                 stored.body,
                                 {HookedHeaders::Form::amqp, stored.properties},
                                 stored.exchange,
                                 link.out.queue_name});
  if (!services_.delivery_hooks->before_delivery(message)) return false;
  if (!message.is_changed()) return true;
  revised_envelope_ = revise_envelope(stored.envelope, stored.body.size(), revision_of(message));
  stored.envelope = revised_envelope_.view();
  if (message.has_other_headers()) stored.properties = (revised_properties_ = message.amqp_properties()).view();
  if (message.has_other_value()) stored.body = (revised_body_ = Bytes::copy(message.value())).view();
  return true;
}

}  // namespace braid::amqp10
