// Braid, Apache-2.0.
#include "actors/admin/metrics_detail.hpp"
#include "actors/metrics/table.hpp"
#include "apps/braid/commands.hpp"
#include "apps/braid/exit_codes.hpp"
#include "config/reference.hpp"
#include "config/version.hpp"

namespace braid {

int run(int count, const char* const* words, std::ostream& out, std::ostream& err) {
  const auto [arguments, exit_early] = parse_arguments(count, words, out, err);
  if (exit_early) return *exit_early;
  switch (arguments.command) {
    case Command::serve:
      return serve(arguments, out, err);
    case Command::health:
      return health(arguments, out, err);
    case Command::health_accept:
      return health_accept(arguments, out, err);
    case Command::topic_create:
      return topic_create(arguments, out, err);
    case Command::topic_list:
      return topic_list(arguments, out, err);
    case Command::topic_describe:
      return topic_describe(arguments, out, err);
    case Command::topic_delete:
      return topic_delete(arguments, out, err);
    case Command::vhost_create:
      return vhost_create(arguments, out, err);
    case Command::vhost_list:
      return vhost_list(arguments, out, err);
    case Command::vhost_delete:
      return vhost_delete(arguments, out, err);
    case Command::policy_set:
      return policy_set(arguments, out, err);
    case Command::policy_list:
      return policy_list(arguments, out, err);
    case Command::policy_delete:
      return policy_delete(arguments, out, err);
    case Command::user_create:
    case Command::user_set:
      return user_put(arguments, out, err);
    case Command::user_list:
      return user_list(arguments, out, err);
    case Command::user_delete:
      return user_delete(arguments, out, err);
    case Command::user_token:
      return user_token(arguments, out, err);
    case Command::user_reset:
      return user_reset(arguments, out, err);
    case Command::user_import:
    case Command::acl_import:
      return mosquitto_import(arguments, out, err);
    case Command::acl_allow:
    case Command::acl_deny:
    case Command::acl_remove:
      return acl_change(arguments, out, err);
    case Command::acl_list:
      return acl_list(arguments, out, err);
    case Command::acl_test:
      return acl_test(arguments, out, err);
    case Command::acl_export:
      return acl_export(arguments, out, err);
    case Command::cluster_status:
      return cluster_status(arguments, out, err);
    case Command::cluster_join_token:
      return cluster_join_token(arguments, out, err);
    case Command::cluster_recover:
      return cluster_recover(arguments, out, err);
    case Command::node_list:
      return node_list(arguments, out, err);
    case Command::node_status:
      return node_status(arguments, out, err);
    case Command::node_remove:
      return node_remove(arguments, out, err);
    case Command::settings_list:
      return settings_list(arguments, out, err);
    case Command::settings_set:
    case Command::settings_reset:
      return settings_set(arguments, out, err);
    case Command::settings_show:
      return settings_show(arguments, out, err);
    case Command::settings_reference:
      out << settings_reference();
      return exit_code::ok;
    case Command::metrics_reference:
      out << metrics_reference() + detail_reference();
      return exit_code::ok;
    case Command::version:
      out << "braid " << version << "\n";
      return exit_code::ok;
  }
  return exit_code::usage;
}

}  // namespace braid
