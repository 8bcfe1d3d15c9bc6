// Braid, Apache-2.0.
#include "actors/admin/call/stored_sessions.hpp"

#include <fmt/format.h>

#include "actors/admin/call/client_lists.hpp"
#include "actors/admin/stalled_shards.hpp"
#include "model/tenant.hpp"

namespace braid {
namespace {

// -- at the leader ----------------------------------------------------------------------------------------------------

/// Asks the registry of the agent's loop. If that lacks the shard, the call is refused, and goes to the next leader.
template <class Reply, class Request, class Responder>
void ask_registry(AdminAgent& agent, Request request, const Responder& responder, std::function<void(Reply&)> then) {
  ask(
      &agent, agent.services.clients[agent.loop().index().value], std::move(request),
      [then = std::move(then)](Reply& reply) { then(reply); },
      [responder](const caf::error&) { responder.refuse(Errc::not_leader); });
}

void describe_here(AdminAgent& agent, ShardId, const mqtt::DescribeSessions& request,
                   const calls::Responder<mqtt::DescribeSessions>& responder) {
  ask_registry<mqtt::SessionsDescribed>(agent, request, responder, [&agent, responder](const auto& described) {
    DescribeQueues queues;
    for (const mqtt::SessionFacts& each : described.sessions) queues.queues.push_back(each.queue);
    if (queues.queues.empty()) return responder.reply(described);
    const auto correct = [&agent, described, responder](const QueuesDescribed& rows) {
      std::map<QueueId, std::uint64_t> waiting;
      for (const QueueDescription& row : rows.queues) waiting[row.queue] = row.ready + row.unacknowledged;
      mqtt::SessionsDescribed corrected = described;
      for (mqtt::SessionFacts& each : corrected.sessions) {
        each.logged = waiting.try_emplace(each.queue, each.logged).first->second;
      }
      responder.reply(corrected);
    };
    ask(&agent, agent.services.queues[agent.loop().index().value], queues, correct,
        [responder](const caf::error&) { responder.refuse(Errc::not_leader); });
  });
}

void list_here(AdminAgent& agent, ShardId shard, const mqtt::ListSessions& request,
               const calls::Responder<mqtt::ListSessions>& responder) {
  const auto pager = std::make_shared<Pager<bool>>(
      PageWish{request.after, std::max<std::size_t>(request.limit, 1), request.search, request.prefix});
  const mqtt::WalkSessions walk{
      shard, [pager, wanted = request.connected](const std::string& id, bool connected) {
        if (connected == wanted.value_or(connected) && pager->wish.matches(said_client_id(id)))
          pager->offer(id, [] { return true; });
      }};
  ask_registry<mqtt::SessionsWalked>(agent, walk, responder, [pager, responder](const auto&) {
    mqtt::SessionsListed listed{{}, pager->total, pager->next().has_value()};
    for (const auto& [id, nothing] : pager->things) listed.client_ids.push_back(id);
    responder.reply(listed);
  });
}

/// As a client would that connects with Clean Start and goes again: that is answered when the end is in the log.
void remove_here(AdminAgent& agent, ShardId shard, const mqtt::RemoveSession& request,
                 const calls::Responder<mqtt::RemoveSession>& responder) {
  const auto claimed = [&agent, request, responder,
                        epoch = agent.services.shard_lives.of(shard).leadership()](const mqtt::ClientClaimed& reply) {
    tell_from_outside(agent.services.clients[agent.loop().index().value],
                      mqtt::ReleaseClient{request.client_id, agent.id(), {}, {}});
    if (reply.failed && epoch->is_over()) return responder.refuse(Errc::not_leader);
    responder.reply({reply.failed, !reply.granted});
  };
  ask_registry<mqtt::ClientClaimed>(agent, mqtt::ClaimClient{request.client_id, agent.id()}, responder, claimed);
}

template <class Request>
void serve_for_shards(const std::vector<Services*>& all, Services& services,
                      void (*work)(AdminAgent&, ShardId, const Request&, const calls::Responder<Request>&)) {
  services.call_handlers[static_cast<std::size_t>(calls::CallOf<Request>::kind)] =
      [all, &services, work](const calls::Caller& caller, const cluster::CallBody& body,
                             const calls::Respond& respond) {
        const auto request = calls::decode<Request>(body);
        if (!request) return false;
        const auto handle = spawn_on<AdminAgent>(services.loop, all, services);
        auto& agent = *static_cast<AdminAgent*>(caf::actor_cast<caf::abstract_actor*>(handle));
        const calls::Responder<Request> responder([&agent, respond](Errc error, cluster::CallBody answer) {
          respond(error, std::move(answer));
          agent.quit();
        });
        agent.enter([&] { work(agent, caller.shard, *request, responder); });
        return true;
      };
}

// -- at the caller ----------------------------------------------------------------------------------------------------

template <class Request>
void call_leader(AdminCall& call, ShardId shard, const Request& request,
                 std::function<void(calls::ReplyTo<Request>&)> then) {
  // A single node answers when it can, however long its disk takes.
  const calls::Patience patience = call.services.is_replicated()
                                       ? calls::Patience{15'000, 5000}
                                       : calls::Patience{calls::Patience::kForever, calls::Patience::kForever};
  calls::call(&call, call.services, {shard}, request, patience, [&call, shard, then = std::move(then)](auto answer) {
    if (answer) return then(*answer);
    const NodeId leader = call.services.leader_of(shard);
    call.note_unanswered(leader);
    call.fail(503, "unavailable",
              fmt::format("node {}, which leads shard {}, does not answer", leader.value, shard.value), "try again");
  });
}

}  // namespace

void serve_session_calls(const std::vector<Services*>& all, Services& services) {
  serve_for_shards(all, services, describe_here);
  serve_for_shards(all, services, list_here);
  serve_for_shards(all, services, remove_here);
}

std::string_view said_client_id(std::string_view whole) {
  const std::string_view tenant = tenant_of_client(whole);
  return whole.substr(tenant.empty() ? 0 : tenant.size() + 1);
}

void describe_sessions(AdminCall& call, const std::vector<std::string>& ids, std::size_t most_filters,
                       const std::function<void(const std::shared_ptr<SessionMap>&)>& then) {
  const auto found = std::make_shared<SessionMap>();
  std::map<ShardId, std::vector<std::string>> by_shard;
  for (const std::string& id : ids) by_shard[mqtt::client_shard(call.services, id)].push_back(id);
  std::erase_if(by_shard, [stalled = StalledShards(call)](const auto& each) { return stalled.skip(each.first); });
  if (by_shard.empty()) return then(found);
  const auto missing = std::make_shared<std::size_t>(by_shard.size());
  for (const auto& [shard, its] : by_shard)
    call_leader(call, shard, mqtt::DescribeSessions{its, most_filters}, [=](const mqtt::SessionsDescribed& described) {
      for (const mqtt::SessionFacts& each : described.sessions) (*found)[each.client_id] = each;
      if (--*missing == 0) then(found);
    });
}

void list_sessions(AdminCall& call, const mqtt::ListSessions& request,
                   const std::function<void(const mqtt::SessionsListed&)>& then) {
  const auto all = std::make_shared<mqtt::SessionsListed>();
  const auto list_shard = [&call, request, all, stalled = StalledShards(call)](std::size_t number,
                                                                               const AdminAgent::Then& next) {
    const ShardId shard{static_cast<std::uint32_t>(number)};
    if (stalled.skip(shard)) return next();
    call_leader(call, shard, request, [=](mqtt::SessionsListed& its) {
      std::vector<std::string>& ids = all->client_ids;
      const auto known = std::ssize(ids);
      std::ranges::move(its.client_ids, std::back_inserter(ids));
      std::ranges::inplace_merge(ids, ids.begin() + known);
      all->total += its.total;
      all->has_more |= its.has_more || ids.size() > request.limit;
      ids.resize(std::min<std::size_t>(ids.size(), request.limit));
      next();
    });
  };
  call.one_by_one(call.services.state_shards, list_shard, [all, then] { then(*all); });
}

void remove_session(AdminCall& call, const std::string& id,
                    const std::function<void(const mqtt::SessionRemoved&)>& then) {
  call_leader(call, mqtt::client_shard(call.services, id), mqtt::RemoveSession{id}, then);
}

}  // namespace braid
