// Braid, Apache-2.0.
//
// The process's own thread. It runs one node after the other: in a cluster first one that only says whom it waits for,
// then one that serves, and another whenever its journals have failed. What
// blocks, and what must not happen at once (stopping, growing, starting the cluster's services), is a chore of this
// thread.
#include "actors/node/broker.hpp"

#include <atomic>
#include <cstdio>

#include "actors/log/disk_watch.hpp"
#include "actors/member/place.hpp"
#include "actors/member/setup.hpp"
#include "actors/node/data_directory.hpp"
#include "actors/node/node.hpp"
#include "actors/node/process.hpp"
#include "config/address.hpp"
#include "config/check.hpp"
#include "config/config_list.hpp"
#include "runtime/log.hpp"

namespace braid {
namespace {

using cluster::Duty;

constexpr std::size_t kShortSecretBytes = 16;

/// Not through the log, which may be off, and is kept and sent to places.
void show_first_password(const std::string& password) {
  if (password.empty()) return;
  fmt::print("Clients have to log in. Shown this once: the user admin has the password {}\n", password);
  std::fflush(stdout);
}

/// Blocks until what `begin` is given has been called, or dropped.
void wait_for(Process& process, const std::function<void(std::function<void()>)>& begin) {
  const auto is_over = std::make_shared<std::atomic<bool>>(false);
  const auto end = [is_over, &process](void* = nullptr) {
    if (!is_over->exchange(true)) process.wake();
  };
  begin([end, when_dropped = std::shared_ptr<void>(nullptr, end)] { end(); });
  while (!*is_over) process.wait_for_wake();
}

void run_on_loop(Process& process, Loop& loop, const std::function<void()>& work) {
  wait_for(process, [&](auto done) {
    loop.post([&work, done] {
      work();
      done();
    });
  });
}

class Chores {
 public:
  explicit Chores(Process& process) : process_(process) {}

  /// From any thread.
  void add(std::function<void()> chore) {
    const std::lock_guard lock(mutex_);
    waiting_.push_back(std::move(chore));
    process_.wake();
  }
  bool has_any() {
    const std::lock_guard lock(mutex_);
    return !waiting_.empty();
  }
  void do_next() {
    std::unique_lock lock(mutex_);
    while (waiting_.empty()) {
      lock.unlock();
      process_.wait_for_wake();
      lock.lock();
    }
    const auto chore = std::move(waiting_.front());
    waiting_.pop_front();
    lock.unlock();
    chore();
  }

 private:
  Process& process_;
  std::mutex mutex_;
  std::deque<std::function<void()>> waiting_;
};

/// Actors must not outlive what they work with, on whatever way out.
struct NodeThreads {
  Process& process;
  std::unique_ptr<Loops> loops;
  std::shared_ptr<cluster::MemberLink> link{};
  std::optional<Node> node{};
  std::unique_ptr<Signals> signals{};
  NodeAddresses addresses{};

  ~NodeThreads() {
    if (link) link->lead_to(nullptr);
    if (signals) run_on_loop(process, loops->first(), [this] { signals.reset(); });
    loops->stop();
  }
};
struct MemberThread {
  Process& process;
  std::unique_ptr<Loops> loops;
  std::unique_ptr<member::MemberNetwork> network;
  cluster::ReplicaOptions place;
  std::unique_ptr<Signals> signals;

  explicit MemberThread(Process& of) : process(of), loops(of.make_loops(1)) {}
  ~MemberThread() {
    if (signals) run_on_loop(process, loops->first(), [this] { signals.reset(); });
    loops->stop();
  }
};

class Broker {
 public:
  Broker(const Settings& settings, Process& process) : settings_(settings), process_(process) {}

  int run() {
    bool in_time = true;
    do {
      in_time = run_node();
      // An end that has come meanwhile is not to wait until the next node has read its journals.
      while (!is_stopping_ && (!next_ || chores_.has_any())) chores_.do_next();
    } while (!is_stopping_);
    if (member_)
      wait_for(process_,
               [this](auto left) { link_->visit([left](cluster::MemberRequests& member) { member.leave(left); }); });
    if (!has_failed_) log::info("broker", "{}", in_time ? "stopped" : "stopped; not everything was finished in time");
    return in_time && !has_failed_ ? 0 : 1;
  }

 private:
  enum class Stage : std::uint8_t { other, reading, signalled };

