// Braid, Apache-2.0.
#include "actors/simulation/machine.hpp"

#include <csignal>

#include "persistence/testing/sim_disk.hpp"
#include "runtime/log.hpp"

namespace braid::simulation {
namespace {

constexpr std::int64_t kRestartMs = 1000, kMostOpeningMs = 100;
/// A stop waits for loans, for groups and for successors, and so for some rounds of wires and disks.
constexpr std::int64_t kMostStoppingMs = 3000, kRoundsOfAStop = 20;

/// Thrown on the broker's thread, out of its waiting.
struct Killed {};

class MachineLoops final : public Loops {
 public:
  MachineLoops(Stage& stage, SimNode& node, std::size_t count)
      : stage_(stage), node_(node), all_(node.add_loops(count)) {}
  ~MachineLoops() override { stop(); }

  const std::vector<Loop*>& all() const override { return all_; }
  /// Late, since what was read before has taken no time.
  void start() override {
    node_.loop().after(stage_.below(kMostOpeningMs), [&node = node_, all = all_] { node.start_loops(all); });
  }
  void run_alone(const std::function<void()>& work) override { work(); }
  void stop() override { node_.stop_loops(all_); }

 private:
  Stage& stage_;
  SimNode& node_;
  const std::vector<Loop*> all_;
};

/// Without TLS, whose bytes no seed decides, and whose certificates go by the real clock.
class PlainNetwork final : public member::MemberNetwork {
 public:
  explicit PlainNetwork(Network& network) : network_(network) {}

  const cluster::NodeAuthority& drafted_authority() const override { return authority_; }
  void refresh(const cluster::Facts&, bool) override {}
  cluster::CertificateFigures certificate_figures() const override { return {}; }
  Result<std::unique_ptr<Listener>, std::string> listen(const std::string& bind, std::uint16_t port,
                                                        Accepted accepted) override {
    return network_.listen(bind, port, std::move(accepted));
  }
  void connect(const std::string& host, std::uint16_t port, std::int64_t timeout_ms, Connected connected) override {
    network_.connect(host, port, timeout_ms, std::move(connected));
  }

