// Braid, Apache-2.0.
#include "actors/log/calls/shard_calls.hpp"

#include <cassert>
#include <cstdlib>

#include "actors/log/calls/call.hpp"
#include "cluster/member_link.hpp"
#include "cluster/shards/lane.hpp"
#include "cluster/wire/frames.hpp"
#include "model/portion.hpp"

namespace braid::calls {
namespace {

constexpr std::int64_t kShortestBackOffMs = 20, kLongestBackOffMs = 500;
constexpr std::uint64_t kShardCreditBytes = 4u << 20;
constexpr std::size_t kRetriesPerTick = 500;

/// These calls need credit, and must not overtake each other.
bool carries_records(Kind kind) {
  return kind == Kind::append || kind == Kind::append_in_transaction || kind == Kind::commit_in_transaction ||
         kind == Kind::pending_offsets;
}

Errc error_without_answer(Kind kind) {
  const bool changes = carries_records(kind) || kind == Kind::delete_records || kind == Kind::ask_extension ||
                       kind == Kind::write_stream;
  return changes ? Errc::unknown_outcome : Errc::not_leader;
}

/// Only appends are damaged. A new leader makes hundreds of other calls at once, which would never all get through.
bool is_damaged_for_test(const cluster::Call& call) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread changes the environment.
  static const bool is_on = std::getenv("BRAID_TEST_DAMAGE_CALLS") != nullptr;
  return is_on && static_cast<Kind>(call.kind) == Kind::append && call.attempt % 13 == 0;
}

cluster::ShardMessage through_frame(cluster::ShardMessage message) {
  const auto frame = cluster::decode_frame(cluster::encode_frame({0, cluster::Parcel{0, {std::move(message)}}}));
  return std::get<cluster::Parcel>(frame.value().body).messages.at(0);
}

}  // namespace

void disconnect_for_malformed_call(LogServices& services, NodeId from) {
  if (!services.is_replicated()) return;
  services.member->visit(
      [from](cluster::MemberRequests& member) { member.disconnect(from, "it sent a call that cannot be read"); });
}

ShardCalls::Address ShardCalls::address_of(ShardId shard) const {
  return {services_.leader_of(shard), services_.epoch_of(shard)};
}

void ShardCalls::send(NodeId to, cluster::ShardMessage message) {
  if (to.value != services_.settings.node_id) {
    if (auto* call = std::get_if<cluster::Call>(&message.body); call && is_damaged_for_test(*call))
      call->body.payloads.emplace_back();
    if (services_.lane) services_.lane->send_remote(to, std::move(message));
    return;
  }
  if (encodes_local_calls()) message = through_frame(std::move(message));
  host_.loop().post(host_.guard([this, to, message = std::move(message)] { hear(to, message); }));
}

void ShardCalls::hear(NodeId from, const cluster::ShardMessage& message) {
  if (const auto* reply = std::get_if<cluster::CallReply>(&message.body)) return take_reply(from, *reply);
  take_call(from, message.shard, std::get<cluster::Call>(message.body));
}

// -- as the caller ----------------------------------------------------------------------------------------------------

void ShardCalls::call(CallShard request, Promise<ShardAnswered> promise) {
  const std::int64_t now_ms = host_.loop().now_ms();
  const ShardId shard = request.target.shard;
  if (const auto failing = fails_until_ms_.find(shard);
      request.patience.fails_fast && failing != fails_until_ms_.end() && now_ms < failing->second)
    return promise.deliver({Errc::not_leader});
  const std::uint64_t id = ++last_number_;
  const std::int64_t until_ms = now_ms + request.patience.total_ms;
  Open& open = open_[id] = {std::move(request), std::move(promise), until_ms};
  if (!carries_records(open.request.kind)) return send_attempt(id, open);
  set_due(id, open, until_ms);
  credits_[shard].waiting.insert(id);
  spend_credit(shard);
}

