// Braid, Apache-2.0.
#include "actors/log/partition/remote_calls.hpp"

#include "cluster/shards/lane.hpp"

namespace braid {
namespace {

using cluster::RemoteCall;
using cluster::RemoteReply;

constexpr std::int64_t kCallLastsMs = 3000, kCallIsLostAfterMs = 1000, kCallAgainAfterMs = 100;
constexpr std::uint32_t kMostReplyBytes = 1u << 20;

bool only_looks(const RemoteCall& call) {
  return call.kind != RemoteCall::Kind::append;
}

}  // namespace

RemoteReply failed_call(const RemoteCall& call, Errc error) {
  return {.error = error,
          .logs = std::vector<cluster::LogSize>(call.partitions.size()),
          .outcomes = std::vector(call.batches.size(), error)};
}

// -- at the data node -------------------------------------------------------------------------------------------------

void RemoteCalls::call(CallLeader request, Promise<RemoteReply> promise) {
  const std::int64_t now_ms = host_.loop().now_ms();
  const auto given_up = given_up_until_ms_.find(request.shard);
  if (only_looks(request.call) && given_up != given_up_until_ms_.end() && now_ms < given_up->second)
    return promise.deliver(failed_call(request.call, Errc::not_leader));
  // Not counted up: a reply may be on its way to the node that ran here before.
  const std::uint64_t number = request.call.number = host_.loop().random();
  send(open_[number] = {std::move(request), std::move(promise), now_ms + kCallLastsMs});
  send_again_later();
}

void RemoteCalls::send(NodeId to, cluster::ShardMessage message) {
  if (to.value != services_.settings.node_id) return services_.lane->send_remote(to, std::move(message));
  host_.loop().post(host_.guard([this, to, message = std::move(message)] { hear(to, message); }));
}

void RemoteCalls::send(Open& open) {
  const auto& [shard, asked] = open.request;
  open.again_at_ms = only_looks(asked) ? host_.loop().now_ms() + kCallIsLostAfterMs : INT64_MAX;
  send(services_.loans->of(shard).borrower.value_or(NodeId{services_.settings.node_id}), {shard, 0, 0, asked});
}

void RemoteCalls::send_again_later() {
  if (open_.empty() || timer_.running()) return;
  timer_ = host_.after(kCallAgainAfterMs, [this] {
    const std::int64_t now_ms = host_.loop().now_ms();
    for (auto& [number, open] : open_) {
      const auto& [shard, asked] = open.request;
      if (now_ms >= open.until_ms) {
        if (only_looks(asked)) given_up_until_ms_[shard] = now_ms + kCallLastsMs;
        open.promise.deliver(failed_call(asked, only_looks(asked) ? Errc::not_leader : Errc::unknown_outcome));
      } else if (now_ms >= open.again_at_ms) {
        send(open);
      }
    }
    std::erase_if(open_, [](const auto& it) { return !it.second.promise.pending(); });
    send_again_later();
  });
}

void RemoteCalls::take(const RemoteReply& reply) {
  const auto open = open_.find(reply.number);
  if (open == open_.end()) return;
  const RemoteCall& asked = open->second.request.call;
  if (reply.logs.size() != asked.partitions.size() || reply.outcomes.size() != asked.batches.size()) return;
  if (reply.error == Errc::not_leader && only_looks(asked)) return void(open->second.again_at_ms = INT64_MIN);
  open->second.promise.deliver(reply);
  open_.erase(open);
}

// -- at the borrower --------------------------------------------------------------------------------------------------

void RemoteCalls::hear(NodeId from, const cluster::ShardMessage& message) {
  if (const auto* reply = std::get_if<RemoteReply>(&message.body)) return take(*reply);
  const RemoteCall& asked = std::get<RemoteCall>(message.body);
  const Answer answer = [this, from, shard = message.shard, number = asked.number](RemoteReply reply) {
    reply.number = number;
    send(from, {shard, 0, 0, std::move(reply)});
  };
  // At home there may be subscribers, and a batch has lost on its way what they have to know of it.
  if (!services_.has_partitions_of(message.shard) || (!only_looks(asked) && !services_.has_borrowed(message.shard)))
    return answer(failed_call(asked, Errc::not_leader));
  only_looks(asked) ? look(message.shard, asked, answer) : append(asked, answer);
}

void RemoteCalls::look(ShardId shard, const RemoteCall& call, const Answer& answer) {
  if (call.kind == RemoteCall::Kind::sizes) {
    RemoteReply reply;
    const ShardLog& logs = services_.log_of(shard);
    for (const PartitionId partition : call.partitions) {
      const LogState log = logs.state(partition);
      reply.logs.push_back({log.log_start, std::max(logs.committed_end(partition), log.log_start), log.bytes});
    }
    return answer(std::move(reply));
  }
  PartitionClient& partitions = services_.led_partitions;
  if (call.kind == RemoteCall::Kind::offset)
    return partitions.request(&host_, call.partitions.front(), FindOffset{call.at}, [answer](const OffsetFound& found) {
      answer({found.error, {cluster::LogSize{}}, found.last_stable, found.offset});
    });
  const ReadBatches request{.from = Offset(call.at),
                            .max_bytes = std::min(call.max_bytes, kMostReplyBytes),
                            .committed_only = call.kind == RemoteCall::Kind::committed_batches};
  partitions.request(&host_, call.partitions.front(), request, [answer](const BatchesRead& read) {
    const cluster::LogSize log{read.log_start, std::max(read.high_watermark, read.log_start)};
    answer({read.error, {log}, read.last_stable, read.readable_from, read.batches, read.aborted});
  });
}

namespace {
/// One for each call.
class RemoteAppend final : public Pinned<caf::event_based_actor> {
 public:
  RemoteAppend(caf::actor_config& config, Loop& loop, PartitionClient& partitions, RemoteCall call,
               std::function<void(RemoteReply)> answer)
      : Pinned(config, loop), partitions_(partitions), call_(std::move(call)), answer_(std::move(answer)) {}
  const char* name() const override { return "remote-append"; }

 protected:
  caf::behavior make_behavior() override {
    for (std::size_t i = 0; i < call_.batches.size(); ++i) {
      AppendBatch append;
      append.batch =
          Bytes::copy(call_.batches[i].view());  // the partition writes into it, and the caller may send it again
      append.trusted = true;
      partitions_.request(this, call_.partitions.front(), std::move(append), [this, i](const Appended& appended) {
        reply_.outcomes[i] = appended.error;
        if (++answered_ < call_.batches.size()) return;
        answer_(std::move(reply_));
        quit();
      });
    }
    return {[](const Wake&) {}};
  }

 private:
  PartitionClient& partitions_;
  const RemoteCall call_;
  const std::function<void(RemoteReply)> answer_;
  RemoteReply reply_ = failed_call(call_, Errc::none);
  std::size_t answered_ = 0;
};
}  // namespace

void RemoteCalls::append(const RemoteCall& call, const Answer& answer) {
  // The topic may be too new to be known here; and a node whose disk is low is about to lose its loans.
  if (call.batches.empty() || !services_.find_shard(call.partitions.front()) || services_.disk_space->low())
    return answer(failed_call(call, Errc::not_leader));
  spawn_on<RemoteAppend>(host_.loop(), services_.led_partitions, call, host_.guard(answer));
}

}  // namespace braid