 private:
  Network& network_;
  const cluster::NodeAuthority authority_{"simulated", "simulated"};
};

/// A machine's address is its name.
struct NamedMachine final : ThisMachine {
  std::string host_name() const override { return {}; }
  std::vector<std::string> resolve(const std::string& host) const override { return {host}; }
  std::string address_towards(const std::string&) const override { return {}; }
};

}  // namespace

Machine::Machine(Stage& stage, std::int32_t number)
    : id(number),
      node(stage.world.add_node(host_of(number))),
      storage(stage, node),
      stage_(stage),
      settings_(*stage.scenario.settings_of(number)) {}

Machine::~Machine() {
  end_process();
}

// -- what is done to it -----------------------------------------------------------------------------------------------

void Machine::start() {
  is_wanted_ = true;
  if (is_running()) return;
  node.restart();
  is_woken_ = is_killed_ = is_stopping_ = is_signalled_ = false;
  started_ms_ = stage_.loop.now_ms();
  stage_.record({.kind = Event::Kind::started, .node = id});
  thread_.emplace([this] { run_thread(); });
  resume_broker();
}

void Machine::kill() {
  is_wanted_ = false;
  const bool has_power = node.running();
  end_process();
  if (has_power) node.restart();  // its system refuses connections
}

void Machine::cut_power() {
  is_wanted_ = false;
  end_process();
  node.disk().crash();
}

void Machine::stop(bool is_all_well) {
  is_wanted_ = false;
  if (!is_running() || std::exchange(is_stopping_, true)) return;
  is_signalled_ = true;
  signalled_ms_ = stage_.loop.now_ms();
  faults_when_well_ = is_all_well ? std::optional(stage_.count_of(Event::Kind::fault)) : std::nullopt;
  deliver_signal();
}

void Machine::end_process() {
  is_killed_ = true;
  node.disk().kill();  // first, or SQLite would close in order when its actor is destroyed
  node.kill();
  if (is_running()) thread_->resume();
  thread_.reset();
  exit_code_.reset();
  signal_ = nullptr;
  link_.reset();
}

void Machine::supervise(const std::string& how) {
  stage_.record({.kind = Event::Kind::ended, .text = how, .node = id});
  judge_end(how);
  end_process();
  node.restart();
  stage_.after(kRestartMs, [this] {
    if (is_wanted_) start();
  });
}

void Machine::judge_end(const std::string& how) {
  if (refusals.any_since(started_ms_)) return;
  const std::int64_t now_ms = stage_.loop.now_ms(), took_ms = now_ms - signalled_ms_;
  if (!is_stopping_ || (exit_code_ != 0 && !standstills.any_since(signalled_ms_)))
    return stage_.checker.violate(
        "broken", fmt::format("node {} has ended at {} ms: {}; log.level=warn says why", id, now_ms, how));
  const Scenario& scenario = stage_.scenario;
  if (faults_when_well_ == stage_.count_of(Event::Kind::fault) &&
      took_ms > kMostStoppingMs + kRoundsOfAStop * (scenario.longest_delay_ms() + scenario.disk_delay_ms))
    stage_.checker.violate("stuck", fmt::format("node {} has taken {} ms to stop, until {} ms", id, took_ms, now_ms));
}

std::shared_ptr<const cluster::MemberStatus> Machine::status() const {
  const auto link = link_.lock();
  return link && !is_stopping_ ? link->status() : nullptr;
}

/// It is empty while the node does not serve, and differs after a restart.
std::optional<std::int64_t> Machine::term() const {
  const auto own = status();
  const bool serves =
      own && own->service_leader() == own->replica.replica.node && own->has_services() && own->awaited.empty();
  return serves ? std::optional(node_starts_) : std::nullopt;
}

// -- the broker's thread ----------------------------------------------------------------------------------------------

void Machine::run_thread() {
  try {
    exit_code_ = run_broker(settings_, *this);
  } catch (const Killed&) {
    exit_code_ = 128 + SIGKILL;
  }
}

void Machine::resume_broker() {
  if (!is_running()) return;
  stage_.thread_at_work = node.name();
  thread_->resume();
  stage_.thread_at_work = {};
  if (exit_code_) supervise("exit code " + std::to_string(*exit_code_));
}

void Machine::wait_for_wake() {
  while (!is_killed_ && !std::exchange(is_woken_, false)) thread_->suspend();
  if (is_killed_) throw Killed{};
}

/// By way of the machine's own loop, which pauses and dies with it, and comes when the seed says.
void Machine::wake() {
  if (!std::exchange(is_woken_, true)) node.loop().post([this] { stage_.between_turns([this] { resume_broker(); }); });
}

// -- what the broker asks ---------------------------------------------------------------------------------------------

std::unique_ptr<Loops> Machine::make_loops(std::uint16_t count) {
  return std::make_unique<MachineLoops>(stage_, node, count);
}

const ThisMachine& Machine::machine() const {
  static const NamedMachine named;
  return named;
}

Result<std::unique_ptr<member::MemberNetwork>, std::string> Machine::open_member_network(Loop& loop) {
  return std::unique_ptr<member::MemberNetwork>(std::make_unique<PlainNetwork>(loop.network()));
}

/// No object: to destroy it the broker would wait, and a destructor cannot be left by `Killed`.
std::unique_ptr<Signals> Machine::watch(Loop& loop, std::function<void(int)> first) {
  signal_ = [&loop, first = std::move(first)] { loop.post([first] { first(SIGTERM); }); };
  deliver_signal();
  return nullptr;
}

void Machine::node_listens(std::shared_ptr<cluster::MemberLink> link) {
  link_ = link;
  ++node_starts_;
}

void Machine::deliver_signal() {
  if (is_signalled_ && signal_) signal_();
}

void Machine::abandon(const std::string& actor) {
  if (std::exchange(is_killed_, true)) return;
  node.disk().kill();
  is_stopping_ = false;
  stage_.between_turns([this, actor] { supervise(actor + " has failed"); });
}

}  // namespace braid::simulation
