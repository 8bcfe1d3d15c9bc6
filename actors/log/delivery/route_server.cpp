// Braid, Apache-2.0.
#include "actors/log/delivery/route_server.hpp"

#include "actors/log/delivery/local_routing.hpp"
#include "actors/log/delivery/offset_ranges.hpp"
#include "actors/log/delivery/route_calls.hpp"
#include "actors/log/delivery/routed_shards.hpp"
#include "actors/log/health/node_health.hpp"
#include "model/record_batch.hpp"

namespace braid::delivery {
namespace {

class RouteServer final : public Pinned<LocalRouting::Waiter::base> {
 public:
  RouteServer(caf::actor_config& config, Loop& loop, LogServices& services)
      : Pinned(config, loop), services_(services), memory_(services.budget, true) {}
  const char* name() const override { return "route-server"; }

 protected:
  behavior_type make_behavior() override {
    calls::serve<calls::RouteBatches>(this, services_, std::bind_front(&RouteServer::take_call, this));
    return {[this](const MessagesStored& message) { routing_.stored(message); }};
  }

  void on_exit() override {
    memory_.set(0);
    Pinned::on_exit();
  }

 private:
  /// Kafka's producers give a batch up after two minutes.
  static constexpr std::int64_t kRememberMs = 150'000;
  static constexpr std::uint64_t kRangeBytes = 80, kHistoryBytes = 1024;

  struct OpenCall {
    calls::Responder<calls::RouteBatches> responder;
    AdmissionRef admission;
    calls::BatchesRouted reply;
    std::size_t missing = 1;
    bool is_early = false;  ///< One of its batches is still being routed, but not to all of its shards.
  };
  struct OpenBatch {
    PartitionId partition;
    Offset first, end;
    std::uint64_t bytes = 0;
    bool is_for_connections = false;
    std::shared_ptr<const ShardSet> shards;
    AdmissionRef admission;
    /// A leader sends it again if the answer takes long. Each entry is a call, and the batch's place in that.
    std::vector<std::pair<std::shared_ptr<OpenCall>, std::size_t>> calls = {};
  };
  struct History {
    OffsetRanges to_connections = {};
    RoutedShards to_sessions = {};
    std::map<Offset, std::uint64_t> open = {};  ///< The tokens of the batches that the routers have now.
    bool was_used = true;

    std::size_t ranges() const { return to_connections.size() + to_sessions.size(); }
  };

  void take_call(const calls::Caller& caller, calls::RouteBatches& request,
                 const calls::Responder<calls::RouteBatches>& responder) {
    const auto place = services_.directory.find_partition(caller.partition);
    if (!place) return responder.refuse(Errc::not_leader);
    const auto call = std::make_shared<OpenCall>(OpenCall{
        responder, services_.subscriber_shards->admit(request.shards), {std::vector<Errc>(request.parts.size())}});
    for (std::size_t i = 0; i < request.parts.size() && !call->is_early; ++i)
      take_batch(place->topic, caller.partition, request.parts[i], call, i);
    finish_part(*call);
  }

  void take_batch(const TopicRef& topic, PartitionId partition, calls::RouteBatches::Part& part,
                  const std::shared_ptr<OpenCall>& call, std::size_t place) {
    const auto header = peek_batch_header(part.batch.span());
    if (!header || header->last_offset_delta < 0 || part.offset.value >= INT64_MAX / 2)
      return void(call->reply.errors[place] = Errc::corrupt_batch);
    History& history = history_of(partition);
    const bool to_connections = !history.to_connections.contains(part.offset);
    const ShardSet reached = history.to_sessions.at(part.offset);
    std::erase_if(part.shards,
                  [&](ShardId it) { return reached.contains(it) || !call->admission->shards().contains(it); });
    if (!to_connections && part.shards.empty()) return;
    if (const auto open = history.open.find(part.offset); open != history.open.end()) {
      OpenBatch& earlier = open_.at(open->second);
      call->is_early = !std::ranges::all_of(part.shards, [&](ShardId it) {
        return earlier.shards->contains(it) && earlier.admission->shares(*call->admission, it);
      });
      return wait_for(earlier, call, place);
    }
    const Audience audience = part.shards.empty() ? Audience::connections
                              : to_connections    ? Audience::all
                                                  : Audience::sessions;
    const auto shards = std::make_shared<ShardSet>();
    for (const ShardId shard : part.shards) shards->insert(shard);
    const std::uint64_t token = routing_.draw_token();
    const Offset end(part.offset.value + header->last_offset_delta + 1);
    OpenBatch& batch =
        open_[token] = {partition, part.offset, end, part.batch.size(), to_connections, shards, call->admission};
    memory_.set(memory_.bytes() + batch.bytes);
    if (part.offset.value >= 0) history.open[part.offset] = token;
    wait_for(batch, call, place);
    AppendBatch stored;
    stored.batch = std::move(part.batch);
    stored.publish_flags = std::move(part.publish_flags);
    stored.publisher = part.publisher;
    // Another copy of a QoS 2 message may have come first, whichever of the two is the retry.
    stored.once = {part.once.names, !part.once.names.empty()};
    if (!routing_.route(token, topic, stored,
                        {.awaits_routers = true, .audience = audience, .shards = shards, .admission = call->admission}))
      routed(token, Errc::none);
  }

