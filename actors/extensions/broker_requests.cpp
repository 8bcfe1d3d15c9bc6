// Braid, Apache-2.0.
#include "actors/extensions/broker_requests.hpp"

#include <algorithm>
#include <braid/encoding.hpp>
#include <braid/requests.hpp>
#include <stdexcept>
#include <string>

#include "actors/extensions/admin_answers.hpp"
#include "actors/extensions/instance.hpp"

namespace braid {
namespace {

LocalAdminRequest route_of(const ext::DescribePartition& it) {
  return {"GET", {"api", "v1", "topics", it.topic}};
}
LocalAdminRequest route_of(const ext::TrimPartition& it) {
  return {"POST",
          {"api", "v1", "topics", it.topic, "trim"},
          {},
          Json::Object{{"before", std::to_string(std::max<std::int64_t>(it.before, 0))},
                       {"partitions", Json::Array{Json(it.partition)}}}};
}
LocalAdminRequest route_of(const ext::DescribeQueue& it) {
  return {"GET", {"api", "queues", it.vhost, it.name}};
}
LocalAdminRequest route_of(const ext::PurgeQueue& it) {
  return {"DELETE", {"api", "queues", it.vhost, it.name, "contents"}};
}
LocalAdminRequest route_of(const ext::DescribeGroup& it) {
  return {"GET", {"api", "v1", "groups", it.name}};
}
LocalAdminRequest route_of(const ext::DeleteGroup& it) {
  return {"DELETE", {"api", "v1", "groups", it.name}};
}
LocalAdminRequest route_of(const ext::DescribeSession& it) {
  LocalAdminRequest request{"GET", {"api", "v1", "sessions", it.client_id}};
  if (!it.tenant.empty()) request.query["tenant"] = it.tenant;
  return request;
}
LocalAdminRequest route_of(const ext::DeleteSession& it) {
  LocalAdminRequest request = route_of(ext::DescribeSession{it.client_id, it.tenant});
  request.method = "DELETE";
  return request;
}

ext::Status leader_is_silent() {
  return {ext::Status::Code::unavailable, "its leader does not answer"};
}

ext::Status read_reply(const ext::DescribePartition& asked, const Json& body, ext::DescribePartition::Reply& reply) {
  for (const Json& each : body.items("partitions")) {
    if (integer_in(each, "partition") != asked.partition) continue;
    reply = {integer_in(each, "log_start"), integer_in(each, "end", -1), integer_in(each, "bytes"),
             int32_in(each, "shard"), int32_in(each, "leader")};
    return reply.end < 0 ? leader_is_silent() : ext::Status{};
  }
  return {ext::Status::Code::not_found, "the topic has no such partition"};
}

ext::Status read_reply(const ext::DescribeQueue&, const Json& body, ext::DescribeQueue::Reply& reply) {
  reply = {integer_in(body, "messages_ready", -1), integer_in(body, "messages_unacknowledged"),
           integer_in(body, "message_bytes_ready"), integer_in(body, "consumers")};
  return reply.ready < 0 ? leader_is_silent() : ext::Status{};
}

ext::Status read_reply(const ext::DescribeGroup&, const Json& body, ext::DescribeGroup::Reply& reply) {
  if (const Json* group = body.find("group")) reply.state = group->text("state");
  for (const Json& each : body.items("members")) reply.members.push_back(each.text("id"));
  for (const Json& each : body.items("offsets"))
    reply.positions.push_back(
        {each.text("topic"), int32_in(each, "partition"), integer_in(each, "committed"), integer_in(each, "lag")});
  return {};
}

ext::Status read_reply(const ext::DescribeSession&, const Json& body, ext::DescribeSession::Reply& reply) {
  const Json* connected = body.find("connected");
  reply.is_connected = connected && *connected == Json(true);
  reply.waiting = integer_in(body, "waiting");
  for (const Json& each : body.items("filters")) reply.filters.push_back(each.text("filter"));
  return {};
}

template <class Request>
ext::Status read_reply(const Request&, const Json&, ext::NoReply&) {
  return {};
}

template <class Request>
bool try_request(ExtensionInstance& instance, std::string_view name, std::string_view payload, const TakeReply& done) {
  if (name != ext::encoding::name_of<Request>()) return false;
  const auto request = ext::encoding::decode<Request>(payload);
  LocalAdminRequest call = route_of(request);
  // An empty name would turn the request into one for the list.
  if (std::ranges::count(call.path, "") != 0) throw std::invalid_argument("a name in the request is empty");
  instance.ask_admin(std::move(call), [request, done](int http_status, const Json& body) {
    typename Request::Reply reply;
    ext::Status status = status_of_admin_answer(http_status, body);
    if (status) status = read_reply(request, body, reply);
    done(status, ext::encoding::encode(reply));
  });
  return true;
}

template <class... Requests>
bool try_requests(ExtensionInstance& instance, std::string_view name, std::string_view payload, const TakeReply& done) {
  return (try_request<Requests>(instance, name, payload, done) || ...);
}

}  // namespace

void ask_broker_actor(ExtensionInstance& instance, std::string_view name, std::string_view payload,
                      const TakeReply& done) try {
  if (!try_requests<ext::DescribePartition, ext::TrimPartition, ext::DescribeQueue, ext::PurgeQueue, ext::DescribeGroup,
                    ext::DeleteGroup, ext::DescribeSession, ext::DeleteSession>(instance, name, payload, done))
    throw std::invalid_argument("the broker does not know the request " + std::string(name));
} catch (const std::exception& mistake) {
  instance.soon([done, text = std::string(mistake.what())] { done({ext::Status::Code::invalid, text}, {}); });
}

}  // namespace braid
