// Braid, Apache-2.0.
//
// Whether the catalog's file has room for a command (persistence/catalog/room.hpp says why it must). What is more
// needed may fill it further: who has filled it with settings keeps nobody from making a topic, or from taking his
// rights.
#pragma once

#include "cluster/catalog_update.hpp"
#include "cluster/directory.hpp"
#include "persistence/catalog/commands.hpp"

namespace braid {

struct CatalogGrowth {
  enum class Of : std::uint8_t { settings, topics, rights };
  Of of = Of::settings;
  std::uint64_t bytes = 0;  ///< about; none for what only removes, or puts one number in the place of another
};
CatalogGrowth growth_by(const CreateTopics&, const Directory&);
CatalogGrowth growth_by(const AlterTopicConfig&, const Directory&);
CatalogGrowth growth_by(const AlterResourceConfigs&, const Directory&);
CatalogGrowth growth_by(const AlterClientQuotas&, const Directory&);
/// For users and ACLs. AMQP's definitions apply before they are stored, so their own actor rejects them.
CatalogGrowth growth_by(const AlterDefinitions&, const Directory&);

class CatalogSpace {
 public:
  explicit CatalogSpace(std::uint64_t memory_budget_bytes) : memory_budget_bytes_(memory_budget_bytes) {}

  void follow(const CatalogUpdate& update);
  /// Nothing, or a sentence.
  std::string refusal_of(const CatalogGrowth& growth) const;
  /// It counts until the batch that it gets into has ended.
  void promise(const CatalogGrowth& growth) { queued_bytes_ += growth.bytes; }
  void start_batch() { in_flight_bytes_ = std::exchange(queued_bytes_, 0); }
  void end_batch() { in_flight_bytes_ = 0; }

 private:
  std::uint64_t memory_budget_bytes_;
  std::uint64_t used_bytes_ = 0, queued_bytes_ = 0, in_flight_bytes_ = 0;
  bool is_replicated_ = false;
};

}  // namespace braid
