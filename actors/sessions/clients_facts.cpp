// Braid, Apache-2.0.
//
// What an operator sees of the sessions that outlive their connection.
#include "actors/sessions/client_registry.hpp"
#include "persistence/journal/shard_log.hpp"

namespace braid::mqtt {

struct Registry::Walk {
  WalkSessions request;
  Promise<SessionsWalked> promise;
  ShardEpochRef epoch;
  std::size_t bucket = 0;
};

void Registry::walk(const WalkSessions& request, Promise<SessionsWalked> promise) {
  if (const Shard* const shard = find_shard(request.shard))
    walk_on(std::make_shared<Walk>(Walk{request, std::move(promise), shard->epoch}));
}

void Registry::walk_on(const std::shared_ptr<Walk>& walk) {
  constexpr std::size_t buckets_per_turn = 2000;
  if (walk->epoch->is_over()) return;
  const Clients& clients = shards_[walk->request.shard.value]->clients;
  for (std::size_t left = buckets_per_turn; walk->bucket < clients.bucket_count(); ++walk->bucket) {
    if (left-- == 0) return loop().post(guard([this, walk] { walk_on(walk); }));
    for (auto at = clients.begin(walk->bucket); at != clients.end(walk->bucket); ++at)
      if (at->second.session) walk->request.visit(at->first, at->second.is_connected());
  }
  walk->promise.deliver({});
}

caf::result<SessionsDescribed> Registry::describe_sessions(const DescribeSessions& request) {
  SessionsDescribed described;
  for (const std::string& client_id : request.client_ids) {
    if (!shard_of_client(client_id)) return caf::make_error(caf::sec::request_receiver_down);
    const Entry* entry = find(client_id);
    if (!entry || !entry->second.session) continue;
    const Lasting& session = *entry->second.session;
    SessionFacts& facts = described.sessions.emplace_back();
    facts.client_id = client_id;
    facts.connection = entry->second.is_connected() ? entry->second.presence->connection : 0;
    if (entry->second.is_connected()) facts.holder = entry->second.presence->holder;
    facts.expiry_s = session.expiry_s;
    facts.away_since_ms = session.is_away ? session.away_since_ms : 0;
    facts.queue = queue_of_session(session.number);
    const LogState log = services_.log_of(shard_of(facts.queue)).state(queue_partition(facts.queue, 0));
    facts.logged = static_cast<std::uint64_t>(log.end.value - log.log_start.value);
    facts.subscriptions = session.filters.size();
    facts.has_will = session.will != nullptr;
    FilterSet::Walk from;
    session.filters.walk(from, [&](std::string_view filter, const char* note) {
      if (facts.filters.size() == request.most_filters) return false;
      facts.filters.emplace_back(filter, read_note(note).options.qos);
      return true;
    });
  }
  return described;
}

}  // namespace braid::mqtt
