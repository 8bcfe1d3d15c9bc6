// Braid, Apache-2.0.
//
// Hands published batches to this node's routers or to its retained store, and collects their answers. It is a part of
// one actor, which has to take MessagesStored and pass it on to this.
#pragma once

#include <functional>
#include <unordered_map>

#include "actors/log/routes.hpp"
#include "actors/routing/services.hpp"
#include "model/batch_walker.hpp"
#include "runtime/pinned.hpp"

namespace braid::routing {

/// Calls `each(std::string_view)` with the whole topic names of a batch that the broker has built, until it returns
/// false. A run of records with one name counts once.
template <class Each>
void each_topic_name(const PublishBatch& published, Each each) {
  auto walker = BatchWalker::open(published.batch, published.batch.size());
  std::optional<std::string_view> last;
  RecordView record;
  for (std::size_t i = 0; walker && walker->next(record); ++i) {
    if (!record.key || std::exchange(last, record.key) == record.key) continue;
    const bool is_within_tenant = published.topic && i < published.publish_flags.size() &&
                                  (published.publish_flags[i] & PublishFlags::key_within_tenant) != 0;
    if (!each(is_within_tenant ? whole_name_of_key(*record.key, published.topic->name).view() : *record.key)) return;
  }
}

class NodeRouters {
 public:
  using Waiter = decltype(StoreReceipt::waiter);
  using Done = std::function<void(Errc)>;

  NodeRouters(PinnedBase& owner, RoutingServices& services) : owner_(owner), services_(services) {}

  /// Returns whether any router may want the batch. `done` follows in either case, perhaps at once.
  bool route(PublishBatch published, bool is_for_connections, const delivery::AdmissionRef& shards, const Done& done);
  void store_retained(PublishBatch published, usage::OwnerRef owner, delivery::AdmissionRef shard, Done done);
  void stored(const MessagesStored& message);
  /// A retained store whose shard has moved sends no more receipts.
  void fail_moved_stores();
  void clear() { open_.clear(); }

 private:
  struct Open {
    std::size_t missing = 0;
    Done done;
    Errc error = Errc::none;
    delivery::AdmissionRef retained_shard = {};
  };
  StoreReceipt await(std::size_t answers, Done done);

  PinnedBase& owner_;
  RoutingServices& services_;
  std::unordered_map<std::uint64_t, Open> open_;
  std::uint64_t last_token_ = 0;
};

}  // namespace braid::routing
