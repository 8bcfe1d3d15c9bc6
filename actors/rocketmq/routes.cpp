// Braid, Apache-2.0.
//
// The name server. Every node serves every queue, so a route names one broker, at the address of the node that was
// asked.
#include "actors/rocketmq/handlers.hpp"
#include "codecs/rocketmq/names.hpp"
#include "config/version.hpp"

namespace braid::rocketmq {
namespace {

Json broker_json(const Session& session) {
  return Json::Object{{"brokerAddrs", Json::Object{{"0", session.broker_address()}}},
                      {"brokerName", kBrokerName},
                      {"cluster", kClusterName}};
}

void respond_with_route(Session& session, const Call& call, std::int64_t queues) {
  constexpr std::int32_t kReadAndWrite = 6;
  const Json queue_data = Json::Object{{"brokerName", kBrokerName},
                                       {"perm", kReadAndWrite},
                                       {"readQueueNums", queues},
                                       {"topicSysFlag", 0},
                                       {"writeQueueNums", queues}};
  session.respond_with_json(call, Json::Object{{"brokerDatas", Json::Array{broker_json(session)}},
                                               {"filterServerTable", Json::Object()},
                                               {"queueDatas", Json::Array{queue_data}}});
}

}  // namespace

void find_route(Session& session, const Call& call, const Command& request) {
  const std::string_view name = request.text("topic");
  if (name == kTemplateTopic && !session.services.settings.rocketmq_protocol.auto_create_topics)
    return session.refuse(call, {ResponseCode::no_topic, "rocketmq.auto_create_topics is off"});
  if (name == kTemplateTopic || name == kClusterName) return respond_with_route(session, call, kTemplateQueues);
  // A consumer asks for its retry topic before the heartbeat that creates it, and would ask again only after 30
  // seconds.
  if (group_of_retry_topic(name)) return respond_with_route(session, call, 1);
  const auto topic = session.access.open_topic(Verb::describe, name);
  if (!is_refused(session, call, topic)) respond_with_route(session, call, std::ssize((*topic)->partitions));
}

void describe_cluster(Session& session, const Call& call, const Command&) {
  session.respond_with_json(call,
                            Json::Object{{"brokerAddrTable", Json::Object{{kBrokerName, broker_json(session)}}},
                                         {"clusterAddrTable", Json::Object{{kClusterName, Json::Array{kBrokerName}}}}});
}

/// mqadmin 4 requires the rates, which Braid does not measure.
void describe_node(Session& session, const Call& call, const Command&) {
  const Json table = Json::Object{{"brokerVersionDesc", "Braid-" + std::string(version)},
                                  {"brokerActive", "true"},
                                  {"putTps", "NaN"},
                                  {"getTransferedTps", "NaN"},
                                  {"getTransferredTps", "NaN"}};
  session.respond_with_json(call, Json::Object{{"table", table}});
}

}  // namespace braid::rocketmq
