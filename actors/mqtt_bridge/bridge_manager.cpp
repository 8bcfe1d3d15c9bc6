// Braid, Apache-2.0.
#include "actors/mqtt_bridge/bridge_manager.hpp"

#include <algorithm>

#include "config/config_list.hpp"

namespace braid::mqtt {
namespace {

class BridgeJob final : public federation::Job {
 public:
  BridgeJob(const federation::JobHost& host, const BridgeSetting& settings, BridgeWays ways)
      : host_(host), settings_(settings), ways_(std::move(ways)) {}
  BridgeJob(const BridgeJob&) = delete;
  ~BridgeJob() override { BridgeJob::stop(); }

  void start(const Json& /*definition*/) override {
    state_->redial = federation::Redial(split_config_list(settings_.address).size(), host_.instance.loop().now_ms());
    actor_ = spawn_bridge(host_.instance.services, settings_, host_.dialer, ways_, state_);
  }

  void stop() override {
    if (actor_) tell_from_outside(std::exchange(actor_, nullptr), DrainSession{});
  }

  std::vector<std::string> tick() override {
    constexpr std::int64_t kToleratedOutageMs = 300'000;
    std::string outage = state_->redial.outage(host_.instance.loop().now_ms(), kToleratedOutageMs);
    return outage.empty() ? std::vector<std::string>() : std::vector{std::move(outage)};
  }

  federation::JobStatus status() const override {
    if (state_->is_connected) return {"connected", "", state_->last_contact_ms};
    return {state_->has_subscribed ? "connecting" : "starting", state_->redial.error(), state_->last_contact_ms};
  }

 private:
  const federation::JobHost& host_;
  const BridgeSetting& settings_;
  const BridgeWays ways_;
  const std::shared_ptr<BridgeState> state_ = std::make_shared<BridgeState>();
  BridgeActor actor_;
};

class BridgeManager final : public federation::JobManager {
 public:
  BridgeManager(const federation::JobHost& host, const std::vector<BridgeSetting>& bridges, FindBridgeWays find_ways)
      : host_(host), bridges_(bridges), find_ways_(std::move(find_ways)) {}

  std::unique_ptr<federation::Job> make_job(const std::string& name) override {
    return std::make_unique<BridgeJob>(host_, *std::ranges::find(bridges_, name, &BridgeSetting::name),
                                       find_ways_(host_.instance.services, name));
  }

  Json::Object configured() const override {
    Json::Object all;
    for (const BridgeSetting& each : bridges_)
      all.emplace_back(each.name, Json::Object{{"name", each.name}, {"address", each.address}});
    return all;
  }

  void act(const federation::JobRequest& /*request*/, const federation::Respond& respond) override {
    respond({409, "bridges are defined by the setting mqtt.bridges"});
  }

 private:
  const federation::JobHost& host_;
  const std::vector<BridgeSetting>& bridges_;
  const FindBridgeWays find_ways_;
};

}  // namespace

std::unique_ptr<federation::JobManager> make_bridge_manager(federation::JobTable& table,
                                                            const std::vector<BridgeSetting>& bridges,
                                                            FindBridgeWays find_ways) {
  return std::make_unique<BridgeManager>(table.host(), bridges, std::move(find_ways));
}

}  // namespace braid::mqtt
