// Braid, Apache-2.0.
//
// Counts topics for their owners, and passes the quotas of the catalog on to the ledger. Part of the catalog's service.
#pragma once

#include <unordered_map>
#include <vector>

#include "cluster/directory.hpp"
#include "model/usage/ledger.hpp"
#include "persistence/catalog/commands.hpp"

namespace braid {

class TopicUsage {
 public:
  /// What a request would add. It is counted until the request is answered, so that others see it.
  using Reservation = std::vector<usage::Charge>;

  /// `topic_bytes` is the memory of a topic without its partitions and settings.
  TopicUsage(usage::Ledger& ledger, const Directory& topics, std::uint64_t topic_bytes, std::uint64_t partition_bytes);

  void follow(const CatalogChange& change);
  /// A new tenant may have topics that an administrator created before. The directory must be up to date.
  void recount_for_new_tenants();

  Result<Reservation, usage::Excess> reserve(const CreateTopics& request);
  Result<Reservation, usage::Excess> reserve(const CreatePartitions& request);

 private:
  struct Charges {
    usage::Charge partitions, bytes;
  };

  std::int64_t bytes_of(const TopicConfig& config, std::int64_t partitions) const;
  void count(const Topic& topic);
  void set_limits(const ClientQuotas& quotas);
  void set_pool(const ClusterSettings& settings);
  std::optional<usage::Excess> add(Reservation& to, const usage::OwnerRef& owner, std::int64_t partitions,
                                   std::int64_t bytes) const;

  usage::Ledger& ledger_;
  const Directory& topics_;
  const std::int64_t topic_bytes_, partition_bytes_;
  std::unordered_map<TopicId, Charges> charges_;  ///< Only of topics that have an owner.
  std::size_t known_tenants_ = SIZE_MAX;
};

}  // namespace braid
