// Braid, Apache-2.0.
//
// Everything that AMQP's clients and operators have defined, as RabbitMQ exports it: what it can import, this can, and
// the other way round. What belongs to a connection or to the broker is left out, as there.
#include <map>
#include <memory>

#include "actors/admin/amqp_table.hpp"
#include "actors/admin/definitions.hpp"
#include "actors/admin/definitions_json.hpp"
#include "actors/admin/usage/rabbitmq_limits.hpp"
#include "actors/vhosts/bridge_interface.hpp"
#include "actors/vhosts/definitions/policy.hpp"
#include "actors/vhosts/definitions/stored.hpp"

namespace braid {
namespace {

/// Definitions that a turn turns into JSON.
constexpr std::uint32_t kPerTurn = 256;

class Export : public std::enable_shared_from_this<Export> {
 public:
  Export(AdminAgent* self, Services& services, std::optional<std::string> only, AdminReply<Json> reply)
      : self_(self), services_(services), only_(std::move(only)), reply_(std::move(reply)) {}

  void begin() {
    services_.amqp.for_each([this](const amqp::VhostView& view) {
      if (!only_ || view.name() == *only_) names_.emplace(view.name(), Progress{});
    });
    if (only_ && names_.empty())
      return reply_(Unexpected{AdminError{Errc::unknown_topic, "there is no vhost '" + *only_ + "'"}});
    for (const auto& [name, progress] : names_) export_vhost(*services_.amqp.find(name));
    go_on();
  }

 private:
  struct Progress {
    std::uint32_t next_exchange = 0, next_binding = 0, next_queue = 0;
  };

  /// Members that every definition begins with.
  Json::Object named(const amqp::VhostView& view, std::string_view name) const {
    Json::Object object{{"name", Json(name)}};
    if (!only_) object.emplace_back("vhost", view.name());
    return object;
  }

  void export_vhost(const amqp::VhostView& view) {
    vhosts_.push_back(to_json_object(info_of(view.definition())));
    if (const auto limits = limits_.find(view.name()); limits != limits_.end()) {
      Json::Object parameter = named(view, "limits");
      parameter.emplace_back("component", "vhost-limits");
      parameter.emplace_back("value", limits->second);
      parameters_.push_back(std::move(parameter));
    }
    for (const bool of_operator : {false, true})
      for (const auto& [name, policy] : view.policies(of_operator)) {
        const Json whole = to_json_object(info_of(policy->definition()));
        Json::Object object;
        for (const auto& [key, value] : *whole.get<Json::Object>())
          if (!(key == "vhost" && only_) && !(of_operator && (key == "name" || key == "vhost")))
            object.emplace_back(key, value);
        if (!of_operator) {
          policies_.push_back(std::move(object));
          continue;
        }
        Json::Object parameter = named(view, name);
        parameter.emplace_back("component", "operator_policy");
        parameter.emplace_back("value", Json(std::move(object)));
        parameters_.push_back(std::move(parameter));
      }
  }

  /// One part after the other: of an exchange's bindings, say, or of the queues of a host.
  void go_on() {
    if (has_failed_)
      return reply_(Unexpected{AdminError{Errc::shutting_down, "the broker is stopping, or the shards have moved"}});
    while (!names_.empty()) {
      const auto view = services_.amqp.find(names_.begin()->first);
      Progress& at = names_.begin()->second;
      if (view && export_exchanges(*view, at.next_exchange)) return later();
      if (view && export_bindings(*view, at.next_binding)) return later();
      if (view && at.next_queue < view->queue_numbers()) return export_queues(*view, at.next_queue);
      names_.erase(names_.begin());
    }
    finish();
  }
  void later() {
    self_->loop().post(self_->guard([self = shared_from_this()] { self->go_on(); }));
  }

  bool export_exchanges(amqp::VhostView& view, std::uint32_t& next) {
    amqp::Vhost& topology = view.topology();
    for (std::uint32_t left = kPerTurn; next < topology.exchange_numbers(); ++next) {
      const auto number = static_cast<amqp::ExchangeNumber>(next);
      if (!topology.is_in_use(number)) continue;
      if (left-- == 0) return true;
      const auto exchange = topology.info(number);
      if (exchange.name.empty() || exchange.name.starts_with("amq.")) continue;
      Json::Object object = named(view, exchange.name);
      object.emplace_back("type", amqp::name_of(exchange.type));
      object.emplace_back("durable", exchange.durable);
      object.emplace_back("auto_delete", exchange.auto_delete);
      object.emplace_back("internal", exchange.internal);
      object.emplace_back("arguments", to_json_object(exchange.arguments));
      exchanges_.push_back(std::move(object));
    }
    return false;
  }

