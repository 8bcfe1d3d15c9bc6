// Braid, Apache-2.0.
//
// Whose a client identifier is, and what its connection and its session count as.
#include "actors/sessions/client_registry.hpp"
#include "model/portion.hpp"
#include "model/tenant.hpp"
#include "model/usage/ledger.hpp"
#include "persistence/journal/shard_log.hpp"

namespace braid::mqtt {

using usage::Resource;

std::string_view Registry::holder_of(const Client& client) {
  const auto key_of = [](const usage::OwnerRef& owner) { return owner ? std::string_view(owner->key) : ""; };
  std::string_view key = client.session && client.session->usage ? key_of(client.session->usage->owner()) : "";
  if (key.empty() && client.presence && client.presence->charge) key = key_of(client.presence->charge->owner());
  return key.empty() && client.waits() ? key_of(client.presence->next->request.user) : key;
}

bool Registry::admit(Client& client) {
  constexpr std::int64_t empty_session_bytes = sizeof(Entry) + sizeof(Lasting);
  Claim& claim = *client.presence->next;
  const ClaimClient& request = claim.request;
  if (!request.user) return true;
  auto excess = request.user->check(Resource::connections);
  if (!client.session && request.expiry_s != 0) {
    const auto will_bytes = static_cast<std::int64_t>(request.will ? request.will->memory_bytes() : 0);
    if (!excess) excess = request.user->check(Resource::sessions);
    if (!excess) excess = request.user->check(Resource::session_bytes, empty_session_bytes + will_bytes);
  }
  if (excess) {
    claim.granted.deliver({.lasting = nullptr, .excess = excess->text()});
    return false;
  }
  client.presence->charge = std::make_unique<usage::Charge>(request.user, Resource::connections);
  return true;
}

void Registry::set_owner(Entry& entry, usage::OwnerRef owner) {
  Lasting& session = *entry.second.session;
  if (!owner) owner = services_.usage->owner(tenant_of_client(entry.first), {});
  if (!owner || (session.usage && session.usage->owner()->key == owner->key)) return;
  session.usage = std::make_unique<SessionUsage>(std::move(owner), true);
  count_usage(entry);
}

void Registry::count_usage(Entry& entry) {
  Lasting& session = *entry.second.session;
  // Sessions without a tenant form a group too, so that the unread data of a tenant's connections cannot end them.
  if (services_.usage->tenant_count() != 0) session.kept.join(tenant_of_client(entry.first));
  if (session.usage) session.usage->set(session.filters.size(), session_bytes(entry));
}

void Registry::measure_disk(int turns) {
  constexpr std::size_t buckets_per_turn = 1000;
  for (std::size_t left = portion(buckets_per_turn); measured_shard_ < shards_.size();
       ++measured_shard_, measured_bucket_ = 0) {
    Shard* const shard = shards_[measured_shard_].get();
    for (; shard && !shard->clients.empty() && measured_bucket_ < shard->clients.bucket_count(); ++measured_bucket_) {
      if (left-- == 0) {
        if (turns > 1) loop().post(guard([this, turns] { measure_disk(turns - 1); }));
        return;
      }
      for (auto at = shard->clients.begin(measured_bucket_); at != shard->clients.end(measured_bucket_); ++at)
        if (const Lasting* session = at->second.session.get(); session && session->usage)
          session->usage->set_disk_bytes(
              services_.log_of(shard->id).state(queue_partition(queue_of_session(session->number), 0)).bytes);
    }
  }
  measured_shard_ = 0;
}

}  // namespace braid::mqtt
