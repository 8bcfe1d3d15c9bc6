// Braid, Apache-2.0.
#include "actors/extensions/node_extensions.hpp"

#include <unordered_set>

#include "actors/access/extension_calls.hpp"
#include "actors/extensions/applied_generations.hpp"
#include "actors/extensions/instance.hpp"
#include "actors/extensions/supervision/supervisor.hpp"
#include "actors/log/client_topics.hpp"

namespace braid {

struct NodeExtensions::Home {
  using Of = ExtensionInstance::Of;

  Home(OfLoop loop, const ExtensionList& extensions)
      : services(loop.services), door(loop.door), ask_admin(std::move(loop.ask_admin)), hooks(Hooks::of(services)) {
    hooks.set_extensions(extensions);
    serve_extension_requests(services, door);
    serve_applied_generations(services);
  }

  /// Having begun, whether or not the loop has come to it yet.
  static ExtensionInstance& begun(const AgentActor& actor) {
    auto& instance = *static_cast<ExtensionInstance*>(caf::actor_cast<caf::abstract_actor*>(actor));
    instance.enter([] {});
    return instance;
  }
  /// Null when none serves there.
  ExtensionInstance* serving(std::string_view listener) const {
    for (const AgentActor& each : of_loop)
      if (ExtensionInstance& it = begun(each); it.extension.name == listener && it.accepted) return &it;
    return nullptr;
  }

  void watch_topics() {
    ClientTopics(services.directory).for_each([this](const TopicRef& topic) { topics.insert(topic->id); });
    services.directory.on_change([this](const DirectoryChange& change) {
      for (const TopicRef& topic : change.removed)
        if (topics.erase(topic->id) != 0) hooks.tell({ext::Event::Kind::topic_deleted, nullptr, topic->name});
      for (const TopicRef& topic : change.upserted)
        if (is_for_clients(*topic) && topics.insert(topic->id).second)
          hooks.tell({ext::Event::Kind::topic_created, nullptr, topic->name});
    });
  }

  /// Reports the partitions of the shards that have begun to serve, in one pass over the topics.
  void watch_shards() {
    services.shard_lives.watch([this](ShardId shard) {
      if (hooks.observers.empty() || services.shard_lives.of(shard).phase() != ShardLife::Phase::serving) return;
      if (newly_led.empty()) services.loop.post([this] { report_led_partitions(); });
      newly_led.insert(shard);
    });
  }
  void report_led_partitions() {
    const std::set<ShardId> shards = std::exchange(newly_led, {});
    ClientTopics(services.directory).for_each([&](const TopicRef& topic) {
      for (std::size_t i = 0; !topic->internal && i < topic->partitions.size(); ++i)
        if (shards.contains(topic->partitions[i].shard))
          hooks.tell_observers({ext::ActorEvent::Kind::partition_led, topic->name, {}, static_cast<std::int32_t>(i)});
    });
  }

  AgentActor spawn(Extension& extension, Of kind) {
    const bool is_of_loop = kind == Of::loop;
    const ExtensionInstance::Place place{kind, is_of_loop ? services.loop.index().value : std::size_t{0},
                                         is_of_loop ? services.loops : 1, extension.code(), ask_admin};
    return spawn_on<ExtensionInstance>(services.loop, services, door, extension, place);
  }
  bool runs_once_here(const Extension& extension) const {
    return services.loop.index().value == 0 && extension.code().on_each_node;
  }

  /// The new instance begins at once, so that no message passes its hooks by.
  void replace(AgentActor& actor) {
    ExtensionInstance& old = begun(actor);
    Extension& extension = old.extension;
    const Of kind = old.kind();
    old.end_now();
    actor = spawn(extension, kind);
    begun(actor);
    if (kind == Of::loop && !extension.is_stopped()) hooks.finish_replacing(extension);
  }
  void end_all_of(const Extension& extension) {
    for (const auto* instances : {&of_loop, &of_node})
      for (const AgentActor& each : *instances)
        if (ExtensionInstance& it = begun(each); &it.extension == &extension) it.end_now();
  }
  void replace_all_of(Extension& extension) {
    if (is_stopping) return;
    end_all_of(extension);
    const auto is_its = [&](const AgentActor& each) { return &begun(each).extension == &extension; };
    replace(*std::ranges::find_if(of_loop, is_its));
    std::erase_if(of_node, is_its);
    if (runs_once_here(extension)) begun(of_node.emplace_back(spawn(extension, Of::node)));
  }

