// Braid, Apache-2.0.
#include "actors/extensions/instance.hpp"

#include <stdexcept>

#include "actors/extensions/actors/actor_shard.hpp"
#include "actors/extensions/broker_verbs.hpp"
#include "actors/extensions/connection.hpp"
#include "actors/extensions/shard.hpp"
#include "actors/extensions/supervision/supervised_follower.hpp"
#include "model/internal_topics.hpp"

namespace braid {
namespace {

constexpr std::int64_t kStartAgainMs = 250;
using Respond = OpenHttpRequests::Respond;

ext::Response has_ended() {
  return {503, "the extension's instance has ended, and may or may not have done this: try again\n"};
}

/// An agent that has not begun does so first, because its end undoes its beginning.
void end_agent(ExtensionAgent& agent) {
  bool is_alive = false;
  agent.enter([&is_alive] { is_alive = true; });
  if (is_alive) agent.kill_pinned();
}

template <class Handle>
void end_agent_of(const Handle& handle) {
  if (handle) end_agent(*static_cast<ExtensionAgent*>(caf::actor_cast<caf::abstract_actor*>(handle)));
}

}  // namespace

class ExtensionInstance::Face final : public AgentFace<ext::Shard> {
 public:
  explicit Face(ExtensionInstance& instance) : AgentFace(instance), it_(instance), owner_(&instance.extension) {}

  std::int32_t node() const override { return it_.services.settings.node_id; }
  std::size_t index() const override { return it_.place_.index; }
  std::size_t count() const override { return it_.place_.count; }
  void on_request(Extension::Responder::Answer answer) override {
    auto take = it_.guard([this, answer](const ext::Request& request, Respond& caller) {
      const Respond respond = it_.requests_.open(std::exchange(caller, nullptr));
      const auto soon = [this, respond](const ext::Response& response) { it_.soon([=] { respond(response); }); };
      if (!it_.run([&] { answer(request, soon); })) respond({503, "the extension is stopped\n"});
    });
    const auto take_or_refuse = [take](const ext::Request& request, Respond caller) mutable {
      take(request, caller);
      if (caller) caller(has_ended());
    };
    owner_->set_responder(it_.place_.kind, index(), {&it_.loop(), take_or_refuse});
  }

  void before_store(std::function<ext::Verdict(ext::Message&)> hook) override {
    if (hook) owner_->has_message_hooks = true;
    hooks().add_before_store(*owner_, std::move(hook));
  }
  void before_delivery(std::function<ext::Verdict(ext::Message&)> hook) override {
    if (hook) owner_->has_message_hooks = true;
    hooks().add_before_delivery(*owner_, std::move(hook));
  }
  void on_event(std::function<void(const ext::Event&)> hook) override { hooks().add_listener(*owner_, hook); }
  void authenticate(std::function<void(const ext::Credentials&, Vouch)> source) override {
    parts().sources.push_back({owner_, source});
  }
  void choose_member(std::function<std::optional<std::size_t>(const ext::Choice&)> strategy) override {
    parts().strategies.push_back({owner_, strategy});
  }
  void on_connection(std::function<void(ext::Connection&)> accepted) override {
    parts();
    it_.accepted = std::move(accepted);
    it_.serves_protocol_ = it_.accepted != nullptr;
  }

  const State& state() const override { return it_.state_->values(); }
  std::int64_t position(std::string_view topic, std::int32_t partition) const override {
    return it_.state_->position(topic, partition);
  }
  void commit(std::function<void(ext::Transaction&)> fill, ext::Done done) override {
    it_.state_->commit([this, fill](ext::Transaction& transaction) { it_.run([&] { fill(transaction); }); },
                       [this, done](const ext::Status& status) { it_.finish(done, status); });
  }
  void follow(std::string topic, std::function<void(const ext::Record&, ext::Transaction&)> each) override {
    it_.state_->follow(std::move(topic), [this, shared = std::make_shared<const FollowFunction>(std::move(each))](
                                             const std::string& partition_name) {
      return make_supervised_follower(it_, shared, partition_name);
    });
  }

 private:
  ext::Broker& further_verbs() override { return *it_.verbs_; }
  Hooks& hooks() const {
    if (it_.place_.kind != Of::loop) throw std::logic_error("hooks and parts are for an instance of on_each_loop");
    return *it_.services.hooks;
  }
  Hooks& parts() const { return it_.parts(); }

