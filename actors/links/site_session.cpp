// Braid, Apache-2.0.
#include "actors/links/site_session.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "actors/core/connected_client.hpp"
#include "actors/federation/requests.hpp"
#include "actors/links/connection.hpp"
#include "actors/links/definition.hpp"
#include "actors/links/lag_report.hpp"
#include "actors/links/site_table.hpp"
#include "model/names.hpp"
#include "runtime/log.hpp"

namespace braid::links {
namespace {

/// Returns what is wrong with the frame, or nothing.
std::string_view hello_problem(const Hello& hello) {
  const auto is_name = [](const std::string& text) {
    return is_valid_topic_name(text) && text.size() <= kMaxSiteBytes;
  };
  if (hello.version < 1) return "its version is invalid";
  if (!is_name(hello.cluster_id) || !is_name(hello.link) || (!hello.site.empty() && !is_name(hello.site)))
    return "a name is invalid";
  if (hello.keep_alive_ms < kMinKeepAliveMs || hello.keep_alive_ms > kMaxKeepAliveMs)
    return "its keep-alive is invalid";
  if (hello.bytes_per_second != 0 && hello.bytes_per_second < kMinBytesPerSecond) return "its rate is invalid";
  if (hello.pull.size() > kMaxTopics || hello.live.size() > kMaxLivePatterns) return "it has too many topics";
  std::set<std::string_view> sources;
  for (const Flow& flow : hello.pull)
    if (!is_valid_topic_name(flow.source) || !is_valid_topic_name(flow.target) || !sources.insert(flow.source).second)
      return "a topic is invalid or repeated";
  for (const std::string& pattern : hello.live)
    if (!live_pattern_problem(pattern).empty()) return "a live pattern is invalid";
  return {};
}

class SiteSession final : public Connection, public ConnectedClient {
 public:
  SiteSession(caf::actor_config& config, Loop& loop, Services& its_services, Caller caller,
              std::unique_ptr<Stream> stream)
      : Connection(config, loop, its_services, std::move(caller), std::move(stream), std::make_shared<Traffic>()) {}

  bool describe_client(ClientFacts& facts, bool) override {
    caller_.describe(facts);
    facts.client_id = site_.site;
    return is_open();
  }

  void kick(std::string_view reason) override {
    loop().post(guard([this, text = std::string(reason)] { end(text); }));
  }

  void on_exit() override {
    --services.metrics.connections;
    services.sessions.remove(id());
    connection_charge_.reset();
    Connection::on_exit();
  }

 private:
  static constexpr std::int64_t kReportEveryMs = 2000;

  void begin() override {
    services.sessions.add(id(), {DrainTarget(LinkActor(this)), this, loop().wall_clock().value});
    ++services.metrics.connections;
    ++services.metrics.connections_accepted;
    peer_ = stream().peer().text();
  }

  void greet(const Frame& frame) override {
    const auto* hello = std::get_if<Hello>(&frame);
    if (!hello) return end("protocol error: the first frame is no greeting");
    if (const std::string_view problem = hello_problem(*hello); !problem.empty())
      return end(fmt::format("protocol error in the greeting: {}", problem));
    if (const std::string why = federation::why_disabled(services.settings, federation::JobKind::link); !why.empty())
      return end(why);
    const auto logged_in = [this, hello = *hello](Login login) {
      if (login == Login::accepted) return join(hello);
      end(login == Login::refused ? "authentication failed" : "authentication is temporarily unavailable");
    };
    if (!hello->user.empty() || !hello->password.empty())
      return caller_.log_in(this, {security::Claim::By::password, hello->user, hello->password}, logged_in);
    if (caller_.enter_unnamed()) return logged_in(Login::accepted);
    caller_.note_unnamed();
    end("authentication is required; give the link a user and a password, or a certificate");
  }

