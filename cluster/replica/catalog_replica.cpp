// Braid, Apache-2.0.
//
// A presence is destroyed only when both workers rest, so the jobs of a start end within it.
#include "cluster/replica/catalog_replica.hpp"

#include "config/address.hpp"
#include "model/names.hpp"
#include "runtime/log.hpp"

namespace braid::cluster {
namespace {

constexpr std::int64_t tick_ms = 100;
constexpr std::int64_t rest_after_failure_ms = 1000;
constexpr std::size_t max_waiting_requests = 100'000;

ReplicaOptions with_sorted_seeds(ReplicaOptions options) {
  const std::set<std::string> seeds(options.seeds.begin(), options.seeds.end());
  options.seeds.assign(seeds.begin(), seeds.end());
  return options;
}

std::string options_problem(const ReplicaOptions& options) {
  auto addresses = options.seeds;
  addresses.push_back(options.address);
  for (const auto& address : addresses)
    if (address.size() > max_name_bytes || !parse_host_port(address)) return "\"" + address + "\" is not HOST:PORT";
  if (options.seeds.size() > max_seeds) return fmt::format("a cluster has at most {} seeds", max_seeds);
  // The catalog would refuse it too, but only when the charter is written.
  if (!options.cluster_id.empty() && (options.cluster_id.size() > 64 || !is_valid_topic_name(options.cluster_id)))
    return "a cluster id has 1 to 64 letters, digits, '.', '_' and '-'";
  return {};
}

}  // namespace

CatalogReplica::CatalogReplica(Loop& loop, ReplicaOptions options)
    : loop_(loop),
      context_{with_sorted_seeds(std::move(options)), nullptr,
               Worker(loop, [this](const IoError* error) { job_ended(error); }),
               Worker(loop, [this](const IoError* error) { job_ended(error); })},
      order_{context_.options.node, context_.options.address, context_.options.cluster_id} {}

void CatalogReplica::open(Publish publish) {
  if (is_halted_) return;
  context_.publish = [this, publish = std::move(publish)](CatalogUpdate update, std::function<void()> seen) {
    auto noted = [this, state = update.state, seen = std::move(seen)] {
      context_.published = state;
      report();
      seen();
      wake();
    };
    publish(std::move(update), std::move(noted));
  };
  const ReplicaOptions& options = context_.options;
  if (auto problem = options_problem(options); !problem.empty()) return conclude({std::move(problem), true});
  context_.files = std::make_shared<ReplicaFiles>(loop_.disk(), options.directory, options.defaults);
  if (options.seeds.empty()) order_.charter = draft_charter(loop_, options);
  start_at_ms_ = loop_.now_ms();
  tick();
}

bool CatalogReplica::admit_request(const Requests::Done& done) {
  if (!is_stopped_ && context_.requests.size() < max_waiting_requests) return true;
  done(is_stopped_ ? refused_command(Errc::shutting_down, sentence_)
                   : refused_command(Errc::overloaded, "too many requests wait for the cluster"));
  return false;
}

void CatalogReplica::propose(Proposal::Action action, Requests::Done done) {
  if (const auto* command = std::get_if<Bytes>(&action); command && command->size() > max_command_bytes)
    return done(refused_command(Errc::invalid_setting, "the change is too large for one entry of the catalog's log"));
  if (!admit_request(done)) return;
  context_.requests.add_proposal(std::move(action), loop_.now_ms() + context_.options.request_timeout_ms,
                                 std::move(done));
  wake();
}

void CatalogReplica::read(Requests::Done done) {
  if (!admit_request(done)) return;
  context_.requests.add_read(loop_.now_ms() + context_.options.request_timeout_ms, std::move(done));
  wake();
}

void CatalogReplica::load_published(std::function<void(CatalogContents)> done) {
  if (status().phase != Phase::member) return;
  context_.catalog_worker.run([files = context_.files] { return files->catalog().load_published(); },
                              [done = std::move(done)](std::optional<CatalogContents> contents) {
                                if (contents) done(std::move(*contents));
                              });
}

void CatalogReplica::apply(std::vector<Bytes> commands, Answer answer) {
  struct Gathered {
    std::vector<ApplyResult> results;
    std::size_t missing;
    Answer answer;
  };
  auto batch = std::make_shared<Gathered>(
      Gathered{std::vector<ApplyResult>(commands.size()), commands.size(), std::move(answer)});
  for (std::size_t i = 0; i < commands.size(); ++i)
    propose(std::move(commands[i]), [this, batch, i](ApplyResult result) {
      batch->results[i] = std::move(result);
      if (--batch->missing != 0) return;
      if (is_stopped_) return batch->answer(std::move(batch->results));
      spreading_.add(context_.published.applied_index, loop_.now_ms(),
                     [batch] { batch->answer(std::move(batch->results)); });
      wake();
    });
}

void CatalogReplica::wake() {
  if (is_halted_ || std::exchange(is_awake_, true)) return;
  loop_.at_turn_end([self = shared_from_this()] {
    self->is_awake_ = false;
    if (!self->is_halted_) self->end_turn();
  });
}

void CatalogReplica::tick() {
  if (is_stopped_) return;
  timer_ = loop_.after(tick_ms, [self = shared_from_this()] { self->tick(); });
  if (presence_) presence_->tick();
  if (upgrade_gate_) tick_upgrade_gate();
  const ReplicaStatus now = status();
  if (now.phase == Phase::member) loss_.clear();
  context_.requests.fail_due(loop_.now_ms(), Errc::timed_out,
                             now.sentence.empty() ? "no majority of the cluster has answered in time" : now.sentence);
  if (context_.options.watch) context_.options.watch(now);
  wake();
}

void CatalogReplica::end_turn() {
  if (presence_) {
    try {
      presence_->end_turn();
    } catch (const std::bad_alloc&) {
      presence_->end({"out of memory"});  // with half of Raft's output done
    }
    // Before the reads: Kafka's Metadata waits for one, and then names the nodes in reach.
    const std::pair leader_and_peers(presence_->leader(), presence_->peers().size());
    if (std::exchange(reported_, leader_and_peers) != leader_and_peers) report();
    context_.requests.answer_reads(RaftIndex{context_.published.applied_index});
  }
  if (!spreading_.is_empty())
    spreading_.answer_due(presence_ && !presence_->ending() ? presence_->peers() : PeerIndexes(),
                          is_stopped_ ? INT64_MAX : loop_.now_ms());
  if (!context_.log_worker.is_idle() || !context_.catalog_worker.is_idle()) return;
  if (presence_ && presence_->ending()) conclude(*presence_->ending());
  if (closed_)
    close_files();
  else if (!presence_ && !upgrade_gate_ && !is_stopped_ && loop_.now_ms() >= start_at_ms_)
    start_from_files();
}

/// As a job, so that a second `close` waits for the first.
void CatalogReplica::close_files() {
  context_.catalog_worker.resume();
  context_.catalog_worker.run(
      [files = context_.files]() -> Outcome<IoError> {
        if (!files) return ok;
        (void)files->put_back_removed();  // else the next start tells of the loss
        files->catalog().close();
        return ok;
      },
      [closed = std::exchange(closed_, nullptr)](std::monostate) { closed(); });
}

void CatalogReplica::job_ended(const IoError* error) {
  wake();
  if (!error) return;
  Ending ending{"the catalog's storage has failed, and is tried again: " + error->what};
  if (presence_)
    presence_->end(std::move(ending));
  else
    conclude(std::move(ending));
}

void CatalogReplica::start_from_files() {
  context_.log_worker.resume();
  context_.catalog_worker.resume();
  order_.nonce = loop_.random();
  context_.log_worker.run([files = context_.files, order = order_] { return files->recover(order); },
                          [this](Recovered found) { recovered(std::move(found)); });
}

void CatalogReplica::recovered(Recovered found) {
  if (is_stopped_) return;
  if (!found.refusal.empty()) return conclude({found.refusal, true});
  if (found.awaits_upgrade) return await_upgrade(std::move(found));
  if (found.lost_log) {
    loss_ =
        "the catalog's log or votes in " + context_.options.directory + " have lost what this node had acknowledged";
    log::error("cluster", "{}", loss_);
  }
  sentence_.clear();
  context_.own = found.votes.identity;
  context_.own.traits = context_.options.traits;
  if (context_.sightings.empty()) context_.sightings = found.votes.sightings;  // else they are newer
  presence_ = std::make_unique<Presence>(loop_, context_, found, [this] { wake(); });
  presence_->tick();
  if (found.update) context_.publish(std::move(*found.update), [] {});
}

void CatalogReplica::await_upgrade(Recovered found) {
  const ReplicaOptions& options = context_.options;
  upgrade_gate_ = std::make_unique<UpgradeGate>(options.network ? *options.network : loop_.network(), options, found);
  sentence_ = upgrade_gate_->reason();
  const std::uint16_t port = options.port != 0 ? options.port : parse_host_port(options.address)->port;
  if (auto listening = upgrade_gate_->listen(options.bind, port); !listening)
    return conclude({listening.error(), true});
  // The catalog holds the authority of the nodes' certificates, which the gate needs for its connections.
  if (found.update) context_.publish(std::move(*found.update), [] {});
}

void CatalogReplica::tick_upgrade_gate() {
  upgrade_gate_->tick();
  sentence_ = upgrade_gate_->reason();
  if (!upgrade_gate_->is_open()) return;
  log::info("cluster", "upgrading the data directory to cluster protocol version {}", protocol_version());
  upgrade_gate_.reset();
  sentence_.clear();
  order_.may_upgrade = true;
}

void CatalogReplica::conclude(Ending ending) {
  presence_.reset();
  upgrade_gate_.reset();
  const bool is_ordinary = closed_ || ending.is_good_news();
  const auto level = is_ordinary ? log::Level::info : log::Level::error;
  if (ending.sentence != sentence_ && log::enabled(level)) log::write(level, "cluster", {}, ending.sentence);
  sentence_ = std::move(ending.sentence);
  start_at_ms_ = loop_.now_ms() + (ending.charter || ending.given_up ? 0 : rest_after_failure_ms);
  if (ending.charter) order_.charter = std::move(ending.charter);
  if (ending.given_up) {
    order_.given_up = ending.given_up;
    loss_ = sentence_;
  }
  is_stopped_ |= ending.is_final;
  context_.requests.start_ended();
  if (is_stopped_) context_.requests.fail_due(INT64_MAX, Errc::shutting_down, sentence_);
  report();
}

void CatalogReplica::close(std::function<void()> closed) {
  if (is_halted_) return closed();
  closed_ = std::move(closed);
  is_stopped_ = true;
  Ending ending{"the node is shutting down", true};
  if (presence_)
    presence_->end(std::move(ending));
  else
    conclude(std::move(ending));
  wake();
}

void CatalogReplica::halt() {
  is_halted_ = is_stopped_ = true;
  sentence_ = "the node is shutting down";
  loop_.cancel(timer_);
  context_.log_worker.abandon();
  context_.catalog_worker.abandon();
  presence_.reset();
  upgrade_gate_.reset();
  context_.files.reset();
  context_.requests.fail_due(INT64_MAX, Errc::shutting_down, sentence_);
  if (closed_) std::exchange(closed_, nullptr)();
}

ReplicaStatus CatalogReplica::status() const {
  auto status =
      presence_ ? presence_->status() : ReplicaStatus{is_stopped_ ? Phase::stopped : Phase::starting, sentence_};
  if (status.phase == Phase::joining && !loss_.empty()) status.sentence = loss_ + "; " + status.sentence;
  status.replica.node = context_.options.node;  // else it would take itself for node 0
  status.catalog = context_.published;
  if (presence_) status.missing_files = context_.missing_files;
  return status;
}

void CatalogReplica::report() {
  if (context_.options.watch && !is_halted_) context_.options.watch(status());
}

}  // namespace braid::cluster