void ShardCalls::spend_credit(ShardId shard) {
  Credit& credit = credits_[shard];
  while (!credit.waiting.empty() && credit.used_bytes < portion(kShardCreditBytes, 1024)) {
    const std::uint64_t id = credit.waiting.extract(credit.waiting.begin()).value();
    Open& open = open_.at(id);
    credit.used_bytes += open.request.body.bytes();
    send_attempt(id, open);
  }
}

void ShardCalls::send_attempt(std::uint64_t id, Open& open) {
  const auto& [target, kind, body, patience] = open.request;
  assert((!carries_records(kind) || !credits_[target.shard].waiting.contains(id)) &&
         "an append is sent only with credit");
  const Address address = target.node ? Address{*target.node} : address_of(target.shard);
  open.sent_to = address;
  set_due(id, open, patience.resend_ms == 0 ? open.until_ms : host_.loop().now_ms() + patience.resend_ms);
  if (patience.incarnation != 0 && (patience.incarnation != services_.cluster_interest.own_incarnation() ||
                                    !services_.cluster_interest.leased_snapshot()))
    return await_lease(id, open);

  const Leadership sender = target.sender ? Leadership(*target.sender) : Leadership{};
  send(address.node, {target.shard, 0, 0,
                      cluster::Call{static_cast<std::uint8_t>(kind), sender_, id, ++last_number_, address.epoch,
                                    sender.epoch, target.partition.value_or(PartitionId{0}), body, sender.shard}});
}

void ShardCalls::set_due(std::uint64_t id, Open& open, std::int64_t at_ms) {
  due_.erase({open.due_ms, id});
  open.due_ms = std::min(at_ms, open.until_ms);
  due_.emplace(open.due_ms, id);
  start_timer();
}

void ShardCalls::start_timer() {
  if (due_.empty() || (timer_.running() && timer_due_ms_ <= due_.begin()->first)) return;
  timer_due_ms_ = due_.begin()->first;
  timer_ = host_.after(std::max<std::int64_t>(timer_due_ms_ - host_.loop().now_ms(), 0), [this] {
    for (std::size_t left = portion(kRetriesPerTick);
         left > 0 && !due_.empty() && due_.begin()->first <= host_.loop().now_ms(); --left) {
      const std::uint64_t id = due_.begin()->second;
      retry_or_end(id, error_without_answer(open_.at(id).request.kind));
    }
    start_timer();
  });
}

void ShardCalls::await_lease(std::uint64_t id, Open& open) {
  set_due(id, open, host_.loop().now_ms() + kLongestBackOffMs);
  without_lease_.insert(id);
  if (lease_timer_.running()) return;
  interest::ClusterInterest& cluster = services_.cluster_interest;
  const auto has_changed = [&cluster, before = open.request.patience.incarnation] {
    return cluster.leased_snapshot() || cluster.own_incarnation() != before;
  };
  lease_timer_ = host_.when(has_changed, [this] {
    for (const std::uint64_t each : std::exchange(without_lease_, {}))
      if (const auto found = open_.find(each); found != open_.end()) set_due(each, found->second, 0);
  });
}

void ShardCalls::follow_leaders() {
  std::vector<std::uint64_t> unanswerable;
  for (auto& [id, open] : open_) {
    const CallShard& request = open.request;
    if (!open.sent_to || open.sent_to == address_of(request.target.shard)) continue;
    // A partition's former leader answers what it has taken, but a shard service has ended with its epoch.
    if (request.patience.resend_ms != 0)
      set_due(id, open, 0);
    else if (!request.target.node && !request.target.partition)
      unanswerable.push_back(id);
  }
  for (const std::uint64_t id : unanswerable) finish(id, {error_without_answer(open_.at(id).request.kind)});
}

void ShardCalls::retry_or_end(std::uint64_t id, Errc last_error) {
  Open& open = open_.at(id);
  const auto& [target, kind, body, patience] = open.request;
  const std::int64_t now_ms = host_.loop().now_ms();
  if (target.partition && !services_.find_shard(*target.partition)) return finish(id, {Errc::unknown_partition});
  if (patience.incarnation != 0 && patience.incarnation != services_.cluster_interest.own_incarnation())
    return finish(id, {last_error});
  if (target.sender && target.sender->is_over()) return finish(id, {last_error});
  if (now_ms < open.until_ms) return send_attempt(id, open);
  if (patience.fails_fast) fails_until_ms_[target.shard] = now_ms + patience.total_ms;
  finish(id, {last_error});
}

