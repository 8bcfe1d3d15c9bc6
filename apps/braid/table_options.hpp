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

  const Option output{"-o, --output table|json|yaml|name", "How to print"};
  const Option no_headers{"--no-headers", "A table without its first line"};
  const Option ca{"--ca FILE", "Who signed the broker's certificate (default: the system's authorities)"};
  const Option certificate{"--certificate FILE", "For a broker that asks clients for one"};
  const Option key{"--key FILE", "The key of that certificate"};
  const Option config{"-c, --config FILE", "A YAML file of settings"};
  const Option set{"--set NAME=VALUE...", "One setting; over the environment, which is over the file"};
  const Option address{"--address [tls://]HOST:PORT", "The protocol's port (default: the broker is asked for it)"};
  const Option format{"-f, --format TEXT",
                      "%t topic, %k key, %v value, %K %V their lengths, %p partition, %o offset, %T time, %h headers"};
  const Option lasting{"--for DURATION", "End after this time"};
  const Option qos{"-q, --qos 0|1|2", "Quality of service (default 1)"};
  const Option client_id{"--client-id ID", "A stored session of that name ends. Default: the broker chooses one"};
  const Option search{"--search TEXT", "Only those with this in their name"};
  const Option here{"--here", "In a cluster: at the node of --broker, not at the data node"};
  const Option dry_run{"--dry-run", "Say what would happen, and change nothing"};
  const Option partitions{"-p, --partition N...", "Only this one"};
  const Option vhost{"--vhost NAME", "The virtual host (default /)"};
  const Option of_vhost{"--vhost NAME", "Only of this virtual host"};
  const Option argument{"--argument NAME=VALUE...", "One of AMQP's arguments"};
  const Option routing_key{"-k, --routing-key KEY", "Default: an empty one"};
  const Option to_exchange{"--to-exchange", "The second name is that of an exchange"};
  const Option of_operator{"--operator",
                           "Operator policies: limits that other policies and arguments cannot go beyond"};
  const Option of_tenant{"--tenant NAME", "That the client belongs to"};
  const Option password_file{"--password-file FILE", "Its first line is the password; - reads the standard input"};
  const Option no_password{"--no-password", "It has a certificate, a key or a token instead"};
  const Option role{"--role NAME...", "Once for each; administrator and monitoring need no rules"};
  const Option tenant{"--tenant NAME", "It sees this virtual host and its names only"};

  const Options of_node{config, set, {"--extension FILE...", "Load it, beside those that the settings name"}};
  const Options asking{output,
                       {"--broker [https://]HOST:PORT", "The broker's admin port"},
                       {"--context CONTEXT", "Instead of the one in use"},
                       ca,
                       certificate,
                       key};
  const Options listing = with(asking, {no_headers});
  const Options destroying = with(asking, {{"-y, --yes", "Do not ask"}});
  const Options waiting =
      with(destroying, {{"--no-wait", "Only begin"}, {"--timeout DURATION", "How long to wait (default 5m)"}});
  const Options sending = with(asking, {{"-H, --header NAME=VALUE...", "Of all of them"},
                                        {"--file FILE", "All of it is one value; - reads the standard input"},
                                        address});
  const Options showing = with(
      asking,
      {format,
       {"--filter CONDITION...", "Only those of which it is true; as behind WHERE of a rule, such as 'payload.t > 30'"},
       {"-n, --count N", "End after so many"}});
  const Options receiving = with(showing, {address});
  const Options of_rule =
      with(asking, {{"--from ADDRESS[/BITS]", "Where the client is"}, vhost, {"--exchange NAME", "Of a routing key"}});
  const Options of_ban = with(asking, {{"--client ID", "With this client identifier"},
                                       {"--of-user NAME", "Of this user"},
                                       {"--from ADDRESS", "From this address, or range such as 10.1.0.0/16"},
                                       {"--client-pattern REGEX", "Whose whole identifier matches"},
                                       {"--user-pattern REGEX", "Whose whole user name matches"}});
  const Options of_quota = with(
      asking, {{"--user NAME", "* is each that has no quota of its own"}, {"--client-id ID", "Likewise"}, address});
};

}  // namespace braid::cli
