// Braid, Apache-2.0.
#include "actors/node/node.hpp"

#include <algorithm>
#include <cassert>

#include "actors/access/hooked_forms.hpp"
#include "actors/admin/cluster_calls.hpp"
#include "actors/admin/forward/forwarder.hpp"
#include "actors/admin/forward/server.hpp"
#include "actors/admin/history/sampler.hpp"
#include "actors/admin/local_request.hpp"
#include "actors/admin/node_admin.hpp"
#include "actors/admin/routes.hpp"
#include "actors/admin/upkeep/backups.hpp"
#include "actors/admin/usage/usage_meter.hpp"
#include "actors/amqp/session.hpp"
#include "actors/core/listener.hpp"
#include "actors/core/spans.hpp"
#include "actors/core/websocket_stream.hpp"
#include "actors/door/console_sessions.hpp"
#include "actors/door/follower.hpp"
#include "actors/extensions/loader.hpp"
#include "actors/extensions/node_extensions.hpp"
#include "actors/kafka/session.hpp"
#include "actors/links/site_session.hpp"
#include "actors/log/calls/channel.hpp"
#include "actors/log/calls/partition_server.hpp"
#include "actors/log/delivery/route_server.hpp"
#include "actors/log/disk_watch.hpp"
#include "actors/log/health/accepted_damage.hpp"
#include "actors/log/health/health_watch.hpp"
#include "actors/log/health/node_health.hpp"
#include "actors/log/partition/host.hpp"
#include "actors/metrics/client_telemetry.hpp"
#include "actors/mqtt/session.hpp"
#include "actors/node/connection_watch.hpp"
#include "actors/node/stall_guard.hpp"
#include "actors/queues/host.hpp"
#include "actors/registry/dead_letters.hpp"
#include "actors/rocketmq/spawn.hpp"
#include "actors/routing/origin/origin.hpp"
#include "actors/routing/router.hpp"
#include "actors/sessions/events.hpp"
#include "actors/sessions/sys_topics.hpp"
#include "actors/tier/archive.hpp"
#include "actors/tls/acceptor.hpp"
#include "actors/vhosts/remote/spawn.hpp"
#include "cluster/catalog_service.hpp"
#include "cluster/shards/lane.hpp"
#include "config/address.hpp"
#include "config/ports.hpp"
#include "config/version.hpp"
#include "model/usage/ledger.hpp"
#include "runtime/log.hpp"
#include "runtime/machine_facts.hpp"
#include "security/login/http_post.hpp"