  static void wait_for(OpenBatch& batch, const std::shared_ptr<OpenCall>& call, std::size_t place) {
    constexpr std::size_t kMostCalls = 4;  // Their leaders have given the earlier ones up.
    if (batch.calls.size() == kMostCalls) batch.calls.erase(batch.calls.begin());
    batch.calls.emplace_back(call, place);
    ++call->missing;
  }

  void routed(std::uint64_t token, Errc error) {
    const OpenBatch batch = std::move(open_.extract(token).mapped());
    History& history = history_of(batch.partition);
    history.open.erase(batch.first);
    const std::size_t ranges = history.ranges();
    if (batch.first.value >= 0 && batch.is_for_connections) history.to_connections.add(batch.first, batch.end);
    ShardSet served;
    if (batch.first.value >= 0 && error == Errc::none)
      for (const ShardId shard : batch.admission->served())
        if (batch.shards->contains(shard)) served.insert(shard);
    if (!served.empty()) history.to_sessions.add(batch.first, batch.end, served);
    memory_.set(memory_.bytes() - batch.bytes + kRangeBytes * history.ranges() - kRangeBytes * ranges);
    for (const auto& [call, place] : batch.calls) {
      if (batch.admission->has_moved()) call->admission->note_moved();
      call->reply.errors[place] = error;
      finish_part(*call);
    }
  }

  void finish_part(OpenCall& call) {
    if (--call.missing != 0) return;
    // The next node that serves the shards gets the batches, so the producers need not send them again.
    const bool has_failed = std::ranges::any_of(call.reply.errors, [](Errc each) { return each != Errc::none; });
    if (call.is_early || (has_failed && services_.health->is_stopping()))
      return call.responder.refuse(Errc::not_leader);
    call.reply.served = call.admission->served();
    call.responder.reply(call.reply);
  }

  History& history_of(PartitionId partition) {
    const auto [at, is_new] = histories_.try_emplace(partition);
    if (is_new) memory_.set(memory_.bytes() + kHistoryBytes);
    at->second.was_used = true;
    if (!sweep_.running()) sweep_ = after(kRememberMs, [this] { sweep(); });
    return at->second;
  }

  void sweep() {
    for (auto at = histories_.begin(); at != histories_.end();) {
      const bool stays = std::exchange(at->second.was_used, false) || !at->second.open.empty();
      if (!stays) memory_.set(memory_.bytes() - kHistoryBytes - kRangeBytes * at->second.ranges());
      at = stays ? std::next(at) : histories_.erase(at);
    }
    if (!histories_.empty()) sweep_ = after(kRememberMs, [this] { sweep(); });
  }

  LogServices& services_;
  LocalRouting routing_{*this, services_, std::bind_front(&RouteServer::routed, this)};
  std::unordered_map<std::uint64_t, OpenBatch> open_;
  std::map<PartitionId, History> histories_;
  BudgetShare memory_;
  Timer sweep_;
};

}  // namespace

caf::actor spawn_route_server(LogServices& services) {
  return caf::actor_cast<caf::actor>(spawn_on<RouteServer>(services.loop, services));
}

}  // namespace braid::delivery
