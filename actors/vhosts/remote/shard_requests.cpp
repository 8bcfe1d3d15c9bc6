// Braid, Apache-2.0.
#include "actors/vhosts/remote/shard_requests.hpp"

#include <algorithm>

namespace braid::amqp {

bool ShardRequests::leads_any(NodeId node) const {
  return std::ranges::any_of(leaders_, [node](const Leader& each) { return each.node == node; });
}

bool ShardRequests::has_open_requests(ShardId shard) const {
  return std::ranges::any_of(
      open_, [shard](const auto& each) { return std::ranges::binary_search(each.second.request.shards, shard); });
}

void ShardRequests::request(QueueRequest request, Answer answer) {
  const std::uint64_t number = request.number;
  const QueueRequest& whole =
      open_.emplace_hint(open_.end(), number, OpenRequest{std::move(request), std::move(answer)})->second.request;
  const Leader& first = leader_of(whole.shards.front());
  const auto goes_with_first = [&](ShardId shard) {
    return leader_of(shard).is_ready && leader_of(shard).node == first.node;
  };
  if (std::ranges::all_of(whole.shards, goes_with_first)) return send_part(whole, whole.shards);
  // A leader holds back the requests of a shard that is not ready, so these must not share a frame with any other.
  std::map<NodeId, std::vector<ShardId>> by_node;
  for (const ShardId shard : whole.shards) {
    const Leader& leader = leader_of(shard);
    if (leader.is_ready)
      by_node[*leader.node].push_back(shard);
    else if (leader.node)
      send_part(whole, {shard});
  }
  for (const auto& [node, shards] : by_node) send_part(whole, shards);
}

void ShardRequests::send_part(const QueueRequest& whole, const std::vector<ShardId>& shards) {
  const NodeId node = *leader_of(shards.front()).node;
  std::uint64_t frame = 0;
  if (shards.size() == whole.shards.size()) {
    frame = send_(node, whole);
  } else {
    QueueRequest part = whole;
    part.shards = shards;
    if (auto* publish = std::get_if<PublishToQueues>(&part.body))
      std::erase_if(publish->queues,
                    [&](QueueId queue) { return !std::ranges::binary_search(shards, shard_of(queue)); });
    frame = send_(node, part);
  }
  for (const ShardId shard : shards) leaders_[shard.value].last_frame = frame;
}

void ShardRequests::tell(ShardId shard, std::uint64_t session, QueueRequest::Body body) {
  Leader& leader = leaders_[shard.value];
  if (leader.node) leader.last_frame = send_(*leader.node, {session, 0, std::move(body), {shard}});
}

bool ShardRequests::take_answer(NodeId from, QueueEvent& event) {
  const auto found = open_.find(event.number);
  if (found == open_.end()) return true;
  QueueRequest& request = found->second.request;
  std::erase_if(event.shards, [&](ShardId shard) {
    return !std::ranges::binary_search(request.shards, shard) || leader_of(shard).node != from;
  });
  if (event.shards.empty()) return true;
  if (!std::ranges::is_sorted(event.shards)) return false;
  const auto is_answered = [&](ShardId shard) { return std::ranges::binary_search(event.shards, shard); };
  std::erase_if(request.shards, is_answered);
  if (request.shards.empty()) return open_.extract(found).mapped().answer(event, true);
  if (auto* publish = std::get_if<PublishToQueues>(&request.body))
    std::erase_if(publish->queues, [&](QueueId queue) { return is_answered(shard_of(queue)); });
  return found->second.answer(event, false);
}

bool ShardRequests::attach(ShardId shard, NodeId node, const ShardOpened& opened) {
  Leader& leader = leaders_[shard.value];
  if (opened.epoch < leader.epoch) return false;
  leader = {node, opened.epoch};
  tell(shard, 0, AttachShard{opened.opening});
  return true;
}

void ShardRequests::resend(const std::set<ShardId>& shards) {
  for (const auto& [number, open] : open_)
    for (const ShardId shard : open.request.shards)
      if (shards.contains(shard)) send_part(open.request, {shard});
}

void ShardRequests::detach_from(NodeId node) {
  for (Leader& leader : leaders_)
    if (leader.node == node) leader = {std::nullopt, leader.epoch};
}

void ShardRequests::fail_if(const std::function<bool(const QueueRequest&)>& fails) {
  std::vector<OpenRequest> failed;
  for (auto at = open_.begin(); at != open_.end();)
    fails(at->second.request) ? failed.push_back(std::move(open_.extract(at++).mapped())) : void(++at);
  for (OpenRequest& each : failed) {
    QueueEvent event{0, each.request.number, RequestFailed{}, each.request.shards};
    each.answer(event, true);
  }
}

void ShardRequests::forget_requests_of(std::uint64_t session) {
  std::erase_if(open_, [session](const auto& each) { return each.second.request.session == session; });
}

}  // namespace braid::amqp