  /// From its start to its end; whether that was in time.
  bool run_node() {
    std::unique_ptr<Loops> loops;
    try {
      loops = process_.make_loops(settings_.loops);
    } catch (const std::runtime_error& error) {
      return fail("start", error.what());
    }
    NodeThreads threads{process_, std::move(loops)};
    running_ = &threads;
    bool in_time = true;
    if (!start_node()) {
      is_stopping_ = true;
      return in_time;
    }
    while (!next_ && !is_stopping_) chores_.do_next();
    owes_readiness_ = false;
    if (is_stopping_) link_->visit([](cluster::MemberRequests& member) { member.hurry(); });
    wait_for(process_, [&](auto stopped) {
      run_on()(0, [&] { threads.node->stop([&in_time, stopped](bool well) { in_time = well, stopped(); }); });
    });
    certificates_ = threads.node->certificates_in_use();
    if (!is_stopping_ && threads.node->services(0).lane) check_directory(threads.loops->first().disk());
    return in_time;
  }

  /// The next node would make the folders again, while the member votes in files that no start will find.
  void check_directory(Disk& disk) {
    const std::string journals = settings_.storage.path + "/journal";
    if (const auto volume = disk.measure_volume_now(journals); !volume && volume.error().code == IoErrc::not_found)
      fail("continue",
           journals +
               " was removed while the node was running; restart the node to fetch its replicas from the other nodes");
  }

  bool fail(std::string_view what, const std::string& why) {
    log::error("broker", "cannot {}: {}", what, why);
    has_failed_ = is_stopping_ = true;
    return false;
  }

  bool open_directory(Disk& disk) {
    if (auto made = disk.make_directories(settings_.storage.path); !made)
      return fail("create the data directory", made.error().what);
    auto locked = DataDirectory::open(disk, settings_, process_.lock(settings_.storage.path));
    if (!locked) return fail("open the data directory", locked.error());
    directory_.emplace(std::move(*locked));
    if (disk.open(settings_.storage.path + "/" + std::string(kUnfinishedRestore), Disk::Open::existing))
      return fail("open the data directory",
                  "a restore or recovery was interrupted; run `braid restore` again, or `braid cluster recover`");
    make_room_to_start(disk, settings_.storage.path, settings_.limits.disk_free_bytes);
    if (!settings_.cluster.seeks_cluster() && !directory_->address()) return true;
    if (!directory_->address() && disk.open(founder_mark(), Disk::Open::existing)) {
      if (const auto fit = check_founder(settings_, process_.machine()); !fit)
        return fail("found a cluster", fit.error());
      is_founder_ = true;
      chores_.add([this] { found_cluster(); });
      return true;
    }
    if (auto placed = place_member(directory_->address().value_or("")); !placed)
      return fail("be in a cluster", placed.error());
    start_member(Duty::waiting);
    next_ = member::Handover{Duty::waiting, link_};
    return true;
  }

  std::string founder_mark() const { return settings_.storage.path + "/" + std::string(kFounderMark); }

  /// A restored node starts alone, and grows as it would for a join token.
  void found_cluster() {
    if (!is_node_running()) return;
    if (const auto grown = grow(""); grown.error != Errc::none) return void(fail("found a cluster", grown.text));
    run_on()(0, [this] {
      if (const auto removed = running_->loops->first().disk().remove(founder_mark()); !removed)
        log::warning("broker", "{}", removed.error().what);
    });
  }

  bool start_node() {
    const std::vector<Loop*>& loops = running_->loops->all();
    if (!directory_ && !open_directory(loops.front()->disk())) return false;
    if (next_) {
      link_ = next_->link;
      running_->node.emplace(settings_, loops, *std::exchange(next_, std::nullopt));
    } else {
      auto catalog = directory_->open_catalog();
      if (!catalog) return fail("open the catalog", catalog.error());
      running_->node.emplace(settings_, loops, std::move(*catalog), link_);
    }
    running_->link = link_;
    Node& node = *running_->node;
    node.on_broken([this](const std::string& actor) { process_.abandon(actor); });
    node.set_tier_environment(process_.tier_environment());
    node.on_secrets([this] { process_.keep_secrets(); });
    if (stage_.exchange(Stage::reading) == Stage::signalled) return false;
    const auto opened = node.open(std::exchange(certificates_, {}));
    if (stage_.exchange(Stage::other) == Stage::signalled)
      for (;;) process_.wait_for_wake();  // the member's thread ends the process
    if (!opened) return fail("start", opened.error());
    if (needs_login(node.services(0).settings) || settings_.tls.is_set() || !settings_.security.admin_password.empty())
      process_.keep_secrets();
    show_first_password(node.take_first_password());

    running_->loops->start();
    if (!member_) watch_signals_on(*loops.front(), running_->signals);
    return listen();
  }

