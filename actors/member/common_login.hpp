// Braid, Apache-2.0.
//
// `security.authentication=auto` goes by a node's own listeners, but the data node judges the clients of all nodes. So
// the first node that others reach makes it `required`, and starts when the data node knows. Nobody may set it back
// (actors/admin/node_admin_cluster.cpp).
#pragma once

#include "cluster/replica/options.hpp"
#include "config/check.hpp"
#include "config/shared_settings.hpp"
#include "persistence/catalog/commands.hpp"

namespace braid::member {

class CommonLogin {
 public:
  /// Empty if the node owes none.
  static Bytes owed_command(const Settings& in_force) {
    if (in_force.security.authentication != Authentication::automatic || !needs_login(in_force)) return {};
    return encode(SetClusterSettings{{{kSetting, "required"}}});
  }

  /// As of that entry of the catalog.
  void follow(const SharedSettings& shared, std::uint64_t index) {
    const auto found = shared.find(kSetting);
    const bool is_auto = found != shared.end() && found->second == find_setting(kSetting)->get({});
    if (std::exchange(was_auto_, is_auto) && !is_auto) decided_at_ = index;
  }

  /// It still goes by `auto`. One that is out of reach is not waited for: it may never come back.
  bool is_unknown_to(std::optional<NodeId> data_node, const cluster::PeerIndexes& peers) const {
    return data_node && peers.contains(*data_node) && peers.at(*data_node) < decided_at_;
  }

 private:
  static constexpr const char* kSetting = "security.authentication";

  bool was_auto_ = false;
  std::uint64_t decided_at_ = 0;
};

}  // namespace braid::member
