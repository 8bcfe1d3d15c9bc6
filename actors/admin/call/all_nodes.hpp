// Braid, Apache-2.0.
//
// Asks all nodes of the cluster for their parts of a result. A node that does not answer is left out, and the response
// names it.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "actors/admin/admin_agent.hpp"
#include "actors/log/calls/call.hpp"

namespace braid {

inline constexpr calls::Patience kAskNodeOnce{3000, 0};

template <class Request>
using TakeReply = std::function<void(const calls::ReplyTo<Request>&)>;

/// Answers each call of this kind in an agent of its own, with `work(agent, request, take_reply)`.
template <class Request, class Work>
void serve_with_agent(const std::vector<Services*>& all, Services& services, Work work) {
  services.call_handlers[static_cast<std::size_t>(calls::CallOf<Request>::kind)] =
      [all, &services, work](const calls::Caller&, const cluster::CallBody& body, const calls::Respond& respond) {
        const auto request = calls::decode<Request>(body);
        if (!request) return false;
        const auto handle = spawn_on<AdminAgent>(services.loop, all, services);
        auto& agent = *static_cast<AdminAgent*>(caf::actor_cast<caf::abstract_actor*>(handle));
        agent.enter([&] {
          work(agent, *request, [&agent, respond](const calls::ReplyTo<Request>& reply) {
            respond(Errc::none, calls::encode(reply));
            agent.quit();
          });
        });
        return true;
      };
}

/// Returns this node, and then all others that are not fenced.
std::vector<NodeId> find_live_nodes(Services& services);
/// Returns the same, and notes the cluster's other nodes as unanswered.
std::vector<NodeId> find_nodes_to_ask(AdminAgent& agent);

/// Asks all nodes at once. This node answers with `work`, as in `serve_with_agent`.
template <class Request, class Work>
void ask_all_nodes(AdminAgent& agent, const Request& request, const Work& work,
                   const std::type_identity_t<std::function<void(NodeId, const calls::ReplyTo<Request>&)>>& take,
                   const AdminAgent::Then& done) {
  const std::vector<NodeId> nodes = find_nodes_to_ask(agent);
  const auto finish_one = [missing = std::make_shared<std::size_t>(nodes.size()), done] {
    if (--*missing == 0) done();
  };
  for (const NodeId node : std::span(nodes).subspan(1))
    calls::call(&agent, agent.services, {ShardId{0}, std::nullopt, node}, request, kAskNodeOnce,
                [&agent, node, take, finish_one](const auto& answer) {
                  answer ? take(node, *answer) : agent.note_unanswered(node);
                  finish_one();
                });
  work(agent, request, [own = nodes.front(), take, finish_one](const calls::ReplyTo<Request>& reply) {
    take(own, reply);
    finish_one();
  });
}

}  // namespace braid
