// Braid, Apache-2.0.
#include "actors/relay/relay.hpp"

#include "actors/relay/splice.hpp"
#include "cluster/still_serves.hpp"
#include "runtime/log.hpp"

namespace braid::relay {
namespace {

constexpr std::int64_t relay_tick_ms = 200, last_words_ms = 1000;

}  // namespace

void Relay::take(const std::string& listener, std::unique_ptr<Stream> stream, Admission admission) {
  if (services_.shard_life.is_here()) return serve_(listener, std::move(stream), std::move(admission));
  spawn_splice(*this, listener, std::move(stream), std::move(admission));
}

std::string Relay::refusal() const {
  const auto status = link_.status();
  if (last_words_until_ms_) return "this node is shutting down";
  if (status->cannot_start) return "this node must restart, and cannot do so yet";
  if (status->wishes.drained.contains(status->replica.replica.node)) return "this node is drained";
  return {};
}

std::optional<NodeId> Relay::find_target() const {
  if (services_.shard_life.is_here() || !services_.data_elsewhere || !refusal().empty()) return std::nullopt;
  const cluster::KafkaEndpoints& served_last = *services_.data_elsewhere;
  return cluster::still_serves(*link_.status(), served_last) ? std::optional(served_last.node) : std::nullopt;
}

Trunk* Relay::find_outgoing() const {
  const auto found = trunks_.find(outgoing_);
  return found == trunks_.end() ? nullptr : found->second.get();
}

Result<std::unique_ptr<Stream>, std::string> Relay::open(cluster::Origin origin) {
  if (std::string why = refusal(); !why.empty()) return Unexpected{std::move(why)};
  const auto target = find_target();
  if (!target) return std::unique_ptr<Stream>();
  Trunk* const before = find_outgoing();
  if (!before || outgoing_.first != *target || before->is_over() || before->winds_up()) {
    if (before && !before->winds_up()) before->end();
    outgoing_ = {*target, services_.loop.random()};
    add_trunk(*target, {outgoing_.second, services_.loop.index().value, true});
  }

  return trunks_.at(outgoing_)->open(std::move(origin));
}

Trunk& Relay::add_trunk(NodeId to, cluster::Bundle blank) {
  if (!std::exchange(is_ticking_, true)) services_.loop.after(relay_tick_ms, [this] { tick(); });
  Trunk::Accept accepted;
  if (!blank.is_from_entrance) accepted = std::bind_front(&Relay::accept, this);
  const auto send = [this, to](cluster::Bundle bundle) { link_.send(to, std::move(bundle)); };
  return *(trunks_[{to, blank.trunk}] = std::make_shared<Trunk>(services_.loop, blank, send, accepted));
}

void Relay::hear(NodeId from, const cluster::Bundle& bundle) {
  if (const auto known = trunks_.find({from, bundle.trunk}); known != trunks_.end()) return known->second->hear(bundle);
  if (bundle.is_over) return;
  Trunk& trunk = add_trunk(from, {bundle.trunk, bundle.loop, !bundle.is_from_entrance});
  bundle.is_from_entrance&& services_.shard_life.is_here() ? trunk.hear(bundle) : trunk.end();
}

void Relay::accept(std::string listener, std::unique_ptr<Stream> stream) {
  if (last_words_until_ms_ || !services_.shard_life.is_here()) return;
  const Address peer = stream->peer();
  ConnectionGate& gate = gate_of_(listener);
  if (gate.admit(peer.ip) != ConnectionGate::Verdict::admitted) {
    BRAID_LOG_LIMITED(warning, "relay", {{"peer", peer.text()}},
                      "connection rejected: limits.max_connections or limits.max_connections_per_address is reached");
    ++services_.metrics.connections_refused;
    return;
  }
  Admission admission(gate, peer.ip);
  stream->limit_backlog(services_.budget, services_.settings.limits.send_timeout_ms);
  serve_(listener, std::move(stream), std::move(admission));
}

void Relay::stop() {
  last_words_until_ms_ = services_.loop.now_ms() + last_words_ms;
  if (Trunk* const outgoing = find_outgoing()) outgoing->wind_up();
}

std::size_t Relay::lingering_bytes() const {
  std::size_t bytes = 0;
  for (const auto& [route, trunk] : trunks_) bytes += trunk->lingering_bytes();
  return bytes;
}

void Relay::count_lingering() {
  lingering_.set(services_.loop, lingering_bytes(), [this] {
    const auto bytes_in = [](const auto& each) { return each.second->lingering_bytes(); };
    while (lingering_bytes() > lingering_.bytes() / 2) std::ranges::max_element(trunks_, {}, bytes_in)->second->shed();
    count_lingering();
  });
}

void Relay::tick() {
  const auto status = link_.status();
  const bool is_late = last_words_until_ms_ && services_.loop.now_ms() >= *last_words_until_ms_;
  const auto target = find_target();  // first: a drain that comes between the two is not to look like a loss
  if (Trunk* const outgoing = find_outgoing(); outgoing && !refusal().empty()) outgoing->wind_up();
  for (const auto& [route, trunk] : trunks_) {
    const bool is_wanted = route == outgoing_ && !trunk->winds_up()
                               ? !trunk->is_empty() && route.first == target
                               : status->replica.peers.contains(route.first) && (!is_late || trunk->winds_up());
    is_wanted ? trunk->tick() : trunk->end();
  }
  std::erase_if(trunks_, [](const auto& each) { return each.second->is_over(); });
  count_lingering();
  is_ticking_ = !trunks_.empty();
  if (is_ticking_) services_.loop.after(relay_tick_ms, [this] { tick(); });
}

}  // namespace braid::relay
