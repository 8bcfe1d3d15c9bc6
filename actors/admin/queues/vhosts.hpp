// Braid, Apache-2.0.
//
// The way of a call into AMQP's virtual hosts: to look at what is defined there, or to act as a client's connection
// would.
#pragma once

#include "actors/access/amqp_access.hpp"
#include "actors/admin/call/call.hpp"

namespace braid {

using VhostRef = std::shared_ptr<amqp::VhostView>;

/// Returns the store of definitions, or in a cluster its proxy.
amqp::DefinitionsActor definitions_of(const Services& services);
/// The one of that name, or all, as far as they are the tenant's; when what is stored has been read. One that is not
/// there is answered.
void find_vhosts(AdminCall& call, const std::optional<std::string>& name,
                 std::function<void(std::vector<VhostRef>)> then);
/// That of the path's first name, else of the parameter, else none.
std::optional<std::string> vhost_named(const AdminCall& call);
/// Of a queue or an exchange: who may do anything with it sees it.
bool may_see(const Caller& caller, Kind kind, std::string_view vhost, std::string_view name);
/// The same for one that was asked for. False: that is answered.
bool allow_to_see(AdminCall& call, Kind kind, std::string_view vhost, std::string_view name);

/// Opens the one of the path's first name, as connection.open does.
void open_vhost(AdminCall& call, std::function<void(amqp::Access&, amqp::VhostView&)> then);
/// Answers with AMQP's reason.
void refuse(AdminCall& call, const amqp::TopologyError& error);
/// Asks the keeper of definitions, if the client may; `then` unless it is refused.
template <class Reply = amqp::Defined, class Request>
void define(AdminCall& call, amqp::Access& access, const Request& request, AdminAgent::Then then) {
  const auto keeper = access.define(request);
  if (!keeper) return refuse(call, keeper.error());
  call.inquire<Reply>(**keeper, request,
                      [&call, then](const Reply& done) { done.refusal ? refuse(call, *done.refusal) : then(); });
}

/// Answers a deletion as the keeper has: this loop's directory does not know what has come in between.
template <class Reply>
void answer_dropped(AdminCall& call, const Reply& done) {
  if (done.refusal) return refuse(call, *done.refusal);
  done.was_there ? call.answer(Json(), 204) : call.fail(404, "not_found", {});
}

/// The queue of the path's second name. Nothing: there is none, and that is answered.
std::optional<amqp::QueuePlace> find_queue(AdminCall& call, const amqp::VhostView& vhost, const std::string& name);
/// That, for who may take its messages.
std::optional<amqp::QueuePlace> find_queue_to_read(AdminCall& call, amqp::Access& access, const amqp::VhostView& vhost);
/// The broker's own is nobody's business.
bool is_for_clients(const amqp::QueuePlace& place);
/// Paths call the one without a name "amq.default".
std::string exchange_named(const std::string& said);
/// The body's "arguments". Nothing: they are no table, and that is answered.
std::optional<Bytes> arguments_of(AdminCall& call);
/// "braid@1"
std::string node_name(const Services& services);
std::string node_name(NodeId node);

}  // namespace braid
