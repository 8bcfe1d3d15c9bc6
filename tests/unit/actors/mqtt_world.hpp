// Braid, Apache-2.0.
//
// A whole broker in the simulated world, with MQTT clients. Time is virtual, and every run of a seed is the same.
#pragma once

#include <unistd.h>

#include <catch2/catch.hpp>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/node/node.hpp"
#include "mqtt_sim.hpp"
#include "runtime/pinned.hpp"
#include "runtime/simulation/sim_world.hpp"

namespace braid::test {

class MqttWorld {
 public:
  /// Three loops, unless `change` says otherwise.
  explicit MqttWorld(std::uint64_t seed = 1, const std::function<void(Settings&)>& change = {},
                     std::size_t read_bytes = SimOptions().chunk_max_bytes)
      : world_({.seed = seed, .chunk_max_bytes = read_bytes}),
        settings_(changed(change)),
        machine_(world_.add_node("broker", settings_.loops)),
        field_(world_.add_node("field", 1)) {
    static int number = 0;
    catalog_file_ = (std::filesystem::temp_directory_path() /
                     ("braid-mqtt-" + std::to_string(::getpid()) + "-" + std::to_string(++number) + ".db"))
                        .string();
    std::filesystem::remove(catalog_file_);
    start();
  }
  ~MqttWorld() {
    clients_.clear();
    machine_.crash();
    field_.crash();
    node_.reset();
    for (const char* end : {"", "-wal", "-shm"}) std::filesystem::remove(catalog_file_ + end);
  }

  /// The broker ends without a word, with the power or alone, and comes back `down_ms` later.
  void restart(bool power_fails = false, std::int64_t down_ms = 100) {
    power_fails ? machine_.crash() : machine_.kill();
    node_.reset();
    world_.run_for(down_ms);
    machine_.restart();
    start();
  }

  /// It keeps its journals, so a loop has several.
  void restart_with_one_loop() {
    settings_.loops = 1;
    restart();
  }

  MqttSim& client() {
    clients_.push_back(std::make_unique<MqttSim>(world_, field_.loop()));
    return *clients_.back();
  }
  MqttSim& client(const SimConnect& options) { return client().connect(options); }
  /// Through the catalog, as any client would.
  void create_topic(const std::string& name, std::int32_t partitions) {
    CreateTopics create;
    NewTopic topic;
    topic.name = name;
    topic.partitions = partitions;
    create.topics.push_back(topic);
    bool created = false;
    as_actor([&](auto* self) {
      ask(
          self, node_->services(0).catalog, create, [&](const TopicsApplied&) { created = true; }, [](caf::error) {});
    });
    REQUIRE(world_.run_until([&] { return created; }, 10000));
  }
  /// It does not wait.
  void delete_topic(const std::string& name) {
    as_actor([&](auto* self) {
      ask(
          self, node_->services(0).catalog, DeleteTopics{{{name, {}}}}, [](const TopicsApplied&) {}, [](caf::error) {});
    });
  }
  /// To the first partition of a topic, as a Kafka client would.
  Errc produce(const std::string& topic, Bytes batch) {
    std::optional<Errc> error;
    as_actor([&](auto* self) {
      auto& services = node_->services(0);
      AppendBatch request;
      request.batch = std::move(batch);
      services.partitions.request(self, services.directory.find(topic)->partitions.at(0).id, std::move(request),
                                  [&](const Appended& appended) { error = appended.error; });
    });
    REQUIRE(world_.run_until([&] { return error.has_value(); }, 10000));
    return *error;
  }
  SimWorld& world() { return world_; }
  SimNode& machine() { return machine_; }
  Node& node() { return *node_; }
  void run_for(std::int64_t ms) { world_.run_for(ms); }
  std::int64_t now_ms() const { return world_.now_us() / 1000; }

 private:
  void start() {
    auto catalog = CatalogStore::open({.path = catalog_file_, .defaults = settings_.topic_defaults});
    REQUIRE(catalog);
    std::vector<Loop*> all;
    for (std::size_t i = 0; i < settings_.loops; ++i) all.push_back(&machine_.loop(i));
    node_ = std::make_unique<Node>(settings_, all, std::move(*catalog));
    const auto opened = node_->open();
    INFO((opened ? std::string() : opened.error()));
    REQUIRE(opened);
    REQUIRE(node_->listen([&](std::size_t i, const std::function<void()>& work) {
      bool ran = false;
      machine_.loop(i).post([&] {
        work();
        ran = true;
      });
      REQUIRE(world_.run_until([&] { return ran; }, 10000));
    }));
  }

  struct Asker : Pinned<caf::event_based_actor> {
    using Pinned::Pinned;
    caf::behavior make_behavior() override {
      return {[](const Wake&) {}};
    }
  };
  /// Calls `work(self)` as an actor on the broker's first loop.
  template <class Work>
  void as_actor(Work work) {
    const auto asker = spawn_on<Asker>(machine_.loop(0));
    auto* self = static_cast<Asker*>(caf::actor_cast<caf::abstract_actor*>(asker));
    world_.on(machine_.loop(0), [&] { self->enter([&] { work(self); }); });
  }
  static Settings changed(const std::function<void(Settings&)>& change) {
    Settings settings;
    settings.loops = 3;
    settings.storage.path = "data";
    settings.storage.file_bytes = 1 << 20;
    settings.kafka_protocol.offsets_partitions = 1;
    if (change) change(settings);
    return settings;
  }

  SimWorld world_;
  Settings settings_;
  SimNode& machine_;
  SimNode& field_;
  std::string catalog_file_;
  std::unique_ptr<Node> node_;
  std::vector<std::unique_ptr<MqttSim>> clients_;
};

}  // namespace braid::test
