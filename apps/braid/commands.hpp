// Braid, Apache-2.0.
//
// The commands: each prints to `out`, complains to `err`, and returns an exit code.
#pragma once

#include <ostream>

#include "apps/braid/arguments.hpp"
#include "config/load.hpp"

namespace braid {

int serve(const Arguments& arguments, std::ostream& out, std::ostream& err);
int settings_show(const Arguments& arguments, std::ostream& out, std::ostream& err);

int cluster_status(const Arguments& arguments, std::ostream& out, std::ostream& err);
int cluster_join_token(const Arguments& arguments, std::ostream& out, std::ostream& err);
int cluster_recover(const Arguments& arguments, std::ostream& out, std::ostream& err);
int node_list(const Arguments& arguments, std::ostream& out, std::ostream& err);
int node_status(const Arguments& arguments, std::ostream& out, std::ostream& err);
int node_remove(const Arguments& arguments, std::ostream& out, std::ostream& err);
int settings_list(const Arguments& arguments, std::ostream& out, std::ostream& err);
int settings_set(const Arguments& arguments, std::ostream& out, std::ostream& err);
int health(const Arguments& arguments, std::ostream& out, std::ostream& err);
int health_accept(const Arguments& arguments, std::ostream& out, std::ostream& err);
int topic_create(const Arguments& arguments, std::ostream& out, std::ostream& err);
int topic_list(const Arguments& arguments, std::ostream& out, std::ostream& err);
int topic_describe(const Arguments& arguments, std::ostream& out, std::ostream& err);
int topic_delete(const Arguments& arguments, std::ostream& out, std::ostream& err);
int vhost_create(const Arguments& arguments, std::ostream& out, std::ostream& err);
int vhost_list(const Arguments& arguments, std::ostream& out, std::ostream& err);
int vhost_delete(const Arguments& arguments, std::ostream& out, std::ostream& err);
int policy_set(const Arguments& arguments, std::ostream& out, std::ostream& err);
int policy_list(const Arguments& arguments, std::ostream& out, std::ostream& err);
int policy_delete(const Arguments& arguments, std::ostream& out, std::ostream& err);

int user_put(const Arguments& arguments, std::ostream& out, std::ostream& err);
int user_list(const Arguments& arguments, std::ostream& out, std::ostream& err);
int user_delete(const Arguments& arguments, std::ostream& out, std::ostream& err);
int user_token(const Arguments& arguments, std::ostream& out, std::ostream& err);
int user_reset(const Arguments& arguments, std::ostream& out, std::ostream& err);
int mosquitto_import(const Arguments& arguments, std::ostream& out, std::ostream& err);
int acl_change(const Arguments& arguments, std::ostream& out, std::ostream& err);
int acl_list(const Arguments& arguments, std::ostream& out, std::ostream& err);
int acl_test(const Arguments& arguments, std::ostream& out, std::ostream& err);
int acl_export(const Arguments& arguments, std::ostream& out, std::ostream& err);

/// The settings, or nothing after the mistakes have been printed.
std::optional<LoadedSettings> load_or_complain(const Arguments& arguments, std::ostream& err);

/// Reads the command line and runs what it names.
int run(int count, const char* const* words, std::ostream& out, std::ostream& err);

}  // namespace braid
