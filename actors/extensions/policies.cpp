// Braid, Apache-2.0.
#include "actors/extensions/policies.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <stdexcept>
#include <string>

#include "actors/extensions/admin_answers.hpp"
#include "actors/extensions/instance.hpp"

namespace braid {
namespace {

constexpr std::int64_t kBetweenPlacementsMs = 1000;
constexpr std::size_t kMostMovesOfRound = 32;

ext::LeaderPlacement placement_in(const Json& nodes, const Json& shards) {
  ext::LeaderPlacement placement;
  for (const Json& each : nodes.items("nodes")) placement.nodes.push_back({int32_in(each, "id"), each.text("rack")});
  for (const Json& each : shards.items("shards")) {
    ext::LeaderPlacement::Shard& shard = placement.shards.emplace_back();
    shard = {int32_in(each, "shard"), each.text("kind") == "state", int32_in(each, "leader"), {}};
    for (const Json& node : each.items("in_sync"))
      shard.in_sync.push_back(static_cast<std::int32_t>(*node.get<std::int64_t>()));
  }
  return placement;
}

}  // namespace

void ExtensionPolicies::observe(std::function<void(const ext::ActorEvent&)> observer) {
  instance_.parts().observers.push_back({&instance_.extension, std::move(observer)});
}

void ExtensionPolicies::set_queue_policy(ext::QueuePolicy policy) {
  instance_.parts().queue_policies.push_back({&instance_.extension, std::move(policy)});
}

void ExtensionPolicies::place_leaders(std::function<void(ext::LeaderPlacement&)> policy) {
  if (instance_.kind() != ExtensionInstance::Of::node || place_)
    throw std::logic_error("place_leaders is called once, by the instance of on_each_node");
  place_ = std::move(policy);
  place_later();
}

void ExtensionPolicies::place_later() {
  instance_.start_timer(kBetweenPlacementsMs, [this] { read_placement(); });
}

void ExtensionPolicies::read_placement() {
  if (!instance_.services.is_replicated() || !instance_.services.shard_life.has_loaded()) return place_later();
  instance_.ask_admin({"GET", {"api", "v1", "nodes"}}, [this](int status, const Json& nodes) {
    if (status != 200) return place_later();
    instance_.ask_admin({"GET", {"api", "v1", "shards"}}, [this, nodes](int shards_status, const Json& shards) {
      shards_status == 200 ? request_moves(decide(nodes, shards)) : place_later();
    });
  });
}

std::vector<ExtensionPolicies::Move> ExtensionPolicies::decide(const Json& nodes, const Json& shards) {
  ext::LeaderPlacement placement = placement_in(nodes, shards);
  std::vector<Move> moves;
  if (!instance_.run([&] { place_(placement); })) return moves;
  const std::span<const Json> rows = shards.items("shards");
  for (const ext::LeaderPlacement::Shard& each : placement.shards) {
    if (!each.wanted_leader || each.number < 0 || each.number >= std::ssize(rows)) continue;
    const bool is_requested =
        integer_in(rows[static_cast<std::size_t>(each.number)], "preferred_leader", -1) == *each.wanted_leader;
    if (!is_requested && std::ranges::count(each.in_sync, *each.wanted_leader) != 0 && moves.size() < kMostMovesOfRound)
      moves.push_back({each.number, *each.wanted_leader});
  }
  return moves;
}

void ExtensionPolicies::request_moves(std::vector<Move> moves) {
  if (moves.empty()) return place_later();
  const Move move = moves.back();
  moves.pop_back();
  const LocalAdminRequest request{
      "PUT", {"api", "v1", "shards", std::to_string(move.shard), "leader"}, {}, Json::Object{{"node", move.node}}};
  instance_.ask_admin(request, [this, move, rest = std::move(moves)](int http_status, const Json& body) {
    if (const ext::Status status = status_of_admin_answer(http_status, body); !status)
      instance_.extension.say(log::Level::warning,
                              fmt::format("cannot move shard {} to node {}: {}", move.shard, move.node, status.text));
    request_moves(rest);
  });
}

}  // namespace braid
