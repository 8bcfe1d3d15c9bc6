// Braid, Apache-2.0.
//
// `security.authentication=auto` goes by a node's own listeners, but the clients of all nodes reach the same data. So
// the first node that others reach makes it `required`. Nobody may set it back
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

 private:
  static constexpr const char* kSetting = "security.authentication";
};

}  // namespace braid::member
