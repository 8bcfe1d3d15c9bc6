// Braid, Apache-2.0.
#include "actors/vhosts/remote/shard_requests.hpp"

#include <algorithm>
#include <cassert>

namespace braid::amqp {

bool ShardRequests::leads_any(NodeId node) const {
  return std::ranges::any_of(leaders_, [node](const Leader& each) { return each.node == node; });
}

bool ShardRequests::has_open_requests(ShardId shard) const {
  return std::ranges::any_of(pending_.all(), [shard](const auto& each) {
    return std::ranges::binary_search(each.second.request.shards, shard);
  });
}

void ShardRequests::request(QueueRequest request, Pending::Answer answer) {
  const QueueRequest& whole = pending_.add(std::move(request), std::move(answer));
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
  assert(std::ranges::all_of(shards, [&](ShardId each) { return leader_of(each).node == node; }) &&
         "a part goes to the leader of all its shards");
  std::uint64_t frame = 0;
  if (shards.size() == whole.shards.size()) {
    frame = send_(node, whole);
  } else {
    QueueRequest part = whole;
    part.shards = shards;
    if (auto* publish = std::get_if<PublishToQueues>(&part.body))
      std::erase_if(publish->queues,
                    [&](QueueId queue) { return !std::ranges::binary_search(shards, shard_of(queue)); });
    frame = send_(node, std::move(part));
  }
  for (const ShardId shard : shards) leaders_[shard.value].last_frame = frame;
}

void ShardRequests::tell(ShardId shard, std::uint64_t session, QueueRequest::Body body) {
  Leader& leader = leaders_[shard.value];
  if (leader.node) leader.last_frame = send_(*leader.node, {session, 0, std::move(body), {shard}});
}

bool ShardRequests::take_answer(NodeId from, QueueEvent& event) {
  Pending::Entry* const found = pending_.find(event.number);
  if (!found) return true;
  QueueRequest& request = found->request;
  std::erase_if(event.shards, [&](ShardId shard) {
    return !std::ranges::binary_search(request.shards, shard) || leader_of(shard).node != from;
  });
  if (event.shards.empty()) return true;
  if (!std::ranges::is_sorted(event.shards)) return false;
  const auto is_answered = [&](ShardId shard) { return std::ranges::binary_search(event.shards, shard); };
  for (const ShardId shard : event.shards) progress_[shard.value].has_answered = true;
  std::erase_if(request.shards, is_answered);
  if (request.shards.empty()) return pending_.finish(event);
  if (auto* publish = std::get_if<PublishToQueues>(&request.body))
    std::erase_if(publish->queues, [&](QueueId queue) { return is_answered(shard_of(queue)); });
  event.is_partial = true;
  return found->answer(event);
}

bool ShardRequests::attach(ShardId shard, NodeId node, const ShardOpened& opened) {
  Leader& leader = leaders_[shard.value];
  if (opened.epoch < leader.epoch) return false;
  leader = {node, opened.epoch};
  tell(shard, 0, AttachShard{opened.opening});
  return true;
}

void ShardRequests::resend(const std::set<ShardId>& shards) {
  for (const auto& [number, open] : pending_.all())
    for (const ShardId shard : open.request.shards)
      if (shards.contains(shard)) send_part(open.request, {shard});
}

void ShardRequests::detach_from(NodeId node) {
  for (Leader& leader : leaders_)
    if (leader.node == node) leader = {std::nullopt, leader.epoch};
}

void ShardRequests::fail_if(const std::function<bool(const QueueRequest&)>& fails) {
  for (Pending::Entry& each : pending_.extract_if(fails)) {
    QueueEvent event{0, each.request.number, RequestFailed{}, each.request.shards};
    each.answer(event);
  }
}

std::map<std::uint64_t, std::uint64_t> ShardRequests::refuse_stalled(calls::StalledPublishes& stalls,
                                                                     std::int64_t now_ms) {
  for (Progress& each : progress_)
    if (std::exchange(each.has_answered, false)) each.answered_ms = now_ms;
  stalls.begin_pass();
  std::set<std::uint64_t> refused;
  std::map<std::uint64_t, std::uint64_t> waiting_bytes;
  for (const auto& [number, open] : pending_.all()) {
    if (open.request.publisher == 0) continue;
    const auto is_stalled = [&, since_ms = open.request.since_ms](ShardId shard) {
      return stalls.is_stalled(shard, std::max(since_ms, progress_[shard.value].answered_ms));
    };
    const std::uint64_t bytes = std::get<PublishToQueues>(open.request.body).batch.size();
    if (std::ranges::all_of(open.request.shards, is_stalled) && stalls.must_refuse(open.request.publisher, bytes))
      refused.insert(number);
    else
      waiting_bytes[open.request.publisher] += bytes + calls::StalledPublishes::kBytesBesideBatch;
  }
  if (!refused.empty()) fail_if([&](const QueueRequest& each) { return refused.contains(each.number); });
  return waiting_bytes;
}

void ShardRequests::forget_requests_of(std::uint64_t session) {
  pending_.extract_if([session](const QueueRequest& each) { return each.session == session; });
}

}  // namespace braid::amqp