  bool export_bindings(amqp::VhostView& view, std::uint32_t& next) {
    const amqp::Vhost& topology = view.topology();
    return topology.each_binding_of(next, kPerTurn, [&](const amqp::Binding& binding) {
      const amqp::Destination to = binding.destination;
      if (!to.is_exchange() && view.place(to.queue()).exclusive_to != amqp::ConnectionNumber::none) return;
      Json::Object object{{"source", Json(topology.exchange_name(binding.source))}};
      if (!only_) object.emplace_back("vhost", view.name());
      object.emplace_back("destination",
                          to.is_exchange() ? topology.exchange_name(to.exchange()) : topology.queue_name(to.queue()));
      object.emplace_back("destination_type", to.is_exchange() ? "exchange" : "queue");
      object.emplace_back("routing_key", binding.key);
      object.emplace_back("arguments", to_json_object(amqp::Table(binding.arguments)));
      bindings_.push_back(std::move(object));
    });
  }

  /// Their arguments are with their hosts.
  void export_queues(const amqp::VhostView& view, std::uint32_t& next) {
    std::map<std::uint32_t, std::vector<QueueId>> by_loop;
    for (std::uint32_t left = kPerTurn; left > 0 && next < view.queue_numbers(); ++next) {
      const amqp::QueuePlace& place = view.place(static_cast<amqp::QueueNumber>(next));
      if (place.queue.value == 0 || place.exclusive_to != amqp::ConnectionNumber::none) continue;
      by_loop[place.loop].push_back(place.queue);
      --left;
    }
    const auto missing = std::make_shared<std::size_t>(by_loop.size() + 1);
    const auto one_less = [self = shared_from_this(), missing] {
      if (--*missing == 0) self->later();
    };
    for (auto& [loop, queues] : by_loop)
      ask(
          self_, services_.queue_host(loop), DescribeQueues{std::move(queues)},
          [self = shared_from_this(), one_less](const QueuesDescribed& described) {
            for (const QueueDescription& queue : described.queues) self->export_queue(queue);
            one_less();
          },
          [self = shared_from_this(), one_less](const caf::error&) {
            self->has_failed_ = true;
            one_less();
          });
    one_less();
  }

  void export_queue(const QueueDescription& queue) {
    const auto name = amqp::parse_host_name(queue.name);
    const auto definition = amqp::QueueDefinition::decode(queue.definition);
    const auto view = name ? services_.amqp.find(name->vhost) : nullptr;
    if (!view || !definition) return;
    Json::Object object = named(*view, name->queue);
    object.emplace_back("durable", definition->durable);
    object.emplace_back("auto_delete", definition->auto_delete);
    object.emplace_back("arguments", to_json_object(definition->table()));
    queues_.push_back(std::move(object));
  }

  void finish() {
    Json::Object all{{"product_name", Json("Braid")}};
    if (!only_) all.emplace_back("vhosts", Json(std::move(vhosts_)));
    all.emplace_back("parameters", Json(std::move(parameters_)));
    all.emplace_back("policies", Json(std::move(policies_)));
    all.emplace_back("queues", Json(std::move(queues_)));
    all.emplace_back("exchanges", Json(std::move(exchanges_)));
    all.emplace_back("bindings", Json(std::move(bindings_)));
    reply_(Json(std::move(all)));
  }

  AdminAgent* const self_;
  Services& services_;
  const std::optional<std::string> only_;
  const AdminReply<Json> reply_;
  std::map<std::string, Progress> names_;  ///< of virtual hosts that are not done
  const std::map<std::string, Json::Object> limits_ = kVhostLimits.find_all(*services_.directory.quotas());
  Json::Array vhosts_, parameters_, policies_, queues_, exchanges_, bindings_;
  bool has_failed_ = false;  ///< A queue host has not answered.
};

}  // namespace

void export_definitions(AdminAgent* self, Services& services, std::optional<std::string> vhost,
                        AdminReply<Json> reply) {
  std::make_shared<Export>(self, services, std::move(vhost), std::move(reply))->begin();
}

}  // namespace braid
