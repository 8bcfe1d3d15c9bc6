// Braid, Apache-2.0.
#include "actors/links/edge_session.hpp"

#include "actors/federation/requests.hpp"

namespace braid::links {
namespace {

class EdgeSession final : public Connection {
 public:
  EdgeSession(caf::actor_config& config, Loop& loop, Services& its_services, Caller caller,
              std::unique_ptr<Stream> stream, EdgeSessionParts parts)
      : Connection(config, loop, its_services, std::move(caller), std::move(stream), parts.traffic),
        parts_(std::move(parts)) {}

  void on_exit() override {
    parts_.state->has_ended = true;
    Connection::on_exit();
  }

 private:
  void begin() override {
    const Definition& link = parts_.link;
    send_frame(Hello{kProtocolVersion, services.cluster_id, link.name, link.site, link.user, link.password,
                     link.keep_alive_ms, link.bytes_per_second, link.latest_first, link.pull, link.live,
                     link.defined_ms, link.starts_at_latest, link.carries_retained});
  }

  void greet(const Frame& frame) override {
    const auto* welcome = std::get_if<Welcome>(&frame);
    if (!welcome || welcome->version < 1 || welcome->version > kProtocolVersion ||
        welcome->cluster_id.size() > kMaxSiteBytes)
      return end("protocol error: the other side's greeting is invalid");
    const Definition& link = parts_.link;
    if (welcome->version < 2 && link.starts_at_latest && !link.pull.empty())
      return end("the other broker must be upgraded before a link can pull with start: latest");
    parts_.state->was_welcomed = true;
    parts_.state->site = welcome->site.substr(0, kMaxFilterBytes);
    open({.name = link.name,
          .scope = federation::scope_of(federation::JobKind::link, link.name),
          .site = {},
          .peer_cluster_id = welcome->cluster_id,
          .accepted = link.pull,
          .sent = link.push,
          .backlog = parts_.backlog,
          .live = link.live,
          .keep_alive_ms = link.keep_alive_ms,
          .bytes_per_second = link.bytes_per_second,
          .latest_first = link.latest_first,
          .version = welcome->version,
          .defined_ms = link.defined_ms,
          .starts_at_latest = link.starts_at_latest,
          .carries_retained = link.carries_retained});
  }

  void report() override {
    parts_.state->last_contact_ms = loop().wall_clock().value - silent_ms();
    parts_.state->pull = peer_status();
    parts_.state->clock_skew_ms = peer_ahead_ms();
    parts_.state->flows = incoming_flows();
  }

  void ended(const std::string& reason) override { parts_.state->end_reason = reason; }

  const EdgeSessionParts parts_;
};

}  // namespace

LinkActor spawn_edge_session(Services& services, Caller caller, std::unique_ptr<Stream> stream,
                             EdgeSessionParts parts) {
  return spawn_on<EdgeSession>(services.loop, services, std::move(caller), std::move(stream), std::move(parts));
}

}  // namespace braid::links
