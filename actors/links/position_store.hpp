// Braid, Apache-2.0.
//
// Commits records together with the position that they lead to, in one transaction of their scope's shard.
//
// Each stored position has a serial number, and a write names the number that it expects. So a connection that has been
// replaced, or a request that arrives late, stores nothing. Requests that wait meanwhile share the next transaction.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include <braid/extension.hpp>
#include "actors/links/batches.hpp"
#include "actors/log/services.hpp"

namespace braid::links {

inline constexpr const char* kStorePath = "/store";

struct StoreEntry {
  static constexpr std::int64_t kAnySerial = -1;
  std::string key;
  std::optional<std::string> value = {};  ///< Without a value, the entry only reads.
  std::int64_t serial = 0;                ///< A key that has never been written has 0.
  std::vector<PlacedBatch> batches = {};
};

struct StoreResult {
  std::string error = {};  ///< It is empty after a success.
  std::int64_t serial = 0;
  std::string value = {};  ///< Only a read returns it.
};

/// `done` runs later on this loop, with one result for each entry. After an error, a write may have been committed.
void store(LogServices& services, const std::string& scope, const std::vector<StoreEntry>& entries,
           std::function<void(std::vector<StoreResult>)> done);

/// The shard's end of `store`.
class PositionStore {
 public:
  using Respond = std::function<void(ext::Response)>;

  PositionStore(ext::Shard& shard, const Directory& directory) : shard_(shard), directory_(directory) {}

  void take_request(const std::string& body, Respond respond);
  void erase_scope(ext::Transaction& transaction, const std::string& scope) const;

 private:
  struct Request {
    std::string scope;
    std::vector<StoreEntry> entries;
    std::size_t bytes = 0;
    Respond respond;
    std::string answer = {};
  };

  void commit_waiting();
  void apply(ext::Transaction& transaction, Request& request) const;
  std::vector<std::string> keys_of(const std::string& scope) const;

  ext::Shard& shard_;
  const Directory& directory_;
  std::deque<Request> waiting_;
  std::vector<Request> committing_;
  bool is_committing_ = false;
};

}  // namespace braid::links
