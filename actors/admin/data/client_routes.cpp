// Braid, Apache-2.0.
//
// Who is connected, and the sessions of MQTT that outlive their connections.
#include "actors/admin/call/client_lists.hpp"
#include "actors/admin/call/clients.hpp"
#include "actors/admin/call/stored_sessions.hpp"
#include "actors/sessions/session_state.hpp"
#include "config/units.hpp"
#include "model/tenant.hpp"

namespace braid {
namespace {

// -- clients ----------------------------------------------------------------------------------------------------------

Json::Object client_json(const calls::ListedClient& listed, const SessionMap& sessions, bool with_details) {
  ClientFacts client = listed.facts;
  if (const auto at = sessions.find(whole_client_id(client.tenant, client.client_id));
      client.has_session == true && at != sessions.end()) {
    client.subscriptions = at->second.subscriptions;
    client.waiting = at->second.logged - std::min(at->second.logged, client.in_flight.value_or(0));
    for (const auto& [filter, qos] : at->second.filters) client.filters.push_back(filter);
  }
  Json::Object object{{"id", listed.id},
                      {"node", parse_integer(listed.id.substr(0, listed.id.find('-'))).value_or(0)},
                      {"protocol", listed.protocol},
                      {"client_id", client.client_id},
                      {"user", client.user},
                      {"tenant", client.tenant},
                      {"peer", peer_of(client)},
                      {"encrypted", client.encrypted},
                      {"connected_at", client.connected_ms},
                      {"unsent_bytes", count_json(client.unsent_bytes)}};
  for (const auto& [name, text] :
       {std::pair{"version", listed.version}, {"software", client.software}, {"vhost", client.vhost}})
    if (!text.empty()) object.emplace_back(name, text);
  for (const auto& [name, count] : {std::pair{"keep_alive_seconds", client.keep_alive_s},
                                    {"subscriptions", client.subscriptions},
                                    {"waiting", client.waiting},
                                    {"in_flight", client.in_flight},
                                    {"dropped", client.dropped},
                                    {"late_ms", client.late_ms},
                                    {"channels", client.channel_count},
                                    {"consumers", client.consumer_count}})
    if (count) object.emplace_back(name, count_json(*count));
  if (client.has_session) object.emplace_back("session", *client.has_session);
  for (const ClientFacts::Consumer& consumer : client.consumers) client.filters.push_back(consumer.queue);
  if (with_details) object.emplace_back("reads", Json::Array(client.filters.begin(), client.filters.end()));
  Json::Array senders;
  for (const ClientFacts::Sender& each : client.senders)
    senders.push_back(
        Json::Object{{"link", each.link}, {"address", each.address}, {"credit", count_json(each.credit)}});
  if (!senders.empty()) object.emplace_back("sends", std::move(senders));
  return object;
}

void add_session_id(const ClientFacts& client, std::vector<std::string>& ids) {
  if (client.has_session == true) ids.push_back(whole_client_id(client.tenant, client.client_id));
}

template <bool is_of_cluster>
void page_clients(AdminCall& call) {
  const auto wish = call.page_wish();
  if (!wish) return;
  const calls::ListClients request{*wish, call.given.text("protocol"), call.given.flag("slow"),
                                   call.given.text("sort") == "unsent"};
  const auto nodes = is_of_cluster ? find_nodes_to_ask(call) : std::vector{NodeId{call.services.settings.node_id}};
  list_clients(call, nodes, request, [&call, request](calls::ClientsListed& found) {
    const auto listed = call.share<calls::ClientsListed>(std::move(found));
    std::vector<std::string> ids;
    for (const calls::ListedClient& each : listed->clients) add_session_id(each.facts, ids);
    const auto next =
        listed->has_more && !request.slow_first ? std::optional(listed->clients.back().key) : std::nullopt;
    describe_sessions(call, ids, 0, [=, &call](const std::shared_ptr<SessionMap>& sessions) {
      const auto make = [listed, sessions] {
        Json::Array list;
        for (const calls::ListedClient& each : listed->clients) list.push_back(client_json(each, *sessions, false));
        return list;
      };
      call.answer_page("clients", listed->total, next, make);
    });
  });
}

template <bool is_of_cluster, bool kicks>
void reach_client(AdminCall& call) {
  const std::string& id = call.names[0];
  NodeId node{call.services.settings.node_id};
  for (const NodeId each : find_live_nodes(call.services))
    if (is_of_cluster && id.starts_with(std::to_string(each.value) + '-')) node = each;
  list_clients(call, {node}, {.id = id, .kicks = kicks}, [&call, &id, node](calls::ClientsListed& found) {
    if (!call.unanswered.empty())
      return call.fail(503, "unavailable",
                       "node " + std::to_string(node.value) + ", which has the connection, does not answer",
                       "try again");
    if (found.clients.empty())
      return call.fail(
          404, "unknown_client",
          std::string(is_of_cluster ? "no connection" : "no connection of this node") + " has the id " + id,
          "it is the 'id' of GET /api/v1/clients?search=CLIENT_ID");
    if (kicks) return call.answer(Json::Object{{"kicked", id}});
    const auto client = std::make_shared<calls::ListedClient>(std::move(found.clients.front()));
    std::vector<std::string> ids;
    add_session_id(client->facts, ids);
    describe_sessions(
        call, ids, ClientFacts::kMostDetails, [&call, client](const std::shared_ptr<SessionMap>& sessions) {
          call.answer(made_elsewhere([client, sessions] { return client_json(*client, *sessions, true); }));
        });
  });
}

// -- sessions ---------------------------------------------------------------------------------------------------------

Json::Object session_json(const std::string& prefix, const mqtt::SessionFacts& session) {
  Json::Object object{
      {"client_id", said_client_id(session.client_id)}, {"tenant", tenant_of_client(session.client_id)},
      {"connected", session.connection != 0},           {"subscriptions", count_json(session.subscriptions)},
      {"waiting", count_json(session.logged)},          {"will", session.has_will}};
  const mqtt::RemoteHolder* const remote = session.holder.get();
  const std::string client = remote
                                 ? client_id_prefix(remote->node, remote->first_epoch) + std::to_string(remote->actor)
                                 : prefix + std::to_string(session.connection);
  object.emplace_back("client", session.connection == 0 ? Json() : Json(client));
  object.emplace_back("expiry_seconds",
                      session.expiry_s == mqtt::never_expires ? Json() : count_json(session.expiry_s));
  object.emplace_back("away_since", session.away_since_ms == 0 ? Json() : Json(session.away_since_ms));
  object.emplace_back("shard", std::int64_t{shard_of(session.queue).value});
  return object;
}

void page_sessions(AdminCall& call) {
  const auto wish = call.page_wish();
  if (!wish) return;
  mqtt::ListSessions request{wish->after, wish->limit, wish->search, wish->prefix};
  if (call.given.has("connected")) request.connected = call.given.flag("connected");
  list_sessions(call, request, [&call](const mqtt::SessionsListed& listed) {
    const auto next = listed.has_more ? std::optional(listed.client_ids.back()) : std::nullopt;
    describe_sessions(call, listed.client_ids, 0,
                      [&call, next, total = listed.total](const std::shared_ptr<SessionMap>& sessions) {
                        call.answer_page("sessions", total, next, [sessions, prefix = client_id_prefix(call.services)] {
                          Json::Array list;
                          for (const auto& [id, session] : *sessions) list.push_back(session_json(prefix, session));
                          return list;
                        });
                      });
  });
}

void with_session(AdminCall& call, std::function<void(const mqtt::SessionFacts&)> then) {
  const std::string id = whole_client_id(call.given.text("tenant"), call.names[0]);
  if (!call.can_reach(mqtt::client_shard(call.services, id))) return;
  describe_sessions(call, {id}, ClientFacts::kMostDetails, [&call, then](const std::shared_ptr<SessionMap>& found) {
    if (found->empty()) return call.fail(404, "unknown_session", "there is no session '" + call.names[0] + "'");
    then(found->begin()->second);
  });
}

void show_session(AdminCall& call) {
  with_session(call, [&call](const mqtt::SessionFacts& session) {
    call.answer(made_elsewhere([session, prefix = client_id_prefix(call.services)] {
      Json::Array filters;
      for (const auto& [filter, qos] : session.filters)
        filters.push_back(Json::Object{{"filter", filter}, {"qos", std::int32_t{qos}}});
      Json::Object object = session_json(prefix, session);
      object.emplace_back("filters", std::move(filters));
      return object;
    }));
  });
}

void delete_session(AdminCall& call) {
  with_session(call, [&call](const mqtt::SessionFacts& session) {
    remove_session(call, session.client_id, [&call](const mqtt::SessionRemoved& removed) {
      if (removed.has_failed) return call.fail(Errc::storage_failed, "the end of the session cannot be stored");
      if (removed.is_in_use)
        return call.fail(409, "session_in_use", "its client has connected again meanwhile", "try again");
      call.answer(Json::Object{{"deleted", call.names[0]}});
    });
  });
}

constexpr AdminRoute kClientRoutes[] = {
    {"GET", "/api/v1/clients", kLookAtCluster, task_of_any_node<page_clients<true>>},
    {"GET", "/api/v1/clients/*", kLookAtCluster, task_of_any_node<reach_client<true, false>>},
    {"DELETE", "/api/v1/clients/*", kAdminister, task_of_any_node<reach_client<true, true>>},
    {"GET", "/api/v1/nodes/self/clients", kLookAtCluster, task_of_any_node<page_clients<false>>},
    {"GET", "/api/v1/nodes/self/clients/*", kLookAtCluster, task_of_any_node<reach_client<false, false>>},
    {"DELETE", "/api/v1/nodes/self/clients/*", kAdminister, task_of_any_node<reach_client<false, true>>},
};
constexpr AdminRoute kSessionRoutes[] = {
    {"GET", "/api/v1/sessions", kLookAtCluster, task<with_all_sessions<page_sessions>>},
    {"GET", "/api/v1/sessions/*", kLookAtCluster, task<with_all_sessions<show_session>>},
    {"DELETE", "/api/v1/sessions/*", kAdminister, task<with_all_sessions<delete_session>>},
};

}  // namespace

std::span<const AdminRoute> client_routes() {
  return kClientRoutes;
}

std::span<const AdminRoute> session_routes() {
  return kSessionRoutes;
}

}  // namespace braid
