// Braid, Apache-2.0.
//
// Bindings, and the MQTT filters that those of amq.topic stand for.
#include "actors/log/interest/common_shard.hpp"
#include "actors/vhosts/definitions/definitions.hpp"
#include "actors/vhosts/definitions/sizes.hpp"
#include "actors/vhosts/topic_names.hpp"
#include "cluster/shards/lane.hpp"

namespace braid::amqp {
namespace {

/// As it is kept: names without line ends, arguments in one order, and nobody's.
DefineBinding clean(const DefineBinding& binding) {
  DefineBinding cleaned = binding;
  cleaned.source = without_line_ends(binding.source);
  cleaned.destination = without_line_ends(binding.destination);
  cleaned.arguments = Bytes::copy(in_order(Table(binding.arguments.view())));
  return cleaned;
}

/// What the bridge subscribes to for it.
std::optional<std::string> bridged_filter(const DefineBinding& binding) {
  if (binding.source != bridge_exchange || binding.vhost != default_vhost || binding.destination == bridge_queue)
    return std::nullopt;
  return to_topic_filter(binding.key);
}

}  // namespace

void DefinitionsKeeper::count_binding(const DefineBinding& binding, bool is_new) {
  const auto filter = bridged_filter(binding);
  if (!filter) return;
  const Bytes bytes = Bytes::copy(*filter);
  // What is added and removed within one batch is neither.
  const auto change = [&bytes](std::vector<Bytes>& list, std::vector<Bytes>& opposite) {
    if (std::erase(opposite, bytes) == 0) list.push_back(bytes);
  };
  auto& count = topic_filters_[*filter];
  if (is_new) {
    if (count++ == 0) change(next_filters_.add, next_filters_.remove);
  } else if (--count == 0) {
    topic_filters_.erase(*filter);
    change(next_filters_.remove, next_filters_.add);
  }
}

/// One that deletes itself would stay for ever when its queues have gone with a node.
bool DefinitionsKeeper::is_kept(bool durable, bool auto_delete) const {
  return durable || (!auto_delete && services_.is_replicated());
}

bool DefinitionsKeeper::is_kept(const Vhost& topology, ExchangeNumber source, Destination to) const {
  const auto has = [&](ExchangeNumber number) {
    const auto info = topology.info(number);
    return is_kept(info.durable, info.auto_delete);
  };
  if (!has(source)) return false;
  if (to.is_exchange()) return has(to.exchange());
  if (topology.is_durable(to.queue())) return true;
  // A cluster replicates every queue that is not exclusive.
  const auto view = services_.is_replicated() ? directory().find(topology.name()) : nullptr;
  return services_.is_replicated() && (!view || view->place(to.queue()).exclusive_to == ConnectionNumber::none);
}

void DefinitionsKeeper::bind(const DefineBinding& request, Promise<Defined> promise) {
  if (auto refused = check_sizes({}, request.key.size() + request.arguments.size()))
    return promise.deliver({std::move(refused)});
  const DefineBinding binding = clean(request);
  const auto view = directory().find(binding.vhost);
  const std::size_t before = view ? view->topology().bindings() : 0;
  const auto is_durable = [&](const Vhost& topology) {
    return is_kept(topology, *topology.find_exchange(binding.source),
                   binding.to_exchange ? Destination(*topology.find_exchange(binding.destination))
                                       : Destination(*topology.find_queue(binding.destination)));
  };
  if (view && view->topology().is_missing(binding.to_exchange, binding.destination, binding.source, binding.key,
                                          Table(binding.arguments.view()))) {
    if (auto full = check_limit("bind", binding.to_exchange ? "exchange" : "queue", binding.destination, "binding",
                                *view, before - own_objects(*view), services_.settings.amqp_protocol.max_bindings))
      return promise.deliver({std::move(full)});
    if (auto full = check_room(); full && is_durable(view->topology())) return promise.deliver({std::move(full)});
  }
  if (auto refused = apply({binding})) return promise.deliver({std::move(refused)});
  const Vhost& topology = view->topology();
  if (topology.bindings() > before) count_binding(binding, true);
  const bool durable = is_durable(topology);
  const DefinitionEdit edit = durable ? amqp::store(binding) : DefinitionEdit{};
  if (durable && topology.bindings() > before) next_.edits.push_back(edit);
  if (!bridged_filter(binding) || !services_.cluster_interest.has_begun())
    return answer_later(std::move(promise), Defined{}, edit.key);
  // The router does not wait for the other nodes while the shards are loading, nor for a filter that it has restored.
  // Those nodes may still route by the former leader's filters.
  const auto answer = [this, held = std::make_shared<Promise<Defined>>(std::move(promise)), key = edit.key] {
    answer_later(std::move(*held), Defined{}, key);
  };
  when_everywhere([this, answer](bool) { interest::when_common_filters_apply(services_, guard(answer)); });
}

void DefinitionsKeeper::unbind(const DropBinding& request, Promise<Defined> promise) {
  if (auto refused = apply({request})) return promise.deliver({std::move(refused)});
  answer_later(std::move(promise), Defined{});
}

}  // namespace braid::amqp
