// Braid, Apache-2.0.
//
// The broker as a real process, on real threads.
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <condition_variable>
#include <csignal>
#include <cstdlib>
#include <latch>

#include "actors/node/broker.hpp"
#include "actors/node/node.hpp"
#include "actors/node/process.hpp"
#include "config/log_components.hpp"
#include "runtime/freed_memory.hpp"
#include "runtime/log_control.hpp"
#include "runtime/machine_facts.hpp"
#include "runtime/memory_reserve.hpp"
#include "runtime/node_runtime.hpp"
#include "runtime/start_pages.hpp"

namespace braid {
namespace {

class ThreadLoops final : public Loops {
 public:
  explicit ThreadLoops(NodeRuntimeOptions options) : runtime_(options) {
    for (std::size_t i = 0; i < runtime_.loops(); ++i) all_.push_back(&runtime_.loop(i));
  }

  const std::vector<Loop*>& all() const override { return all_; }
  void start() override { runtime_.start(); }
  void run_alone(const std::function<void()>& work) override {
    const auto resting = std::make_shared<std::latch>(all_.size()), done = std::make_shared<std::latch>(1);
    for (Loop* loop : all_)
      loop->post([resting, done] {
        resting->count_down();
        done->wait();
      });
    resting->wait();
    work();
    done->count_down();
  }
  void stop() override { runtime_.stop(); }

 private:
  NodeRuntime runtime_;
  std::vector<Loop*> all_;
};

class ThisProcess final : public Process {
 public:
  explicit ThisProcess(const Settings& settings) : settings_(settings) {}

  std::unique_ptr<Loops> make_loops(std::uint16_t count) override {
    return std::make_unique<ThreadLoops>(NodeRuntimeOptions{
        .loops = count, .page_cache_bytes_per_second = settings_.storage.page_cache_bytes_per_second});
  }
  void wait_for_wake() override {
    std::unique_lock held(mutex_);
    woken_.wait(held, [this] { return std::exchange(is_woken_, false); });
  }
  void wake() override {
    const std::lock_guard held(mutex_);
    is_woken_ = true;
    woken_.notify_one();
  }

  const ThisMachine& machine() const override { return machine_; }
  Result<std::shared_ptr<void>, std::string> lock(const std::string& directory) override {
    return lock_directory(directory);
  }
  Result<std::unique_ptr<member::MemberNetwork>, std::string> open_member_network(Loop& loop) override {
    auto network = member::NodeNetwork::open(loop, settings_);
    if (!network) return Unexpected{network.error()};
    return std::unique_ptr<member::MemberNetwork>(std::move(*network));
  }
  std::unique_ptr<Signals> watch(Loop& loop, std::function<void(int)> first) override {
    return watch_signals(loop, std::move(first));
  }

  void node_listens(std::shared_ptr<cluster::MemberLink>) override { unmap_start_pages(); }
  void notify(const std::string& state) override { notify_supervisor(state); }
  void keep_secrets() override {
    if (settings_.security.core_dumps) return;
    const ::rlimit none{0, 0};
    ::setrlimit(RLIMIT_CORE, &none);
    ::prctl(PR_SET_DUMPABLE, 0);  // which also holds where dumps go to a program
  }
  void abandon(const std::string&) override { std::_Exit(1); }
  void end_at_once() override { std::_Exit(0); }

 private:
  const Settings& settings_;
  const ThisMachine machine_{};
  std::mutex mutex_;
  std::condition_variable woken_;
  bool is_woken_ = false;
};

}  // namespace

void configure_log(const Settings& settings) {
  auto level = log::Level::info;
  auto format = log::Format::text;
  log::parse_level(settings.log_level, level);
  log::parse_format(settings.log_format, format);
  log::configure(level, format);
  log::change_levels([&](log::Levels& levels) {
    for (const auto& [component, name] : parse_log_components(settings.log_components).value_or({}))
      log::parse_level(name, levels.components[component]);
  });
}

int run_broker(const Settings& settings) {
  configure_log(settings);
  MemoryReserve::install();
  const std::jthread watch = keep_little_freed_memory(memory_budget_bytes(settings));
  // Whatever is created is the owner's alone.
  ::umask(077);
  // Until a loop watches for them there is no client. A container's first process would not get them by default.
  for (const int each : {SIGTERM, SIGINT}) std::signal(each, [](int) { std::_Exit(0); });
  ThisProcess process(settings);
  return run_broker(settings, process);
}

}  // namespace braid
