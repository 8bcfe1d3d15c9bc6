// Braid, Apache-2.0.
//
// An extension that asks the broker's own actors, observes them, and replaces their policies.
#include <braid/actor.hpp>
#include <mutex>

using namespace braid::ext;

namespace {

struct Notes {
  std::mutex mutex;
  std::string text;
};

std::string text_of(const NoReply&) {
  return "done";
}
std::string text_of(const DescribePartition::Reply& it) {
  return std::to_string(it.first) + ' ' + std::to_string(it.end) + ' ' + std::to_string(it.leader);
}
std::string text_of(const DescribeQueue::Reply& it) {
  return std::to_string(it.ready) + ' ' + std::to_string(it.unacknowledged) + ' ' + std::to_string(it.ready_bytes);
}
std::string text_of(const DescribeGroup::Reply& it) {
  return it.state + ' ' + it.positions.at(0).topic + ' ' + std::to_string(it.positions.at(0).lag);
}
std::string text_of(const DescribeSession::Reply& it) {
  return (it.is_connected ? "here " : "away ") + std::to_string(it.waiting) + ' ' + it.filters.at(0);
}

/// POST /VERB, with the name as the body.
void ask_broker(Host& host, const Request& request, const std::function<void(Response)>& respond) {
  const auto send_request = [&](const auto& typed) {
    ask(host, typed, 10'000, [respond](const auto& answer) {
      respond({.body = answer.status ? text_of(answer.value)
                                     : "code " + std::to_string(static_cast<int>(answer.status.code))});
    });
  };
  if (request.path == "/partition") send_request(DescribePartition{request.body, 0});
  if (request.path == "/trim") send_request(TrimPartition{request.body, 0, 2});
  if (request.path == "/queue") send_request(DescribeQueue{request.body});
  if (request.path == "/purge") send_request(PurgeQueue{request.body});
  if (request.path == "/group") send_request(DescribeGroup{request.body});
  if (request.path == "/delete_group") send_request(DeleteGroup{request.body});
  if (request.path == "/session") send_request(DescribeSession{request.body});
  if (request.path == "/delete_session") send_request(DeleteSession{request.body});
}

void begin_loop(Host& host, Notes& notes) {
  host.on_request([&host, &notes](const Request& request, const auto& respond) {
    if (request.method != "GET") return ask_broker(host, request, respond);
    const std::lock_guard lock(notes.mutex);
    respond({.body = notes.text});
  });
  observe(host, [&notes](const ActorEvent& event) {
    constexpr const char* kinds[] = {"led", "declared", "deleted", "created", "expired", "ended"};
    const std::lock_guard lock(notes.mutex);
    notes.text.append(kinds[static_cast<int>(event.kind)]).append(" ").append(event.scope).append(event.name) += '\n';
  });
  set_queue_policy(host, {.prefix = "picky",
                          .admit = [](const QueueView& queue, std::uint64_t bytes) { return queue.ready + bytes < 8; },
                          .drop = [](const QueueView&, const QueueHead& head) { return head.bytes == 2; }});
}

}  // namespace

BRAID_EXTENSION(governor, Definition& it) {
  const auto notes = std::make_shared<Notes>();
  it.on_each_loop([notes](Host& host) { begin_loop(host, *notes); });
  const auto favourite = static_cast<std::int32_t>(it.integer("favourite", 0, 0, 100, "It leads the last shards."));
  if (favourite == 0) return;
  it.on_each_node([favourite](Host& host) {
    place_leaders(host, [favourite](LeaderPlacement& placement) {
      for (LeaderPlacement::Shard& shard : placement.shards)
        if (shard.number >= 240 && placement.nodes.size() == 3) shard.wanted_leader = favourite;
    });
  });
}
