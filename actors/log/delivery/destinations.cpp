// Braid, Apache-2.0.
#include "actors/log/delivery/destinations.hpp"

#include "model/batch_walker.hpp"

namespace braid::delivery {
namespace {

/// A batch with more records, or a compressed one, goes by its topic's first levels alone.
constexpr std::int32_t kMostMatchedRecords = 2000;

class FoundOwners {
 public:
  FoundOwners(const interest::Snapshot& snapshot, std::optional<NodeId> except)
      : snapshot_(snapshot), except_(except) {}

  void add(const interest::Interested& interested) {
    must_wait |= interested.must_wait;
    for (const interest::Owner owner : interested.owners) {
      if (except_ && snapshot_.destination_of(owner).node == except_) continue;
      if (const auto at = std::ranges::lower_bound(all, owner); at == all.end() || *at != owner) all.insert(at, owner);
    }
  }

  std::vector<interest::Owner> all;
  bool must_wait = false;

 private:
  const interest::Snapshot& snapshot_;
  const std::optional<NodeId> except_;
};

void add_first_levels(FoundOwners& to, const interest::Snapshot& snapshot, const RouteTable& routes, const Topic& topic,
                      bool has_names) {
  if (routes.empty()) return to.add(snapshot.find_first_level(topic.name));
  std::vector<std::string_view> levels;
  bool wildcard = false;
  routes.first_levels(topic, has_names, levels, wildcard);
  if (wildcard) return to.add(snapshot.find_any());
  for (const std::string_view level : levels) to.add(snapshot.find_first_level(level));
}

}  // namespace

std::optional<std::vector<interest::Owner>> find_owners(const interest::Snapshot& snapshot, const RouteTable& routes,
                                                        const Topic& topic, const AppendBatch& stored) {
  const bool has_names = !stored.publish_flags.empty();
  FoundOwners possible(snapshot, stored.routed_at);
  add_first_levels(possible, snapshot, routes, topic, has_names);
  if (possible.must_wait) return std::nullopt;
  if (possible.all.empty()) return std::move(possible.all);
  const auto header = peek_batch_header(stored.batch.span());
  if (!header || header->compression() != Compression::none || header->record_count > kMostMatchedRecords)
    return std::move(possible.all);

  // A record has one of three names (`Naming`), and routes may change before it is routed. This tries all of them.
  FoundOwners matched(snapshot, stored.routed_at);
  matched.add(snapshot.find(topic.name));
  const bool may_have_tenant = topic.name.find('.') != std::string::npos;
  const auto records = batch_records(stored.batch, *header, stored.batch.size());
  if (!records) return std::move(possible.all);
  BatchWalker walker(*header, *records);
  std::optional<std::string_view> last_key;
  for (RecordView record; matched.all != possible.all && walker.next(record);) {
    if (!record.key || std::exchange(last_key, record.key) == record.key) continue;
    if (has_names || routes.home_of(*record.key) == topic.name) matched.add(snapshot.find(*record.key));
    if (may_have_tenant) matched.add(snapshot.find(whole_name_of_key(*record.key, topic.name).view()));
  }
  return std::move(matched.all);
}

}  // namespace braid::delivery
