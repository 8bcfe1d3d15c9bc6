// Braid, Apache-2.0.
//
// What a node takes from the catalog, at its start and from then on: topics, settings, users, the assignments.
#include "actors/admin/routes.hpp"
#include "actors/door/follower.hpp"
#include "actors/log/health/node_health.hpp"
#include "actors/mqtt/extensions/extensions.hpp"
#include "actors/node/node.hpp"
#include "cluster/catalog_door.hpp"
#include "cluster/shards/lane.hpp"
#include "config/check.hpp"
#include "model/eras.hpp"
#include "model/usage/ledger.hpp"
#include "runtime/log.hpp"

namespace braid {

Outcome<std::string> Node::read_store() {
  Loop& loop = *loops_.front();
  std::vector<Bytes> commands;
  first_start_ = !store_->state().initialized();
  const std::uint32_t shards = first_start_ ? cluster::default_shards : store_->state().shards;
  if (const std::string& given = settings_.cluster_id; first_start_)
    commands.push_back(
        encode(InitializeCatalog{given.empty() ? format_topic_id(member::random_topic_id(loop)) : given, shards}));
  commands.push_back(
      member::create_own_topics(settings_, first_start_ ? member::state_shards_of(shards) : shards, loop));
  if (const auto applied = store_->apply(commands); !applied) return Unexpected{applied.error().what};
  auto whole = store_->load_whole();
  if (!whole) return Unexpected{whole.error().what};
  if (!whole->facts.empty())
    return Unexpected{settings_.storage.path +
                      " has a cluster's catalog.db without its catalog.votes: remove the files catalog.*, and let this "
                      "node join again"};
  auto amqp = store_->load_definitions();
  if (!amqp) return Unexpected{amqp.error().what};
  start_.contents = {std::move(*whole), store_->state(), std::move(*amqp)};
  return ok;
}

/// A single node starts after a command, so this grows each time.
LeaderEpoch Node::epoch_at(const CatalogState& state) {
  return member::epoch_of_index(state.applied_index);
}

Outcome<std::string> Node::open_catalog() {
  if (auto read = store_ ? read_store() : ok; !read) return read;
  const CatalogChange& whole = start_.contents.whole;
  const CatalogState& state = start_.contents.state;
  for (std::size_t i = 0; i < loops_.size(); ++i) {
    services_[i]->cluster_id = state.cluster_id;
    const cluster::Loan own{NodeId{settings_.node_id}, services_[i]->first_epoch = epoch_at(state)};
    services_[i]->loans =
        std::make_shared<const cluster::Loans>(cluster::Loans{.others = starts_alone() ? own : cluster::Loan{}});
    if (starts_alone()) services_[i]->service_host = {own.leader, own.epoch};
    services_[i]->first_producer_of_era = start_of_era(ProducerId{state.next_producer_id});
    services_[i]->era = services_[i]->first_producer_of_era.value;
    follow(i, whole);
    services_[i]->directory.apply(whole);
  }
  if (whole.settings) {
    Settings own = settings_;
    if (needs_login(own)) own.security.authentication = Authentication::required;
    for (const std::string& sentence : overruled_settings(whole.settings->shared, own))
      log::warning("settings", "{}", sentence);
    for (const auto& [name, value] : whole.settings->shared)
      if (const std::string problem = setting_value_problem(*find_setting(name), value); !problem.empty())
        log::error("settings", "{} is unusable, so set it again: {}", name, problem);
    if (!whole.settings->shared.empty())
      for (const SettingsConflict& conflict : check_settings(views_.front().settings))
        log::warning("settings", "{}: {}", conflict.setting, conflict.text);
  }
  return ok;
}

void Node::follow(std::size_t loop, const CatalogChange& change) {
  LoopView& view = views_[loop];
  if (change.settings) {
    put_in_force(change.settings->shared, settings_, view.settings);
    if (needs_login(view.settings)) view.settings.has_required_login = true;
    view.routes.replace(view.settings.routes, view.settings.mqtt_protocol.max_topic_levels);
    mqtt_extensions_[loop]->follow_settings();
    if (loop == 0) gatehouse_.follow(view.settings.security);
    if (!doors_.empty()) doors_[loop]->follow_settings();
  }
  if (change.facts.empty()) return;
  view.facts.follow(change);
  if (cluster::Facts::concerns_loans(change)) follow_assignments(loop);
  follow_service_host(loop);
}

void Node::follow_assignments(std::size_t loop) {
  Services& services = *services_[loop];
  const auto set = views_[loop].facts.default_set();
  if (!set) return;
  services.first_producer_of_era = std::max(services.first_producer_of_era, set->first_producer);
  services.era = start_of_era(services.first_producer_of_era).value + set->heirs;
  if (loop == 0) report_heir(*set);
  cluster::Loans loans = views_[loop].facts.loans();
  // A node that grows goes on leading all shards, and its member is about to write that into the catalog.
  if (loans == *services.loans || (!services.is_in_cluster && loans.shards.empty())) return;
  // Those assignments are equal to the ones that it has had, so no shard is disturbed.
  services.is_in_cluster = true;
  const auto before = std::exchange(services.loans, std::make_shared<const cluster::Loans>(std::move(loans)));
  if (!runners_.empty()) runners_[loop].follow_assignments(*before);
  services.assignments_changed.tell();
}

void Node::follow_service_host(std::size_t loop) {
  Services& services = *services_[loop];
  if (!services.shard_life.is_here())
    services.service_host = views_[loop].facts.service_host().value_or(services.service_host);
  if (!runners_.empty()) services.cluster_interest.tell_watchers();
}

void Node::report_heir(const cluster::DefaultSet& set) {
  if (!set.is_heir || set.founder != start_.link->status()->replica.replica) return;
  const std::string text =
      "this node was recovered after quorum was lost: messages, queues, sessions and offsets that are not in its own "
      "journals are lost";
  if (services_.front()->health->damage.report("heir " + std::to_string(set.generation),
                                               {.text = text, .since_ms = loops_.front()->now_ms()}))
    log::error("damage", "{}", text);
}

Outcome<std::string> Node::open_doors() {
  const Settings& settings = views_.front().settings;
  security::Accounts accounts;
  if (auto read = follow_accounts(accounts, start_.contents.whole); !read) return read;
  for (LoopView& view : views_) view.settings.has_required_login |= accounts.has_required_login;
  // In a cluster the member has seen to it.
  if (const auto first = store_ ? member::Administrator::first(settings, accounts) : std::nullopt) {
    const auto applied = store_->apply(std::vector{*first->command(accounts)});
    if (!applied) return Unexpected{applied.error().what};
    if (auto read = follow_accounts(accounts, applied->change); !read) return read;
    first_password_ = first->random_password;
  }
  const std::string& chosen = settings.security.admin_password;
  if (const auto* admin = accounts.find_user("admin");
      accounts.ever_had_users() && !chosen.empty() && !(admin && admin->password.matches(chosen)))
    log::warning("access",
                 "security.admin_password is ignored because an administrator already exists; change a password with "
                 "`braid user set`");
  if (settings.security.allow_unauthenticated)
    log::warning("access", "security.allow_unauthenticated is deprecated: {}",
                 settings.security.authentication == Authentication::automatic
                     ? "replace it with security.authentication=off"
                     : "remove it, since it has no effect unless security.authentication is auto");
  if (!needs_login(settings) && accounts.ever_had_users())
    log::warning("access",
                 "users exist, but unauthenticated clients have full access; set security.authentication=required to "
                 "prevent that");
  const auto shared = std::make_shared<const security::Accounts>(std::move(accounts));
  shared->each_user([&](std::string_view, const security::User& user) {
    if (!user.tenant.empty()) services_.front()->usage->add_tenant(user.tenant);
  });
  for (auto& services : services_) doors_.push_back(std::make_unique<Door>(*services, gatehouse_, shared));
  return ok;
}

CatalogActor Node::spawn_catalog(DirectoryActor accounts) {
  Loop& home = *loops_.front();
  std::vector<DirectoryActor> directories;
  for (std::size_t i = 0; i < loops_.size(); ++i)
    directories.push_back(spawn_directory_actor(*loops_[i], services_[i]->directory,
                                                [this, i](const CatalogChange& change) { follow(i, change); }));
  directories.push_back(std::move(accounts));
  start_.link->lead_to(&home);
  std::shared_ptr<CatalogBackend> backend = start_.link;
  if (store_) {
    const auto tell = [health = services_.front()->health](std::string trouble) {
      health->catalog_has(std::move(trouble));
    };
    const auto growing = std::make_shared<GrowingCatalog>(open_local_catalog(home, std::move(store_), tell), backend);
    growing_ = growing;
    backend = growing;
  }
  CatalogServiceOptions options{.budget = &budget_, .usage = services_.front()->usage.get()};
  for (const StoreSetting& store : settings_.tier.stores) options.stores.push_back(store.name);
  return spawn_catalog_door(home, backend, std::move(directories), std::move(options), &services_.front()->directory);
}

}  // namespace braid
