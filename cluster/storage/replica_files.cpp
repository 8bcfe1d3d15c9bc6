// Braid, Apache-2.0.
//
// A replica that gives up its identity deletes nothing: its files stay until a leader has sent what replaces them.
#include "cluster/storage/replica_files.hpp"

#include <fmt/core.h>

#include "cluster/nodes/steering.hpp"
#include "persistence/catalog/commands.hpp"
#include "persistence/testing/sim_disk.hpp"

namespace braid::cluster {
namespace {

constexpr Term founding_term{1};

bool is_founder(const Identity& own) {
  return own.charter && std::any_of(own.charter->founders.begin(), own.charter->founders.end(),
                                    [&](const NodeCard& card) { return card.replica == own.replica; });
}

std::string cluster_id_problem(const std::string& directory, const std::string& found, const std::string& wanted) {
  if (wanted.empty() || wanted == found) return {};
  return fmt::format("{} belongs to cluster \"{}\", not to \"{}\"", directory, found, wanted);
}

/// All that the cluster has noted of itself (cluster/facts.hpp): a node alone does not start with any of it.
Outcome<IoError> forget_facts(CatalogFile& catalog) {
  const auto contents = catalog.load_published();
  if (!contents) return Unexpected{contents.error()};
  AlterDefinitions command;
  for (const DefinitionChange& fact : contents->value().whole.facts)
    command.edits.push_back({DefinitionKind::cluster, fact.key, {}});
  if (const auto done = catalog.apply({encode(command)}, RaftIndex{catalog.state().applied_index + 1}); !done)
    return Unexpected{done.error()};
  return ok;
}

}  // namespace

IoResult<Mark> ReplicaFiles::save_mark(bool advances, std::vector<Sighting> sightings) {
  record_.sightings = std::move(sightings);
  if (advances) ++record_.identity.starts.back().writes;
  if (auto saved = votes_.save(record_); !saved) return Unexpected{saved.error()};
  return record_.identity.starts.back();
}

IoResult<Mark> ReplicaFiles::save_vote(const raft::Vote& vote, std::vector<Sighting> sightings) {
  record_.vote = vote;
  return save_mark(true, std::move(sightings));
}

IoResult<Mark> ReplicaFiles::write_log(const Base* base, std::vector<raft::Entry> entries,
                                       std::vector<Sighting> sightings) {
  assert((base || record_.log_record != 0) && "a log begins with a base");
  // A former replica's catalog must not be taken for the state of this log. Nobody uses it while there is no log.
  Outcome<IoError> done = record_.log_record == 0 ? catalog_.discard() : ok;
  const LogRecord record{++record_.log_record, std::move(entries)};
  if (done) done = base ? log_.rewrite(*base, record) : log_.append(record);
  if (!done) return Unexpected{done.error()};
  return save_mark(true, std::move(sightings));
}

IoResult<RemovedFiles> ReplicaFiles::put_back_removed() {
  if (record_.log_record == 0) return RemovedFiles{};  // it has promised nothing, or has not read what
  const auto is_there = [](const WholeFile& file) { return file.exists().value_or(true); };
  const auto news_of = [&](const WholeFile& file, const Outcome<IoError>& done) -> IoResult<RemovedFiles> {
    const std::string removed = file.path() + " was removed, and ";
    if (done) return RemovedFiles{removed + "has been written again: it holds data, so do not delete it", true};
    if (!is_there(file)) return RemovedFiles{removed + "cannot be written again yet: " + done.error().what};
    return Unexpected{done.error()};  // the replica starts anew, from the files that have names
  };
  // A directory that is being emptied has to look so in the end, whichever file goes first.
  const RemovedFiles without_votes{votes_.place().path() +
                                   " was removed, and this node would miss it at its next start"};
  const bool has_votes = is_there(votes_.place());
  const bool had_votes = std::exchange(had_votes_, has_votes);
  if (!has_votes) {
    const auto has_others = [&] { return is_there(log_.place()) && is_there(catalog_.place()); };
    if (had_votes || !has_others()) return without_votes;
    had_votes_ = true;
    const auto done = votes_.rewrite(record_);
    if (!has_others() && votes_.place().remove()) return without_votes;
    return news_of(votes_.place(), done);
  }
  if (!log_.is_removed()) return RemovedFiles{};
  const auto done = log_.put_back();
  if (!is_there(votes_.place()) && log_.place().remove()) return without_votes;
  return news_of(log_.place(), done);
}

/// Yields the refusal, if there is one; so does `take_charter`.
Roster latest_roster(const LogContent& log) {
  Roster roster = log.base.roster;
  for (const raft::Entry& entry : log.entries)
    if (const auto proposal = decode_proposal(entry.body)) roster.apply(*proposal);
  return roster;
}

std::uint16_t needed_version(const VoteRecord& votes, const LogContent& log) {
  return std::max(votes.version, latest_roster(log).version());
}

IoResult<std::string> ReplicaFiles::read_votes(const StartOrder& order) {
  const WholeFile& place = votes_.place();
  if (auto made = place.disk.make_directories(place.directory); !made) return Unexpected{made.error()};
  const auto content = place.read();
  if (!content) return Unexpected{content.error()};
  const auto has_log = log_.place().exists();
  if (!has_log) return Unexpected{has_log.error()};
  if (content->empty() && !*has_log) {
    record_ = {{{order.node, order.nonce}, order.address}};
    return std::string();
  }
  auto record = VoteFile::parse(*content);
  if (!record)
    return place.path() +
           " is missing or damaged, so this node does not know how it has voted: remove the files catalog.* there, and "
           "it joins the cluster as a new replica";
  const auto log = log_.place().read();
  if (!log) return Unexpected{log.error()};
  if (const std::uint16_t needed = needed_version(*record, LogFile::parse(*log)); needed > protocol_version())
    return fmt::format(
        "{} has been upgraded by a newer release (cluster protocol version {}, here {}): start that release, or "
        "restore a backup",
        place.directory, needed, protocol_version());
  record_ = std::move(*record);
  const Identity& own = record_.identity;
  if (own.replica.node != order.node || own.address != order.address) {
    if (own.charter)
      return fmt::format(
          "{} is the data directory of node {} at {}, or a copy of it: node {} at {} needs another one (or `braid "
          "cluster recover`, to run it alone){}",
          place.directory, own.replica.node.value, own.address, order.node.value, order.address,
          own.replica.node == order.node ? ". If this is that node and DNS lags, set cluster.advertised=" + own.address
                                         : "");
    record_ = {{{order.node, order.nonce}, order.address}};  // it has never been in a cluster
  }
  return own.charter ? cluster_id_problem(place.directory, own.charter->cluster_id, order.cluster_id) : "";
}

IoResult<std::string> ReplicaFiles::take_charter(const StartOrder& order) {
  Identity& own = record_.identity;
  own.charter = order.charter;
  if (own.charter && own.charter->founders.empty()) {
    if (auto done = catalog_.initialize(*own.charter); !done) return Unexpected{done.error()};
    own.charter->cluster_id = catalog_.state().cluster_id;
    own.charter->shards = catalog_.state().shards;
    own.charter->founders = {{own.replica, own.address, {}}};
    return cluster_id_problem(catalog_.place().directory, own.charter->cluster_id, order.cluster_id);
  }
  const auto has_catalog = catalog_.place().exists();
  if (!has_catalog) return Unexpected{has_catalog.error()};
  if (!*has_catalog) return std::string();
  return catalog_.place().path() +
         " is the catalog of a node that ran alone: start it without seeds and let the others join it (`braid cluster "
         "join-token`), or empty its data directory";
}

/// The same on every founder, so that none needs a snapshot before the first election.
IoResult<LogContent> ReplicaFiles::found_log() {
  const Charter& charter = *record_.identity.charter;
  record_.vote = {founding_term};
  // The charter first: a catalog without one is that of a node that ran alone.
  Outcome<IoError> done = votes_.rewrite(record_);
  if (done && charter.founders.size() > 1) done = catalog_.discard();
  if (done) done = catalog_.initialize(charter);
  if (!done) return Unexpected{done.error()};
  auto image = catalog_.take_image();
  if (!image) return Unexpected{image.error()};

  Base base{{{founding_term, RaftIndex{catalog_.state().applied_index}}, {}}, {}, std::move(*image)};
  for (const auto& card : charter.founders) base.roster.enrol(card);
  auto& members = base.snapshot.members;
  const std::size_t voters = voters_among(base.roster.with_role(&Traits::is_meta).size());
  for (const NodeCard& card : charter.founders)
    (card.traits.is_meta && members.voters.size() < voters ? members.voters : members.learners).push_back(card.replica);
  return LogContent{std::move(base), {}, 1};
}

IoResult<std::optional<std::string>> ReplicaFiles::find_address() const {
  const auto content = votes_.place().read();
  if (!content) return Unexpected{content.error()};
  const auto has_log = log_.place().exists();
  if (!has_log) return Unexpected{has_log.error()};
  std::optional<std::string> address;
  if (const auto record = VoteFile::parse(*content); record && record->identity.charter)
    address = record->identity.address;
  else if (*has_log || (!record && !content->empty()))
    address = "";
  return address;
}

Outcome<IoError> ReplicaFiles::secede(RaftIndex least) {
  const auto content = log_.place().read();
  if (!content) return Unexpected{content.error()};
  LogContent log = LogFile::parse(*content);
  const bool has_log = !log.base.image.empty();
  if (!has_log && !catalog_.place().exists().value_or(false))
    return storage_error("this node has never had the catalog");
  if (auto opened = has_log ? catalog_.open_within(log.base, RaftIndex{UINT64_MAX}) : catalog_.open(); !opened)
    return opened;
  const std::uint64_t applied = catalog_.state().applied_index;
  std::vector<Bytes> commands;
  for (const auto& entry : log.entries) {
    const auto proposal = decode_proposal(entry.body);
    const Bytes command = proposal ? log.base.roster.apply(*proposal).command : Bytes();
    if (entry.position.index.value > applied) commands.push_back(command);
  }
  if (applied + commands.size() < least.value) return storage_error("it lacks changes, so catalog.log is damaged");
  // With it the catalog is ahead of the log, so a replica that starts after a crash here makes it anew from that.
  commands.emplace_back();
  if (const auto done = catalog_.apply(commands, RaftIndex{applied + commands.size()}); !done)
    return Unexpected{done.error()};
  if (auto forgotten = forget_facts(catalog_); !forgotten) return forgotten;
  // The journals may be ahead of the log. Then the start takes what they have of unknown topics for deleted.
  if (auto skipped = catalog_.skip_ids(); !skipped) return skipped;
  catalog_.close();
  const auto removed = log_.place().remove();
  return removed ? votes_.place().remove() : removed;
}

void ReplicaFiles::become_new_replica(const StartOrder& order) {
  record_.identity.replica.incarnation = order.nonce;
  record_.vote = {};
  record_.log_record = 0;
}

/// Recovers a copy of the files in memory. Even to open SQLite's files would change them.
IoResult<Recovered> ReplicaFiles::recover_copy(StartOrder order) const {
  const WholeFile& votes = votes_.place();
  SimDisk memory;
  for (const char* name : {"catalog.votes", "catalog.log", "catalog.db", "catalog.db-wal", "catalog.db-journal"}) {
    const WholeFile file{votes.disk, votes.directory, name};
    const auto content = file.read();
    if (!content) return Unexpected{content.error()};
    if (!content->empty()) memory.put(file.path(), std::string(content->view()));
  }
  const auto disk = memory.attach({}, {});
  order.may_upgrade = true;
  auto found = ReplicaFiles(*disk, votes.directory, defaults_).recover(order);
  if (found) found->awaits_upgrade = true;
  return found;
}

IoResult<Recovered> ReplicaFiles::recover(const StartOrder& order) {
  catalog_.close();
  had_votes_ = true;
  auto refusal = read_votes(order);
  if (refusal && refusal->empty() && record_.identity.charter && record_.version < protocol_versions().oldest &&
      !order.may_upgrade)
    return recover_copy(order);
  record_.version = std::max(record_.version, protocol_versions().oldest);
  if (refusal && refusal->empty() && !record_.identity.charter) refusal = take_charter(order);
  if (!refusal) return Unexpected{refusal.error()};
  if (!refusal->empty()) return Recovered{*refusal};
  if (order.given_up == record_.identity.replica) become_new_replica(order);

  Recovered found;
  if (record_.log_record != 0) {
    const auto content = log_.place().read();
    if (!content) return Unexpected{content.error()};
    auto parsed = LogFile::parse(*content);
    const auto last = parsed.entries.empty() ? parsed.base.snapshot.last : parsed.entries.back().position;
    // More than the one write that a crash can leave unnoted means that the votes are the ones that went back.
    found.lost_log = parsed.last_record < record_.log_record || parsed.last_record > record_.log_record + 1 ||
                     last.term > record_.vote.term;
    if (found.lost_log)
      become_new_replica(order);
    else
      found.log = std::move(parsed);
  } else if (is_founder(record_.identity)) {
    auto founded = found_log();
    if (!founded) return Unexpected{founded.error()};
    found.log = std::move(*founded);
  }

  record_.log_record = found.log.last_record;
  if (record_.log_record != 0) {
    Base& base = found.log.base;
    auto done = log_.rewrite(base, {record_.log_record, found.log.entries});
    if (done) done = catalog_.open_within(base, RaftIndex{base.snapshot.last.index.value + found.log.entries.size()});
    if (!done) return Unexpected{done.error()};
    found.applied = RaftIndex{catalog_.state().applied_index};
    base.image = {};
  }

  auto& starts = record_.identity.starts;
  starts.push_back({starts.empty() ? 1 : starts.back().start + 1, order.nonce});
  if (starts.size() > max_remembered_starts) starts.erase(starts.begin());
  if (auto saved = votes_.rewrite(record_); !saved) return Unexpected{saved.error()};
  found.votes = record_;
  if (record_.log_record == 0) return found;
  auto news = catalog_.catch_up();
  if (!news) return Unexpected{news.error()};
  found.update = std::move(news->update);
  return found;
}

}  // namespace braid::cluster
