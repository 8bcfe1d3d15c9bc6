// Braid, Apache-2.0.
//
// What the rows of the table run, by their files in commands/.
#pragma once

#include "apps/braid/call.hpp"
#include "config/load.hpp"

namespace braid::cli {

using Run = void(Call& call);

// acl.cpp
Run acl_change, acl_list, acl_test, mosquitto_import, acl_export;
// apply.cpp
Run apply_resources, export_resources;
// backup.cpp
Run backup, restore;
// storage.cpp
Run storage_status, storage_check, restore_from_store;
// ban.cpp
Run ban_change, ban_list;
// bench.cpp
Run bench;
// check.cpp
Run check_ready, check_group, check_queue, check_connector;
// client.cpp
Run client_list, client_describe, client_kick, session_list, session_describe, session_delete, trace_message,
    trace_start;
// cluster.cpp
Run health, health_accept, cluster_status, cluster_join_token, node_list, node_status, node_drain, node_undrain,
    node_remove, cluster_rebalance, partition_move, partition_transfer, shard_list, shard_move;
// ../rebuild/recover_command.cpp
Run cluster_recover;
// demo.cpp
Run demo;
// diagnosis.cpp
Run doctor, debug_bundle;
// messages.cpp
Run produce, consume, tail, mqtt_pub, mqtt_sub, mqtt_retained, amqp_publish, amqp_get, amqp_peek;
// migrate.cpp
Run migrate_mosquitto;
// migrate_kafka_connect.cpp
Run migrate_kafka_connect;
// operator.cpp
Run run_operator, write_pod_zone;
// policy.cpp
Run policy_set, policy_list, policy_delete, vhost_create, vhost_list, vhost_delete;
// queue.cpp
Run queue_list, queue_create, queue_describe, queue_purge, queue_redrive, queue_delete, exchange_list, exchange_create,
    exchange_delete, binding_list, binding_create, binding_delete;
/// For the answer to an import of Mosquitto's files.
void warn_of_skipped_users(Call& call, const Json& answer);

// quota.cpp
Run quota_list, quota_change, quota_usage;
// settings.cpp
Run serve, dev, settings_list, settings_set, settings_show, settings_explain, settings_page, log_levels;
Run extension_list, extension_new, extension_reload, extension_restart;
// shell.cpp
Run completion, complete, man, commands_page, metrics_page, print_version, context_add, context_choose, context_list;
// simulate.cpp
Run simulate;
// status.cpp
Run status;
// topic.cpp
Run topic_create, topic_alter, topic_list, topic_describe, topic_partitions, topic_trim, topic_delete, group_list,
    group_describe, group_seek, group_delete;
// user.cpp
Run user_put, user_enable, user_disconnect, user_password, user_list, user_delete, user_token, user_secret_key,
    user_reset;

/// The rows of connect.cpp and rule.cpp, with the options that all such commands have.
std::vector<Command> connect_commands(const Options& asking, const Options& listing, const Options& destroying);
std::vector<Command> iceberg_table_commands(const Options& asking, const Options& listing, const Options& destroying);
std::vector<Command> mirror_commands(const Options& asking, const Options& listing, const Options& destroying);
std::vector<Command> link_commands(const Options& asking, const Options& listing, const Options& destroying);
std::vector<Command> schema_commands(const Options& asking, const Options& listing, const Options& destroying);
std::vector<Command> rule_commands(const Options& asking, const Options& listing, const Options& destroying);

/// By `--config`, the environment and `--set`. Mistakes in them are printed.
LoadedSettings load_named_settings(Call& call);
/// Runs a broker in a temporary directory; `beside(settings)` is called before it starts.
void run_passing_broker(Call& call, Settings settings, const std::function<void(const Settings&)>& beside);
/// Returns the first line of the file, which must not be empty.
std::string read_password(const std::string& file);
/// `braid demo --edge`, whose cloud has these settings.
void edge_demo(Call& call, const Settings& named);
/// Returns whether the broker that the call asks is ready, and is the one with these settings.
bool is_own_broker_ready(Call& call, const Settings& settings);
/// A position in a partition as the admin port takes it: "@-1h" becomes a time.
std::string broker_position(const std::string& text);
/// Of an option that takes NAME=VALUE, with numbers where AMQP wants them.
Json::Object amqp_arguments(const Call& call, std::string_view option);

}  // namespace braid::cli