  void join(const Hello& hello) {
    const std::string& user = caller_.principal().name;
    site_.site = !hello.site.empty() ? hello.site : caller_.has_name() ? user : hello.cluster_id;
    // Whoever uses a site's name can move its positions, as a member of a group can move its offsets.
    const std::string group = "link." + site_.site;
    if (!(caller_.has_name() && site_.site == user) && !caller_.allow(Verb::read, {Kind::group, group}))
      return end(fmt::format("the user {} may not use the site name '{}', which requires reading the group '{}'", user,
                             site_.site, group));
    if (const usage::OwnerRef& owner = caller_.owner()) {
      if (const auto excess = owner->check(usage::Resource::connections)) return end(excess->text());
      connection_charge_.emplace(owner, usage::Resource::connections);
    }
    site_.tenant = caller_.tenant();
    site_.user = user;
    site_.address = stream().peer().ip;
    site_.cluster_id = hello.cluster_id;
    site_.link = hello.link;
    site_.connection = static_cast<std::int64_t>(loop().random() >> 16) + 1;
    site_.patience_ms = kSilentIntervals * std::max(hello.keep_alive_ms, kReportEveryMs);
    report_site(services, site_, SiteEvent::joined, guard([this, hello](const ext::Response& answer) {
                  answer.status == 200 ? welcome(hello) : end(answer.body);
                }));
  }

  void welcome(const Hello& hello) {
    log::info("link", {{"site", site_.site}, {"peer", peer_}}, "the site is connected");
    caller_.announce(site_.site);
    caller_.watch(this, [this] {
      if (caller_.rights().is_revoked()) end("the user was deleted, or its token has expired");
    });
    const std::int32_t version = std::min(hello.version, kProtocolVersion);
    send_frame(Welcome{version, services.cluster_id, site_.site});
    open({.name = site_.site,
          .scope = federation::scope_of_site(site_.tenant, site_.site),
          .site = site_.site,
          .peer_cluster_id = hello.cluster_id,
          .accepted = std::nullopt,
          .sent = hello.pull,
          .backlog = std::make_shared<Backlog>(hello.pull, hello.starts_at_latest),
          .live = hello.live,
          .keep_alive_ms = hello.keep_alive_ms,
          .bytes_per_second = hello.bytes_per_second,
          .latest_first = hello.latest_first,
          .version = version,
          .defined_ms = hello.defined_ms,
          .starts_at_latest = hello.starts_at_latest,
          .carries_retained = hello.carries_retained});
  }

  /// Returns whether the lag or the flows have changed.
  bool update_site() {
    const TopicStatus push = total_of(peer_status()), pull = total_of(terms().backlog->status(loop().wall_clock()));
    site_.last_contact_ms = loop().wall_clock().value - silent_ms();
    site_.clock_skew_ms = peer_ahead_ms();
    const Json flows = incoming_flows();
    const bool has_changed = site_.push != push || site_.pull != pull || site_.flows != flows;
    site_.push = push;
    site_.pull = pull;
    site_.flows = flows;
    return has_changed;
  }

  void report() override {
    const std::int64_t since_ms = loop().now_ms() - reported_ms_;
    if (is_reporting_ || since_ms < kReportEveryMs) return;
    if (!update_site() && since_ms < terms().keep_alive_ms) return;
    is_reporting_ = true;
    reported_ms_ = loop().now_ms();
    report_site(services, site_, SiteEvent::heard, guard([this](const ext::Response& answer) {
                  is_reporting_ = false;
                  if (answer.status == 409) end(answer.body);
                }));
  }

  void ended(const std::string& reason) override {
    if (terms().backlog) {
      BRAID_LOG_LIMITED(info, "link", {{"site", site_.site}, {"peer", peer_}}, "the site is disconnected: {}", reason);
      update_site();
    }
    if (!terms().backlog || reason.starts_with("protocol error"))
      BRAID_LOG_LIMITED(warning, "link", {{"peer", peer_}}, "closed: {}", reason);
    if (site_.connection != 0) report_site(services, site_, SiteEvent::left, [](const ext::Response&) {});
  }

  Site site_;
  std::string peer_;
  std::optional<usage::Charge> connection_charge_;
  std::int64_t reported_ms_ = INT64_MIN / 2;
  bool is_reporting_ = false;
};

}  // namespace

void spawn_site_session(Services& services, Caller caller, std::unique_ptr<Stream> stream) {
  spawn_on<SiteSession>(services.loop, services, std::move(caller), std::move(stream));
}

}  // namespace braid::links
