// Braid, Apache-2.0.
//
// Who dials says hello first; who accepts answers with its own, or with a refusal. A pulse then says "admitted".
#include "cluster/rpc/mesh.hpp"

#include "cluster/rpc/overtaking.hpp"
#include "config/address.hpp"
#include "runtime/log.hpp"

namespace braid::cluster {
namespace {

constexpr std::uint64_t pulse_ticks = 4;  ///< dialling is tried as often
constexpr std::int64_t dial_timeout_ms = 1000;
constexpr std::size_t max_links = 8 * max_nodes;

Channel channel_for(const FrameBody& body) {
  if (std::holds_alternative<Pulse>(body)) return Channel::control;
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
  if (ticks_++ % pulse_ticks != 0) return;

  const Pulse pulse = handler_.own_pulse();
  for (const auto& link : links_) {
    if (!link->is_up()) continue;
    if (const auto refusal = handler_.judge_peer(*link->peer()))
      refuse(*link, *refusal);
    else
      send_on(*link, pulse);
  }
  std::erase_if(problems_, [&](const auto& problem) { return !wanted.contains(problem.first); });
  for (const auto* peer : reached_peers()) problems_.erase(peer->card.address);
  for (const auto& address : wanted) {
    for (const auto channel : {Channel::control, Channel::bulk}) {
      const auto serves = [&](const auto& link) { return link->channel() == channel && link->address() == address; };
      if (address != own_.address && std::none_of(links_.begin(), links_.end(), serves)) dial({address, channel});
    }
  }
}

void Mesh::dial(const Route& route) {
  const auto target = parse_host_port(route.first);
  if (!target || !dialling_->insert(route).second) return;
  auto connected = [this, route,
                    alive = std::weak_ptr(dialling_)](Result<std::unique_ptr<Stream>, std::string> stream) {
    if (alive.expired()) return;
    dialling_->erase(route);
    Link::Owner& owner = *this;
    if (stream)
      say_hello(*links_.emplace_back(std::make_unique<Link>(owner, std::move(*stream), route.first, route.second)));
    else
      problems_[route.first] = stream.error();
  };
  network_.connect(target->host, target->port, dial_timeout_ms, std::move(connected));
}

void Mesh::say_hello(Link& link) {
  Hello hello = handler_.own_hello();
  hello.channel = link.channel();
  send_on(link, std::move(hello));
}

void Mesh::on_frame(Link& link, Frame frame) {
  if (auto* hello = std::get_if<Hello>(&frame.body)) return hear_hello(link, std::move(*hello));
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
  if (refusal) return refuse(link, *refusal);
  link.admit(std::move(hello));
  if (!link.was_dialled()) say_hello(link);
  send_on(link, handler_.own_pulse());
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

std::vector<const Hello*> Mesh::reached_peers() const {
  std::vector<ReplicaId> with_bulk;
  for (const auto& link : links_)
    if (link->is_up() && link->channel() == Channel::bulk) with_bulk.push_back(link->peer()->card.replica);
  std::sort(with_bulk.begin(), with_bulk.end());
  std::vector<const Hello*> peers;
  for (const auto& link : links_)
    if (link->is_up() && link->channel() == Channel::control &&
        std::binary_search(with_bulk.begin(), with_bulk.end(), link->peer()->card.replica))
      peers.push_back(&*link->peer());
  return peers;
}

bool Mesh::send(NodeId to, FrameBody body) {
  for (const auto& link : links_)
    if (link->is_up() && link->peer()->card.replica.node == to)
      return send(link->peer()->card.replica, std::move(body));
  return false;
}

void Mesh::disconnect(NodeId node, const std::string& sentence) {
  for (const auto& link : links_) {
    if (!link->is_up() || link->peer()->card.replica.node != node) continue;
    on_violation(*link, sentence);
    link->close();
  }
}

void Mesh::send_pulses() {
  const Pulse pulse = handler_.own_pulse();
  for (const auto& link : links_)
    if (link->is_up() && link->channel() == Channel::control) send_on(*link, pulse);
}

bool Mesh::send(ReplicaId to, FrameBody body) {
  if (!reaches(to)) return false;
  Link& link = *find_link(to, channel_for(body));
  // Also where no backlog is seen: the system's buffer alone may hold seconds of a narrow link.
  if (auto* parcel = std::get_if<Parcel>(&body)) {
    for (Parcel& ahead : take_overtaking(*parcel)) send_on(*find_link(to, Channel::control), std::move(ahead));
    if (parcel->messages.empty()) return true;
  }
  return send_on(link, std::move(body));
}

}  // namespace braid::cluster