  void watch_signals_on(Loop& loop, std::unique_ptr<Signals>& signals) {
    run_on_loop(process_, loop, [&] {
      signals = process_.watch(loop, [this](int signal) {
        log::info("broker", "signal {}: stopping; a second signal exits immediately", signal);
        process_.notify("STOPPING=1");
        if (stage_.exchange(Stage::signalled) == Stage::reading) return end_while_reading();
        chores_.add([this] { is_stopping_ = true; });
      });
    });
  }

  /// On the member's loop. Reading journals may take minutes, and may be cut off anywhere, as by a crash; the node has
  /// no client yet. So only the member is waited for, until it has left or has dropped the request.
  void end_while_reading() {
    const std::shared_ptr<void> end(nullptr, [this](void*) {
      log::info("broker", "stopped");
      process_.end_at_once();
    });
    link_->visit([end](cluster::MemberRequests& member) { member.leave([end] {}); });
  }

  Node::RunOn run_on() {
    return [this](std::size_t loop, const auto& work) { run_on_loop(process_, *running_->loops->all()[loop], work); };
  }

  bool listen() {
    const auto addresses = running_->node->listen(run_on());
    if (!addresses) return fail("listen", addresses.error());
    for (const auto& [protocol, address] : addresses->listeners) {
      running_->addresses.listeners.emplace_back(protocol, address);
      log::info("broker", "{} on {}", protocol, address.text());
    }
    process_.node_listens(link_);
    const bool waits = running_->node->services(0).duty == Duty::waiting;
    // Also while it waits for others, who may be started only behind it.
    process_.notify(waits ? "READY=1\nSTATUS=waiting for its cluster" : "READY=1\nSTATUS=serving");
    if (!waits) tell_readiness();
    return true;
  }

  void tell_readiness() {
    if (member_) announce();
    owes_readiness_ = true;
    if (const auto status = link_->status();
        running_->node->services(0).duty == Duty::member && !status->awaited.empty())
      return;
    owes_readiness_ = false;
    log::info("broker", "data in {}; ready", settings_.storage.path);
  }

  void start_services(member::ServiceStart start) {
    if (start.link != link_ || !is_node_running()) return;
    const auto run_alone = std::bind_front(&Loops::run_alone, running_->loops.get());
    if (running_->node->start_services(std::move(start), std::bind_front(wait_for, std::ref(process_)), run_alone))
      log::info("cluster", "this node leads shard 0, and runs the cluster's services");
  }

  /// Chores are also done between the end of one node and the start of the next.
  bool is_node_running() const { return !next_ && !is_stopping_; }

  /// All that can fail, before anything is changed.
  Outcome<std::string> place_member(const std::string& known_address) {
    process_.keep_secrets();
    auto place = member::find_place(settings_, known_address, process_.machine());
    if (!place) return Unexpected{place.error()};
    place->shards = process_.shards_to_form();
    if (is_founder_) place->seeds.clear();  // The other seeds are new, and come to this node.
    auto thread = std::make_unique<MemberThread>(process_);
    auto network = process_.open_member_network(thread->loops->first());
    if (!network) return Unexpected{network.error()};
    thread->network = std::move(*network);
    thread->place = *place;
    thread->loops->start();
    Outcome<std::string> is_free = ok;
    run_on_loop(process_, thread->loops->first(), [&] {
      if (const auto tried = thread->network->listen(place->bind, place->port, [](auto) {}); !tried)
        is_free = Unexpected{tried.error()};
    });
    if (is_free) member_ = std::move(thread);
    return is_free;
  }

  void start_member(Duty duty) {
    const cluster::ReplicaOptions& place = member_->place;
    log::info("broker", "cluster on {}, as node {} at {}", Address{place.bind, place.port}.text(), place.node.value,
              place.address);
    if (const std::string& secret = settings_.cluster.secret; !secret.empty() && secret.size() < kShortSecretBytes)
      log::warning("cluster", "cluster.secret is short enough to be guessed; generate one with `openssl rand -hex 24`");
    Loop& loop = member_->loops->first();
    // The node's loops go whenever it starts anew, and a signal that nobody watches for kills.
    watch_signals_on(loop, member_->signals);
    if (running_->signals) run_on()(0, [this] { running_->signals.reset(); });
    const auto reset = directory_->noted_reset(loop.disk());
    if (!reset) log::error("access", "{}", reset.error());
    member::MemberOptions options{place, duty, link_, reset.value_or(std::nullopt), {}, {}, {}, {}};
    options.setup = member::setup_of(settings_, memory_budget_bytes(settings_));
    if (duty == Duty::alone) options.alone_epoch = running_->node->services(0).first_epoch;
    options.start_services = [this](member::ServiceStart start) {
      chores_.add([this, start = std::move(start)]() mutable { start_services(std::move(start)); });
    };
    options.waits_no_more = [this] {
      chores_.add([this] {
        if (owes_readiness_ && is_node_running()) tell_readiness();
      });
    };
    options.hand_over = [this](member::Handover next) {
      chores_.add([this, next = std::move(next)]() mutable { next_ = std::move(next); });
    };
    options.made_administrator = [this, &loop](const member::Administrator& made) {
      show_first_password(made.random_password);
      chores_.add([this, &loop] { directory_->forget_reset(loop.disk()); });
    };
    options.ended = [this](const std::string& why) { chores_.add([this, why] { fail("be in the cluster", why); }); };
    member::spawn_member(loop, settings_, *member_->network, std::move(options));
  }