  ExtensionInstance& it_;
  Extension* const owner_;
};

ExtensionInstance::ExtensionInstance(caf::actor_config& config, Loop& loop, Services& its_services, Door& door,
                                     Extension& its_extension, Place place)
    : ExtensionAgent(config, loop, its_services, its_extension,
                     Caller::of_extension(door, its_extension.name.c_str(), place.code.role)),
      code(place.code),
      door_(door),
      place_(std::move(place)),
      face_(std::make_unique<Face>(*this)),
      verbs_(std::make_unique<BrokerVerbs>(*this)) {
  shard_epoch_ = place_.epoch;
}

ExtensionInstance::~ExtensionInstance() = default;

void ExtensionInstance::begin() {
  if (!caller_.is_in()) return extension.stop("a user has the name that its role would have");
  open_access("$extension/" + extension.name);
  if (place_.kind == Of::node) return start([this] { code.on_each_node(*face_); });
  if (place_.kind == Of::shard) {
    state_ = std::make_unique<ShardState>(*this);
    return soon([this] { state_->recover([this] { start_own_shard(); }); });
  }
  if (extension.is_built_in) {
    services.directory.on_change(guard([this](const DirectoryChange&) { start_built_in_if_used(); }), lifetime());
    start_built_in_if_used();
  } else if (code.on_each_loop) {
    start([this] { code.on_each_loop(*face_); });
  }
  if (!code.has_shards()) return;
  services.directory.on_change(guard([this](const DirectoryChange&) { follow_shards(); }), lifetime());
  services.shard_lives.watch(guard([this](ShardId) { follow_shards(); }), lifetime());
  services.shard_life.watch(guard([this] { follow_node(); }), lifetime());
  follow_node();
}

/// The leader of shard 0 creates the log of the state.
void ExtensionInstance::follow_node() {
  follow_shards();
  soon([this] {
    if (services.shard_life.phase() != ShardLife::Phase::serving || has_stopped_shards_) return;
    if (place_.index == 0 && (!extension.is_built_in || has_started_built_in_)) create_state_topic();
  });
}

bool ExtensionInstance::may_run(const ShardEpochRef& epoch) const {
  return !has_stopped_shards_ && !epoch->is_over() &&
         services.shard_lives.of(epoch->shard).phase() == ShardLife::Phase::serving;
}

void ExtensionInstance::follow_shards() {
  std::erase_if(shards_, [this](const auto& each) {
    if (may_run(each.second.epoch)) return false;
    send(each.second.actor, DrainSession{});
    return true;
  });
  if (!std::exchange(starts_shards_soon_, true)) soon([this] { start_shards(); });
}

void ExtensionInstance::start_built_in_if_used() {
  if (has_started_built_in_ || !services.directory.find(state_topic_of(extension))) return;
  extension.is_used = true;
  if (services.duty == cluster::Duty::waiting) return;
  has_started_built_in_ = true;
  if (code.on_each_loop) start([this] { code.on_each_loop(*face_); });
}

/// It may take its time: it has a model to read, perhaps.
void ExtensionInstance::start(const std::function<void()>& work) {
  is_starting_ = true;
  extension.attempt(work);
  is_starting_ = false;
}

void ExtensionInstance::start_own_shard() {
  start([this] {
    try {
      if (!code.actors) return code.at_each_shard(*face_);
      actors_ = std::make_unique<ActorShard>(*this, *face_, *state_);
    } catch (...) {
      fail_shard(fmt::format("shard {}: {}", index(), describe_current_exception()),
                 shard_failures().backoff.note_failure(loop().now_ms()));
    }
  });
}

Hooks& ExtensionInstance::parts() const {
  if (!is_starting_ || place_.kind != Of::loop)
    throw std::logic_error("parts are added while an instance of on_each_loop starts");
  return *services.hooks;
}

void ExtensionInstance::ask_admin(LocalAdminRequest request, std::function<void(int, const Json&)> then) {
  soon([this, request = std::move(request), then = std::move(then)] {
    place_.ask_admin(caller_.deputy(), request, guard(then));
  });
}

bool ExtensionInstance::run(const std::function<void()>& work) {
  if (place_.kind != Of::shard) return ExtensionAgent::run(work);
  if (has_failed_) return false;
  extension.call(loop(), [&] {
    try {
      work();
    } catch (...) {
      fail_shard(fmt::format("shard {}: {}", index(), describe_current_exception()),
                 shard_failures().backoff.note_failure(loop().now_ms()));
    }
  });
  return !has_failed();
}

void ExtensionInstance::fail_shard(const std::string& why, std::int64_t delay_ms) {
  if (std::exchange(has_failed_, true)) return;
  if (!code.is_supervised) return extension.stop(why);
  ++extension.restarts;
  extension.say(log::Level::error, fmt::format("{}; the shard restarts in {} ms", why, delay_ms));
  soon([this, delay_ms] {
    place_.failed(delay_ms);
    quit();
  });
}

void ExtensionInstance::accept(Caller client, std::unique_ptr<Stream> stream) {
  if (connections_.size() == connections_.capacity())
    std::erase_if(connections_, [](const caf::weak_actor_ptr& each) { return !each.lock(); });
  connections_.push_back(caf::actor_cast<caf::weak_actor_ptr>(
      spawn_extension_session(services, extension, accepted, std::move(client), std::move(stream))));
}

void ExtensionInstance::end_now() {
  for (const caf::weak_actor_ptr& each : std::exchange(connections_, {})) end_agent_of(each.lock());
  for (const auto& [index, shard] : std::exchange(shards_, {})) end_agent_of(shard.actor);
  end_agent(*this);
}

void ExtensionInstance::on_exit() {
  extension.set_responder(place_.kind, place_.index, {});
  requests_.answer_all(has_ended());
  if (place_.kind == Of::loop) services.hooks->remove(extension);
  accepted = nullptr;
  for (const auto& [index, shard] : std::exchange(shards_, {})) tell_from_outside(shard.actor, DrainSession{});
  state_.reset();
  actors_.reset();
  ExtensionAgent::on_exit();
  verbs_->end();
}

// -- shards -----------------------------------------------------------------------------------------------------------

void ExtensionInstance::create_state_topic() {
  if (const TopicRef topic = services.directory.find(state_topic_of(extension))) {
    if (!topic->internal) {
      extension.say(log::Level::warning, "a client has made " + topic->name + " through an older node: delete it");
      return static_cast<void>(start_timer(20 * kStartAgainMs, [this] { create_state_topic(); }));
    }
    if (topic->partitions.size() != code.shards)
      extension.say(log::Level::warning,
                    fmt::format("it keeps the {} shards that have its state", topic->partitions.size()));
    return;
  }
  CreateTopics request;
  NewTopic& topic = request.topics.emplace_back();
  topic.name = state_topic_of(extension);
  topic.partitions = static_cast<std::int32_t>(code.shards);
  topic.internal = true;
  topic.config = {{"cleanup.policy", "compact"}, {"durability", "sync"}};
  if (code.actors) topic.config["max.message.bytes"] = std::to_string(ActorShard::kMostStateRecordBytes);
  const auto look_again = [this](const TopicsApplied& made) {
    if (services.directory.find(state_topic_of(extension))) return;
    extension.say(log::Level::warning,
                  "the log of its state cannot be made now" + (made.reason.empty() ? "" : ": " + made.reason));
    start_timer(kStartAgainMs, [this] { create_state_topic(); });
  };
  ask(this, services.catalog, std::move(request), look_again, [](const caf::error&) {});
}

void ExtensionInstance::start_shards() {
  starts_shards_soon_ = false;
  // What they publish has to find the stored sessions, which a single node is still reading then.
  if (services.shard_life.phase() == ShardLife::Phase::loading) return;
  if (services.shard_lives.shards().empty()) return;  // The node still waits for its cluster.
  const TopicRef topic = services.directory.find(state_topic_of(extension));
  for (std::size_t i = 0; topic && topic->internal && i < topic->partitions.size(); ++i) {
    const ShardId shard = topic->partitions[i].shard;
    if (services.loop_of(shard) != place_.index || shards_.contains(i)) continue;
    if (ShardLife& life = services.shard_lives.of(shard); may_run(life.leadership()))
      start_shard(i, topic->partitions.size(), life);
  }
}

void ExtensionInstance::start_shard(std::size_t index, std::size_t count, ShardLife& life) {
  const ShardEpochRef epoch = life.leadership();
  const auto start_again = [=, this] {
    if (const auto found = shards_.find(index); found != shards_.end() && found->second.epoch == epoch)
      shards_.erase(found);
    follow_shards();
  };
  const auto failed = guard([=, this](std::int64_t delay_ms) { start_timer(delay_ms, start_again); });
  std::shared_ptr<ShardFailures>& failures = failures_[index];
  if (!failures) failures = std::make_shared<ShardFailures>();
  const Place place{Of::shard, index, count, code, place_.ask_admin, failed, epoch, failures};
  shards_[index] = {life.add_service(spawn_on<ExtensionInstance>(loop(), services, door_, extension, place)), epoch};
}

void ExtensionInstance::stop_shards() {
  has_stopped_shards_ = true;
  follow_shards();
}

}  // namespace braid
