// Braid, Apache-2.0.
#include "actors/vhosts/definitions/followers.hpp"

#include "actors/vhosts/definitions/policy.hpp"

namespace braid::amqp {

namespace {

bool is_predeclared(std::string_view exchange) {
  return exchange.empty() || exchange.starts_with("amq.");
}

DefineExchange definition_of(const VhostView& view, const Vhost::ExchangeInfo& info) {
  return {view.name(),      std::string(info.name), std::string(name_of(info.type)),      info.durable,
          info.auto_delete, info.internal,          Bytes::copy(info.arguments.encoded())};
}

DefineBinding definition_of(const VhostView& view, const Binding& binding) {
  const Vhost& topology = view.topology();
  const Destination to = binding.destination;
  return {view.name(),
          to.is_exchange(),
          std::string(topology.exchange_name(binding.source)),
          std::string(to.is_exchange() ? topology.exchange_name(to.exchange()) : topology.queue_name(to.queue())),
          binding.key,
          Bytes::copy(binding.arguments),
          to.is_exchange() ? ConnectionNumber::none : view.place(to.queue()).exclusive_to};
}

template <class Each>
void for_each_exchange(const Vhost& topology, Each each) {
  for (std::uint32_t i = 0; i < topology.exchange_numbers(); ++i)
    if (const auto number = static_cast<ExchangeNumber>(i); topology.is_in_use(number))
      each(number, topology.info(number));
}

}  // namespace

DefinitionChanges make_snapshot(const VhostDirectory& directory) {
  DefinitionChanges all{{BeginReplacement{}}};
  directory.for_each([&](const VhostView& view) {
    const Vhost& topology = view.topology();
    all.push_back({view.definition()});
    for (const bool of_operator : {false, true})
      for (const auto& [name, policy] : view.policies(of_operator)) all.push_back({policy->definition()});
    view.for_each_queue([&](std::string_view name, const QueuePlace& place) {
      all.push_back({AddQueue{view.name(), std::string(name), place}});
    });
    for_each_exchange(topology, [&](ExchangeNumber number, const Vhost::ExchangeInfo& info) {
      if (!is_predeclared(info.name)) all.push_back({definition_of(view, info)});
      if (const std::string_view alternate = topology.default_alternate(number); !alternate.empty())
        all.push_back({SetAlternateExchange{view.name(), std::string(info.name), std::string(alternate)}});
    });
    // In their order, on which a consistent-hash exchange depends.
    for_each_exchange(topology, [&](ExchangeNumber number, const Vhost::ExchangeInfo&) {
      topology.each_binding(number, [&](const Binding& binding) { all.push_back({definition_of(view, binding)}); });
    });
  });
  all.push_back({FinishReplacement{}});
  return all;
}

void add_transient_definitions(const VhostDirectory& directory, NodeId own, NodeReport& report) {
  directory.for_each([&](const VhostView& view) {
    const Vhost& topology = view.topology();
    const auto is_foreign = [&](Destination to) {
      if (to.is_exchange()) return false;
      const QueuePlace& place = view.place(to.queue());
      return place.exclusive_to != ConnectionNumber::none &&
             (!is_local_queue(place.queue) || node_of(place.queue) != own);
    };
    for_each_exchange(topology, [&](ExchangeNumber number, const Vhost::ExchangeInfo& info) {
      if (!info.durable) report.exchanges.push_back(definition_of(view, info));
      if (info.auto_delete && info.bindings > 0)
        report.bound_exchanges.push_back({view.name(), std::string(info.name), true});
      topology.each_binding(number, [&](const Binding& binding) {
        if (!topology.is_durable(binding) && !is_foreign(binding.destination))
          report.bindings.push_back(definition_of(view, binding));
      });
    });
  });
}

}  // namespace braid::amqp
