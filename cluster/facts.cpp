// Braid, Apache-2.0.
#include "cluster/facts.hpp"

#include <ranges>

#include "config/json.hpp"
#include "persistence/catalog/commands.hpp"

namespace braid::cluster {
namespace {

using FactTexts = std::map<std::string, std::string>;
/// Keys keep the names under which earlier releases have stored them.
constexpr const char *default_set_key = "data node", *service_host_key = "kafka", *authority_key = "authority",
                     *invitations_key = "invitations", *brokers_key = "brokers", *wishes_key = "wishes",
                     *loans_key = "loans", *borrowers_key = "borrowers", *departure_key = "departure";

std::optional<Json> read_fact(const FactTexts& texts, const std::string& key) {
  if (!texts.contains(key)) return std::nullopt;
  return parse_json(texts.at(key)).value_or({});
}

template <class Number>
Number number_in(const Json& object, std::string_view name) {
  const Json* member = object.find(name);
  return static_cast<Number>(member && member->get<std::int64_t>() ? *member->get<std::int64_t>() : 0);
}

template <class Nodes = std::set<NodeId>>
Nodes nodes_in(const Json& object, std::string_view name) {
  Nodes nodes;
  for (const Json& each : object.items(name))
    if (const auto* id = each.get<std::int64_t>()) nodes.insert(nodes.end(), NodeId(static_cast<std::int32_t>(*id)));
  return nodes;
}
Json::Array fact_of(const std::ranges::range auto& nodes) {
  Json::Array all;
  for (const NodeId node : nodes) all.emplace_back(node.value);
  return all;
}

Followers followers_in(const Json& object) {
  return {nodes_in(object, "voters"), nodes_in(object, "in sync"), nodes_in(object, "members")};
}
Json::Object with_followers(Json::Object fact, const Followers& followers) {
  fact.emplace_back("voters", fact_of(followers.voters));
  fact.emplace_back("in sync", fact_of(followers.in_sync));
  fact.emplace_back("members", fact_of(followers.members));
  return fact;
}

ShardId shard_in(const Json& row) {
  return ShardId{number_in<std::uint32_t>(row, "shard")};
}
std::set<ShardId> shards_in(const Json& object, std::string_view name) {
  std::set<ShardId> shards;
  for (const Json& each : object.items(name))
    if (const auto* number = each.get<std::int64_t>()) shards.emplace(static_cast<std::uint32_t>(*number));
  return shards;
}
Json::Array list_of(const std::set<ShardId>& shards) {
  Json::Array all;
  for (const ShardId shard : shards) all.emplace_back(std::int64_t{shard.value});
  return all;
}
/// A list with `row_of(value)` for each shard, if there is any.
void add_by_shard(Json::Object& fact, const char* name, const auto& values, const auto& row_of) {
  Json::Array rows;
  for (const auto& [shard, value] : values) {
    Json::Object row = row_of(value);
    row.emplace_back("shard", std::int64_t{shard.value});
    rows.push_back(std::move(row));
  }
  if (!rows.empty()) fact.emplace_back(name, std::move(rows));
}

/// Shards that are apart do not depend on the keepers, and go on as they are when those are given up.
Loans carried_over(const Loans& old, std::uint64_t generation) {
  Loans loans{.generation = generation, .apart = old.apart};
  for (const auto& [shard, _] : old.apart) {
    loans.shards.resize(shard.value + 1);
    loans.shards.back() = old.of(shard);
    loans.generations[shard] = old.generations.contains(shard) ? old.generations.at(shard) : old.generation;
  }
  return loans;
}

KafkaEndpoints endpoints_in(const Json& it) {
  KafkaEndpoints endpoints{NodeId{number_in<std::int32_t>(it, "node")}, it.text("plain"), it.text("tls")};
  for (const Json& row : it.items("more")) endpoints.more[row.text("name")] = row.text("at");
  return endpoints;
}
Json::Object fact_of(const KafkaEndpoints& it) {
  Json::Object fact{{"node", it.node.value}, {"plain", it.plain}, {"tls", it.tls}};
  Json::Array more;
  for (const auto& [name, address] : it.more) more.push_back(Json::Object{{"name", name}, {"at", address}});
  if (!more.empty()) fact.emplace_back("more", std::move(more));
  return fact;
}

DefinitionEdit known_fact(const FactTexts& texts, const std::string& key) {
  DefinitionEdit known{DefinitionKind::cluster, Bytes::copy(key), {}};
  if (texts.contains(key)) known.value = Bytes::copy(texts.at(key));
  return known;
}

/// If it is as it is known, and so are the facts that it rests on.
Bytes replace_fact(const FactTexts& texts, const char* key, const Json::Object& value,
                   std::initializer_list<const char*> rests_on = {}) {
  std::vector known{known_fact(texts, key)};
  for (const char* other : rests_on) known.push_back(known_fact(texts, other));
  return encode(AlterDefinitions{{{DefinitionKind::cluster, Bytes::copy(key), Bytes::copy(to_json(value))}}, known});
}

/// Of a fact with a row for each node, those that are facts of their own: "brokers/7".
FactTexts own_rows(const FactTexts& texts, const std::string& key) {
  return FactTexts(texts.lower_bound(key + '/'), texts.lower_bound(key + char{'/' + 1}));
}
std::string key_of_row(const std::string& key, const Json& row) {
  return key + '/' + std::to_string(number_in<std::int32_t>(row, "node"));
}

Json::Array read_rows(const FactTexts& texts, const char* key) {
  Json::Array rows;
  for (const auto& [_, text] : own_rows(texts, key)) rows.push_back(parse_json(text).value_or({}));
  if (const auto list = read_fact(texts, key))
    for (const Json& row : list->items("all"))
      if (!texts.contains(key_of_row(key, row))) rows.push_back(row);
  return rows;
}

/// Only those that differ, so that nodes that write their own at once do not refuse each other. The list of older
/// versions goes with the first such command.
Bytes replace_rows(const FactTexts& texts, const char* key, const Json::Array& rows) {
  AlterDefinitions command{{}, {known_fact(texts, key)}};
  const auto edit = [&](const std::string& name, std::optional<Bytes> value) {
    command.edits.push_back({DefinitionKind::cluster, Bytes::copy(name), std::move(value)});
    command.expected.push_back(known_fact(texts, name));
  };
  FactTexts wanted;
  for (const Json& row : rows) wanted[key_of_row(key, row)] = to_json(row);
  for (const auto& [name, text] : wanted)
    if (!texts.contains(name) || texts.at(name) != text) edit(name, Bytes::copy(text));
  for (const auto& [name, _] : own_rows(texts, key))
    if (!wanted.contains(name)) edit(name, std::nullopt);
  if (texts.contains(key)) edit(key, std::nullopt);
  return encode(command);
}

}  // namespace

bool is_order_of(const std::set<NodeId>& keepers, const std::vector<NodeId>& nodes) {
  return std::ranges::is_permutation(keepers, nodes);
}

void Facts::follow(const CatalogChange& change) {
  if (change.is_whole) texts_.clear();
  for (const DefinitionChange& fact : change.facts) {
    const std::string key(fact.key.view());
    texts_.erase(key);
    if (!fact.is_gone) texts_.emplace(key, fact.value.view());
  }
}

std::string_view Facts::text_of(const char* key) const {
  const auto found = texts_.find(key);
  return found == texts_.end() ? std::string_view() : found->second;
}

Bytes Facts::note(const char* key, std::string_view text) const {
  return encode(
      AlterDefinitions{{{DefinitionKind::cluster, Bytes::copy(key), Bytes::copy(text)}}, {known_fact(texts_, key)}});
}

std::optional<DefaultSet> Facts::default_set() const {
  const auto it = read_fact(texts_, default_set_key);
  if (!it) return std::nullopt;
  return DefaultSet{{NodeId{number_in<std::int32_t>(*it, "node")}, number_in<std::uint64_t>(*it, "incarnation")},
                    number_in<bool>(*it, "heir"),
                    number_in<std::uint64_t>(*it, "generation"),
                    nodes_in(*it, "copies"),
                    nodes_in(*it, "in sync"),
                    nodes_in(*it, "moving"),
                    number_in<bool>(*it, "second behind"),
                    ProducerId{number_in<std::int64_t>(*it, "first producer")},
                    number_in<std::int64_t>(*it, "heirs"),
                    number_in<bool>(*it, "second filled")};
}
Bytes Facts::note(const DefaultSet& it) const {
  Json::Object fact{
      {"node", it.founder.node.value},    {"incarnation", static_cast<std::int64_t>(it.founder.incarnation)},
      {"heir", std::int32_t{it.is_heir}}, {"generation", static_cast<std::int64_t>(it.generation)},
      {"copies", fact_of(it.copies)},     {"in sync", fact_of(it.in_sync)},
      {"moving", fact_of(it.moving)}};
  if (it.is_second_behind) fact.emplace_back("second behind", 1);
  if (it.was_second_filled) fact.emplace_back("second filled", 1);
  if (it.first_producer.value != 0) fact.emplace_back("first producer", it.first_producer.value);
  if (it.heirs != 0) fact.emplace_back("heirs", it.heirs);
  return replace_fact(texts_, default_set_key, std::move(fact));
}

std::optional<ServiceHost> Facts::service_host() const {
  const auto it = read_fact(texts_, service_host_key);
  if (!it) return std::nullopt;
  return ServiceHost{NodeId{number_in<std::int32_t>(*it, "node")}, LeaderEpoch{number_in<std::int32_t>(*it, "epoch")}};
}

DefinitionEdit service_host_edit(const ServiceHost& host) {
  const Json::Object value{{"node", host.node.value}, {"epoch", host.epoch.value}};
  return {DefinitionKind::cluster, Bytes::copy(service_host_key), Bytes::copy(to_json(value))};
}

Bytes Facts::note(const ServiceHost& host) const {
  return encode(AlterDefinitions{{service_host_edit(host)}, {known_fact(texts_, service_host_key)}});
}

std::vector<KafkaEndpoints> Facts::brokers() const {
  std::vector<KafkaEndpoints> all;
  for (const Json& it : read_rows(texts_, brokers_key)) all.push_back(endpoints_in(it));
  return all;
}
Bytes Facts::note(const std::vector<KafkaEndpoints>& brokers) const {
  Json::Array all;
  for (const KafkaEndpoints& it : brokers) all.push_back(fact_of(it));
  return replace_rows(texts_, brokers_key, all);
}

Wishes Facts::wishes() const {
  const auto it = read_fact(texts_, wishes_key);
  if (!it) return {};
  Wishes wishes{nodes_in(*it, "drained"), nodes_in<std::vector<NodeId>>(*it, "replicas")};
  for (const Json& order : it->items("orders"))
    wishes.orders[shard_in(order)] = nodes_in<std::vector<NodeId>>(order, "nodes");
  return wishes;
}
Bytes Facts::note(const Wishes& it) const {
  Json::Array orders;
  for (const auto& [shard, nodes] : it.orders)
    orders.push_back(Json::Object{{"shard", std::int64_t{shard.value}}, {"nodes", fact_of(nodes)}});
  return replace_fact(
      texts_, wishes_key,
      {{"drained", fact_of(it.drained)}, {"replicas", fact_of(it.replicas)}, {"orders", std::move(orders)}});
}

bool Facts::concerns_loans(const CatalogChange& change) {
  return change.is_whole || std::ranges::any_of(change.facts, [](const DefinitionChange& fact) {
           return fact.key.view() == loans_key || fact.key.view() == default_set_key;
         });
}
Loans Facts::loans() const {
  const auto data = default_set();
  const std::uint64_t generation = data ? data->generation : 0;
  const auto it = read_fact(texts_, loans_key);
  if (!it) return {generation};
  Loans loans{number_in<std::uint64_t>(*it, "generation")};
  loans.changes = number_in<std::uint64_t>(*it, "changes");
  const auto nodes = nodes_in<std::vector<NodeId>>(*it, "borrowers");
  for (const Json& epoch : it->items("epochs")) {
    if (loans.shards.size() == nodes.size() || !epoch.get<std::int64_t>()) break;
    const NodeId node = nodes[loans.shards.size()];
    loans.shards.push_back({node, LeaderEpoch{static_cast<std::int32_t>(*epoch.get<std::int64_t>())}});
  }
  for (const Json& row : it->items("apart")) {
    if (!loans.of(shard_in(row)).has_leader()) continue;
    loans.apart[shard_in(row)] = {nodes_in(row, "wanted"), followers_in(row)};
  }
  for (const Json& row : it->items("generations"))
    loans.generations[shard_in(row)] = number_in<std::uint64_t>(row, "generation");
  if (loans.generation != generation) return carried_over(loans, generation);
  return loans;
}
Bytes Facts::note(const Loans& it) const {
  Json::Array nodes, epochs;
  for (const Loan& loan : it.shards) {
    nodes.emplace_back(loan.leader.value);
    epochs.emplace_back(loan.epoch.value);
  }
  Json::Object fact{{"generation", static_cast<std::int64_t>(it.generation)},
                    {"changes", static_cast<std::int64_t>(it.changes)},
                    {"borrowers", std::move(nodes)},
                    {"epochs", std::move(epochs)}};
  add_by_shard(fact, "apart", it.apart, [](const ReplicaSet& set) {
    return with_followers({{"wanted", fact_of(set.wanted)}}, set.found);
  });
  add_by_shard(fact, "generations", it.generations, [](std::uint64_t generation) {
    return Json::Object{{"generation", static_cast<std::int64_t>(generation)}};
  });
  return replace_fact(texts_, loans_key, fact, {default_set_key});
}

std::vector<Borrower> Facts::borrowers() const {
  std::vector<Borrower> all;
  for (const Json& it : read_rows(texts_, borrowers_key)) {
    all.push_back({NodeId{number_in<std::int32_t>(it, "node")}, number_in<bool>(it, "willing")});
    all.back().has_copies = number_in<bool>(it, "has copies");
    all.back().lacks_copies = number_in<bool>(it, "lacks copies");
    all.back().has_failed_lately = number_in<bool>(it, "failed lately");
    all.back().is_able = number_in<bool>(it, "able");
    all.back().is_second_behind = number_in<bool>(it, "second behind");
    all.back().generation = number_in<std::uint64_t>(it, "generation");
    all.back().first_epoch = LeaderEpoch{number_in<std::int32_t>(it, "first epoch")};
    all.back().in_memory = shards_in(it, "in memory");
    if (it.find("room")) all.back().room = std::min(number_in<DiskRoom>(it, "room"), DiskRoom::ample);
    for (const Json& row : it.items("setup")) all.back().setup[row.text("of")] = number_in<std::uint32_t>(row, "is");
    if (it.find("voters")) all.back().followers = followers_in(it);
    for (const Json& row : it.items("remains"))
      all.back().remains[shard_in(row)] = {Term{number_in<std::uint64_t>(row, "term")},
                                           RaftIndex{number_in<std::uint64_t>(row, "index")}};
    for (const Json& row : it.items("apart"))
      all.back().apart[shard_in(row)] = {LeaderEpoch{number_in<std::int32_t>(row, "loan")}, nodes_in(row, "wanted"),
                                         followers_in(row)};
  }
  return all;
}
Bytes Facts::note(const std::vector<Borrower>& borrowers) const {
  Json::Array all;
  for (const Borrower& it : borrowers) {
    Json::Object fact{{"node", it.node.value},
                      {"willing", std::int32_t{it.is_willing}},
                      {"able", std::int32_t{it.is_able}},
                      {"generation", static_cast<std::int64_t>(it.generation)},
                      {"first epoch", it.first_epoch.value}};
    if (it.is_second_behind) fact.emplace_back("second behind", 1);
    if (it.has_failed_lately) fact.emplace_back("failed lately", 1);
    if (it.followers) fact = with_followers(std::move(fact), *it.followers);
    add_by_shard(fact, "apart", it.apart, [](const SetReport& report) {
      return with_followers({{"loan", report.loan.value}, {"wanted", fact_of(report.wanted)}}, report.found);
    });
    add_by_shard(fact, "remains", it.remains, [](raft::Position last) {
      return Json::Object{{"term", static_cast<std::int64_t>(last.term.value)},
                          {"index", static_cast<std::int64_t>(last.index.value)}};
    });
    if (it.room != DiskRoom::ample) fact.emplace_back("room", static_cast<std::int32_t>(it.room));
    Json::Array setup;
    for (const auto& [name, sum] : it.setup) setup.push_back(Json::Object{{"of", name}, {"is", std::int64_t{sum}}});
    if (!setup.empty()) fact.emplace_back("setup", std::move(setup));
    if (it.lacks_copies) fact.emplace_back("lacks copies", 1);
    if (it.has_copies) fact.emplace_back("has copies", 1);
    if (!it.in_memory.empty()) fact.emplace_back("in memory", list_of(it.in_memory));
    all.push_back(std::move(fact));
  }
  return replace_rows(texts_, borrowers_key, all);
}

std::optional<NodeAuthority> Facts::authority() const {
  const auto it = read_fact(texts_, authority_key);
  if (!it) return std::nullopt;
  return NodeAuthority{it->text("certificate"), it->text("key")};
}
Bytes Facts::note(const NodeAuthority& it) const {
  return replace_fact(texts_, authority_key, {{"certificate", it.certificate}, {"key", it.key}});
}

std::vector<Invitation> Facts::invitations() const {
  std::vector<Invitation> all;
  if (const auto list = read_fact(texts_, invitations_key))
    for (const Json& it : list->items("all"))
      all.push_back({it.text("id"), it.text("secret"), number_in<std::int64_t>(it, "until")});
  return all;
}
Bytes Facts::note(const std::vector<Invitation>& invitations) const {
  Json::Array all;
  for (const Invitation& it : invitations)
    all.push_back(Json::Object{{"id", it.id}, {"secret", it.secret}, {"until", it.until_ms}});
  return replace_fact(texts_, invitations_key, {{"all", std::move(all)}});
}

std::optional<NodeDeparture> Facts::departure() const {
  const auto it = read_fact(texts_, departure_key);
  if (!it) return std::nullopt;
  return NodeDeparture{{NodeId{number_in<std::int32_t>(*it, "node")}, number_in<std::uint64_t>(*it, "incarnation")},
                       number_in<std::uint64_t>(*it, "nonce")};
}
Bytes Facts::note(const NodeDeparture& it) const {
  return replace_fact(texts_, departure_key,
                      {{"node", it.replica.node.value},
                       {"incarnation", static_cast<std::int64_t>(it.replica.incarnation)},
                       {"nonce", static_cast<std::int64_t>(it.nonce)}});
}

}  // namespace braid::cluster
