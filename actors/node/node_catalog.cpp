// Braid, Apache-2.0.
//
// What a node takes from the catalog, at its start and from then on: topics, settings, users, where the data is.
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

/// Residents begin behind a command, so this grows each time.
LeaderEpoch Node::epoch_at(const CatalogState& state) {
  return member::epoch_of_index(state.applied_index);
}

Outcome<std::string> Node::open_catalog() {
  if (auto read = store_ ? read_store() : ok; !read) return read;
  const CatalogChange& whole = start_.contents.whole;
  const CatalogState& state = start_.contents.state;
  for (std::size_t i = 0; i < loops_.size(); ++i) {
    services_[i]->cluster_id = state.cluster_id;
    services_[i]->start_epoch = services_[i]->first_epoch = epoch_at(state);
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
    if (!whole.settings->shared.empty())
      for (const SettingsConflict& conflict : check_settings(views_.front().settings))
        log::warning("settings", "{}: {}", conflict.setting, conflict.text);
  }
  return ok;
}

void Node::follow(std::size_t loop, const CatalogChange& change) {
  LoopView& view = views_[loop];
  Services& services = *services_[loop];
  if (change.settings) {
    put_in_force(change.settings->shared, settings_, view.settings);
    view.routes.replace(view.settings.routes);
    mqtt_extensions_[loop]->follow_settings();
    if (loop == 0) gatehouse_.follow(view.settings.security);
    if (!doors_.empty()) doors_[loop]->follow_settings();
  }
  if (change.facts.empty()) return;
  view.facts.follow(change);
  if (const auto noted = view.facts.data_node()) services.appointed_node = noted->replica.node;
  if (cluster::Facts::concerns_loans(change))
    if (cluster::Loans loans = view.facts.loans(); loans != *services.loans) {
      const auto before = std::exchange(services.loans, std::make_shared<const cluster::Loans>(std::move(loans)));
      if (!runners_.empty()) {
        runners_[loop].follow_assignments(*before);
        services.cluster_interest.tell_watchers();
      }
    }
  if (services.duty != cluster::Duty::catalog) return;
  follow_data_node(loop);
  services.cluster_interest.tell_watchers();
}

void Node::follow_data_node(std::size_t loop) {
  Services& services = *services_[loop];
  services.data_elsewhere = views_[loop].facts.kafka().value_or(cluster::KafkaEndpoints{});
  services.start_epoch = services.data_elsewhere->epoch;
  if (const auto noted = views_[loop].facts.data_node())
    services.first_producer_of_era = std::max(services.first_producer_of_era, noted->first_producer);
}

void Node::report_heir() {
  const auto noted = views_.front().facts.data_node();
  if (!noted || !noted->is_heir) return;
  const std::string text =
      "this node was recovered after quorum was lost: messages, queues, sessions and offsets that are not in its own "
      "journals are lost";
  if (services_.front()->health->damage.report("heir " + std::to_string(noted->generation),
                                               {.text = text, .since_ms = loops_.front()->now_ms()}))
    log::error("damage", "{}", text);
}

Outcome<std::string> Node::open_doors() {
  const Settings& settings = views_.front().settings;
  security::Accounts accounts;
  if (auto read = follow_accounts(accounts, start_.contents.whole); !read) return read;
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