void ShardCalls::finish(std::uint64_t id, ShardAnswered answer) {
  Open open = std::move(open_.extract(id).mapped());
  due_.erase({open.due_ms, id});
  open.promise.deliver(std::move(answer));
  if (!carries_records(open.request.kind)) return;
  Credit& credit = credits_[open.request.target.shard];
  assert(credit.waiting.contains(id) != open.sent_to.has_value() && "an append either waits for credit or has used it");
  if (credit.waiting.erase(id) == 0) credit.used_bytes -= open.request.body.bytes();
  spend_credit(open.request.target.shard);
}

void ShardCalls::take_reply(NodeId from, const cluster::CallReply& reply) {
  const auto found = open_.find(reply.id);
  if (reply.sender != sender_ || found == open_.end() || !found->second.sent_to) return;
  Open& open = found->second;
  if (reply.error == Errc::none || open.request.patience.resend_ms == 0)
    return finish(reply.id, {reply.error, reply.body, from});
  const std::int64_t pause_ms = std::min(kShortestBackOffMs << std::min(open.refusals++, 8u), kLongestBackOffMs);
  set_due(reply.id, open, std::min(open.due_ms, host_.loop().now_ms() + pause_ms));
}

// -- as the callee ----------------------------------------------------------------------------------------------------

/// What an earlier leader of `shard` has seen was assigned before this tenure began. Later assignments fence a sender
/// only when its successor has called, so that it can still finish its work while it drains.
bool ShardCalls::is_fenced(ShardId shard, const cluster::Call& call) {
  if (call.sender_epoch.value == 0 || !services_.is_replicated()) return false;
  if (call.sender_shard.value >= services_.shard_homes.size()) return true;
  auto& [tenure, known] = known_in_tenure_[shard];
  if (std::exchange(tenure, services_.tenure_of(shard)) != services_.tenure_of(shard) || !known)
    known = services_.loans;
  LeaderEpoch& highest = highest_sender_epochs_[call.sender_shard];
  if (call.sender_epoch < std::max(highest, known->of(call.sender_shard).epoch)) return true;
  highest = call.sender_epoch;
  return false;
}

void ShardCalls::take_call(NodeId from, ShardId shard, const cluster::Call& call) {
  if (call.kind >= kKinds) return disconnect_for_malformed_call(services_, from);
  const Respond respond =
      host_.guard([this, from, shard, sender = call.sender, id = call.id](Errc error, cluster::CallBody body) {
        send(from, {shard, 0, 0, cluster::CallReply{sender, id, error, std::move(body)}});
      });
  Handler& handler = services_.call_handlers[call.kind];
  const bool is_for_leader = !is_for_node(static_cast<Kind>(call.kind));
  if (!handler || (is_for_leader && address_of(shard) != Address{NodeId{services_.settings.node_id}, call.epoch}))
    return respond(Errc::not_leader, {});
  if (carries_records(static_cast<Kind>(call.kind))) {
    if (is_fenced(shard, call)) return respond(Errc::fenced_leader_epoch, {});
    Seen& seen = seen_[{from, shard}];
    if (seen.sender == call.sender && call.attempt <= seen.attempt) return respond(Errc::unknown_outcome, {});
    assert((call.sender_epoch.value == 0 || !services_.is_replicated() ||
            call.sender_epoch == highest_sender_epochs_.at(call.sender_shard)) &&
           "only the newest known leader of a shard appends");
    seen = {call.sender, call.attempt};
  }
  if (!handler({from, call.sender, call.id, call.sender_epoch, shard, call.partition}, call.body, respond))
    disconnect_for_malformed_call(services_, from);
}

}  // namespace braid::calls
