// Braid, Apache-2.0.
#include "actors/links/edge_link.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "actors/core/work_elsewhere.hpp"
#include "config/units.hpp"
#include "runtime/log.hpp"

namespace braid::links {
namespace {

constexpr std::int64_t kStoreProgressEveryMs = 2000, kLossAlertMs = 3'600'000;

std::shared_ptr<ext::Metric> link_metric(Extension& extension, const std::string& link, const char* name,
                                         const char* about, bool is_counter) {
  return extension.find_or_add({std::string("links_") + name, about, is_counter, {{"link", link}}});
}

}  // namespace

EdgeLink::EdgeLink(const federation::JobHost& host, const std::string& name)
    : in_(host),
      push_metrics_(in_.instance.extension, "", {{"link", name}}, "push"),
      pull_metrics_(in_.instance.extension, "", {{"link", name}}, "pull"),
      connected_(link_metric(in_.instance.extension, name, "connected", "1 if the link is connected", false)),
      sent_bytes_(link_metric(in_.instance.extension, name, "sent_bytes", "Bytes of the frames that were sent", true)),
      received_bytes_(
          link_metric(in_.instance.extension, name, "received_bytes", "Bytes of the frames that were received", true)),
      live_dropped_(link_metric(in_.instance.extension, name, "live_dropped",
                                "Live MQTT messages that this side dropped because of a limit", true)),
      skew_(in_.instance.extension, "links_clock_skew_seconds", {{"link", name}}) {
  const auto stored = in_.shard.state().find(progress_key(name));
  if (stored == in_.shard.state().end()) return;
  stored_progress_ = stored->second;
  const Json progress = parse_json(stored_progress_).value_or({});
  backlog_->restore(progress);
  missing_records_ = integer_of(progress, "missing_records");
  missing_since_ms_ = integer_of(progress, "missing_since");
}

EdgeLink::~EdgeLink() {
  disconnect();
}

template <class Callback>
auto EdgeLink::for_this_definition(Callback callback) {
  return in_.instance.guard([alive = Lifetime(lifetime_), callback = std::move(callback)](auto&&... arguments) {
    if (!alive.expired()) callback(std::forward<decltype(arguments)>(arguments)...);
  });
}

void EdgeLink::stop() {
  disconnect();
  lifetime_.reset();
}

void EdgeLink::start(const Json& definition) {
  auto link = read_definition(federation::with_member(definition, kDefinedField, {}));
  mistake_ = link ? "" : "the stored definition is invalid: " + link.error().field + ": " + link.error().reason;
  if (!link) return;
  lifetime_ = std::make_shared<char>();
  link_ = std::move(*link);
  link_.defined_ms = integer_of(definition, kDefinedField);
  // The old connection may still act on the old backlog until it has ended.
  backlog_ = backlog_->continued(link_.push, link_.starts_at_latest);
  std::erase_if(
      pull_, [&](const TopicStatus& each) { return std::ranges::count(link_.pull, each.topic, &Flow::source) == 0; });
  tls_.reset();
  is_connecting_ = false;
  store_at_ms_ = in_.instance.loop().now_ms();
  redial_ = federation::Redial(link_.to.size(), store_at_ms_);
  EdgeLink::tick();
}

std::vector<std::string> EdgeLink::tick() {
  if (!mistake_.empty()) return {"does not run, since " + mistake_};
  if (session_state_) follow_session();
  const std::int64_t now_ms = in_.instance.loop().now_ms();
  if (!link_.is_paused && !session_state_ && !is_connecting_ && redial_.wait_ms(now_ms) == 0) connect();
  backlog_->measure(in_.instance, in_.access);
  if (now_ms >= store_at_ms_) store_progress();
  return report();
}

// -- connecting -------------------------------------------------------------------------------------------------------

void EdgeLink::connect() {
  is_connecting_ = true;
  if (!tls_) {
    const auto made = std::make_shared<Result<TlsContext, std::string>>(TlsContext());
    return work_elsewhere(
        &in_.instance, [made, link = link_] { *made = make_tls_context(link); }, for_this_definition([this, made] {
          if (!*made) return fail(made->error());
          tls_ = **made;
          connect();
        }),
        for_this_definition([this] { fail("there is not enough memory"); }));
  }
  const auto connected = [this](Result<std::unique_ptr<Stream>, std::string> stream) {
    if (!stream) return fail(stream.error());
    is_connecting_ = has_logged_connection_ = false;
    session_state_ = std::make_shared<SessionState>();
    session_ = spawn_edge_session(in_.instance.services, in_.instance.caller().deputy(), std::move(*stream),
                                  {link_, backlog_, traffic_, session_state_});
  };
  connect_link(in_.dialer, link_, address(), *tls_, for_this_definition(connected));
}

void EdgeLink::follow_session() {
  const SessionState& state = *session_state_;
  if (state.was_welcomed) {
    if (!std::exchange(has_logged_connection_, true))
      log::info("link", {{"link", link_.name}}, "connected to {} as the site {}", address().authority, state.site);
    site_ = state.site;
    last_contact_ms_ = std::max(last_contact_ms_, state.last_contact_ms);
    if (state.flows != Json()) pull_ = state.pull;
    redial_.note_contact(in_.instance.loop().now_ms());
  }
  if (!state.has_ended) return;
  const std::string reason = state.end_reason.empty() ? "the connection has failed" : state.end_reason;
  disconnect();
  fail(reason);
}

void EdgeLink::fail(const std::string& reason) {
  is_connecting_ = false;
  Loop& loop = in_.instance.loop();
  if (redial_.note_failure(reason, loop.now_ms(), loop.random()))
    BRAID_LOG_LIMITED(warning, "link", {{"link", link_.name}, {"peer", address().authority}}, "not connected: {}",
                      reason);
  redial_.addresses().turn();
}

void EdgeLink::disconnect() {
  if (session_) tell_from_outside(std::exchange(session_, nullptr), DrainSession{});
  session_state_.reset();
}

// -- reporting --------------------------------------------------------------------------------------------------------

std::vector<TopicStatus> EdgeLink::pull_status() const {
  std::vector<TopicStatus> all;
  for (const Flow& flow : link_.pull) {
    const auto known = std::ranges::find(pull_, flow.source, &TopicStatus::topic);
    TopicStatus& status = all.emplace_back(known == pull_.end() ? TopicStatus() : *known);
    if (!is_connected() || known == pull_.end())
      status = aged(std::move(status), in_.shard.time_ms() - last_contact_ms_);
    status.topic = flow.target;
  }
  return all;
}

std::optional<std::int64_t> EdgeLink::clock_skew_ms() const {
  return is_connected() ? session_state_->clock_skew_ms : std::nullopt;
}

Json EdgeLink::incoming_flows() const {
  Json::Object flows;
  for (const Flow& flow : link_.pull)
    flows.emplace_back(flow.source, is_connected() ? session_state_->flows.text(flow.source) : "");
  return flows;
}

std::vector<std::string> EdgeLink::report() {
  const TopicStatus push = total_of(backlog_->status(in_.instance.loop().wall_clock())), pull = total_of(pull_status());
  if (const std::int64_t missing = push.lost + push.rejected + pull.lost + pull.rejected; missing > missing_records_) {
    missing_records_ = missing;
    missing_since_ms_ = in_.shard.time_ms();
  } else if (is_connected() && (link_.pull.empty() || !pull_.empty())) {
    missing_records_ = missing;
  }
  push_metrics_.show(push);
  pull_metrics_.show(pull);
  *connected_ = is_connected() ? 1 : 0;
  *sent_bytes_ = traffic_->sent_bytes;
  *received_bytes_ = traffic_->received_bytes;
  *live_dropped_ = traffic_->live_dropped;
  skew_.show(clock_skew_ms());
  return find_problems(push, pull);
}

std::vector<std::string> EdgeLink::find_problems(const TopicStatus& push, const TopicStatus& pull) const {
  std::vector<std::string> problems;
  if (missing_records_ > 0 && in_.shard.time_ms() - missing_since_ms_ < kLossAlertMs)
    problems.push_back(fmt::format("has missed records: {} were deleted before they were sent, and {} were rejected",
                                   push.lost + pull.lost, push.rejected + pull.rejected));
  if (link_.is_paused) return problems;
  if (std::string outage = redial_.outage(in_.instance.loop().now_ms(), link_.max_lag_ms); !outage.empty())
    problems.push_back(std::move(outage));
  for (const auto& [status, direction] : {std::pair(&push, "push"), std::pair(&pull, "pull")}) {
    if (status->lag_ms > link_.max_lag_ms && status->lag_records >= 0)
      problems.push_back(fmt::format("has {} records ({} bytes) to {}, and the oldest is {} s old", status->lag_records,
                                     status->lag_bytes, direction, status->lag_ms / 1000));
    if (!status->error.empty()) problems.push_back(fmt::format("cannot {} {}", direction, status->error));
  }
  return problems;
}

federation::JobStatus EdgeLink::status() const {
  const std::vector<TopicStatus> push = backlog_->status(in_.instance.loop().wall_clock()), pull = pull_status();
  Json::Array topics;
  const auto add_topic = [&](const char* direction, const TopicStatus& status, const std::string& remote) {
    Json::Object topic = lag_json(status);
    topic.insert(topic.begin(), {{"topic", status.topic}, {"direction", direction}, {"remote_topic", remote}});
    topics.emplace_back(std::move(topic));
  };
  for (std::size_t i = 0; i < push.size(); ++i) add_topic("push", push[i], link_.push[i].target);
  for (std::size_t i = 0; i < pull.size(); ++i) add_topic("pull", pull[i], link_.pull[i].source);
  const std::optional<std::int64_t> skew_ms = clock_skew_ms();
  return {link_.is_paused  ? "paused"
          : is_connected() ? "connected"
                           : "connecting",
          is_connected() || !mistake_.empty() ? mistake_ : redial_.error(),
          last_contact_ms_,
          {{"site", federation::text_or_null(is_connected() ? session_state_->site : site_)},
           {"clock_skew_ms", skew_ms ? Json(*skew_ms) : Json()},
           {"sent_bytes", traffic_->sent_bytes},
           {"received_bytes", traffic_->received_bytes},
           {"live_dropped", traffic_->live_dropped},
           {"push", lag_json(total_of(push))},
           {"pull", lag_json(total_of(pull))},
           {"topics", std::move(topics)}}};
}

// -- progress ---------------------------------------------------------------------------------------------------------

/// The receiver's position decides what is sent. This copy only tells the lag and the loss before the next connection.
void EdgeLink::store_progress() {
  store_at_ms_ = in_.instance.loop().now_ms() + kStoreProgressEveryMs;
  Json::Object progress = backlog_->to_stored();
  progress.emplace_back("missing_records", missing_records_);
  progress.emplace_back("missing_since", missing_since_ms_);
  const std::string text = to_json(progress);
  const auto snapshot = std::make_shared<const Backlog>(*backlog_);
  if (text == stored_progress_) return free_forwarded(*snapshot);
  store_at_ms_ = INT64_MAX;
  const auto fill = for_this_definition([this, text](ext::Transaction& it) { it.put(progress_key(link_.name), text); });
  in_.shard.commit(fill, for_this_definition([this, text, snapshot](const ext::Status& status) {
                     store_at_ms_ = in_.instance.loop().now_ms() + kStoreProgressEveryMs;
                     if (status) stored_progress_ = text;
                     // If the disk is too full to store the progress, freeing it matters more than an exact report.
                     free_forwarded(*snapshot);
                   }));
}

/// It follows the stored progress, so that a restart does not take the freed records for lost ones.
void EdgeLink::free_forwarded(const Backlog& stored) {
  if (!link_.free_forwarded) return;
  for (const auto& [source, progress] : stored.topics()) {
    const kafka::OpenTopic topic = in_.access.open_topic(Verb::remove, source);
    if (!topic || topic->id != progress.id || topic->internal || !topic->settings.deletes_old()) continue;
    for (std::int32_t i = 0; i < std::ssize(progress.partitions); ++i) {
      const PartitionProgress& it = progress.partitions[static_cast<std::size_t>(i)];
      const auto partition = topic.partition(i);
      if (!partition || !it.is_confirmed || it.acknowledged <= it.log_start) continue;
      partition->request(&in_.instance, DeleteRecords{Offset(it.acknowledged)},
                         [backlog = backlog_, source = source, id = progress.id, i](const RecordsDeleted& deleted) {
                           PartitionProgress* const now = backlog->find(source, id, i);
                           if (now && deleted.error == Errc::none) now->note_log_start(deleted.low_watermark.value);
                         });
    }
  }
}

}  // namespace braid::links
