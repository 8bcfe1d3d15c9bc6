// Braid, Apache-2.0.
#include "actors/relay/relay.hpp"

#include "actors/relay/briefings.hpp"
#include "actors/relay/splice.hpp"
#include "cluster/still_serves.hpp"
#include "model/portion.hpp"
#include "runtime/log.hpp"

namespace braid::relay {
namespace {

constexpr std::int64_t relay_tick_ms = 200, last_words_ms = 1000;
/// Before the name of a listener: the entrance has an understudy.
constexpr std::string_view briefed_prefix = "briefed:";
constexpr std::size_t let_go_at_once = 100;
/// Who is cut off misses all other nodes at about the same time, but not at once.
constexpr std::int64_t majority_in_doubt_ms = 500, doubt_again_ms = 50;

}  // namespace

void Relay::take(const std::string& listener, std::unique_ptr<Stream> stream, Admission admission) {
  if (services_.has_residents) return serve_(listener, std::move(stream), std::move(admission));
  spawn_splice(*this, listener, std::move(stream), std::move(admission), cast_(listener));
}

std::string Relay::refusal() const {
  const auto status = link_.status();
  if (last_words_until_ms_) return "this node is shutting down";
  if (status->cannot_start) return "this node must restart, and cannot do so yet";
  if (status->wishes.drained.contains(status->replica.replica.node)) return "this node is drained";
  return {};
}

std::optional<NodeId> Relay::find_target() const {
  if (services_.has_residents || !services_.data_elsewhere || !refusal().empty()) return std::nullopt;
  const cluster::KafkaEndpoints& served_last = *services_.data_elsewhere;
  return cluster::still_serves(*link_.status(), served_last) ? std::optional(served_last.node) : std::nullopt;
}

Trunk* Relay::find_outgoing() const {
  const auto found = trunks_.find(outgoing_);
  return found == trunks_.end() ? nullptr : found->second.get();
}

Result<std::unique_ptr<Stream>, std::string> Relay::open(cluster::Origin origin, bool is_briefed) {
  if (std::string why = refusal(); !why.empty()) return Unexpected{std::move(why)};
  const auto target = find_target();
  if (!target) return std::unique_ptr<Stream>();
  Trunk* const before = find_outgoing();
  if (!before || outgoing_.first != *target || before->is_over() || before->winds_up()) {
    if (before && !before->winds_up()) before->end();
    outgoing_ = {*target, services_.loop.random()};
    add_trunk(*target, {outgoing_.second, services_.loop.index().value, true});
  }
  if (is_briefed) origin.listener.insert(0, briefed_prefix);
  return trunks_.at(outgoing_)->open(std::move(origin));
}

bool Relay::lets_clients_go() const {
  return services_.has_residents || are_understudies_dismissed_ || !refusal().empty() || find_target();
}

void Relay::ask_if_stranded(std::function<void(bool)> answer) {
  doubts_.push_back({services_.loop.now_ms() + majority_in_doubt_ms, std::move(answer)});
  if (doubts_.size() == 1) services_.loop.after(0, [this] { watch_doubts(); });
}

void Relay::watch_doubts() {
  const bool go = lets_clients_go(), are_stranded = !go && !reaches_majority();
  const auto is_settled = [&] {
    return !doubts_.empty() && (go || are_stranded || doubts_.front().until_ms <= services_.loop.now_ms());
  };
  for (std::size_t i = 0; i < portion(let_go_at_once) && is_settled(); ++i) doubts_.pop_front().answer(are_stranded);
  if (!doubts_.empty()) services_.loop.after(is_settled() ? 1 : doubt_again_ms, [this] { watch_doubts(); });
}

void Relay::note_stranded(std::uint64_t session) {
  stranded_.push_back(session);
  if (stranded_.size() > 1) return;
  BRAID_LOG_LIMITED(warning, "relay", {},
                    "no majority is reachable: clients stay connected, but nothing is acknowledged");
  services_.loop.after(relay_tick_ms, [this] { watch_stranded(); });
}

void Relay::dismiss_understudies(std::function<void()> gone) {
  are_understudies_dismissed_ = true;
  stranded_.empty() ? gone() : void(stranded_gone_ = std::move(gone));
}

void Relay::watch_stranded() {
  const bool stay = !lets_clients_go() && !reaches_majority();
  const auto& sessions = services_.sessions.all();
  while (!stranded_.empty() && !sessions.contains(stranded_.back())) stranded_.pop_back();
  for (const std::uint64_t id :
       std::span(stranded_).last(stay ? 0 : std::min(stranded_.size(), portion(let_go_at_once))))
    if (const auto found = sessions.find(id); found != sessions.end())
      tell_from_outside(found->second.session, DrainSession{});
  if (!stranded_.empty())
    services_.loop.after(stay ? relay_tick_ms : 1, [this] { watch_stranded(); });
  else if (stranded_gone_)
    std::exchange(stranded_gone_, nullptr)();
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
  bundle.is_from_entrance&& services_.has_residents ? trunk.hear(bundle) : trunk.end();
}

void Relay::accept(std::string listener, std::unique_ptr<Stream> stream) {
  if (last_words_until_ms_ || !services_.has_residents) return;
  if (listener.starts_with(briefed_prefix)) {
    listener.erase(0, briefed_prefix.size());
    stream = open_briefed(std::move(stream));
  }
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