  /// A node alone becomes a cluster of one, while it serves.
  cluster::MemberAnswer grow(const std::string& host) {
    const std::string wanted = host.empty() ? "" : Address{host, settings_.cluster.port}.text();
    const std::string& settled = member_ ? member_->place.address : settings_.cluster.advertised;
    if (!host.empty() && (!parse_host_port(wanted) || process_.machine().resolve(host).empty()))
      return {Errc::invalid_setting, "'" + host + "' is not a valid host name or address"};
    if (!host.empty() && !settled.empty() && wanted != settled)
      return {Errc::invalid_setting,
              "this node already has an address: " + settled + "; `braid cluster recover` resets it"};
    if (member_) return {};
    if (auto placed = place_member(wanted); !placed) return {Errc::invalid_setting, placed.error()};
    wait_for(process_, [this](auto closed) { run_on()(0, [&] { running_->node->give_up_store(closed); }); });
    start_member(Duty::alone);
    announce();
    return {};
  }

  void announce() {
    const auto endpoint = [this](std::string_view listener, const std::string& advertised) -> std::string {
      for (auto [name, address] : running_->addresses.listeners) {
        if (name != listener) continue;
        if (is_wildcard(address.ip) || (name == "kafka_tls" && !is_loopback(address.ip)))
          address.ip = parse_host_port(member_->place.address)->host;
        return advertised.empty() ? address.text() : advertised;
      }
      return {};
    };
    const KafkaSettings& kafka = settings_.kafka_protocol;
    cluster::KafkaEndpoints own{member_->place.node,

                                endpoint("kafka", kafka.advertised), endpoint("kafka_tls", kafka.advertised_tls)};
    for (const NamedListener& it : settings_.more_listeners)
      if (!it.advertised.empty() && !endpoint(it.name, it.advertised).empty()) own.more[it.name] = it.advertised;
    link_->visit([own](cluster::MemberRequests& member) { member.announce(own); });
  }

  const Settings& settings_;
  Process& process_;
  Chores chores_{process_};
  std::optional<DataDirectory> directory_;
  std::unique_ptr<MemberThread> member_;
  std::shared_ptr<cluster::MemberLink> link_ = std::make_shared<cluster::MemberLink>(
      [this](std::string host, cluster::MemberLink::Done done) { chores_.add([=, this] { done(grow(host)); }); });
  NodeThreads* running_ = nullptr;
  std::optional<member::Handover> next_;
  NodeCertificates certificates_;  ///< for the next node
  std::atomic<Stage> stage_ = Stage::other;
  bool is_stopping_ = false, has_failed_ = false;
  bool is_founder_ = false;      ///< It has started from a directory with `kFounderMark`.
  bool owes_readiness_ = false;  ///< the node that runs has put off saying so until it runs the cluster's services
};

}  // namespace

int run_broker(const Settings& settings, Process& process) {
  return Broker(settings, process).run();
}

Outcome<std::string> check_founder(const Settings& settings, const ThisMachine& machine) {
  if (!settings.cluster.seeks_cluster() || !settings.cluster.join_token.empty())
    return Unexpected{"a new cluster needs cluster.seeds or cluster.service, and no join token"};
  if (split_config_list(settings.roles).size() < split_config_list(Settings().roles).size())
    return Unexpected{"the restored node needs all roles until the others have joined: remove node.roles"};
  const auto place = member::find_place(settings, "", machine);
  if (!place) return Unexpected{place.error()};
  if (const std::string first = std::ranges::min(place->seeds); place->address != first)
    return Unexpected{
        fmt::format("restore a new cluster on its first seed, {}; this node is {}", first, place->address)};
  return ok;
}

Outcome<std::string> check_named_files(const Settings& settings) {
  for (const TlsSettings& files : {settings.tls, tls::node_certificate_files(settings)})
    if (files.is_set())
      if (const auto fit = tls::load_files(files); !fit) return Unexpected{fit.error()};
  return ok;
}

}  // namespace braid
