// Braid, Apache-2.0.
#include "actors/extensions/instance.hpp"

#include <stdexcept>

#include "actors/extensions/broker_verbs.hpp"
#include "actors/extensions/shard.hpp"
#include "model/internal_topics.hpp"

namespace braid {
namespace {

constexpr std::int64_t kStartAgainMs = 250;
using Respond = OpenHttpRequests::Respond;

ext::Response has_ended() {
  return {503, "the extension's instance has ended, and may or may not have done this: try again\n"};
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
    it_.state_->follow(std::move(topic), std::move(each));
  }

 private:
  ext::Broker& further_verbs() override { return *it_.verbs_; }
  Hooks& hooks() const {
    if (it_.place_.kind != Of::loop) throw std::logic_error("hooks and parts are for an instance of on_each_loop");
    return *it_.services.hooks;
  }
  Hooks& parts() const {
    if (!it_.is_starting_) throw std::logic_error("parts are added while an instance of on_each_loop starts");
    return hooks();
  }

  ExtensionInstance& it_;
  Extension* const owner_;
};

ExtensionInstance::ExtensionInstance(caf::actor_config& config, Loop& loop, Services& its_services, Door& door,
                                     Extension& its_extension, Place place)
    : ExtensionAgent(config, loop, its_services, its_extension,
                     Caller::of_extension(door, its_extension.name.c_str(), its_extension.role)),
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
  if (place_.kind == Of::node) return start([this] { extension.on_each_node(*face_); });
  if (place_.kind == Of::shard) {
    state_ = std::make_unique<ShardState>(*this);
    const auto recovered = [this] { start([this] { extension.at_each_shard(*face_); }); };
    return soon([this, recovered] { state_->recover(recovered); });
  }
  if (extension.is_built_in) {
    services.directory.on_change(guard([this](const DirectoryChange&) { start_built_in_if_used(); }), lifetime());
    start_built_in_if_used();
  } else if (extension.on_each_loop) {
    start([this] { extension.on_each_loop(*face_); });
  }
  if (!extension.at_each_shard) return;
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
  if (extension.on_each_loop) start([this] { extension.on_each_loop(*face_); });
}

/// It may take its time: it has a model to read, perhaps.
void ExtensionInstance::start(const std::function<void()>& work) {
  is_starting_ = true;
  extension.attempt(work);
  is_starting_ = false;
}

void ExtensionInstance::on_exit() {
  extension.set_responder(place_.kind, place_.index, {});
  requests_.answer_all(has_ended());
  if (place_.kind == Of::loop) services.hooks->remove(extension);
  accepted = nullptr;
  for (const auto& [index, shard] : std::exchange(shards_, {})) tell_from_outside(shard.actor, DrainSession{});
  state_.reset();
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
    if (topic->partitions.size() != extension.shards)
      extension.say(log::Level::warning,
                    fmt::format("it keeps the {} shards that have its state", topic->partitions.size()));
    return;
  }
  CreateTopics request;
  NewTopic& topic = request.topics.emplace_back();
  topic.name = state_topic_of(extension);
  topic.partitions = static_cast<std::int32_t>(extension.shards);
  topic.internal = true;
  topic.config = {{"cleanup.policy", "compact"}, {"durability", "sync"}};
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
  const auto failed = guard([=, this] { start_timer(kStartAgainMs, start_again); });
  const Place place{Of::shard, index, count, failed, epoch};
  shards_[index] = {life.add_service(spawn_on<ExtensionInstance>(loop(), services, door_, extension, place)), epoch};
}

void ExtensionInstance::stop_shards() {
  has_stopped_shards_ = true;
  follow_shards();
}

}  // namespace braid
