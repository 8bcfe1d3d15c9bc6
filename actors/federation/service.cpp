// Braid, Apache-2.0.
#include "actors/federation/service.hpp"

#include <algorithm>
#include <mutex>

#include "actors/extensions/broker_verbs.hpp"
#include "actors/federation/dispatcher.hpp"
#include "actors/log/health/node_health.hpp"
#include "config/federation_options.hpp"
#include "model/reserved_topics.hpp"

namespace braid::federation {
namespace {

/// A dialer for each loop that has run a shard. They last as long as the node.
class Dialers {
 public:
  Dialer& of(LoopServices& services) {
    const std::lock_guard lock(mutex_);
    return by_loop_.try_emplace(services.loop.index().value, services).first->second;
  }

 private:
  std::mutex mutex_;
  std::map<std::size_t, Dialer> by_loop_;
};

class Runner {
 public:
  Runner(ext::Shard& shard, const ServiceParts& parts, Dialers& dialers)
      : instance_(BrokerVerbs::instance_of(shard)),
        access_(instance_.caller().deputy(), instance_.services),
        host_{shard, instance_, access_, dialers.of(instance_.services)} {
    access_.reach_all_leaders();
    for (const auto& [kind, make_manager] : parts.managers) table_.add_kind(kind, make_manager(table_));
    if (shard.index() == 0) dispatcher_.emplace(table_);
    shard.on_request([this](const ext::Request& request, const Respond& respond) {
      if (request.path == kDispatchPath && dispatcher_)
        return dispatcher_->take(JobRequest::decode(request.body), respond);
      if (!table_.serve(request, respond)) respond({404, "the service has no such path"});
    });
  }

 private:
  ExtensionInstance& instance_;
  kafka::Access access_;
  const JobHost host_;
  JobTable table_{host_};
  std::optional<Dispatcher> dispatcher_;
};

/// Creates the shards for jobs that no request brings: bridges, and the mirrors of version 0.1.0. A single node is not
/// ready until its bridges have subscribed, since messages from before that would not be queued.
class Starter {
 public:
  explicit Starter(ext::Host& host) : instance_(BrokerVerbs::instance_of(host)), services_(instance_.services) {
    if (!services_.is_replicated() && !services_.settings.mqtt_protocol.bridges.empty()) {
      services_.health->reads(kAwaited);
      awaited_in_ = services_.shard_life.epoch();
    }
    services_.shard_life.watch(instance_.guard([this] { look_after(0); }), instance_.lifetime());
    look_after(0);
  }

 private:
  static constexpr const char* kAwaited = "the sessions of bridges";
  static constexpr std::int64_t kLookSoonMs = 5, kLookLaterMs = 250, kMaxAwaitMs = 5000;

  void look_after(std::int64_t delay_ms) {
    timer_ = instance_.after(delay_ms, [this] { look(); });
  }

  void look() {
    if (services_.shard_life.phase() != ShardLife::Phase::serving) return;
    const bool has_jobs =
        !services_.settings.mqtt_protocol.bridges.empty() || find_former_mirror_log(services_.directory);
    if (!has_jobs || (count_shards(services_) != 0 && awaited_in_.expired())) return;
    if (!until_ms_) until_ms_ = services_.loop.now_ms() + kMaxAwaitMs;
    ask_shard(services_, 0, kDispatchPath, JobRequest{JobKind::bridge, "list"}.encode(),
              instance_.guard([this](const ext::Response& answer) { take_list(answer); }));
  }

  void take_list(const ext::Response& answer) {
    const Json list = parse_json(answer.body).value_or({});
    const auto is_starting = [](const Json& each) { return each.text("state") == "starting"; };
    const bool is_late = services_.loop.now_ms() >= until_ms_;
    if ((is_late || (answer.status == 200 && std::ranges::none_of(list.items("bridges"), is_starting))) &&
        !std::exchange(awaited_in_, {}).expired())
      services_.health->has_read(kAwaited);
    look_after(is_late ? kLookLaterMs : kLookSoonMs);
  }

  ExtensionInstance& instance_;
  Services& services_;
  Lifetime awaited_in_;  ///< The node's readiness waits for the bridges until this expires.
  std::optional<std::int64_t> until_ms_;
  Timer timer_;
};

}  // namespace

std::shared_ptr<Extension> make_service(const Settings& settings, ServiceParts parts) {
  const auto code = std::make_shared<ExtensionCode>();
  code->goes_on_when_slow = true;
  code->shards = read_federation_options(settings).value().shards;
  code->on_each_node = [more = parts.on_each_node](ext::Host& host) {
    host.keep<Starter>(host);
    more(host);
  };
  code->at_each_shard = [parts = std::move(parts), dialers = std::make_shared<Dialers>()](ext::Shard& shard) {
    shard.keep<Runner>(shard, parts, *dialers);
  };
  auto service = std::make_shared<Extension>();
  service->name = kFederationService;
  service->is_built_in = service->is_service = true;
  service->install(code);
  return service;
}

}  // namespace braid::federation
