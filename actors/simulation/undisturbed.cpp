// Braid, Apache-2.0.
#include "actors/simulation/undisturbed.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <array>

namespace braid::simulation {
namespace {

/// These faults leave every node healthy.
constexpr std::array<std::string_view, 6> kHarmlessFaults{"break_connection", "join",       "move",
                                                          "move_leader",      "move_state", "transfer"};

}  // namespace

std::optional<std::string> UndisturbedCheck::see(const Event& event, bool publishes_wills) {
  using enum Event::Kind;
  if (event.kind == started) nodes_.try_emplace(event.node);
  if (event.kind == fault || event.kind == affected || event.kind == healed) see_fault(event);
  if (event.kind == disconnected) return see_disconnection(event);
  // A will that is sent again may be published for the earlier connection.
  if (event.kind == sent && publishes_wills && !event.is_again) {
    wills_[event.value] = {event.client};
    current_wills_[event.client] = event.value;
  }
  if (const auto will = current_wills_.find(event.client); event.kind == connected && will != current_wills_.end())
    wills_[will->second] = {event.client, event.node};
  if (event.kind != received) return std::nullopt;
  const auto will = wills_.extract(event.value);
  if (!will || !is_healthy(will.mapped().node, event.ms)) return std::nullopt;
  return fmt::format("the will of {} is published at {} ms, though the client has not left and node {} is healthy",
                     will.mapped().client, event.ms, will.mapped().node);
}

void UndisturbedCheck::see_fault(const Event& event) {
  if (std::ranges::count(kHarmlessFaults, event.text) > 0) return;
  Harm& harm = nodes_[event.node];
  harm.lasting += event.kind == Event::Kind::healed ? -1 : 1;
  harm.settled_at_ms = event.ms + kSettleMs;
  // The node may have lost its clients' connections without anybody noticing yet.
  std::erase_if(wills_, [&](const auto& will) { return will.second.node == event.node; });
  const auto is_harmed = [](const auto& node) { return node.second.lasting > 0; };
  const bool lacks_majority = 2 * std::ranges::count_if(nodes_, is_harmed) >= std::ssize(nodes_);
  if (lacks_majority || majority_.lasting > 0) majority_ = {lacks_majority ? 1 : 0, event.ms + kSettleMs};
}

std::optional<std::string> UndisturbedCheck::see_disconnection(const Event& event) {
  const bool is_violation = event.is_by_node && is_healthy(event.node, event.ms);
  if (const auto will = current_wills_.extract(event.client); will && !is_violation) wills_.erase(will.mapped());
  if (!is_violation) return std::nullopt;
  return fmt::format("{} loses its connection to the healthy node {} at {} ms: {}", event.client, event.node, event.ms,
                     event.text);
}

bool UndisturbedCheck::is_healthy(std::int32_t node, std::int64_t ms) const {
  const auto harm = nodes_.find(node);
  return harm != nodes_.end() && !harm->second.holds_at(ms) && !majority_.holds_at(ms);
}

}  // namespace braid::simulation
