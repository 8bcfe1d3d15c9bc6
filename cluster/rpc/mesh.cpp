// Braid, Apache-2.0.
//
// Who dials says hello first; who accepts answers with its own, or with a refusal. A pulse then says "admitted".
#include "cluster/rpc/mesh.hpp"

#include "config/address.hpp"
#include "runtime/log.hpp"

namespace braid::cluster {
namespace {

constexpr std::uint64_t round_ticks = 4;  ///< So often peers are judged again, told what has changed, and dialled.
constexpr std::int64_t dial_timeout_ms = 1000;
constexpr std::size_t max_links = 16 * max_nodes;
constexpr std::size_t most_data_links_dialled = 4;  ///< At a time, to one peer.

Channel channel_for(const FrameBody& body) {
  if (std::holds_alternative<Pulse>(body) || std::holds_alternative<Parcel>(body)) return Channel::control;
  if (const auto* note = std::get_if<MemberNote>(&body)) return note->is_bulk ? Channel::bulk : Channel::control;
  const auto* message = std::get_if<RaftFrame>(&body);
  return message && !std::holds_alternative<raft::Append>(message->payload) ? Channel::control : Channel::bulk;
}

}  // namespace

Outcome<std::string> Mesh::listen(const std::string& bind, std::uint16_t port) {
  auto listener = network_.listen(bind, port, [this](std::unique_ptr<Stream> stream) {
    Link::Owner& owner = *this;
    if (links_.size() < max_links)
      links_.push_back(std::make_unique<Link>(owner, std::move(stream), "", Channel::control));
  });
  if (!listener) return Unexpected{listener.error()};
  listener_ = std::move(*listener);
  return ok;
}

void Mesh::tick(const std::set<std::string>& wanted) {
  for (const auto& link : links_) link->count_tick();
  std::erase_if(links_, [](const auto& link) { return !link->is_open(); });
  follow_data_loops();
  hand_over_data_links();
  const std::vector<const Link*> connected = connected_peers();
  std::vector<NodeId> nodes;
  for (const Link* control : connected) nodes.push_back(control->peer()->card.replica.node);
  data_links_.tick(nodes);
  for (const Link* control : connected) dial_data_links(*control);
  const bool is_round = ticks_++ % round_ticks == 0;
  const Pulse pulse = handler_.own_pulse();
  for (const auto& link : links_) {
    if (!link->is_up()) continue;
    const bool is_control = link->channel() == Channel::control;
    if (!is_control && link->silent_ticks() > Link::max_silent_ticks &&
        !find_link(link->peer()->card.replica, Channel::control))
      link->close();
    else if (const auto refusal = is_round ? handler_.judge_peer(*link->peer()) : std::nullopt)
      refuse(*link, *refusal);
    else if (link->is_pulse_due() || (is_round && is_control && link->is_news(pulse_for(*link, pulse))))
      send_on(*link, pulse_for(*link, pulse));
  }
  if (!is_round) return;
  std::erase_if(problems_, [&](const auto& problem) { return !wanted.contains(problem.first); });
  for (const auto* peer : reached_peers()) problems_.erase(peer->card.address);
  for (const Link* control : connected)
    if (data_links_.is_stuck(control->peer()->card.replica.node))
      problems_.try_emplace(control->address(), "the connections between the event loops cannot be made");
  for (const auto& address : wanted) {
    for (const auto channel : {Channel::control, Channel::bulk}) {
      const auto serves = [&](const auto& link) { return link->channel() == channel && link->address() == address; };
      if (address != own_.address && std::none_of(links_.begin(), links_.end(), serves)) dial({address, channel});
    }
  }
}

void Mesh::dial(const Route& route) {
  const auto target = parse_host_port(route.address);
  if (!target || !dialling_->insert(route).second) return;
  auto connected = [this, route,
                    alive = std::weak_ptr(dialling_)](Result<std::unique_ptr<Stream>, std::string> stream) {
    if (alive.expired()) return;
    dialling_->erase(route);
    Link::Owner& owner = *this;
    if (stream)
      say_hello(*links_.emplace_back(
          std::make_unique<Link>(owner, std::move(*stream), route.address, route.channel, route.data_link)));
    else
      problems_[route.address] = stream.error();
  };
  network_.connect(target->host, target->port, dial_timeout_ms, std::move(connected));
}

/// The node that has dialled the control connection dials these too, because the other may not be able to.
void Mesh::dial_data_links(const Link& control) {
  const ReplicaId peer = control.peer()->card.replica;
  std::vector<std::uint16_t> missing = data_links_.missing(peer.node);
  if (missing.empty() || !control.was_dialled() || !is_connected(peer)) return;
  missing.resize(std::min(missing.size(), most_data_links_dialled));
  for (const std::uint16_t number : missing) {
    const auto is_under_way = [&](const auto& link) {
      return link->is_open() && link->channel() == Channel::data && link->data_link() == number &&
             link->address() == control.address();
    };
    if (std::ranges::none_of(links_, is_under_way)) dial({control.address(), Channel::data, number});
  }
}

void Mesh::hand_over_data_links() {
  for (const auto& link : links_) {
    if (!link->is_open() || link->channel() != Channel::data || !link->peer()) continue;
    if (link->stream().unsent_bytes() != 0) continue;  // Its hello is not out yet.
    const NodeCard& peer = link->peer()->card;
    data_links_.hand_over(peer, link->data_link(), link->detach());
    if (const Link* control = find_link(peer.replica, Channel::control)) dial_data_links(*control);
  }
}

void Mesh::follow_data_loops() {
  if (!data_links_.follow_own_loops()) return;
  send_pulses();
  for (const Link* control : connected_peers()) dial_data_links(*control);
}

Pulse Mesh::pulse_for(const Link& link, Pulse pulse) const {
  pulse.loops = data_links_.own_loops();
  if (link.channel() == Channel::control && !link.was_dialled())
    pulse.missing_data_links = data_links_.missing(link.peer()->card.replica.node);
  return pulse;
}

void Mesh::say_hello(Link& link) {
  Hello hello = handler_.own_hello();
  hello.channel = link.channel();
  hello.data_link = link.data_link();
  send_on(link, std::move(hello));
}

void Mesh::on_frame(Link& link, Frame frame) {
  if (auto* hello = std::get_if<Hello>(&frame.body)) return hear_hello(link, std::move(*hello));
  if (const auto* pulse = std::get_if<Pulse>(&frame.body)) {
    if (link.channel() == Channel::control) data_links_.hear_pulse(link.peer()->card, *pulse);
    if (const Link* control = find_link(link.peer()->card.replica, Channel::control)) dial_data_links(*control);
  }
  const auto* refusal = std::get_if<Refusal>(&frame.body);
  if (!refusal) return handler_.hear_peer(link.peer()->card, std::move(frame));
  on_violation(link, refusal->sentence);
  link.close();
  // Whom we have not told who we are cannot mean us.
  if (link.was_dialled() || link.peer()) handler_.hear_refusal(*refusal);
}

void Mesh::hear_hello(Link& link, Hello hello) {
  if (link.was_dialled() && hello.card.address != link.address())
    return refuse(link, {"the node at " + link.address() + " calls itself " + hello.card.address +
                         ": write the address the same way on both nodes"});
  auto refusal = refusal_of_double(hello.card);
  if (!refusal) refusal = handler_.judge_peer(hello);
  if (!refusal && hello.channel == Channel::data &&
      !(is_connected(hello.card.replica) && data_links_.admits(hello.card)))
    refusal.emplace();
  if (refusal) return refuse(link, *refusal);
  link.admit(std::move(hello));
  if (!link.was_dialled()) say_hello(link);
  if (link.channel() == Channel::data) {
    // A stream cannot be detached in its own callback, nor before the end of the turn has sent the hello.
    return loop_.post([this, alive = std::weak_ptr(dialling_)] {
      if (!alive.expired()) hand_over_data_links();
    });
  }
  send_on(link, pulse_for(link, handler_.own_pulse()));
  close_duplicate_of(link);
}

/// Who is there first stays. A node that has merely started again gets in when its former connections have ended.
std::optional<Refusal> Mesh::refusal_of_double(const NodeCard& card) const {
  for (const auto& link : links_) {
    if (!link->is_open() || !link->peer()) continue;
    const NodeCard& known = link->peer()->card;
    if (known.mark.nonce != card.mark.nonce &&
        (known.replica.node == card.replica.node || known.address == card.address))
      return Refusal{fmt::format(
          "node {} at {} is still connected from another start: this node is admitted when that connection has ended",
          known.replica.node.value, known.address)};
  }
  return std::nullopt;
}

/// When both have dialled, both keep what the lesser address has dialled. Who dials again has given up the older one.
void Mesh::close_duplicate_of(Link& link) {
  for (const auto& other : links_) {
    if (other.get() == &link || !other->is_open() || !other->peer()) continue;
    if (other->address() != link.address() || other->channel() != link.channel()) continue;
    const bool stays =
        other->was_dialled() == link.was_dialled() || link.was_dialled() == (own_.address < link.address());
    return stays ? other->close() : link.close();
  }
}

void Mesh::refuse(Link& link, const Refusal& refusal) {
  on_violation(link, refusal.sentence);
  send_on(link, refusal);
  link.close();
}

void Mesh::on_violation(Link& link, const std::string& sentence) {
  if (sentence.empty()) return;
  if (link.address().empty())
    BRAID_LOG_LIMITED(info, "cluster", {{"peer", link.stream().peer().text()}}, "not admitted: {}", sentence);
  else if (std::exchange(problems_[link.address()], sentence) != sentence)
    BRAID_LOG_LIMITED(warning, "cluster", {{"peer", link.address()}}, "not connected: {}", sentence);
}

Link* Mesh::find_link(ReplicaId peer, Channel channel) const {
  for (const auto& link : links_)
    if (link->is_up() && link->channel() == channel && link->peer()->card.replica == peer) return link.get();
  return nullptr;
}

std::vector<const Link*> Mesh::connected_peers() const {
  std::vector<ReplicaId> with_bulk;
  for (const auto& link : links_)
    if (link->is_up() && link->channel() == Channel::bulk) with_bulk.push_back(link->peer()->card.replica);
  std::sort(with_bulk.begin(), with_bulk.end());
  std::vector<const Link*> peers;
  for (const auto& link : links_)
    if (link->is_up() && link->channel() == Channel::control &&
        std::binary_search(with_bulk.begin(), with_bulk.end(), link->peer()->card.replica))
      peers.push_back(link.get());
  return peers;
}

std::vector<const Hello*> Mesh::reached_peers() const {
  std::vector<const Hello*> peers;
  for (const Link* control : connected_peers())
    if (!data_links_.is_stuck(control->peer()->card.replica.node)) peers.push_back(&*control->peer());
  return peers;
}

bool Mesh::send(NodeId to, FrameBody body) {
  for (const auto& link : links_)
    if (link->is_up() && link->peer()->card.replica.node == to)
      return send(link->peer()->card.replica, std::move(body));
  return false;
}

void Mesh::disconnect(NodeId node, const std::string& sentence) {
  data_links_.forget(node);
  for (const auto& link : links_) {
    if (!link->is_up() || link->peer()->card.replica.node != node) continue;
    on_violation(*link, sentence);
    link->close();
  }
}

void Mesh::send_pulses() {
  const Pulse pulse = handler_.own_pulse();
  for (const auto& link : links_)
    if (link->is_up() && link->channel() == Channel::control) send_on(*link, pulse_for(*link, pulse));
}

bool Mesh::send(ReplicaId to, FrameBody body) {
  if (!reaches(to)) return false;
  Link& link = *find_link(to, channel_for(body));
  return send_on(link, std::move(body));
}

}  // namespace braid::cluster
