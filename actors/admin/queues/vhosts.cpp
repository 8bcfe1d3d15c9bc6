// Braid, Apache-2.0.
#include "actors/admin/queues/vhosts.hpp"

#include "actors/admin/amqp_table.hpp"
#include "actors/vhosts/bridge_interface.hpp"

namespace braid {
namespace {

void no_such_vhost(AdminCall& call, const std::string& name) {
  call.fail(404, "unknown_vhost", "there is no virtual host '" + name + "'");
}

}  // namespace

amqp::DefinitionsActor definitions_of(const Services& services) {
  return services.queue_proxy;
}

void find_vhosts(AdminCall& call, const std::optional<std::string>& name,
                 std::function<void(std::vector<VhostRef>)> then) {
  if (!call.can_reach(ShardId{0})) return;
  const amqp::OpenVhost any{std::string(amqp::default_vhost)};
  call.inquire<amqp::Defined>(definitions_of(call.services), any, [&call, name, then](const amqp::Defined&) {
    const std::string tenant(call.caller.tenant());
    if (!tenant.empty() && name && name != tenant && name != amqp::default_vhost) return no_such_vhost(call, *name);
    std::vector<VhostRef> found;
    if (!name && tenant.empty())
      call.services.amqp.for_each(
          [&](const amqp::VhostView& each) { found.push_back(call.services.amqp.find(each.name())); });
    else if (const VhostRef one = call.services.amqp.find(tenant.empty() ? *name : tenant))
      found.push_back(one);
    else if (name)
      return no_such_vhost(call, *name);
    then(std::move(found));
  });
}

std::optional<std::string> vhost_named(const AdminCall& call) {
  if (!call.names.empty()) return call.names[0];
  return call.given.has("vhost") ? std::optional(call.given.text("vhost")) : std::nullopt;
}

bool may_see(const Caller& caller, Kind kind, std::string_view vhost, std::string_view name) {
  if (caller.is_unlimited()) return true;
  const Resource resource{kind, name.empty() ? "amq.default" : name, vhost};
  const security::Decision decision = caller.rights().decide(Verb::describe, resource);
  return decision || (!decision.is_forbidden() && caller.may(Verb::configure, resource));
}

bool allow_to_see(AdminCall& call, Kind kind, std::string_view vhost, std::string_view name) {
  return may_see(call.caller, kind, vhost, name) ||
         call.allow(Verb::describe, {kind, name.empty() ? "amq.default" : name, vhost});
}

void open_vhost(AdminCall& call, std::function<void(amqp::Access&, amqp::VhostView&)> then) {
  if (!call.can_reach(ShardId{0})) return;
  auto& access = call.access<amqp::Access>();
  amqp::OpenVhost request{call.names[0]};
  const auto keeper = access.open(request);
  if (!keeper) return refuse(call, {amqp::ReplyCode::access_refused, keeper.error().text});
  call.inquire<amqp::Defined>(**keeper, request, [&call, &access, then](const amqp::Defined&) {
    const VhostRef vhost = access.opened();
    if (!vhost) return no_such_vhost(call, call.names[0]);
    then(access, *vhost);
  });
}

void refuse(AdminCall& call, const amqp::TopologyError& error) {
  if (error.is_over_quota) return call.fail(429, "over_quota", error.text);
  switch (error.code) {
    case amqp::ReplyCode::access_refused:
      return call.answer(
          denial_at(call.path, call.caller.is_unlimited() ? "" : call.caller.principal().name, error.text));
    case amqp::ReplyCode::not_found:
      return call.fail(404, "not_found", error.text);
    case amqp::ReplyCode::internal_error:
    case amqp::ReplyCode::resource_error:
      return call.fail(503, "unavailable", error.text);
    default:
      return call.invalid(error.text);
  }
}

std::optional<amqp::QueuePlace> find_queue(AdminCall& call, const amqp::VhostView& vhost, const std::string& name) {
  if (const amqp::QueuePlace* place = vhost.find_queue(name); place && is_for_clients(*place))
    return is_local_queue(place->queue) || call.can_reach(shard_of(place->queue)) ? std::optional(*place)
                                                                                  : std::nullopt;
  call.fail(404, "unknown_queue", vhost.no_queue(name).text);
  return std::nullopt;
}

std::optional<amqp::QueuePlace> find_queue_to_read(AdminCall& call, amqp::Access& access,
                                                   const amqp::VhostView& vhost) {
  const std::string& name = call.names[1];
  if (const auto hosts = access.consume(name); !hosts) {
    refuse(call, hosts.error());
    return std::nullopt;
  }
  auto place = find_queue(call, vhost, name);
  if (!place) return place;
  if (place->type == amqp::QueueType::stream)
    call.invalid("the messages of a stream are those of its topic", "GET /api/v1/topics/NAME/messages");
  else if (!place->usable_by(amqp::ConnectionNumber::none) && !call.caller.may(Verb::alter, kCluster))
    refuse(call, vhost.locked(name));
  else
    return place;
  return std::nullopt;
}

bool is_for_clients(const amqp::QueuePlace& place) {
  return place.queue.value != 0 && place.exclusive_to != amqp::bridge_owner;
}

std::string exchange_named(const std::string& said) {
  return said == "amq.default" ? "" : said;
}

std::optional<Bytes> arguments_of(AdminCall& call) {
  const Json* given = call.given.body().find("arguments");
  // Clients in PHP and Erlang write an empty table as a list.
  if (!given || *given == Json() || *given == Json(Json::Array())) return Bytes();
  auto table = to_table(*given);
  if (table) return std::move(*table);
  call.invalid("'arguments': " + table.error());
  return std::nullopt;
}

std::string node_name(const Services& services) {
  return node_name(NodeId{services.settings.node_id});
}

std::string node_name(NodeId node) {
  return "braid@" + std::to_string(node.value);
}

}  // namespace braid
