// Braid, Apache-2.0.
//
// The command line, read: which command, and its options. The library that reads it stays in one source file.
#pragma once

#include <cstdint>
#include <optional>
#include <ostream>
#include <string>
#include <vector>

namespace braid {

enum class Command {
  serve,
  health,
  health_accept,
  topic_create,
  topic_list,
  topic_describe,
  topic_delete,
  vhost_create,
  vhost_list,
  vhost_delete,
  policy_set,
  policy_list,
  policy_delete,
  user_create,
  user_set,
  user_list,
  user_delete,
  user_token,
  user_reset,
  user_import,
  acl_import,
  acl_allow,
  acl_deny,
  acl_remove,
  acl_list,
  acl_test,
  acl_export,
  cluster_status,
  cluster_join_token,
  cluster_recover,
  node_list,
  node_status,
  node_remove,
  settings_list,
  settings_set,
  settings_reset,
  settings_show,
  settings_reference,
  metrics_reference,
  version,
};

enum class OutputForm { table, json, yaml };

/// For a broker at an https address.
struct ClientTlsFiles {
  std::string ca;                ///< empty: the system's authorities
  std::string certificate, key;  ///< of this client; empty: it has none
};

struct UserArguments {
  std::string name = "admin";
  std::string password_file, tenant;
  std::vector<std::string> roles;
  bool no_password = false, no_roles = false, no_tenant = false, revoke_token = false;
};

/// Empty: not said.
struct RuleArguments {
  std::string effect, subject, verbs, resource, from, vhost, exchange, client_id;
};

struct ClusterArguments {
  std::optional<std::int32_t> node;  ///< nothing: the one that is asked
  std::string host, valid_for = "1h";
  bool by_force = false;
};

struct Arguments {
  Command command = Command::version;
  OutputForm output = OutputForm::table;
  std::string broker = "127.0.0.1:8080";  ///< its admin port
  ClientTlsFiles tls;

  std::string settings_file;  ///< empty: none
  std::vector<std::string> settings;
  bool check_only = false;
  std::string setting;
  std::optional<std::string> setting_value;

  std::string topic;
  std::optional<std::int32_t> partitions;
  std::vector<std::string> topic_config;  ///< name=value

  std::string vhost = "/";
  std::string policy, policy_pattern, policy_target = "all";
  std::int32_t policy_priority = 0;
  bool policy_of_operator = false;
  std::vector<std::string> policy_definition;  ///< name=value

  UserArguments user;
  RuleArguments rule;
  ClusterArguments cluster;
  std::string file;  ///< to import
};

struct ParsedArguments {
  Arguments arguments;
  std::optional<int> exit_code;  ///< set when there is nothing to run: help was printed, or the usage was wrong
};

ParsedArguments parse_arguments(int count, const char* const* words, std::ostream& out, std::ostream& err);

}  // namespace braid