  Services& services;
  Door& door;
  const AskAdmin ask_admin;
  Hooks& hooks;
  bool is_stopping = false;
  std::set<ShardId> newly_led;
  std::vector<AgentActor> of_loop, of_node;
  std::unordered_set<TopicId> topics;  ///< of the first loop
};

NodeExtensions::NodeExtensions(ExtensionList extensions, std::vector<OfLoop> loops)
    : extensions_(std::move(extensions)) {
  for (OfLoop& loop : loops) {
    Home& home = *homes_.emplace_back(std::make_unique<Home>(std::move(loop), extensions_));
    for (const auto& each : extensions_)
      if (!each->is_disabled) home.of_loop.push_back(home.spawn(*each, Home::Of::loop));
    for (const auto& each : extensions_)
      if (home.runs_once_here(*each) && !each->is_disabled) home.of_node.push_back(home.spawn(*each, Home::Of::node));
    home.watch_shards();
    home.hooks.restart = [this](Extension& extension, bool reloads, Hooks::Restarted done) {
      supervisors_.at(&extension)->request_restart(reloads, std::move(done));
    };
  }
  homes_.front()->watch_topics();
  for (const auto& each : extensions_) {
    if (each->is_built_in) continue;
    each->say(log::Level::info, "loaded: " + each->code().origin);
    std::vector<ExtensionSupervisor::Instances> instances;
    for (const auto& home : homes_)
      instances.push_back({home->services.loop, std::bind_front(&Home::end_all_of, home.get(), std::cref(*each)),
                           std::bind_front(&Home::replace_all_of, home.get(), std::ref(*each))});
    supervisors_[each.get()] =
        std::make_unique<ExtensionSupervisor>(*each, homes_.front()->services.settings, std::move(instances));
  }
}

NodeExtensions::~NodeExtensions() = default;

Outcome<std::string> NodeExtensions::check_started(std::size_t loop) {
  const Home& home = *homes_[loop];
  for (const auto* instances : {&home.of_loop, &home.of_node})
    for (const AgentActor& each : *instances)
      if (const Extension& extension = Home::begun(each).extension; extension.is_stopped())
        return Unexpected{fmt::format("extensions.{} has not started: {}", extension.name, extension.why_stopped())};
  for (const NamedListener& each : home.services.settings.more_listeners)
    if (each.protocol == ListenerProtocol::extension && !home.serving(each.name))
      return Unexpected{fmt::format("listeners.more: the extension {} has no protocol", each.name)};
  if (loop + 1 == homes_.size())
    for (const auto& [extension, supervisor] : supervisors_) supervisor->begin_watching();
  return ok;
}

const char* NodeExtensions::protocol_name(std::size_t loop, std::string_view listener) const {
  const ExtensionInstance* instance = homes_[loop]->serving(listener);
  return instance && !instance->extension.is_stopped() ? instance->extension.name.c_str() : nullptr;
}

void NodeExtensions::accept(std::size_t loop, std::string_view listener, Caller caller,
                            std::unique_ptr<Stream> stream) {
  homes_[loop]->serving(listener)->accept(std::move(caller), std::move(stream));
}

void NodeExtensions::give_up_shards(std::size_t loop) {
  Home& home = *homes_[loop];
  for (auto* instances : {&home.of_loop, &home.of_node})
    for (AgentActor& each : *instances)
      if (const ExtensionInstance& it = Home::begun(each);
          !it.extension.is_built_in && !it.extension.is_stopped() && it.works_for_shard_zero())
        home.replace(each);
}

void NodeExtensions::stop(std::size_t loop) {
  homes_[loop]->is_stopping = true;
  for (const AgentActor& each : homes_[loop]->of_loop) {
    ExtensionInstance& instance = Home::begun(each);
    instance.enter([&] { instance.stop_shards(); });
  }
}

}  // namespace braid
