// Braid, Apache-2.0.
#include "actors/node/broker.hpp"

#include <sys/stat.h>

#include <sys/prctl.h>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <future>

#include "actors/log/disk_watch.hpp"
#include "actors/node/node.hpp"
#include "config/check.hpp"
#include "runtime/freed_memory.hpp"
#include "runtime/log.hpp"
#include "runtime/memory_reserve.hpp"
#include "runtime/node_runtime.hpp"
#include "runtime/signals.hpp"

namespace braid {

namespace {

int failed(std::string_view what, const std::string& why) {
  log::error("broker", "cannot {}: {}", what, why);
  return 1;
}

CatalogOptions catalog_options(const Settings& settings) {
  return {.path = settings.storage.path + "/catalog.db", .defaults = settings.topic_defaults};
}

void configure_log(const Settings& settings) {
  auto level = log::Level::info;
  auto format = log::Format::text;
  log::parse_level(settings.log_level, level);
  log::parse_format(settings.log_format, format);
  log::configure(level, format);
}

}  // namespace

Outcome<std::string> reset_administrator(const Settings& settings, const std::string& name,
                                         const std::string& password) {
  const CatalogOptions options = catalog_options(settings);
  if (std::error_code error; !std::filesystem::exists(options.path, error))
    return Unexpected{"no broker's data can be found in " + settings.storage.path + "; name it as for `braid serve`"};
  const auto catalog = CatalogStore::open(options);
  if (!catalog) return Unexpected{catalog.error().what};
  auto definitions = (*catalog)->load_definitions();
  if (!definitions) return Unexpected{definitions.error().what};
  const auto before = take_accounts(*definitions);
  if (!before) return Unexpected{before.error()};
  security::Accounts after = *before;
  if (auto made = make_administrator(after, name, security::Password::of(password, settings.security.scram_iterations));
      !made)
    return made;
  return store_accounts(**catalog, *before, after);
}

int run_broker(const Settings& settings) {
  configure_log(settings);
  MemoryReserve::install();
  keep_little_freed_memory();
  // Whatever is created is the owner's alone.
  ::umask(077);
  const bool has_secrets = needs_login(settings) || settings.tls.is_set() || !settings.security.admin_password.empty();
  if (has_secrets && !settings.security.core_dumps) ::prctl(PR_SET_DUMPABLE, 0);

  NodeRuntime runtime({.loops = settings.loops});
  std::vector<Loop*> loops;
  for (std::size_t i = 0; i < runtime.loops(); ++i) loops.push_back(&runtime.loop(i));

  if (auto made = loops.front()->disk().make_directories(settings.storage.path); !made)
    return failed("make the data directory", made.error().what);
  make_room_to_start(loops.front()->disk(), settings.storage.path, settings.limits.disk_free_bytes);
  auto catalog = CatalogStore::open(catalog_options(settings));
  if (!catalog) return failed("open the catalog", catalog.error().what);

  Node node(settings, loops, std::move(*catalog));
  // Actors must not outlive the node, on whatever way out.
  struct StopFirst {
    NodeRuntime& runtime;
    ~StopFirst() { runtime.stop(); }
  } const stop_first{runtime};
  node.on_broken([](const std::string&) { std::_Exit(1); });
  if (auto opened = node.open(); !opened) return failed("start", opened.error());
  // Not through the log, which may be off, and is kept and sent to places.
  if (const std::string password = node.take_first_password(); !password.empty()) {
    fmt::print("Clients have to log in. Shown this once: the user admin has the password {}\n", password);
    std::fflush(stdout);
  }
  runtime.start();

  std::promise<bool> stopped;
  std::unique_ptr<Signals> signals;
  runtime.run_on(0, [&] {
    signals = watch_signals(*loops.front(), [&](int signal) {
      log::info("broker", "signal {}: stopping; a second one ends at once", signal);
      node.stop([&](bool in_time) { stopped.set_value(in_time); });
    });
  });

  auto addresses =
      node.listen([&runtime](std::size_t loop, const std::function<void()>& work) { runtime.run_on(loop, work); });
  if (!addresses) {
    runtime.run_on(0, [&] { signals.reset(); });
    return failed("listen", addresses.error());
  }
  for (const auto& [protocol, address] : addresses->listeners)
    log::info("broker", "{} on {}", protocol, address.text());
  log::info("broker", "data in {}; ready", settings.storage.path);

  const bool in_time = stopped.get_future().get();
  runtime.run_on(0, [&] { signals.reset(); });
  runtime.stop();
  log::info("broker", "{}", in_time ? "stopped" : "stopped; not everything was finished in time");
  return in_time ? 0 : 1;
}

}  // namespace braid