namespace braid {

namespace {
constexpr std::uint32_t kAdminConnections = 1024;

}  // namespace

std::uint64_t memory_budget_bytes(const Settings& settings) {
  if (settings.limits.memory_budget_bytes != 0) return settings.limits.memory_budget_bytes;
  return usable_memory_bytes() / 2;
}

Node::Node(const Settings& settings, std::vector<Loop*> loops, std::unique_ptr<CatalogStore> store,
           std::shared_ptr<cluster::MemberLink> link)
    : Node(settings, std::move(loops), member::Handover{cluster::Duty::alone, std::move(link)}) {
  store_ = std::move(store);
}

Node::Node(const Settings& settings, std::vector<Loop*> loops, member::Handover start)
    : settings_(settings),
      loops_(std::move(loops)),
      start_(std::move(start)),
      budget_(memory_budget_bytes(settings)),
      gate_(budget_, settings.limits.max_connections, settings.limits.max_connections_per_address),
      admin_gate_(budget_, kAdminConnections, kAdminConnections / 2),
      listeners_(loops_.size()) {
  assert(loops_.size() <= max_loops);
}

Node::~Node() {
  if (routing_) routing_->on_membership(nullptr, nullptr);
  const auto has_archive = [](const auto& services) { return services->archive != nullptr; };
  if (const auto found = std::ranges::find_if(services_, has_archive); found != services_.end())
    (*found)->archive->end();
}

Outcome<std::string> Node::open(NodeCertificates certificates) {
  const auto disk_space = std::make_shared<DiskSpace>();
  const auto usage = std::make_shared<usage::Ledger>();
  const auto health = std::make_shared<NodeHealth>(loops_.size());
  const auto quota_buckets = std::make_shared<QuotaBuckets>(settings_.kafka_protocol.quota_window_ms);
  const auto telemetry = std::make_shared<ClientTelemetry>();
  const auto backups = std::make_shared<Backups>(settings_.storage.path, loops_);
  const auto lasting_sessions = std::make_shared<LastingSessions>();
  routing_ = std::make_shared<interest::RoutingLink>();
  const auto follower = std::make_shared<amqp::FollowerState>();
  const auto connect_counts = std::make_shared<mqtt::ConnectCounts>();
  for (auto* loop : loops_) {
    const LoopView& view = views_.emplace_back(LoopView{settings_});
    services_.push_back(std::make_unique<Services>(*loop, loops_.size(), view.settings, view.routes, budget_));
    services_.back()->expiry_clock.now();  // it knows a jump only by an earlier look
    services_.back()->duty = start_.duty;
    services_.back()->is_in_cluster = !starts_alone();
    if (!starts_alone()) services_.back()->shard_life.end_epoch();
    services_.back()->shard_life.watch([&own = *services_.back()] { own.cluster_interest.tell_watchers(); });
    services_.back()->member = start_.link;
    services_.back()->expiry_clock.obey(start_.link->clock_limit());
    services_.back()->cluster_interest.open(routing_, starts_alone());
    loop->conditions().set_node(loops_);
    services_.back()->read_barrier.emplace(*loop, *start_.link);
    services_.back()->read_catalog = [&own = *services_.back()](std::function<void(bool)> done) {
      own.read_barrier->wait([done](const cluster::MemberAnswer& read) { done(read.error == Errc::none); });
    };
    services_.back()->quota_buckets = quota_buckets;
    services_.back()->telemetry = telemetry;
    services_.back()->backups = backups;
    services_.back()->disk_space = disk_space;
    services_.back()->usage = usage;
    services_.back()->health = health;
    services_.back()->follower = follower;
    services_.back()->lasting_sessions = lasting_sessions;
    services_.back()->subscriber_shards = services_.front()->subscriber_shards;
    mqtt_extensions_.push_back(std::make_unique<mqtt::Extensions>(*services_.back(), connect_counts));
    mqtt_extensions_.back()->follow_settings();
    fetch_sessions_.push_back(std::make_unique<kafka::FetchSessions>(
        kafka::FetchSessions::share_of(settings_.kafka_protocol, loop->index().value, loops_.size()),
        [loop] { return loop->random(); }));
  }
  for (const auto& services : services_)
    for (const auto& each : services_) services->multiplexers.push_back(each->multiplexer.get());
  health->damage.restore_accepted(
      load_accepted_damage(loops_.front()->disk(), settings_.storage.path + "/" + std::string(kAcceptedDamageFile)));
  if (auto opened = open_tls(std::move(certificates.of_listeners)); !opened) return opened;
  bridge_files_ = std::move(certificates.of_bridges);
  if (auto opened = open_bridge_certificates(); !opened) return opened;
  if (auto opened = open_catalog(); !opened) return opened;
  if (auto opened = has_journals() ? open_data() : ok; !opened) return opened;
  if (auto opened = open_doors(); !opened) return opened;
  if (auto opened = open_extensions(); !opened) return opened;
  if (has_journals()) open_stall_guards();
  open_admin_ports();
  open_traces();
  spawn_actors();
  routing_->on_membership(
      [this] {
        for (const auto& each : services_) each->loop.post([&its = *each] { its.cluster_interest.tell_watchers(); });
      },
      [this] { loops_.front()->conditions().wake_node(); });
  if (has_journals()) loops_.front()->post([link = start_.link, routing = routing_] { link->set_routing(routing); });
  start_.contents = {};
  return ok;
}

void Node::give_up_store(std::function<void()> closed) {
  for (const RouterActor& router : services_.front()->routers) tell_from_outside(router, AnnounceSubscriptions{});
  growing_.lock()->give_way(std::move(closed));
}

Outcome<std::string> Node::open_data() {
  if (auto opened = open_journals(); !opened) return opened;
  if (auto forgotten = forget_deleted_partitions(); !forgotten) return forgotten;
  if (auto placed = place_shards(); !placed) return placed;
  open_shard_runners();
  open_lanes();
  if (starts_alone())
    for (auto& services : services_) tidy_logs(*services);
  return ok;
}

Outcome<std::string> Node::open_tls(std::shared_ptr<const tls::LoadedFiles> in_use) {
  if (!settings_.tls.is_set()) return ok;
  if (!in_use) {
    auto files = tls::load_files(settings_.tls);
    if (!files) return Unexpected{files.error()};
    in_use = std::move(*files);
  }
  certificates_ = std::make_unique<tls::CertificateWatch>(*loops_.front(), settings_.tls, services_.front()->metrics,
                                                          std::move(in_use));
  for (auto& services : services_)
    acceptors_.push_back(std::make_unique<tls::Acceptor>(
        services->loop, [this] { return certificates_->context(); }, budget_, services->metrics,
        settings_.limits.handshake_timeout_ms));
  return ok;
}

NodeCertificates Node::certificates_in_use() const {
  return {certificates_ ? certificates_->in_use() : nullptr, bridge_files_};
}

SessionFactory Node::behind_tls(std::size_t loop, SessionFactory start) {
  return [this, loop, start = std::move(start)](std::unique_ptr<Stream> tcp, Admission admission) {
    tcp->limit_backlog(budget_, settings_.limits.send_timeout_ms);
    acceptors_[loop]->shake_hands(std::move(tcp), std::move(admission), start);
  };
}

std::unique_ptr<Stream> Node::behind_websocket(Services& services, std::unique_ptr<Stream> stream, bool carries_amqp) {
  websocket::Policy policy;
  policy.root_path = true;  // on the admin port only /mqtt comes here
  // To an address that only this machine reaches no site's name should lead (DNS rebinding).
  policy.local_hosts = is_loopback(stream->local_address().ip);
  policy.origins = services.settings.mqtt_protocol.websocket_origins;
  policy.carries_amqp = carries_amqp;
  stream = open_websocket(services.loop, std::move(stream), policy);
  stream->limit_backlog(budget_, services.settings.limits.send_timeout_ms);
  return stream;
}

Caller Node::caller_of(const Services& services, const char* protocol, const Stream& stream, Admission admission) {
  return {*doors_[services.loop.index().value], protocol, stream, std::move(admission)};
}

void Node::start_session(Services& services, const std::string& listener, std::unique_ptr<Stream> stream,
                         Admission admission) {
  const std::size_t loop = services.loop.index().value;
  const auto caller = [&](const char* protocol) {
    return caller_of(services, protocol, *stream, std::move(admission));
  };
  if (listener == "http") {
    Caller its = caller("http");
    spawn_http_session(admin_ports_[loop], std::move(its), std::move(stream));
  } else if (services.is_starting_alone()) {
    const auto waiting =
        std::make_shared<std::pair<std::unique_ptr<Stream>, Admission>>(std::move(stream), std::move(admission));
    services.shard_life.when_not_loading([this, &services, listener, waiting] {
      start_session(services, listener, std::move(waiting->first), std::move(waiting->second));
    });
  } else if (listener == "kafka" || listener.ends_with("@kafka")) {
    const auto& more = settings_.more_listeners;
    const auto advertised = std::ranges::find(more, listener.substr(0, listener.rfind('@')), &NamedListener::name);
    kafka::Access access(caller("kafka"), services);
    kafka::spawn_session(std::move(access), std::move(stream), *fetch_sessions_[loop],
                         advertised == more.end() ? nullptr : &*advertised);
  } else if (listener == "amqp") {
    amqp::Access access(caller("amqp"), services);
    amqp::spawn_session(std::move(access), std::move(stream),
                        [this, &services](auto... handed) { start_amqp10(services, std::move(handed)...); });
  } else if (listener == "rocketmq") {
    rocketmq::Access access(caller("rocketmq"), services);
    rocketmq::spawn_session(std::move(access), std::move(stream));
  } else if (listener == "link") {
    websocket::Policy policy{.local_hosts = is_loopback(stream->local_address().ip), .carries_link = true};
    stream = open_websocket(services.loop, std::move(stream), policy);
    stream->limit_backlog(budget_, services.settings.limits.send_timeout_ms);
    Caller its = caller("link");
    links::spawn_site_session(services, std::move(its), std::move(stream));
  } else if (listener.ends_with("@extension")) {
    const std::string name = listener.substr(0, listener.rfind('@'));
    if (const char* protocol = extensions_ ? extensions_->protocol_name(loop, name) : nullptr) {
      Caller its = caller(protocol);
      extensions_->accept(loop, name, std::move(its), std::move(stream));
    }
  } else if (const NamedListener* terms = find_mqtt_listener(listener)) {
    if (terms->protocol == ListenerProtocol::mqtt_websocket)
      stream = behind_websocket(services, std::move(stream), false);
    mqtt::Access access(caller("mqtt"), services);
    mqtt::spawn_session(std::move(access), std::move(stream), *mqtt_extensions_[loop], terms);
  }
}

void Node::start_amqp10(Services& services, std::unique_ptr<Stream> stream, Admission admission, bool is_websocket) {
  if (is_websocket) stream = behind_websocket(services, std::move(stream), true);
  amqp::Access access(caller_of(services, "amqp", *stream, std::move(admission)), services);
  amqp10::spawn_connection(std::move(access), amqp10_ledgers_, std::move(stream));
}

void Node::watch_for_failure(std::string name, caf::abstract_actor& actor) {
  actor.attach_functor([this, name = std::move(name)](const caf::error& reason) {
    // Killed and ended in order is how they end with the node.
    if (!reason || reason == caf::exit_reason::kill || reason == caf::exit_reason::normal ||
        reason == caf::exit_reason::user_shutdown)
      return;
    if (are_services_ending_ || cannot_commit_) return;  // Their writes are refused, and they are about to end.
    log::error("node", "{} has failed: {}", name, describe(reason));
    if (broken_) broken_(name);
  });
}

void Node::spawn_actors() {
  std::vector<Door*> doors;
  for (auto& door : doors_) doors.push_back(door.get());
  if (doors.front()->accounts()->ever_had_users()) has_secrets_();
  const auto accounts = spawn_account_follower(std::move(doors), has_secrets_);
  const auto catalog = spawn_catalog(accounts);
  if (has_journals()) {
    spawn_hosts();
    spawn_routers();
    spawn_shard_hosts();
    spawn_session_hosts();
    spawn_forwarders();
    spawn_schema_checks();
  }
  if (starts_alone()) spawn_cluster_services();
  HealthWatchActor health;
  std::vector<LogServices*> all;
  for (auto& services : services_) {
    const auto watch = spawn_health_watch(*services);
    if (!health) health = watch;
    services->catalog = catalog;
    services->health_watch = health;
    all.push_back(services.get());
  }
  if (settings_.limits.disk_free_bytes != 0 && start_.duty != cluster::Duty::waiting) spawn_disk_watch(all);
  std::vector<Services*> whole;
  for (auto& services : services_) whole.push_back(services.get());
  if (has_journals() && settings_.mqtt_protocol.sys_interval_ms != 0)
    mqtt::spawn_sys_topics({whole.begin(), whole.end()});
  if (has_journals())
    for (std::size_t i = 0; i < whole.size(); ++i) serve_admin_calls(whole, *whole[i], *admins_[i]);
  guard_against_failure("the usage meter", spawn_usage_meter(whole, gate_.limit(), has_journals()));
  if (has_journals() && settings_.history.interval_ms != 0) {
    const auto store = std::make_shared<history::Store>(settings_.history.interval_ms);
    for (const auto& admin : admins_) admin->set_history(store);
    guard_against_failure("the history sampler", history::spawn_sampler(whole, *admins_.front(), *doors_.front()));
  }
  gatehouse_.audit_writer = spawn_audit_writer(*all.front());
  gatehouse_.keeper = spawn_account_keeper(*all.front(), *doors_.front());
  if (doors_.front()->needs_login())
    tell_from_outside(gatehouse_.audit_writer, WriteAudit{});  // readers find the topic
  guard_against_failure("the audit writer", gatehouse_.audit_writer);
  guard_against_failure("the store of users and ACLs", gatehouse_.keeper);
  guard_against_failure("the follower of users and ACLs", accounts);
  guard_against_failure("the catalog service", catalog);
}

/// Also where there are no residents: they look after the journals.
void Node::spawn_hosts() {
  std::vector<PartitionHost> hosts;
  for (auto& services : services_) {
    hosts.push_back(spawn_on<PartitionHostActor>(services->loop, *services));
    guard_against_failure("the partition host", hosts.back());
    for (const caf::actor& part : calls::spawn_partition_server(*services))
      guard_against_failure("the server of calls to partitions", part);
    guard_against_failure("the server of routed batches", delivery::spawn_route_server(*services));
  }
  for (auto& services : services_) services->hosts = hosts;
}

void Node::spawn_routers() {
  std::vector<RouterActor> routers;
  for (auto& services : services_) {
    if (growing_.expired()) services->cluster_interest.begin();
    routers.push_back(spawn_router(services->loop, *services));
    guard_against_failure("the router", routers.back());
  }
  for (auto& services : services_) services->set_routing(routers, {});
}

void Node::spawn_forwarders() {
  std::vector<Services*> with_shards;
  for (auto& services : services_)
    if (calls::find_own_shard(*services)) with_shards.push_back(services.get());
  const QueueHost local_queues = spawn_local_queue_host(*services_.front());
  guard_against_failure("the host of exclusive queues", local_queues);
  const auto proxies = static_cast<std::uint32_t>(with_shards.size());
  for (Services* services : with_shards) {
    const ShardId shard = *calls::find_own_shard(*services);
    services->origin = routing::spawn_origin(*services, shard);
    services->queue_proxy = amqp::spawn_queue_proxy(*services, shard, proxies);
    guard_against_failure("the proxy for queues", services->queue_proxy);

    guard_against_failure("the origin of published messages", services->origin);
    guard_against_failure("the server of published messages", routing::spawn_publish_server(*services));
  }
  std::vector<VhostServices*> all;
  for (std::size_t i = 0; i < services_.size(); ++i) {
    Services& services = *services_[i];
    if (!services.origin) {
      services.origin = with_shards[i % with_shards.size()]->origin;
      services.queue_proxy = with_shards[i % with_shards.size()]->queue_proxy;
    }
    services.local_queues = local_queues;
    services.queue_access = services.queue_proxy;
    services.delay_proxy = services.queue_proxy;
    all.push_back(&services);
    mqtt::spawn_event_publisher(services);
    spawn_connection_watch(services, has_stopped_accepting_);
  }
  guard_against_failure("the follower of AMQP definitions", amqp::spawn_definition_follower(all));
}

void Node::spawn_schema_checks() {
  const auto changes = std::make_shared<RegistryChanges::element_type>(0);
  const SchemaRegistry registry = spawn_schema_registry(*services_.front(), changes);
  schema_registry_ = registry.address();
  guard_against_failure("the schema registry", registry);
  for (auto& services : services_)
    guard_against_failure("the checker of schemas", spawn_schema_checker(*services, registry, changes));
}

void Node::open_admin_ports() {
  std::vector<Services*> all;
  for (auto& services : services_) all.push_back(services.get());
  for (Services* services : all) {
    admins_.push_back(std::make_unique<NodeAdmin>(all, *services, settings_));
    AdminPort port{*admins_.back()};
    port.services = services;
    port.client_gate = &gate_;
    port.local_only = std::ranges::all_of(all_listeners(settings_), [](const NamedListener& it) {
      return it.protocol != ListenerProtocol::http || (is_loopback(it.bind) && !it.proxy_protocol);
    });
    port.knows_users = start_.duty != cluster::Duty::waiting;
    if (settings_.mqtt.enabled && has_journals() && cluster::traits_of(settings_).is_broker)
      port.take_mqtt = std::bind_front(&Node::take_from_admin_port, this, std::ref(*services), "mqtt_websocket");
    if (has_journals() && cluster::traits_of(settings_).is_broker)
      port.take_link = std::bind_front(&Node::take_from_admin_port, this, std::ref(*services), "link");
    if (has_journals()) {
      port.forwarder = std::make_shared<RequestForwarder>(*services);
      serve_forwarded_requests(*services, *doors_[services->loop.index().value], port.api);
      serve_console_sessions(*services, *doors_[services->loop.index().value]);
    }
    admin_ports_.push_back(std::move(port));
  }
}

Outcome<std::string> Node::open_extensions() {
  auto loaded = load_extensions(settings_);
  if (!loaded) return Unexpected{format_mistake(loaded.error().front())};
  for (std::size_t i = 0; i < loops_.size(); ++i) {
    Hooks& hooks = Hooks::of(*services_[i]);
    hooks.find_destinations = std::bind_front(find_destinations, std::ref(*services_[i]));
    hooks.find_name = std::bind_front(find_name, std::ref(*services_[i]));
    hooks.keep_refused = [&services = *services_[i]](const HookedMessage& message, const ext::Done& done) {
      services.dead_letters ? services.dead_letters->keep_refused(message, done) : done({});
    };
    hooks.store_hooks_changed = [this, i] { mqtt_extensions_[i]->follow_hooks(); };
    hooks.store_hooks_changed();
  }
  if (auto service = make_federation_service()) loaded->push_back(std::move(service));
  if (loaded->empty()) return ok;
  std::vector<NodeExtensions::OfLoop> all;
  for (std::size_t i = 0; i < loops_.size(); ++i)
    all.push_back({*services_[i], *doors_[i], [this, i](Caller caller, LocalAdminRequest request, auto done) {
                     run_local_request(*services_[i], *admins_[i], std::move(caller), std::move(request),
                                       std::move(done));
                   }});
  extensions_ = std::make_unique<NodeExtensions>(std::move(*loaded), std::move(all));
  return ok;
}

void Node::open_traces() {
  const otlp::SpanAttributes resource{{"service.name", settings_.traces.service_name},
                                      {"service.version", std::string(version)},
                                      {"service.instance.id", std::to_string(settings_.node_id)}};
  SpanRecorder::Send send;
  if (!settings_.traces.endpoint.empty())
    send = [&traces = settings_.traces](const std::string& body, const std::atomic<bool>& stopping) {
      return security::post_spans(traces, body, stopping);
    };
  for (auto& services : services_) span_recorders_.push_back(std::make_unique<SpanRecorder>(*services, resource, send));
}

void Node::take_from_admin_port(Services& services, const std::string& listener, std::unique_ptr<Stream> stream) {
  ConnectionGate& gate = gate_of(listener);
  const auto peer = stream->peer();
  if (gate.admit(peer.ip) != ConnectionGate::Verdict::admitted) {
    BRAID_LOG_LIMITED(warning, "http", {{"peer", peer.text()}},
                      "refused: limits.max_connections or the limit per address is reached");
    ++services.metrics.connections_refused;
    return;
  }
  take_connection(services, listener, std::move(stream), Admission(gate, peer.ip));
}

}  // namespace braid
