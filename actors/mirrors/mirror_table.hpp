// Braid, Apache-2.0.
//
// The mirrors of this cluster. The extension's only shard stores and runs them. Each change stops the mirror, is
// committed, and starts the mirror from the stored state, just as a failover of the shard would.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "actors/mirrors/reversal.hpp"
#include "actors/mirrors/running_mirror.hpp"

namespace braid::mirrors {

class MirrorTable {
 public:
  using Respond = std::function<void(ext::Response)>;

  explicit MirrorTable(ext::Shard& shard);
  MirrorTable(const MirrorTable&) = delete;
  ~MirrorTable();

 private:
  /// Returns a refusal, or else changes the transaction.
  using Edit = std::function<std::optional<ext::Response>(ext::Transaction&)>;

  void answer(const ext::Request& request, const Respond& respond);
  void change(const std::string& name, Edit edit, const Respond& respond);
  void put(const std::string& name, const Json& given, bool may_replace, const Respond& respond);
  void remove(const std::string& name, const Respond& respond);
  void order(const std::string& name, const Json& body, TopicState state, const Respond& respond);
  void plan(const std::string& name, const Json& body, const Respond& respond);
  void reverse(const std::string& name, const Json& body, const Reversal& reversal, const Respond& respond);

  ext::Shard& shard_;
  kafka::Access access_;
  const LocalCluster::Anchor anchor_;
  std::map<std::string, RunningMirror> mirrors_;
  std::map<std::string, int> changes_;  ///< A mirror starts again when this count of its changes is back at 0.
  std::shared_ptr<LocalCluster> planner_;
  std::shared_ptr<ext::Thread> planning_thread_;
};

}  // namespace braid::mirrors
