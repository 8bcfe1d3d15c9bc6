// Braid, Apache-2.0.
//
// The options that several rows of table.cpp have, alone and in the sets that they come in.
#pragma once

#include "apps/braid/table.hpp"

namespace braid::cli {

struct SharedOptions {
  static Options with(const Options& shared, Options own) {
    own.insert(own.end(), shared.begin(), shared.end());
    return own;
  }

  const Option output{"-o, --output table|json|yaml|name", "Output format"};
  const Option no_headers{"--no-headers", "Omit the table's header line"};
  const Option ca{"--ca FILE", "CA certificates for verifying the broker (default: the system's CAs)"};
  const Option certificate{"--certificate FILE", "Client certificate, if the broker requires one"};
  const Option key{"--key FILE", "Private key of the client certificate"};
  const Option config{"-c, --config FILE", "A YAML settings file"};
  const Option set{"--set NAME=VALUE...", "Set a setting; overrides the environment and the file"};
  const Option address{"--address [tls://]HOST:PORT",
                       "The protocol's address (default: discovered through the admin API)"};
  const Option format{"-f, --format TEXT",
                      "%t topic, %k key, %v value, %K %V their lengths, %p partition, %o offset, %T time, %h headers"};
  const Option lasting{"--for DURATION", "Stop after this time"};
  const Option qos{"-q, --qos 0|1|2", "Quality of service (default 1)"};
  const Option client_id{"--client-id ID",
                         "The client ID; ends a persistent session with that ID (default: assigned by the broker)"};
  const Option search{"--search TEXT", "Only names that contain this text"};
  const Option here{"--here", "In a cluster: only the clients of the node at --broker"};
  const Option dry_run{"--dry-run", "Show what would happen, without changing anything"};
  const Option progress{"--progress", "Report progress on standard error, even if that is not a terminal"};
  const Option partitions{"-p, --partition N...", "Only this partition"};
  const Option vhost{"--vhost NAME", "The virtual host (default /)"};
  const Option of_vhost{"--vhost NAME", "Only this virtual host"};
  const Option argument{"--argument NAME=VALUE...", "An AMQP argument"};
  const Option routing_key{"-k, --routing-key KEY", "The routing key (default: empty)"};
  const Option to_exchange{"--to-exchange", "The destination is an exchange, not a queue"};
  const Option of_operator{"--operator",
                           "Use operator policies: limits that other policies and arguments cannot exceed"};
  const Option of_tenant{"--tenant NAME", "The client's tenant"};
  const Option password_file{"--password-file FILE",
                             "Read the password from this file's first line; - is standard input"};
  const Option keep_connections{"--keep-connections",
                                "Keep the connections that a replaced password, token or key has opened"};
  const Option no_password{"--no-password", "The user authenticates with a certificate, key or token instead"};
  const Option role{"--role NAME...", "A role; repeat for more. administrator and monitoring need no ACLs"};
  const Option tenant{"--tenant NAME", "Restrict the user to this tenant's virtual host and names"};

  const Options of_node{
      config, set, {"--extension FILE...", "Load this extension, in addition to those in the settings"}};
  const Options asking{output,
                       {"--broker [https://]HOST:PORT", "The broker's admin port"},
                       {"--context CONTEXT", "Use this context instead of the current one"},
                       ca,
                       certificate,
                       key};
  const Options listing = with(asking, {no_headers});
  const Options destroying = with(asking, {{"-y, --yes", "Do not ask for confirmation"}});
  const Options waiting = with(destroying, {{"--no-wait", "Start the operation without waiting for it"},
                                            {"--timeout DURATION", "How long to wait (default 5m)"},
                                            progress});
  const Options sending =
      with(asking, {{"-H, --header NAME=VALUE...", "A header for all messages"},
                    {"--file FILE", "Send the whole file as one value; - is standard input"},
                    {"--raw", "Keep a byte order mark and carriage returns in the lines of standard input"},
                    address});
  const Options showing =
      with(asking, {format,
                    {"--filter CONDITION...", "Only messages that match this SQL condition, such as 'payload.t > 30'"},
                    {"-n, --count N", "Stop after this many"}});
  const Options receiving = with(showing, {address});
  const Options of_rule = with(asking, {{"--from ADDRESS[/BITS]", "The client's address or range"},
                                        vhost,
                                        {"--exchange NAME", "The exchange of a routing_key resource"}});
  const Options of_ban =
      with(asking, {{"--client ID", "Match this client identifier"},
                    {"--of-user NAME", "Match this user"},
                    {"--from ADDRESS", "Match this address, or a range such as 10.1.0.0/16"},
                    {"--client-pattern REGEX", "Match the whole client identifier with this pattern"},
                    {"--user-pattern REGEX", "Match the whole user name with this pattern"}});
  const Options of_quota =
      with(asking, {{"--user NAME", "The user; * is the default for users without their own quota"},
                    {"--client-id ID", "Likewise"},
                    {"--tenant NAME", "The tenant or virtual host; * is the default for all tenants"},
                    address});
};

}  // namespace braid::cli
