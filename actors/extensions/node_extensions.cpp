// Braid, Apache-2.0.
#include "actors/extensions/node_extensions.hpp"

#include <unordered_set>

#include "actors/access/extension_calls.hpp"
#include "actors/extensions/applied_generations.hpp"
#include "actors/extensions/connection.hpp"
#include "actors/extensions/instance.hpp"
#include "actors/log/client_topics.hpp"

namespace braid {

struct NodeExtensions::Home {
  Home(Services& its_services, Door& its_door, const ExtensionList& extensions)
      : services(its_services), door(its_door), hooks(Hooks::of(services)) {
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

  /// The new instance begins at once, so that no message passes its hooks by.
  void restart(AgentActor& actor, const ExtensionInstance::Place& place) {
    ExtensionInstance& old = begun(actor);
    Extension& extension = old.extension;
    if (extension.is_built_in || extension.is_stopped() || !old.works_for_shard_zero()) return;
    old.kill_pinned();
    if (place.kind == ExtensionInstance::Of::loop) {
      hooks.add_before_store(extension, nullptr);
      hooks.add_before_delivery(extension, nullptr);
    }
    actor = spawn_on<ExtensionInstance>(services.loop, services, door, extension, place);
    begun(actor);
  }

  Services& services;
  Door& door;
  Hooks& hooks;
  std::vector<AgentActor> of_loop, of_node;
  std::unordered_set<TopicId> topics;  ///< of the first loop
};

NodeExtensions::NodeExtensions(ExtensionList extensions, std::vector<OfLoop> loops)
    : extensions_(std::move(extensions)) {
  using Place = ExtensionInstance::Place;
  using Of = ExtensionInstance::Of;
  for (std::size_t i = 0; i < loops.size(); ++i) {
    auto& [services, door] = loops[i];
    Home& home = *homes_.emplace_back(std::make_unique<Home>(services, door, extensions_));
    for (const auto& each : extensions_)
      if (!each->is_disabled)
        home.of_loop.push_back(
            spawn_on<ExtensionInstance>(services.loop, services, door, *each, Place{Of::loop, i, loops.size()}));
    for (const auto& each : extensions_)
      if (i == 0 && each->on_each_node && !each->is_disabled)
        home.of_node.push_back(
            spawn_on<ExtensionInstance>(services.loop, services, door, *each, Place{Of::node, 0, 1}));
  }
  homes_.front()->watch_topics();
  for (const auto& each : extensions_)
    if (!each->is_built_in) each->say(log::Level::info, "loaded: " + each->origin);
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
  return ok;
}

const char* NodeExtensions::protocol_name(std::size_t loop, std::string_view listener) const {
  const ExtensionInstance* instance = homes_[loop]->serving(listener);
  return instance && !instance->extension.is_stopped() ? instance->extension.name.c_str() : nullptr;
}

void NodeExtensions::accept(std::size_t loop, std::string_view listener, Caller caller,
                            std::unique_ptr<Stream> stream) {
  ExtensionInstance& instance = *homes_[loop]->serving(listener);
  spawn_extension_session(instance.services, instance.extension, instance.accepted, std::move(caller),
                          std::move(stream));
}

void NodeExtensions::give_up_shards(std::size_t loop) {
  using Of = ExtensionInstance::Of;
  Home& home = *homes_[loop];
  for (AgentActor& each : home.of_loop) home.restart(each, {Of::loop, loop, homes_.size()});
  for (AgentActor& each : home.of_node) home.restart(each, {Of::node, 0, 1});
}

void NodeExtensions::stop(std::size_t loop) {
  for (const AgentActor& each : homes_[loop]->of_loop) {
    ExtensionInstance& instance = Home::begun(each);
    instance.enter([&] { instance.stop_shards(); });
  }
}

}  // namespace braid
